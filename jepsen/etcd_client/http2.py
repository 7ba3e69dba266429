"""The client side of an HTTP/2 connection. It reads only while its caller waits, and is not thread-safe."""

import socket
import ssl
import struct
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from etcd_client import hpack

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, _, RST_STREAM, SETTINGS, _, PING, GOAWAY, WINDOW_UPDATE, CONTINUATION = range(10)
END_STREAM, ACK, END_HEADERS = 1, 1, 4
INITIAL_WINDOW_SIZE, CANCEL = 4, 8
DEFAULT_WINDOW, MAX_FRAME_BYTES = 65_535, 16_384
SEND_TIMEOUT = 30


def frame(kind: int, flags: int, stream_id: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream_id) + payload


@dataclass
class StreamState:
    id: int
    window: int
    headers: dict[str, str] = field(default_factory=dict)  # including the trailers
    data: bytearray = field(default_factory=bytearray)
    ended: bool = False
    reset: int | None = None  # the error code of RST_STREAM


class Connection:
    def __init__(self, address: tuple[str, int], tls: ssl.SSLContext | None, timeout: float, window: int) -> None:
        self.socket = socket.create_connection(address, timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=address[0])
        self.goaway: int | None = None  # the error code of GOAWAY
        self._streams: dict[int, StreamState] = {}
        self._next_id = 1
        self._window = self._initial_window = DEFAULT_WINDOW
        self._input = bytearray()
        self._block = b""
        self._block_ends_stream = False
        self._decoder = hpack.Decoder()
        self._receive_window = window
        self._unacknowledged: dict[int, int] = {}
        self._write(
            PREFACE
            + frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, window))
            + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", window))
        )

    def open(self, headers: Iterable[tuple[str, str]]) -> StreamState:
        stream = self._streams[self._next_id] = StreamState(self._next_id, self._initial_window)
        self._next_id += 2
        block = hpack.encode(headers)
        self._write(
            b"".join(
                frame(
                    CONTINUATION if start else HEADERS,
                    END_HEADERS * (start + MAX_FRAME_BYTES >= len(block)),
                    stream.id,
                    block[start : start + MAX_FRAME_BYTES],
                )
                for start in range(0, len(block), MAX_FRAME_BYTES)
            )
        )
        return stream

    def send(self, stream: StreamState, data: bytes, end: bool, timeout: float) -> None:
        """Waits for flow control. Drops the rest of the data if the server ends the stream."""
        start = 0
        while not stream.ended:
            size = max(0, min(len(data) - start, MAX_FRAME_BYTES, self._window, stream.window))
            last = start + size == len(data)
            if size or last:
                self._write(frame(DATA, END_STREAM * (end and last), stream.id, data[start : start + size]))
                self._window -= size
                stream.window -= size
                start += size
            if last:
                return
            self.wait(lambda: stream.ended or min(self._window, stream.window) > 0, timeout)

    def cancel(self, stream: StreamState) -> None:
        if not stream.ended:
            self._end(stream, CANCEL)
            self._write(frame(RST_STREAM, 0, stream.id, struct.pack(">I", CANCEL)))

    def ping(self) -> None:
        self._write(frame(PING, 0, 0, bytes(8)))

    def wait(self, condition: Callable[[], object], timeout: float) -> None:
        """Handles frames until the condition holds. The connection stays usable after a TimeoutError."""
        deadline = time.monotonic() + timeout
        while not condition():
            end = 9 + int.from_bytes(self._input[:3], "big")
            if len(self._input) >= end:
                kind, flags, stream_id = struct.unpack(">BBI", self._input[3:9])
                payload = bytes(self._input[9:end])
                del self._input[:end]
                self._handle(kind, flags, stream_id, payload)
                continue
            self.socket.settimeout(max(deadline - time.monotonic(), 0.001))
            received = self.socket.recv(1 << 16)
            if not received:
                raise ConnectionError("the server closed the connection")
            self._input += received

    def _write(self, data: bytes) -> None:
        self.socket.settimeout(SEND_TIMEOUT)
        self.socket.sendall(data)

    def _end(self, stream: StreamState, reset: int | None = None) -> None:
        stream.ended, stream.reset = True, reset
        del self._streams[stream.id]
        self._unacknowledged.pop(stream.id, None)

    def _handle(self, kind: int, flags: int, stream_id: int, payload: bytes) -> None:
        stream = self._streams.get(stream_id)
        if kind == DATA:
            self._on_data(stream, flags, payload)
        elif kind in (HEADERS, CONTINUATION):
            self._on_headers(stream, kind, flags, payload)
        elif kind == RST_STREAM and stream:
            self._end(stream, int.from_bytes(payload, "big"))
        elif kind == SETTINGS and not flags & ACK:
            settings = {name: value for name, value in struct.iter_unpack(">HI", payload)}
            size = settings.get(INITIAL_WINDOW_SIZE, self._initial_window)
            for one in self._streams.values():
                one.window += size - self._initial_window
            self._initial_window = size
            self._write(frame(SETTINGS, ACK, 0))
        elif kind == PING and not flags & ACK:
            self._write(frame(PING, ACK, 0, payload))
        elif kind == GOAWAY:
            self.goaway = int.from_bytes(payload[4:8], "big")
        elif kind == WINDOW_UPDATE and stream:
            stream.window += int.from_bytes(payload, "big")
        elif kind == WINDOW_UPDATE and not stream_id:
            self._window += int.from_bytes(payload, "big")

    def _on_data(self, stream: StreamState | None, flags: int, payload: bytes) -> None:
        if stream:
            stream.data += payload
            if flags & END_STREAM:
                self._end(stream)
        for stream_id in (0, stream.id) if stream and not stream.ended else (0,):
            pending = self._unacknowledged.pop(stream_id, 0) + len(payload)
            if pending > self._receive_window // 2:
                self._write(frame(WINDOW_UPDATE, 0, stream_id, struct.pack(">I", pending)))
            else:
                self._unacknowledged[stream_id] = pending

    def _on_headers(self, stream: StreamState | None, kind: int, flags: int, payload: bytes) -> None:
        if kind == HEADERS:
            self._block, self._block_ends_stream = b"", bool(flags & END_STREAM)
        self._block += payload
        if flags & END_HEADERS:
            headers = self._decoder.decode(self._block)
            if stream:
                stream.headers |= headers
                if self._block_ends_stream:
                    self._end(stream)
