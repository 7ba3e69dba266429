"""One connection of the neighbour to each kind of port. Replies are counted by their code and then discarded."""

import contextlib
import http.client
import io
import socket
import ssl
import threading
from collections.abc import Callable
from typing import Any, cast

import wire
from etcd_client import GrpcClient
from etcd_client.calls import PATHS
from etcd_client.http2 import DEFAULT_WINDOW
from harness.neighbours import native_requests
from harness.neighbours.gateway_requests import ENDLESS
from harness.neighbours.stock import Request

Address = tuple[str, int]
Count = Callable[[str, str], None]  # takes the name of a request and the code of its reply
TIMEOUT = 30  # seconds
CHUNK_BYTES = 64 << 10
NAMES = {number: name for name, number in native_requests.REQUEST_IDS.items()}


class PacedSocket(io.RawIOBase):
    """Limits the rate of reading, so that a client can be slow, and so that the neighbour leaves the CPU to the nodes."""

    def __init__(self, raw: socket.socket) -> None:
        super().__init__()
        self.raw = raw
        self.bytes_per_second = 1e12
        self._ended = threading.Event()
        self._owed = 0.0  # seconds
        self.sent_bytes = self.received_bytes = 0
        self.settimeout = raw.settimeout

    def sendall(self, data: bytes) -> None:
        for start in range(0, len(data), CHUNK_BYTES):
            chunk = memoryview(data)[start : start + CHUNK_BYTES]
            self.raw.sendall(chunk)
            self.sent_bytes += len(chunk)

    def recv(self, size: int) -> bytes:
        if self._owed > 0.02:
            self._ended.wait(self._owed)
            self._owed = 0
        data = b"" if self._ended.is_set() else self.raw.recv(min(size, CHUNK_BYTES))
        self.received_bytes += len(data)
        self._owed += len(data) / self.bytes_per_second
        return data

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        data = self.recv(len(buffer))
        buffer[: len(data)] = data
        return len(data)

    def makefile(self, *_: object) -> io.BufferedReader:
        """Closing the file leaves the connection open."""
        return io.BufferedReader(self, CHUNK_BYTES)

    def close(self) -> None:
        pass

    def interrupt(self) -> None:
        """Ends a read or a write in another thread."""
        self._ended.set()
        with contextlib.suppress(OSError):
            socket.socket.shutdown(self.raw, socket.SHUT_RDWR)


def connect(address: Address, tls: ssl.SSLContext | None) -> PacedSocket:
    raw = socket.create_connection(address, TIMEOUT)
    raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return PacedSocket(tls.wrap_socket(raw, server_hostname=address[0]) if tls else raw)


class Channel:
    """Failures of the connection raise OSError."""

    socket: PacedSocket

    def send(self, requests: list[Request], complete: bool = True) -> None:
        """Without `complete`, the last byte is withheld."""
        data = b"".join(request.data for request in requests)
        self.socket.sendall(data if complete else data[:-1])

    def receive(self, requests: list[Request], count: Count) -> None:
        """Reads the replies to the requests that were just sent."""
        raise NotImplementedError


class NativeChannel(Channel):
    def __init__(self, address: Address, tls: ssl.SSLContext | None, user: str = "", password: str = "") -> None:
        self.socket = connect(address, tls)
        self._file = self.socket.makefile()
        hello = {"protocol": wire.VERSION, "client": "neighbour", "user": user, "secret": password}
        self.socket.sendall(wire.frame(wire.HELLO, 0, native_requests.SCHEMA.encode("HelloRequest", hello)))
        self.hello = native_requests.SCHEMA.decode("HelloReply", self._read_frame()[1])

    def _read(self, size: int) -> bytes:
        data = self._file.read(size)
        if len(data) < size:
            raise ConnectionError("the node closed the connection")
        return data

    def _read_frame(self) -> tuple[int, bytes, bytes]:
        length, _, _, _, request_id, header_bytes = wire.FRAME.unpack(self._read(wire.FRAME.size))
        return request_id, self._read(header_bytes), self._read(length + 4 - wire.FRAME.size - header_bytes)

    def receive(self, requests: list[Request], count: Count) -> None:
        for _ in requests:
            request_id, header, _body = self._read_frame()
            is_error = header.startswith(b"\x0a")  # ReplyHeader.error
            code = wire.first(wire.decode(wire.first(wire.decode(header), 1)), 1) if is_error else 0
            count(NAMES.get(request_id, "unknown"), wire.Code(code).name)

    def call(self, request: Request, body_type: str) -> tuple[Any, Any]:
        """Returns the header and the body of the reply."""
        self.send([request])
        _, header, body = self._read_frame()
        return native_requests.SCHEMA.decode("ReplyHeader", header), native_requests.SCHEMA.decode(body_type, body)


class HttpChannel(Channel):
    """For the HTTP port, and for the JSON API of the etcd port. It takes one request at a time."""

    def __init__(self, address: Address, tls: ssl.SSLContext | None) -> None:
        self.socket = connect(address, tls)

    def receive(self, requests: list[Request], count: Count) -> None:
        response = http.client.HTTPResponse(cast(socket.socket, self.socket))
        try:
            response.begin()
            count(requests[0].name, str(response.status))
            if requests[0].name in ENDLESS and response.status == 200:
                response.read1(CHUNK_BYTES)
                raise ConnectionAbortedError("the client abandoned the stream")
            while response.read(CHUNK_BYTES):
                pass
        except http.client.HTTPException as error:
            raise ConnectionError(repr(error)) from None


class GrpcChannel(Channel):
    """With a small window, a client that does not read stalls its streams. With a large one, it stalls the socket."""

    def __init__(self, address: Address, tls: ssl.SSLContext | None, small_window: bool) -> None:
        self._client = GrpcClient(address, tls, TIMEOUT, window=DEFAULT_WINDOW if small_window else 1 << 24)
        self._connection = self._client.connection
        self.socket = PacedSocket(self._connection.socket)
        self._connection.socket = cast(socket.socket, self.socket)
        self._streams: list[Any] = []

    def send(self, requests: list[Request], complete: bool = True) -> None:
        self._streams = []
        for request in requests:
            stream = self._connection.open({":path": PATHS[request.name], **self._client.metadata}.items())
            self._connection.send(
                stream, request.data if complete else request.data[:-1], complete and request.name != "Watch", TIMEOUT
            )
            self._streams.append(stream)

    def receive(self, requests: list[Request], count: Count) -> None:
        for request, stream in zip(requests, self._streams):

            def is_answered() -> bool:
                if stream.data and request.name in ENDLESS:
                    return True
                for other in self._streams:
                    del other.data[1:]
                return bool(stream.ended)

            self._connection.wait(is_answered, TIMEOUT)
            self._connection.cancel(stream)
            count(request.name, stream.headers.get("grpc-status", "0" if stream.data else "reset"))
