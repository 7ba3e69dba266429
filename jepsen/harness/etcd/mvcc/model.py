"""A model of etcd's key-value calls. Requests are the fields of a RequestOp, with bytes for keys and values."""

import operator
import zlib
from typing import Any, NamedTuple

from etcd_client import Message
from harness.thread_driver import Json

KEPT_BYTES = 24  # of a large value, which include its unique beginning
RELATIONS = {"EQUAL": operator.eq, "NOT_EQUAL": operator.ne, "LESS": operator.lt, "GREATER": operator.gt}
FIELDS = {
    "KEY": "key",
    "VERSION": "version",
    "CREATE": "create_revision",
    "MOD": "mod_revision",
    "VALUE": "value",
    "LEASE": "lease",
}


class Record(NamedTuple):
    key: bytes
    value: bytes = b""
    create_revision: int = 0
    mod_revision: int = 0
    version: int = 0  # 0 in the event of a deletion
    lease: int = 0


class RangeResult(NamedTuple):
    kvs: list[Record]
    total_count: int
    more: bool


class DeleteResult(NamedTuple):
    deleted: int
    prev_kvs: list[Record]


class TxnResult(NamedTuple):
    succeeded: bool
    responses: list[Any]


State = dict[bytes, Record]


def shortened(value: bytes) -> bytes:
    return value if len(value) <= 2 * KEPT_BYTES else b"%s#%x" % (value[:KEPT_BYTES], zlib.crc32(value))


def record_of(item: Message) -> Record:
    return Record(item.key, shortened(item.value), item.create_revision, item.mod_revision, item.version, item.lease)


def selects(request: Json, key: bytes) -> bool:
    return bool(request["key"] <= key < request["range_end"] if "range_end" in request else key == request["key"])


def result_of(kind: str, reply: Message) -> Any:
    """Converts a reply to the form that execute() returns."""
    if kind == "range":
        return [record_of(item) for item in reply.kvs], reply.count, reply.more
    if kind == "put":
        return record_of(reply.prev_kv) if reply.prev_kv else None
    if kind == "delete_range":
        return reply.deleted, [record_of(item) for item in reply.prev_kvs]
    return reply.succeeded, [
        result_of(name.removeprefix("response_"), one) for response in reply.responses for name, one in response.items()
    ]


def execute(kind: str, request: Json, before: State, revision: int) -> tuple[Any, State]:
    """Returns the result and the next state."""
    state = dict(before)

    def run(kind: str, request: Json) -> Any:
        if kind == "range":
            return _range(request, state)
        if kind == "put":
            return _put(request, state, revision)
        if kind == "delete_range":
            deleted = [state.pop(record.key) for record in _select(request, state)]
            return DeleteResult(len(deleted), deleted if request.get("prev_kv") else [])
        succeeded = all(
            _holds(one, before) for one in request.get("compare", ())
        )  # Nested comparisons also see the old state.
        steps = request["success" if succeeded else "failure"]
        return TxnResult(
            succeeded, [run(name.removeprefix("request_"), one) for step in steps for name, one in step.items()]
        )

    return run(kind, request), state


def _select(request: Json, state: State) -> list[Record]:
    return sorted(record for key, record in state.items() if selects(request, key))


def _range(request: Json, state: State) -> RangeResult:
    selected = _select(request, state)
    if request.get("count_only"):
        return RangeResult([], len(selected), False)
    records = [
        one
        for one in selected
        if one.mod_revision >= request.get("min_mod_revision", 0)
        and one.create_revision <= request.get("max_create_revision", one.create_revision)
    ]
    records.sort(
        key=operator.attrgetter(FIELDS[request.get("sort_target", "KEY")]),
        reverse=request.get("sort_order") == "DESCEND",
    )
    page = [one._replace(value=b"") if request.get("keys_only") else one for one in records[: request.get("limit")]]
    return RangeResult(page, len(selected), len(page) < len(records))


def _put(request: Json, state: State, revision: int) -> Record | None:
    key = request["key"]
    old = state.get(key, Record(key, create_revision=revision))
    value = old.value if request.get("ignore_value") else request["value"]
    lease = old.lease if request.get("ignore_lease") else request.get("lease", 0)
    state[key] = Record(key, value, old.create_revision, revision, old.version + 1, lease)
    return old if old.version and request.get("prev_kv") else None


def _holds(comparison: Json, state: State) -> bool:
    records, field = _select(comparison, state), FIELDS[comparison["target"]]
    if not records and field == "value":
        return False
    return all(
        RELATIONS[comparison["result"]](getattr(one, field), comparison[field]) for one in records or [Record(b"")]
    )
