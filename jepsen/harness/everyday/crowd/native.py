"""A slow reader on the client port. The client library cannot be one, because it reads each reply at once."""

from collections.abc import Callable
from typing import Any

import proto_schema
import wire
from etcd_client import prefix_end
from harness.everyday.crowd.load import DOCUMENT, FETCH, FOLDER, GET, LEASE, LEASE_KEYS, LIST, TAKE, Request
from harness.everyday.crowd.transport import Declined, Failed, Overloaded, Page, SlowSocket, Target

SCHEMA = proto_schema.load("client/proto/wire.proto")
ERRORS = {wire.Code.OVERLOADED: Overloaded, wire.Code.TOO_MANY: Declined}


def _frame(request: Request, deadline: int) -> tuple[int, bytes, bytes]:
    header = {"deadline_ms": 1000 * deadline}
    read = {"header": header, "freshness": wire.STRONG.encode()}
    if request.reply == GET:
        return wire.GET, SCHEMA.encode("GetRequest", read), DOCUMENT.encode()
    if request.reply == LIST:
        scan = {**read, "first": request.resume or FOLDER, "last": prefix_end(FOLDER), "single_page": True}
        return wire.SCAN, SCHEMA.encode("ScanRequest", scan), b""
    if request.reply == LEASE_KEYS:
        lease = {**read, "id": LEASE, "with_keys": True, "after_key": request.resume}
        return wire.LEASES, SCHEMA.encode("LeaseRequest", lease), b""
    commands: dict[str, dict[str, Any]] = {
        FETCH: {"transaction": {"then": [{"get": DOCUMENT}, {"put": {"key": request.key}}]}},
        TAKE: {"delete": {"key": request.key, "return_previous": True}},
    }
    command = {
        **commands[request.reply],
        "idempotency": {"key": request.idempotency_key} if request.idempotency_key else None,
    }
    return wire.WRITE, SCHEMA.encode("RequestHeader", header), SCHEMA.encode("Command", command)


def _page(reply: str, body: bytes) -> Page:
    if reply == GET:
        return Page([body])
    if reply == LIST:
        page = SCHEMA.decode("ScanPage", body)
        return Page([item.value for item in page.field("items")], page.resume.decode())
    if reply == LEASE_KEYS:
        page = SCHEMA.decode("LeasePage", body)
        return Page(page.field("keys"), page.next_key.decode())
    result = SCHEMA.decode("WriteResult", body)
    return Page([(result.results[0] if reply == FETCH else result).value])


class Native(wire.Connection):
    def __init__(self, target: Target) -> None:
        super().__init__(target.address, target.timeout)
        self.socket = SlowSocket(self.socket, target)
        self._deadline = target.deadline
        self._arrived: dict[int, wire.Reply] = {}

    def start(self, request: Request) -> Callable[[], Page]:
        [request_id] = self._send([_frame(request, self._deadline)])
        return lambda: _page(request.reply, self._body_of(request_id))

    def _body_of(self, request_id: int) -> bytes:
        while request_id not in self._arrived:
            arrived_id, header, body = self._read_frame()
            self._arrived[arrived_id] = wire.parse_reply(header, body)
        reply = self._arrived.pop(request_id)
        if not reply.ok:
            raise ERRORS.get(reply.code, Failed)(f"{reply.code.name}: {reply.message}")
        return reply.value
