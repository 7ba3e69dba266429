"""Calls the etcd API of either system, over gRPC or JSON."""

import contextlib
import json
import struct
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from cluster import ClusterError
from etcd_client import Message, Stream, prefix_end
from etcd_client.calls import PATHS, SCHEMA
from etcd_client.http2 import Connection
from etcd_client.json_calls import JsonCalls, from_json, to_json
from perf.calls import web
from perf.calls.client import (
    HOST,
    LEASE_SECONDS,
    TIMEOUT_SECONDS,
    WATCH_OPERATIONS,
    Call,
    Member,
    Tally,
    WatchingClient,
    Work,
    tally,
)

RECEIVE_WINDOW_BYTES = 1 << 30  # Flow control must not slow the replies down.
KEEP_ALIVE = "LeaseKeepAlive"
Fields = dict[str, Any]
KEY_METHODS = {
    "put": ("Put", "request_put"),
    "get": ("Range", "request_range"),
    "range": ("Range", "request_range"),
    "delete": ("DeleteRange", "request_delete_range"),
    "delete-range": ("DeleteRange", "request_delete_range"),
}
LEASE_METHODS = {"renew": KEEP_ALIVE, "revoke": "LeaseRevoke", "read-lease": "LeaseTimeToLive"}
PLAIN_REQUESTS: dict[str, tuple[str, Fields]] = {
    "grant": ("LeaseGrant", {"TTL": LEASE_SECONDS}),
    "status": ("Status", {}),
    "members": ("MemberList", {}),
}


def prefix_fields(prefix: str) -> Fields:
    return {"key": prefix, "range_end": prefix_end(prefix)}


def key_fields(call: Call, at: int) -> Fields:
    fields = prefix_fields(call.keys[at]) if call.operation.endswith("range") else {"key": call.keys[at]}
    return fields | ({"value": call.values[at]} if call.values else {}) | dict(call.options)


def to_request(call: Call) -> tuple[str, Fields]:
    """Returns the method and the fields of its request."""
    if call.operation in PLAIN_REQUESTS:
        return PLAIN_REQUESTS[call.operation]
    if call.operation in LEASE_METHODS:
        return LEASE_METHODS[call.operation], {"ID": call.number}
    method, part = KEY_METHODS[call.operation]
    if len(call.keys) == 1:
        return method, key_fields(call, 0)
    return "Txn", {"success": [{part: key_fields(call, at)} for at in range(len(call.keys))]}


def to_tally(call: Call, reply: Message) -> Tally:
    several = len(call.keys) > 1
    match call.operation:
        case "put":
            return (
                Tally(len(reply.responses)) if several else Tally(1, len(reply.prev_kv.value) if reply.prev_kv else 0)
            )
        case "get" | "range":
            ranges = [response.response_range for response in reply.responses] if several else [reply]
            return tally(record.value for one in ranges for record in one.kvs)
        case "delete" | "delete-range":
            return Tally(reply.deleted)
        case "grant" | "renew" | "read-lease":
            return Tally(reply.TTL > 0)
        case "members":
            return Tally(len(reply.members))
    return Tally(reply.header.revision > 0)


def watch_request(prefix: str, first_revision: int) -> Fields:
    return {"create_request": prefix_fields(prefix) | {"start_revision": first_revision}}


def require_watch_state(response: Any, created: bool, canceled: bool) -> None:
    if (response.get("created", False), response.get("canceled", False)) != (created, canceled):
        raise ClusterError(f"a watch received an unexpected response: {str(response)[:300]}")


class BatchingConnection(Connection):
    """Like gRPC's own clients, it sends all ready frames in one write. Each write would otherwise wake the server."""

    def __init__(self, port: int) -> None:
        self._output = bytearray()
        super().__init__((HOST, port), None, TIMEOUT_SECONDS, RECEIVE_WINDOW_BYTES)

    def _write(self, data: bytes) -> None:
        self._output += data

    def flush(self) -> None:
        if self._output:
            super()._write(bytes(self._output))
            self._output.clear()

    def wait(self, condition: Callable[[], object], timeout: float) -> None:
        def holds() -> bool:
            if condition():
                return True
            self.flush()
            return False

        super().wait(holds, timeout)


@dataclass
class Reply:
    """The replies of a shared stream must be awaited in the order of their requests."""

    stream: Stream
    shared: bool
    message: Message | None = None

    def wait(self) -> None:
        """Leaves the decoding to result() if the call has a stream of its own."""
        if self.shared:
            self.result()
        else:
            self.stream.finish()

    def result(self) -> Message:
        if self.message is None:
            self.message = self.stream.receive()
        return self.message


class Grpc(WatchingClient):
    """Keep-alives share one stream, and so do watches."""

    def __init__(self, member: Member) -> None:
        super().__init__(member)
        self.connection = BatchingConnection(member.etcd_port)
        self.shared_streams: dict[str, Stream] = {}

    def close(self) -> None:
        self.connection.socket.close()

    def open(self, method: str) -> Stream:
        headers = {
            ":method": "POST",
            ":scheme": "http",
            ":path": PATHS[method],
            ":authority": HOST,
            "content-type": "application/grpc",
            "te": "trailers",
        }
        return Stream(self.connection, list(headers.items()), method, TIMEOUT_SECONDS)

    def shared(self, method: str) -> Stream:
        if method not in self.shared_streams:
            self.shared_streams[method] = self.open(method)
        return self.shared_streams[method]

    def start(self, method: str, message: bytes) -> Reply:
        stream = self.shared(method) if method == KEEP_ALIVE else self.open(method)
        stream.send_bytes(struct.pack(">BI", 0, len(message)) + message, last=method != KEEP_ALIVE)
        return Reply(stream, shared=method == KEEP_ALIVE)

    def pipeline(self, calls: Sequence[Call], in_flight: int) -> Callable[[], Iterator[Message]]:
        """Encodes the requests at once. The returned function makes the calls, and its result decodes the replies."""
        requests = [encode(call) for call in calls]

        def run() -> Iterator[Message]:
            replies: list[Reply] = []
            for request in requests:
                if len(replies) >= in_flight:
                    replies[-in_flight].wait()
                replies.append(self.start(*request))
            for reply in replies[-in_flight:]:
                reply.wait()
            return map(Reply.result, replies)

        return run

    def prepare(self, calls: Sequence[Call], in_flight: int = 1) -> Work:
        if calls[0].operation in WATCH_OPERATIONS:
            return super().prepare(calls)
        run = self.pipeline(calls, in_flight)
        return lambda: map(to_tally, calls, run())

    def request(self, call: Call) -> Tally:
        return next(iter(self.prepare([call], 1)()))

    @contextlib.contextmanager
    def watch(self, prefix: str, first_revision: int = 0) -> Iterator[Iterator[Tally]]:
        stream = self.shared("Watch")
        stream.send(**watch_request(prefix, first_revision))
        created = stream.receive()
        require_watch_state(created, created=True, canceled=False)
        yield (tally(event.kv.value for event in response.events) for response in iter(stream.receive, None))
        stream.send(cancel_request={"watch_id": created.watch_id})
        require_watch_state(stream.receive(), created=False, canceled=True)


def encode(call: Call) -> tuple[str, bytes]:
    method, fields = to_request(call)
    return method, SCHEMA.encode(f"{method}Request", fields)


class Json(WatchingClient):
    """It also reads the pages of the etcd port. The key of the operation `page` is the path, and its value a part of the page."""

    def __init__(self, member: Member) -> None:
        super().__init__(member)
        self.port = member.etcd_port
        self.calls = JsonCalls((HOST, self.port), None, TIMEOUT_SECONDS)
        self.pages = web.connect(self.port)

    def close(self) -> None:
        self.calls.close()
        self.pages.close()

    def request(self, call: Call) -> Tally:
        if call.operation == "page":
            return Tally(call.values[0].encode() in web.send(self.pages, "GET", call.keys[0]).read())
        method, fields = to_request(call)
        return to_tally(call, self.calls.start(method, **fields).result())

    @contextlib.contextmanager
    def watch(self, prefix: str, first_revision: int = 0) -> Iterator[Iterator[Tally]]:
        request = to_json("WatchRequest", watch_request(prefix, first_revision))
        with contextlib.closing(web.connect(self.port)) as connection:
            with web.send(connection, "POST", "/v3/watch", request) as response:
                results = (from_json("WatchResponse", json.loads(line)["result"]) for line in response)
                require_watch_state(next(results), created=True, canceled=False)
                yield (tally(event.kv.value for event in result.events) for result in results)
