"""A generator for each row of kOperations (src/server/protocol/operations.cc).

Each returns the operation's most expensive legal forms: the largest request, the largest reply, and the most work.
"""

import base64
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import proto_schema
import wire
from harness.neighbours import stock as own
from harness.neighbours.settings import GUEST
from harness.neighbours.stock import (
    BIG,
    HOUR,
    JOBS,
    MANY,
    OWN,
    PLAIN,
    Request,
    SCRATCH,
    SECOND,
    Stock,
    bounds,
    long_key,
)

Json = dict[str, Any]
SCHEMA = proto_schema.load("client/proto/wire.proto")
HEADER = {"deadline_ms": own.DEADLINE_MS}
ENCODED_HEADER = SCHEMA.encode("RequestHeader", HEADER)
STRONG = {"max_age_us": 0}
SNAPSHOT_READ, ACCESS = 7, 13
# The frame type and the header message of each operation that is not a write.
READS = {
    "get": (wire.GET, "GetRequest"),
    "multi_get": (wire.MULTI_GET, "MultiGetRequest"),
    "scan": (wire.SCAN, "ScanRequest"),
    "watch": (wire.WATCH, "WatchRequest"),
    "history": (wire.HISTORY, "HistoryRequest"),
    "leases": (wire.LEASES, "LeaseRequest"),
    "snapshot_read": (SNAPSHOT_READ, "SnapshotRead"),
    "members": (wire.MEMBERS, "MembersRequest"),
    "lead": (wire.LEAD, "LeadRequest"),
    "status": (wire.STATUS, ""),
    "observe": (wire.OBSERVE, ""),
    "snapshot": (wire.SNAPSHOT, ""),
    "access": (ACCESS, ""),
}
# These are sent only under access control, which must deny them.
ADMINISTRATIVE = {
    "change_access",
    "revoke_sessions",
    "verify",
    "change_history",
    "compact_history",
    "observe",
    "snapshot",
    "snapshot_read",
    "lead",
    "update_backups",
    "change_global",
}


def write(name: str, fields: Json, **more: Any) -> Request:
    """`more` are other fields of the command."""
    command = SCHEMA.encode("Command", {"compare_and_set" if name == "cas" else name: fields, **more})
    return Request(name, wire.frame(wire.WRITE, REQUEST_IDS[name], ENCODED_HEADER, command))


def read(name: str, body: str = "", **fields: Any) -> Request:
    kind, message = READS[name]
    header = SCHEMA.encode(message, {"header": HEADER, **fields}) if message else ENCODED_HEADER
    return Request(name, wire.frame(kind, REQUEST_IDS[name], header, body.encode()))


def range_write(operations: Iterable[Json], compare: Iterable[Json] = ()) -> Request:
    return write("range_transaction", {"compare": list(compare), "then": list(operations)})


def fill(keys: list[str], value: bytes, lease: int = 0) -> Iterator[Request]:
    """Range transactions that put these keys."""
    step = max(1, min(1000, wire.MAX_VALUE_BYTES // (len(value) + 100)))
    rest = SCHEMA.encode("RangePut", {"value": value, "lease": lease or None})
    for start in range(0, len(keys), step):
        yield range_write({"put": wire.encode((1, key.encode())) + rest} for key in keys[start : start + step])


def lease_requests(lease: int) -> list[Request]:
    """Every request that takes the ID of a lease."""
    return [
        write("revoke_lease", {"id": lease}),
        write("grant_lease", {"id": lease, "ttl_us": 2 * SECOND}),
        write("put", {"key": f"{PLAIN}attached/{lease}", "lease": lease}),
        write("keep_lease", {"id": lease}),
        read("leases", id=lease, with_keys=True),
    ]


def _levels(stock: Stock) -> list[Json]:
    return [STRONG, {**STRONG, "local": True}, {}, {"as_of": {"index": stock.index}}]


def _put(stock: Stock) -> Iterator[Request]:
    value = stock.value()
    for key in stock.scratch_keys():
        yield write("put", {"key": key, "value": value, "return_previous": True})
        yield write("put", {"key": key + "t", "ttl_us": 1000})
        # The previous value is stored once, and every repetition reads it.
        yield write("put", {"key": key, "return_previous": True}, idempotency={"key": key[-255:]})
        yield write("put", {"key": f"{own.GLOBAL}{key}"[:4096], "value": value})
    for lease in stock.leases:
        yield write("put", {"key": f"{PLAIN}attached/{lease}", "lease": lease})


def _delete(stock: Stock) -> Iterator[Request]:
    for key in stock.scratch_keys():
        yield write("put", {"key": key, "value": stock.value()})
        yield write("delete", {"key": key, "return_previous": True})


def _cas(stock: Stock) -> Iterator[Request]:
    yield write("cas", {"key": stock.big_key(), "expected_value": stock.value(own.BIG_BYTES)})
    yield write("cas", {"key": stock.big_key(), "mod_index": 1})
    yield write("cas", {"key": long_key(SCRATCH, 1), "mod_index": 0, "value": stock.value(), "ttl_us": 1000})
    yield write("cas", {"key": long_key(SCRATCH, 2), "mod_index": 0, "value": stock.value(), "keep_ttl": True})


def _append(stock: Stock) -> Iterator[Request]:
    yield write("append", {"key": stock.big_key(), "value": b"x"})
    yield write("append", {"key": stock.big_key(), "value": stock.value()})


def _transaction(stock: Stock) -> Iterator[Request]:
    keys = [stock.big_key() for _ in range(own.TRANSACTION_PARTS)]
    yield write("transaction", {"compare": [{"key": key, "relation": "NOT_EQUAL", "value": b"x"} for key in keys]})
    yield write("transaction", {"then": [{"get": key} for key in keys]})
    yield write("transaction", {"then": [{"touch": {"key": key, "ttl_us": HOUR}} for key in keys]})
    yield write(
        "transaction",
        {
            "then": [
                {"put": {"key": long_key(SCRATCH, number), "value": stock.value(4000)}}
                for number in range(own.TRANSACTION_PARTS)
            ]
        },
    )
    for _ in range(4):  # Each opens a session, which caches the large reply.
        yield write(
            "transaction", {"then": [{"get": stock.big_key()}]}, opening={"ttl_us": SECOND, "token": stock.value(16)}
        )


def _range_updates(stock: Stock) -> Iterator[Request]:
    parts = own.RANGE_TRANSACTION_PARTS
    yield range_write([], [{"range": bounds(MANY), "number": 1}])
    yield range_write([], [{"range": bounds(JOBS), "relation": "NOT_EQUAL", "value": b"x", "or_absent": True}] * parts)
    yield range_write(
        {"put": {"key": f"{SCRATCH}sum/{number}", "update": "INCREMENT", "by": 1}} for number in range(parts)
    )
    yield range_write([{"put": {"key": stock.big_key(), "update": "APPEND", "value": b"x"}}] * parts)
    yield range_write(
        {"put": {"key": key, "update": "TOUCH", "ttl_us": HOUR}} for key in stock.big_keys(own.VISITED_VALUES)
    )
    yield range_write([{"put": {"key": long_key(SCRATCH, 2), "value": stock.value(), "keep_expiry": True}}])


def _range_rewrites(stock: Stock) -> Iterator[Request]:
    parts, key = own.RANGE_TRANSACTION_PARTS, f"{SCRATCH}rewritten"
    yield range_write([{"put": {"key": key}}, {"delete": {"range": bounds(SCRATCH)}}] * (parts // 2))
    puts = [{"put": {"key": f"{PLAIN}blind/{number}", "ttl_us": SECOND}} for number in range(parts)]
    yield write("range_transaction", {"then": puts, "blind": True})
    # The limit on visited bytes does not apply to this few single keys.
    touches = ({"key": stock.big_key(), "update": "TOUCH", "ttl_us": HOUR} for _ in range(own.TRANSACTION_PARTS))
    yield range_write({"put": touch} for touch in touches)


def _range_transaction(stock: Stock) -> Iterator[Request]:
    parts = own.RANGE_TRANSACTION_PARTS
    count = [{"read": {"range": bounds(MANY), "count_only": True}}]
    yield range_write(count)
    yield write("range_transaction", {"then": count}, opening={"ttl_us": SECOND, "token": stock.value(16)})
    yield range_write([{"read": {"range": bounds(MANY), "sort_by": "VALUE", "descending": True, "limit": 1}}])
    yield range_write([{"read": {"range": bounds(BIG), "as_of": stock.index}}])
    yield range_write([], [{"range": bounds(JOBS), "count": 0}] * parts)
    yield range_write([], [{"range": bounds(OWN), "unchanged_since": stock.index}])
    yield range_write({"put": {"key": key, "keep_value": True}} for key in stock.big_keys(own.VISITED_VALUES))
    yield range_write({"put": {"key": f"{SCRATCH}{number}", "value": b"x" * 300}} for number in range(parts))
    yield from _range_updates(stock)
    yield from _range_rewrites(stock)
    yield range_write([{"delete": {"range": bounds(SCRATCH)}}])
    nested: Json = {"read": {"range": bounds(MANY), "keys_only": True, "limit": 10_000}}
    for _ in range(own.NESTING - 1):
        nested = {"transaction": {"then": [nested]}}
    yield range_write([nested])


def _keep_session(stock: Stock) -> Iterator[Request]:
    """The burst `reported-results` names results that exist."""
    for session in stock.sessions:
        yield write("keep_session", {"id": session, "received": range(2**64 - own.RECEIVED_RESULTS, 2**64)})


def _change_access(_: Stock) -> Iterator[Request]:
    change = {"roles": [{"name": GUEST, "administers": True}]}
    yield write("change_access", change)
    # The basis of a role's removal depends on the roles of every user.
    yield write(
        "change_access", {**change, "after": 0, "basis": 0, "removed_roles": [f"role{number}" for number in range(64)]}
    )


def _revoke_lease(stock: Stock) -> Iterator[Request]:
    yield write("grant_lease", {"id": own.SPARE_LEASE, "ttl_us": HOUR})
    yield from fill([f"{SCRATCH}leased/{number}" for number in range(1000)], b"", own.SPARE_LEASE)
    for lease in (own.SPARE_LEASE, *stock.leases[1:]):
        yield write("revoke_lease", {"id": lease})


def _scan(stock: Stock) -> Iterator[Request]:
    for level in _levels(stock):
        for prefix in (BIG, MANY, JOBS):
            yield read("scan", freshness=level, max_items=10_000, single_page=True, **bounds(prefix))
        yield read("scan", freshness=level, count_only=True, single_page=True, **bounds(OWN))
        yield read(
            "scan",
            freshness=level,
            max_items=10_000,
            single_page=True,
            separator="0",
            prefix_bytes=len(MANY) + 4,
            **bounds(MANY),
        )
    yield read("scan", max_items=1, **bounds(MANY))  # leaves a cursor open


def watch(first: str, last: str, after: int, **more: Any) -> Request:
    more["from"] = {"index": after}
    return read("watch", first=first, last=last, previous=True, allow_partial=True, allow_split=True, **more)


def _watch(stock: Stock) -> Iterator[Request]:
    for prefix in (OWN, MANY, long_key(OWN)):
        for after in (stock.index, stock.chance.randint(min(100, stock.index), stock.index)):
            yield watch(prefix, own.end_of(prefix), after, answer_at=stock.index)


def _observe(_: Stock) -> Iterator[Request]:
    yield read("observe", "history/60")
    yield read("observe", "sessions/0")
    for prefix in (BIG, MANY, JOBS):  # Every user may ask for the owners of readable keys.
        first, last = (base64.b64encode(key.encode()).decode() for key in (prefix, own.end_of(prefix)))
        yield read("observe", f"owners/{first}:{last}")


def _members(stock: Stock) -> Iterator[Request]:
    yield read("members")
    if stock.access_control:
        yield read("members", changes=[{"kind": "FREEZE"}])


GENERATORS: dict[str, Callable[[Stock], Iterable[Request]]] = {
    "put": _put,
    "delete": _delete,
    "cas": _cas,
    "increment": lambda stock: [
        write("increment", {"key": key, "by": 1}) for key in (stock.big_key(), long_key(PLAIN, 2))
    ],
    "append": _append,
    "touch": lambda stock: [write("touch", {"key": key, "ttl_us": 3650 * 24 * HOUR}) for key in stock.big_keys(4)],
    "transaction": _transaction,
    "delete_range": lambda _: [
        write("delete_range", {**bounds(prefix), "max_keys": 1000}) for prefix in (JOBS, SCRATCH, PLAIN)
    ],
    "open_session": lambda _: [write("open_session", {"ttl_us": ttl}) for ttl in (SECOND, 10 * SECOND)],
    "keep_session": _keep_session,
    "close_session": lambda stock: [write("close_session", {"id": session}) for session in stock.sessions],
    "change_access": _change_access,
    "revoke_sessions": lambda _: [
        write("revoke_sessions", {"all": True}),
        write("revoke_sessions", {"id": range(1, own.SESSIONS + 1)}),
    ],
    "verify": lambda _: [write("verify", {})],
    "range_transaction": _range_transaction,
    "change_history": lambda _: [write("change_history", {"disable": True})],
    "compact_history": lambda _: [write("compact_history", {})],
    "grant_lease": lambda stock: [
        write("grant_lease", {"id": lease, "ttl_us": SECOND}) for lease in (0, *stock.leases)
    ],
    "keep_lease": lambda stock: [write("keep_lease", {"id": lease}) for lease in stock.leases],
    "revoke_lease": _revoke_lease,
    "update_backups": lambda _: [write("update_backups", {field: SECOND}) for field in ("current_at_us", "max_age_us")],
    "change_global": lambda _: [write("change_global", {"add": ""})],
    "get": lambda stock: [read("get", stock.big_key(), freshness=level) for level in _levels(stock)],
    "multi_get": lambda stock: [
        read("multi_get", freshness=level, keys=keys)
        for level in _levels(stock)
        for keys in (stock.many_keys(1000), stock.big_keys(1000))
    ],
    "scan": _scan,
    "watch": _watch,
    "history": lambda stock: [
        read("history", key=key, max_versions=10_000) for key in (stock.big_key(), f"{SCRATCH}a")
    ],
    "leases": lambda stock: [read("leases", id=lease, with_keys=bool(lease)) for lease in (0, *stock.leases)],
    "status": lambda _: [read("status")],
    "observe": _observe,
    "snapshot": lambda _: [read("snapshot")],
    "snapshot_read": lambda _: [read("snapshot_read", snapshot=1, bytes=256 << 10)],
    "members": _members,
    "lead": lambda _: [read("lead")],
    "access": lambda _: [read("access")],
}
# A frame's request ID names its operation, so that frames can be encoded once and replies counted by operation.
REQUEST_IDS = {name: number for number, name in enumerate(GENERATORS, 1)}
