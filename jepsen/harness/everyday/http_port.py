"""The operations on the HTTP port."""

import http.client
import json
import socket
import threading
from collections.abc import Iterator

from harness.everyday.hidden import Stock
from harness.everyday.pipeline import Pipeline
from harness.everyday.port import value_of
from harness.everyday.recipes import QUEUE_CAPACITIES, RESULT_KEYS
from harness.everyday.scenario import RECIPE_OPERATIONS
from harness.everyday.script import Call

TRANSACTION = "POST /v1/txn"
ROUTES = {
    "put": "PUT /v1/keys/{}",
    "get": "GET /v1/keys/{}",
    "eventual-get": "GET /v1/keys/{}?read=eventual",
    "list": "GET /v1/keys?prefix={}",
    "delete": "DELETE /v1/keys/{}",
    "clear": "DELETE /v1/keys?prefix={}",
    "swap": "PUT /v1/keys/{}?return-previous",
    "take": "DELETE /v1/keys/{}?return-previous",
    "append": "PATCH /v1/keys/{}?append",
    "increment": "PATCH /v1/keys/{}?incr=1",
    "local-get": "GET /v1/keys/{}?read=strong-local",
    **dict.fromkeys(("transaction", "compare", "fetch", "count", *RECIPE_OPERATIONS), TRANSACTION),
}
LEASED_KEY = "/v1/keys/held/http"
ABSENT = ("KEY_NOT_FOUND", "LEASE_NOT_FOUND")
MAX_STORED_KEYS, MAX_STORED_BYTES = 2000, 900_000  # by one transaction


def _body(call: Call) -> bytes:
    if ROUTES[call.operation] != TRANSACTION:
        return value_of(call)
    exists, put = {"key": call.key, "exists": True}, {
        "operation": "put",
        "key": call.key,
        "value": value_of(call).decode(),
    }
    mark = {**put, "key": f"{call.key}.seen"}
    first_tasks = {"operation": "get", "prefix": call.key, "limit": RESULT_KEYS}
    bodies = {
        **{
            name: {
                "if": [{"prefix": call.key, "is": "<", "count": capacity}],
                "then": [mark, {"operation": "incr", "key": "tasks-added"}],
                "else": [first_tasks],
            }
            for name, capacity in QUEUE_CAPACITIES.items()
        },
        "newest": {"then": [{**first_tasks, "sort_by": "create_revision", "descending": True}, mark]},
        "guarded": {"if": [exists], "then": [mark]},
        "sell": {
            "if": [{"key": call.key, "is": "<=", "number": 0}],
            "then": [{"operation": "incr", "key": call.key, "by": -1}, mark],
        },
        "clean-up": {"then": [{"operation": "del", "prefix": call.key}, {**put, "key": "cache-version"}]},
        "transaction": {"if": [exists], "then": [put]},
        "compare": {"if": [{"key": call.key, "is": "!=", "value": "other"}], "then": [mark]},
        "fetch": {"then": [{"operation": "get", "key": call.key}, mark]},
        "count": {"then": [{"operation": "get", "prefix": call.key, "count_only": True}, mark]},
    }
    return json.dumps(bodies[call.operation]).encode()


def _receive(connection: Pipeline) -> bytes | None:
    """Returns None if the key or lease does not exist."""
    status, body = connection.receive()
    if status == http.client.NOT_FOUND and json.loads(body)["error"]["code"] in ABSENT:
        return None
    if status >= http.client.MULTIPLE_CHOICES:
        raise http.client.HTTPException(f"status {status}: {body.decode(errors='replace').strip()}")
    return body


class HttpPort:
    held, in_order = "lease", True

    def __init__(self, address: tuple[str, int], deadline: int) -> None:
        self._address, self._deadline = address, deadline
        self._connection: Pipeline | None = None
        self._lease = ""

    def exchange(self, calls: list[Call]) -> Iterator[None]:
        def send(part: list[Call]) -> None:
            for call in part:
                self._send(connection, ROUTES[call.operation].format(call.key), _body(call), call.idempotency_key)

        connection = self._connect()
        send(calls[:1])
        if calls[1:]:  # The node reads them only while this thread reads the replies.
            threading.Thread(target=send, args=(calls[1:],), daemon=True).start()
        for _ in calls:
            _receive(connection)
            yield

    def store(self, key: str, stock: Stock) -> None:
        value = value_of(Call(0, "put", key, max(stock.size, 1)))
        if not stock.keys:
            self._call(ROUTES["put"].format(key), value)
            return
        puts = [{"operation": "put", "key": f"{key}{number}", "value": value.decode()} for number in range(stock.keys)]
        step = min(MAX_STORED_KEYS, MAX_STORED_BYTES // len(value))
        for first in range(0, stock.keys, step):
            self._call(f"{TRANSACTION}?range", json.dumps({"then": puts[first : first + step]}).encode())

    def acquire(self, ttl: int) -> None:
        self._lease = json.loads(self._call("POST /v1/leases", b'{"ttl_ms": %d}' % (ttl * 1000)) or b"")["lease"]
        self._call(f"PUT {LEASED_KEY}?lease={self._lease}")

    def renew(self, idempotency_key: str) -> bool:
        return self._call(f"PATCH /v1/leases/{self._lease}", idempotency_key=idempotency_key) is not None

    def is_held(self) -> bool:
        return self._call(f"GET {LEASED_KEY}") is not None

    def close(self) -> None:
        if self._connection:
            self._connection.socket.close()
        self._connection = None

    def _connect(self) -> Pipeline:
        # The longer timeout lets the node's own error arrive.
        self._connection = self._connection or Pipeline(socket.create_connection(self._address, 2 * self._deadline))
        return self._connection

    def _send(self, connection: Pipeline, route: str, body: bytes, idempotency_key: str) -> None:
        connection.send(
            f"{route}{'&' if '?' in route else '?'}deadline={self._deadline}s",
            body,
            {"Idempotency-Key": idempotency_key},
        )

    def _call(self, route: str, body: bytes = b"", idempotency_key: str = "") -> bytes | None:
        connection = self._connect()
        self._send(connection, route, body, idempotency_key)
        return _receive(connection)
