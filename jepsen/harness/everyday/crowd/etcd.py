"""Slow readers on the etcd port: over gRPC, and with JSON over both versions of HTTP."""

import http.client
import json
import socket
from collections.abc import Callable, Mapping
from typing import Any

from etcd_client import GrpcClient, GrpcError, Stream, b64, http2, prefix_end, unb64
from harness.everyday.crowd.load import DOCUMENT, FETCH, FOLDER, GET, LEASE, LEASE_KEYS, LIST, STREAM, TAKE, Request
from harness.everyday.crowd.transport import Failed, Overloaded, Page, SlowSocket, Target
from harness.everyday.pipeline import Pipeline

METHODS = {
    GET: "Range",
    LIST: "Range",
    STREAM: "RangeStream",
    LEASE_KEYS: "LeaseTimeToLive",
    FETCH: "Txn",
    TAKE: "DeleteRange",
}
PATHS = {
    GET: "/v3/kv/range",
    LIST: "/v3/kv/range",
    LEASE_KEYS: "/v3/lease/timetolive",
    FETCH: "/v3/kv/txn",
    TAKE: "/v3/kv/deleterange",
}
RESOURCE_EXHAUSTED = 8
WINDOW = 1 << 20  # of HTTP/2. It exceeds that of TCP, so the reader's rate sets the pace


def _fields(request: Request) -> dict[str, Any]:
    document, own = {"key": DOCUMENT.encode()}, {"key": request.key.encode()}
    folder = {"key": FOLDER.encode(), "range_end": prefix_end(FOLDER)}
    fields: dict[str, dict[str, Any]] = {
        GET: document,
        LIST: folder,
        STREAM: folder,
        LEASE_KEYS: {"ID": LEASE, "keys": True},
        FETCH: {"success": [{"request_range": document}, {"request_put": own}]},
        TAKE: {**own, "prev_kv": True},
    }
    return fields[request.reply]


def _values(reply: str, message: Mapping[str, Any]) -> list[Any]:
    """Protobuf and JSON have the same field names."""
    if reply == LEASE_KEYS:
        return list(message.get("keys", ()))
    if reply == FETCH:
        message = message["responses"][0]["response_range"]
    if reply == STREAM:
        message = message["range_response"]
    return [record["value"] for record in message.get("prev_kvs" if reply == TAKE else "kvs", ())]


def _grpc_page(reply: str, stream: Stream) -> Page:
    try:
        return Page([value for message in stream for value in _values(reply, message)])
    except GrpcError as error:
        raise (Overloaded if error.code == RESOURCE_EXHAUSTED else Failed)(str(error)) from None


def _json_body(request: Request) -> bytes:
    return json.dumps(_fields(request), default=b64).encode()


def _json_page(reply: str, status: int, body: bytes) -> Page:
    if status != http.client.OK:
        raise (Overloaded if status == http.client.TOO_MANY_REQUESTS else Failed)(
            f"status {status}: {body.decode().strip()}"
        )
    return Page(list(map(unb64, _values(reply, json.loads(body)))))


def _deadline_header(target: Target) -> dict[str, str]:
    return {"grpc-timeout": f"{target.deadline}S"}


class Grpc:
    def __init__(self, target: Target) -> None:
        self._client = GrpcClient(
            target.address, timeout=target.timeout, metadata=_deadline_header(target), window=WINDOW
        )
        self.socket: socket.socket = SlowSocket(self._client.connection.socket, target)
        self._client.connection.socket = self.socket

    def start(self, request: Request) -> Callable[[], Page]:
        stream = self._client.start(METHODS[request.reply], **_fields(request))
        return lambda: _grpc_page(request.reply, stream)


class Json:
    def __init__(self, target: Target) -> None:
        self.socket: socket.socket = SlowSocket(socket.create_connection(target.address), target)
        self._pipeline, self._target = Pipeline(self.socket), target

    def start(self, request: Request) -> Callable[[], Page]:
        self._pipeline.send(f"POST {PATHS[request.reply]}", _json_body(request), _deadline_header(self._target))
        return lambda: _json_page(request.reply, *self._pipeline.receive())


class JsonHttp2:
    def __init__(self, target: Target) -> None:
        self._connection, self._target = http2.Connection(target.address, None, target.timeout, WINDOW), target
        self.socket: socket.socket = SlowSocket(self._connection.socket, target)
        self._connection.socket = self.socket

    def start(self, request: Request) -> Callable[[], Page]:
        headers = {
            ":method": "POST",
            ":scheme": "http",
            ":authority": self._target.address[0],
            ":path": PATHS[request.reply],
            "content-type": "application/json",
            **_deadline_header(self._target),
        }
        stream = self._connection.open(headers.items())
        self._connection.send(stream, _json_body(request), True, self._target.timeout)
        return lambda: self._read(request.reply, stream)

    def _read(self, reply: str, stream: http2.StreamState) -> Page:
        self._connection.wait(lambda: stream.ended, self._target.timeout)
        if stream.reset is not None:
            raise Failed(f"the stream was reset with code {stream.reset} after {len(stream.data)} bytes")
        return _json_page(reply, int(stream.headers[":status"]), bytes(stream.data))
