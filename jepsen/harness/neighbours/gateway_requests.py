"""A generator for each route of the HTTP API, and for each method of the etcd port in its gRPC and JSON forms."""

import json
import struct
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from etcd_client import b64
from etcd_client.calls import GRPC_ONLY, MESSAGE_NAMES, SCHEMA, request_type
from etcd_client.routes import JSON_PATHS, POLICY_PATHS
from harness.neighbours import stock as own
from harness.neighbours.settings import GUEST, HISTORY_PREFIX
from harness.neighbours.stock import BIG, JOBS, MANY, OWN, OWN_LEASE, Request, SCRATCH, SPARE_LEASE, Stock

Json = dict[str, Any]
Generators = dict[str, Callable[[Stock], Iterable[Request]]]


def http(name: str, target: str, body: bytes | Json = b"", header: str = "") -> Request:
    """`name` begins with the method. `header` is a complete line."""
    if isinstance(body, dict):
        body, header = json.dumps(body).encode(), f"{header}Content-Type: application/json\r\n"
    head = f"{name.split()[0]} {target} HTTP/1.1\r\nHost: localhost\r\n{header}Content-Length: {len(body)}\r\n\r\n"
    return Request(name, head.encode() + body)


def _route(name: str, forms: Callable[[Stock], Iterable[tuple[str, bytes | Json]]]) -> Generators:
    """Each form is what follows the fixed part of the path, and a body."""
    path = name.split()[1].partition("{")[0]
    return {name: lambda stock: [http(name, path + rest, body) for rest, body in forms(stock)]}


def _http_transactions(stock: Stock) -> Iterator[Json]:
    yield {"then": [{"operation": "get", "key": stock.big_key()}]}
    yield {"then": [{"operation": "get", "prefix": MANY, "count_only": True}]}
    yield {
        "then": [
            {"operation": "put", "key": f"{SCRATCH}{number}", "value": "x" * 300}
            for number in range(own.RANGE_TRANSACTION_PARTS)
        ]
    }


HTTP_GENERATORS: Generators = {
    **_route("GET /v1/keys/{key}", lambda stock: [(stock.big_key(), b"")]),
    **_route(
        "PUT /v1/keys/{key}", lambda stock: [(f"{key}?return-previous", stock.value()) for key in stock.scratch_keys()]
    ),
    **_route(
        "PATCH /v1/keys/{key}", lambda stock: [(f"{stock.big_key()}?append", b"x"), (f"{stock.big_key()}?ttl=1h", b"")]
    ),
    **_route("DELETE /v1/keys/{key}", lambda stock: [(f"{key}?return-previous", b"") for key in stock.scratch_keys()]),
    **_route("GET /v1/keys", lambda _: [(f"?prefix={query}", b"") for query in (f"{OWN}&count", MANY, BIG)]),
    **_route("DELETE /v1/keys", lambda _: [(f"?prefix={prefix}", b"") for prefix in (JOBS, SCRATCH)]),
    **_route("GET /v1/watch", lambda stock: [(f"?prefix={OWN}&return-previous&from={stock.index // 2}", b"")]),
    **_route("POST /v1/txn", lambda stock: [("?range", body) for body in _http_transactions(stock)]),
    **_route("GET /v1/history", lambda _: [("", b"")]),
    **_route("GET /v1/history/keys/{key}", lambda stock: [(f"{stock.big_key()}?limit=10000", b"")]),
    **_route("GET /v1/leases", lambda _: [("", b"")]),
    **_route("POST /v1/leases", lambda _: [("", {"ttl_ms": 1000})]),
    **_route("GET /v1/leases/{id}", lambda stock: [(f"{lease}?keys", b"") for lease in stock.leases]),
    **_route("PATCH /v1/leases/{id}", lambda stock: [(str(lease), b"") for lease in stock.leases]),
    **_route("DELETE /v1/leases/{id}", lambda stock: [(str(lease), b"") for lease in (SPARE_LEASE, *stock.leases[1:])]),
    **_route("GET /v1/members", lambda _: [("", b"")]),
    **_route("GET /v1/openapi.json", lambda _: [("", b"")]),
}

ADMINISTRATIVE = {*POLICY_PATHS, "Compact", "MoveLeader", "Defragment"}  # as in native_requests.py
ENDLESS = {"Watch", "Observe", "GET /v1/watch"}  # Their responses are streams that do not end.


def etcd(port: str, method: str, *messages: Json) -> Request:
    """One call, for the port "etcd" or "json". Keys and values must be bytes."""
    if port == "json":
        body = "\n".join(json.dumps(message, default=b64) for message in messages)
        return Request(method, http("POST", f"/v3/{JSON_PATHS[method]}", body.encode()).data)
    encoded = (SCHEMA.encode(request_type(MESSAGE_NAMES.get(method, method)), message) for message in messages)
    return Request(method, b"".join(struct.pack(">BI", 0, len(message)) + message for message in encoded))


def etcd_key(key: str) -> bytes:
    return key.removeprefix(HISTORY_PREFIX).encode()


def etcd_range(prefix: str) -> Json:
    return {"key": etcd_key(prefix), "range_end": etcd_key(own.end_of(prefix))}


def _etcd_transactions(stock: Stock) -> Iterator[Json]:
    parts = stock.scaled(own.TRANSACTION_PARTS)
    yield {
        "success": [
            {"request_range": {**etcd_range(MANY), "count_only": True, "revision": stock.index - number % 8}}
            for number in range(parts)
        ]
    }
    yield {"success": [{"request_range": {"key": etcd_key(stock.big_key())}} for _ in range(parts)]}
    yield {
        "success": [
            {"request_put": {"key": etcd_key(key), "ignore_value": True}} for key in stock.big_keys(own.VISITED_VALUES)
        ]
    }
    yield {
        "compare": [{**etcd_range(MANY), "target": "VERSION", "result": "GREATER", "version": 0}],
        "success": [{"request_put": {"key": etcd_key(f"{SCRATCH}a")}}],
    }


ELECTION = etcd_key(f"{OWN}election")
CANDIDATE = {"name": ELECTION, "key": ELECTION + b"/%x" % OWN_LEASE, "rev": 1, "lease": OWN_LEASE}
ETCD_FORMS: dict[str, Callable[[Stock], Iterable[Json]]] = {
    "Range": lambda stock: [
        {**etcd_range(MANY), "sort_target": "MOD", "sort_order": "DESCEND", "limit": 1},
        {**etcd_range(OWN), "count_only": True},
        {**etcd_range(MANY), "revision": stock.index},
        etcd_range(BIG),
    ],
    "RangeStream": lambda stock: [
        {**etcd_range(MANY), "revision": stock.index},
        {**etcd_range(OWN), "limit": 1},
        etcd_range(BIG),
    ],
    "Put": lambda stock: [
        {"key": etcd_key(key), "value": stock.value(), "prev_kv": True} for key in stock.scratch_keys()[:2]
    ],
    "DeleteRange": lambda _: [{**etcd_range(prefix), "prev_kv": True} for prefix in (JOBS, SCRATCH)],
    "Txn": _etcd_transactions,
    "Compact": lambda stock: [{"revision": stock.index}],
    "Watch": lambda stock: [
        {"create_request": {**etcd_range(OWN), "start_revision": stock.index // 2, "prev_kv": True}}
    ],
    "LeaseGrant": lambda stock: [{"TTL": 2, "ID": lease} for lease in (0, SPARE_LEASE, *stock.leases)],
    "LeaseRevoke": lambda stock: [{"ID": lease} for lease in (SPARE_LEASE, *stock.leases[1:])],
    "LeaseKeepAlive": lambda stock: [{"ID": lease} for lease in stock.leases],
    "LeaseTimeToLive": lambda stock: [{"ID": lease, "keys": True} for lease in stock.leases],
    "LeaseLeases": lambda _: [{}],
    "MemberList": lambda _: [{"linearizable": True}],
    "Status": lambda _: [{}],
    "Alarm": lambda _: [{}],
    "MoveLeader": lambda _: [{"targetID": 1}],
    "Defragment": lambda _: [{}],
    "Snapshot": lambda _: [{}],
    "Hash": lambda _: [{}],
    "HashKV": lambda stock: [{}, {"revision": stock.index}],
    "Authenticate": lambda _: [{"name": "nobody", "password": "x" * 256}],
    **dict.fromkeys(("AuthEnable", "AuthDisable", "UserList", "RoleList"), lambda _: [{}]),
    **dict.fromkeys(("UserAdd", "UserChangePassword"), lambda _: [{"name": GUEST, "password": "x" * 72}]),
    **dict.fromkeys(("UserGet", "UserDelete", "RoleAdd"), lambda _: [{"name": GUEST}]),
    **dict.fromkeys(("RoleGet", "RoleDelete", "RoleRevokePermission"), lambda _: [{"role": GUEST}]),
    "UserGrantRole": lambda _: [{"user": GUEST, "role": "root"}],
    "UserRevokeRole": lambda _: [{"name": GUEST, "role": GUEST}],
    "RoleGrantPermission": lambda stock: [{"name": GUEST, "perm": {"key": key}} for key in (b"a", stock.value())],
    "Lock": lambda _: [{"name": etcd_key(f"{OWN}lock"), "lease": OWN_LEASE}],
    "Unlock": lambda _: [{"key": etcd_key(f"{OWN}lock/{OWN_LEASE:x}")}],
    "Campaign": lambda stock: [{"name": ELECTION, "lease": OWN_LEASE, "value": stock.value()}],
    "Proclaim": lambda stock: [{"leader": CANDIDATE, "value": stock.value()}],
    "Leader": lambda _: [{"name": etcd_key(MANY[:-1])}],  # an election with very many candidates
    "Observe": lambda _: [{"name": etcd_key(MANY[:-1])}],
    "Resign": lambda _: [{"leader": CANDIDATE}],
}


def etcd_generators(port: str) -> Generators:
    def generator(method: str) -> Callable[[Stock], list[Request]]:
        return lambda stock: [etcd(port, method, message) for message in ETCD_FORMS[method](stock)]

    return {method: generator(method) for method in ETCD_FORMS if port == "etcd" or method not in GRPC_ONLY}
