"""Calls through the JSON API, with the arguments, replies and errors of GrpcClient."""

import json
import socket
import ssl
from collections.abc import Mapping
from typing import Any

from etcd_client.calls import MESSAGE_NAMES, SCHEMA, GrpcError, request_type
from etcd_client.gateway import b64, unb64
from etcd_client.routes import JSON_PATHS
from proto_schema import Message

LINE_END = b"\r\n"


def to_json(kind: str, value: Any) -> Any:
    if kind in SCHEMA.messages:
        fields = SCHEMA.messages[kind]
        return {
            name: [to_json(fields[name].kind, one) for one in part]
            if fields[name].repeated
            else to_json(fields[name].kind, part)
            for name, part in value.items()
            if part is not None
        }
    return b64(value) if kind == "bytes" else value


def from_json(kind: str, value: Any) -> Any:
    if kind in SCHEMA.messages:
        message = Message(SCHEMA, kind)
        for name, part in value.items():
            field = SCHEMA.messages[kind][name]
            message[name] = (
                [from_json(field.kind, one) for one in part] if field.repeated else from_json(field.kind, part)
            )
        return message
    if kind == "bytes":
        return unb64(value)
    return int(value) if kind in ("int64", "uint64") else value


class JsonCalls:
    """One HTTP/1.1 connection with one call at a time. Unlike http.client, it can continue after a timeout."""

    def __init__(self, address: tuple[str, int], tls: ssl.SSLContext | None, timeout: float) -> None:
        self._host, self._timeout = f"{address[0]}:{address[1]}", timeout
        self._socket = socket.create_connection(address, timeout)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self._socket = tls.wrap_socket(self._socket, server_hostname=address[0])
        self._received = bytearray()
        self._name = ""  # of the current call's messages
        self.metadata: dict[str, str] = {}  # the headers of its reply, once they have arrived

    def start(self, method: str, metadata: Mapping[str, str] | None = None, **fields: Any) -> "JsonCalls":
        self._name, self.metadata = MESSAGE_NAMES.get(method, method), {}
        body = json.dumps(to_json(request_type(self._name), fields))
        headers = {"Host": self._host, "Content-Length": len(body), **(metadata or {})}
        head = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        self._socket.settimeout(self._timeout)
        self._socket.sendall(f"POST /v3/{JSON_PATHS[method]} HTTP/1.1\r\n{head}\r\n{body}".encode())
        return self

    def result(self) -> Message:
        """Returns the only response of the call."""
        self._read_head()
        if "content-length" in self.metadata:
            return self._decode(self._take(int(self.metadata["content-length"])))
        return self._decode(b"".join(iter(self._read_chunk, b"")))

    def receive(self, timeout: float) -> Message:
        """Returns the next response of a stream, whose chunks are one line each. Raises EOFError at its end."""
        self._socket.settimeout(timeout)
        self._read_head()
        if "content-length" in self.metadata:
            return self.result()
        if chunk := self._read_chunk():
            return self._decode(chunk)
        raise EOFError("the call has ended")

    def probe(self) -> None:
        """Provokes a reset if the server has lost the connection. During a watch, it discards the empty line."""
        self._socket.sendall(LINE_END)

    def close(self) -> None:
        self._socket.close()

    def _decode(self, text: bytes) -> Message:
        body = json.loads(text)
        if "error" in body:
            error = body["error"] if isinstance(body["error"], dict) else body
            raise GrpcError(error["code"], error["message"], self.metadata)
        message: Message = from_json(f"{self._name}Response", body.get("result", body))
        return message

    def _read_head(self) -> None:
        if not self.metadata:
            lines = self._take(self._offset_after(2 * LINE_END)).decode().strip().split("\r\n")[1:]
            self.metadata = {name.lower(): value for name, _, value in (line.partition(": ") for line in lines)}

    def _read_chunk(self) -> bytes:
        start = self._offset_after(LINE_END)
        end = start + int(self._received[:start], 16)
        return self._take(end + len(LINE_END))[start:end]

    def _offset_after(self, mark: bytes) -> int:
        while mark not in self._received:
            self._receive_more()
        return self._received.index(mark) + len(mark)

    def _take(self, count: int) -> bytes:
        while len(self._received) < count:
            self._receive_more()
        taken = bytes(self._received[:count])
        del self._received[:count]
        return taken

    def _receive_more(self) -> None:
        if not (data := self._socket.recv(1 << 16)):
            raise ConnectionResetError("the node closed the connection")
        self._received += data
