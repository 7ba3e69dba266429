"""Follows a connection to the HTTP port or the etcd port, which may carry HTTP/1.1 or gRPC."""

import re
from collections.abc import Generator, Iterator

from etcd_client import hpack, http2
from harness.program.tap.calls import Call, leases, write_with
from wire import decode, first

PADDED, PRIORITY = 0x8, 0x20  # flags of HTTP/2
LEASE_IN_PATH = re.compile(r"/v1/leases/(\d+)")
LEASE_IN_QUERY = re.compile(r"[?&]lease=(\d+)")
LEASE_IN_JSON = re.compile(rb'"(?:lease|ID)"\s*:\s*"?(-?\d+)')
CONTENT_LENGTH = re.compile(r"^content-length:\s*(\d+)", re.I | re.M)
CHUNKED = re.compile(r"^transfer-encoding:.*chunked", re.I | re.M)

Reading = Generator[None, None, bytes]


class WebDecoder:
    """Its parsers are generators, which yield when they need more bytes."""

    def __init__(self) -> None:
        self._buffer = bytearray()
        self._calls: list[Call] = []
        self._parser = self._parse()

    def requests(self, data: bytes) -> list[Call]:
        self._buffer += data
        next(self._parser)
        calls, self._calls = self._calls, []
        return calls

    def replies(self, data: bytes) -> bytes:
        return data

    def _take(self, size: int) -> Reading:
        while len(self._buffer) < size:
            yield
        taken = bytes(self._buffer[:size])
        del self._buffer[:size]
        return taken

    def _take_through(self, end: bytes) -> Reading:
        while (at := self._buffer.find(end)) < 0:
            yield
        return (yield from self._take(at + len(end)))

    def _parse(self) -> Iterator[None]:
        while True:
            head = yield from self._take_through(b"\r\n\r\n")
            if http2.PREFACE.startswith(head):
                yield from self._take(len(http2.PREFACE) - len(head))
                yield from self._parse_grpc()
            yield from self._parse_body(head.decode("latin-1"))

    def _parse_body(self, head: str) -> Iterator[None]:
        method, target = head.split()[:2]
        if not CHUNKED.search(head):
            length = CONTENT_LENGTH.search(head)
            body = yield from self._take(int(length[1]) if length else 0)
            self._calls += _http_calls(method, target, body)
            return
        size = None
        while size != 0:  # In a stream of keep-alives, each chunk is a call.
            size = int((yield from self._take_through(b"\r\n")).partition(b";")[0], 16)
            body = yield from self._take(size + 2)
            self._calls += _http_calls(method, target, body) if size else []

    def _parse_grpc(self) -> Iterator[None]:
        headers, block = hpack.Decoder(), b""
        streams: dict[int, tuple[str, bytearray]] = {}  # the method, and the start of its next message
        while True:
            head = yield from self._take(9)
            kind, flags, stream = head[3], head[4], int.from_bytes(head[5:], "big")
            payload = _content(kind, flags, (yield from self._take(int.from_bytes(head[:3], "big"))))
            if kind in (http2.HEADERS, http2.CONTINUATION):
                block += payload
                if flags & http2.END_HEADERS:
                    streams[stream], block = (headers.decode(block).get(":path", ""), bytearray()), b""
            elif kind == http2.DATA and stream in streams:
                path, buffer = streams[stream]
                buffer += payload
                self._calls += _stream_calls(path, buffer, bool(flags & http2.END_STREAM))
            if kind == http2.RST_STREAM or (kind == http2.DATA and flags & http2.END_STREAM):
                streams.pop(stream, None)


def _content(kind: int, flags: int, payload: bytes) -> bytes:
    if kind in (http2.DATA, http2.HEADERS) and flags & PADDED:
        payload = payload[1 : len(payload) - payload[0]]
    return payload[5:] if kind == http2.HEADERS and flags & PRIORITY else payload


def _http_calls(method: str, target: str, body: bytes) -> list[Call]:
    """Health checks and metrics are no calls."""
    path = target.partition("?")[0]
    if path.startswith("/v1/keys"):
        return [Call() if method in ("GET", "HEAD") else write_with(leases(*map(int, LEASE_IN_QUERY.findall(target))))]
    if found := LEASE_IN_PATH.fullmatch(path):
        changes = method in ("PATCH", "DELETE")
        return [Call(leases(int(found[1])), renews=method == "PATCH", ends=method == "DELETE") if changes else Call()]
    if not path.startswith(("/v1/", "/v3")):
        return []
    name, named = path.rpartition("/")[2], leases(*map(int, LEASE_IN_JSON.findall(body)))
    if name in ("put", "txn", "deleterange", "lock", "campaign"):
        return [write_with(named)]
    if name in ("keepalive", "revoke"):
        return [Call(named, renews=name == "keepalive", ends=name == "revoke")]
    return [Call(watches=name in ("watch", "observe"))]


def _stream_calls(path: str, buffer: bytearray, is_complete: bool) -> Iterator[Call]:
    if path.startswith(("/v1/", "/v3/")):  # JSON over HTTP/2
        yield from _http_calls("POST", path, bytes(buffer)) if is_complete else []
        return
    while len(buffer) >= 5 and len(buffer) >= (end := 5 + int.from_bytes(buffer[1:5], "big")):
        message = b"" if buffer[0] else bytes(buffer[5:end])  # A compressed message is not read.
        del buffer[:end]
        yield _grpc_call(path.rpartition("/")[2], message)


def _grpc_call(method: str, message: bytes) -> Call:
    """The numbers of fields are those of src/etcd_api/proto."""
    match method:
        case "Put":
            return write_with(leases(first(decode(message), 3)))
        case "Txn":
            return write_with(leases(*_leases_of_transaction(message)))
        case "DeleteRange":
            return Call(writes=True)
        case "Lock" | "Campaign":
            return write_with(leases(first(decode(message), 2)))
        case "LeaseKeepAlive" | "LeaseRevoke":
            renews = method == "LeaseKeepAlive"
            return Call(leases(first(decode(message), 1)), renews=renews, ends=not renews)
    return Call(watches=method in ("Watch", "Observe"))


def _leases_of_transaction(message: bytes) -> Iterator[int]:
    transaction = decode(message)
    for operation in map(decode, transaction.get(2, []) + transaction.get(3, [])):
        yield first(decode(first(operation, 2, b"")), 3)
        for nested in operation.get(4, []):
            yield from _leases_of_transaction(nested)
