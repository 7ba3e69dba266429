"""A slow reader of the HTTP API."""

import http.client
import json
import socket
from collections.abc import Callable

from harness.everyday.crowd.load import DOCUMENT, FETCH, FOLDER, GET, LEASE, LEASE_KEYS, LIST, TAKE, Request
from harness.everyday.crowd.transport import Declined, Failed, Overloaded, Page, SlowSocket, Target
from harness.everyday.pipeline import Pipeline

ERRORS = {"OVERLOADED": Overloaded, "TOO_MANY": Declined}


def _route(request: Request) -> str:
    """It ends where another parameter may follow."""
    after = f"after={request.resume}&" if request.resume else ""
    return {
        GET: f"GET /v1/keys/{DOCUMENT}?",
        LIST: f"GET /v1/keys?prefix={FOLDER}&",
        LEASE_KEYS: f"GET /v1/leases/{LEASE}?keys&{after}",
        FETCH: "POST /v1/txn?",
        TAKE: f"DELETE /v1/keys/{request.key}?return-previous&",
    }[request.reply]


def _body(request: Request) -> bytes:
    fetch = {"then": [{"operation": "get", "key": DOCUMENT}, {"operation": "put", "key": request.key, "value": ""}]}
    return json.dumps(fetch).encode() if request.reply == FETCH else b""


def _page(reply: str, status: int, body: bytes) -> Page:
    if status != http.client.OK:
        raise ERRORS.get(json.loads(body)["error"]["code"], Failed)(f"status {status}: {body.decode().strip()}")
    if reply == GET:
        return Page([body])
    if reply == LIST:
        return Page([json.loads(line)["value"].encode() for line in body.splitlines()])
    fields = json.loads(body)
    if reply == LEASE_KEYS:
        return Page([item["key"].encode() for item in fields["keys"]], fields.get("next", ""))
    return Page([(fields["results"][0]["value"] if reply == FETCH else fields["previous"] or "").encode()])


class V1:
    def __init__(self, target: Target) -> None:
        self.socket: socket.socket = SlowSocket(socket.create_connection(target.address), target)
        self._pipeline, self._deadline = Pipeline(self.socket), target.deadline

    def start(self, request: Request) -> Callable[[], Page]:
        self._pipeline.send(
            f"{_route(request)}deadline={self._deadline}s", _body(request), {"Idempotency-Key": request.idempotency_key}
        )
        return lambda: _page(request.reply, *self._pipeline.receive())
