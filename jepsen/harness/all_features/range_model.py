"""The reference model of range transactions. A range without "last" is the single key "first"."""

import dataclasses
import operator
from typing import Any

from harness.all_features import updates
from harness.all_features.messages import Json, UPDATES, expand, permanent_digest
from harness.all_features.state import Record, Rejected, Staged

RELATIONS = {"=": operator.eq, "!=": operator.ne, "<": operator.lt, ">": operator.gt}
VERSIONED = ("version", "create_index")  # the fields that only history keeps


def execute(staged: Staged, command: Json) -> Json:
    answer = {"ranges": _transaction(staged, command)}
    staged.drop_transient_keys()
    staged.note_order()
    return answer


def require_history(staged: Staged, index: int) -> None:
    history = staged.state.history(staged.index)
    if not history.enabled:
        raise Rejected("INVALID")
    if index < history.floor:
        raise Rejected("COMPACTED")


def _transaction(staged: Staged, command: Json) -> list[Any]:
    """Returns [succeeded, results]. A result is [items, count, more, the nested transaction's answer, an increment's sum]."""
    holds = True
    for comparison in command["if"]:
        if holds or comparison["target"] == "number":  # which may reject the command even after a false comparison
            holds &= _holds(staged, comparison)
    return [holds, [OPERATIONS[one["kind"]](staged, one) for one in command["then" if holds else "else"]]]


def _bounds(part: Json) -> tuple[str, str]:
    return part["first"], part.get("last", part["first"] + "\0")


def _as_seen(staged: Staged, records: dict[str, Record]) -> dict[str, Record]:
    """While history is off, every record counts as the first version of its key."""
    if staged.state.history(staged.index).enabled:
        return records
    return {
        key: dataclasses.replace(record, create_index=record.mod_index, version=1) for key, record in records.items()
    }


def _present(staged: Staged, part: Json) -> dict[str, Record]:
    return _as_seen(staged, staged.present(*_bounds(part)))


def _records_at(staged: Staged, part: Json, index: int) -> dict[str, Record]:
    """Without the command's own writes."""
    return {key: record for key in staged.state.keys(*_bounds(part)) if (record := staged.state.get(key, index))}


def _field(key: str, record: Record, name: str) -> Any:
    if name == "number":
        return updates.number(record)
    return key if name == "key" else expand(record.value) if name == "value" else getattr(record, name)


def _holds(staged: Staged, comparison: Json) -> bool:
    target, operand, related = comparison["target"], comparison["operand"], RELATIONS[comparison["is"]]
    if target == "unchanged_since":
        require_history(staged, operand)
        first, last = _bounds(comparison)
        return not any(first <= key < last for _, key, _ in staged.state.changes(operand, staged.index))
    records = _as_seen(staged, _records_at(staged, comparison, staged.index))
    if target == "count":
        return related(len(records), operand)
    if target == "digest":  # The clients compare only those of single keys without a TTL.
        return any(not one.ttl.ttl_us and permanent_digest(one.mod_index) == operand for one in records.values())
    if not records:
        return comparison.get("or_absent", False) if target == "value" else related(0, operand)
    if target in VERSIONED and len({related(number, operand) for number in (1, max(1, operand), operand + 1)}) > 1:
        staged.require_versions(records)
    operand = expand(operand) if target == "value" else operand
    return all(related(_field(key, record, target), operand) for key, record in records.items())


def _items(staged: Staged, records: dict[str, Record], keys_only: bool = False) -> list[list[Any]]:
    return [
        [
            key,
            "" if keys_only else record.value,
            record.mod_index,
            *staged.state.metadata(key, record, staged.index),
            record.attached,
        ]
        for key, record in records.items()
    ]


def _put(staged: Staged, put: Json) -> list[Any]:
    key, old = put["first"], staged.get(put["first"])
    if put.get("keep") and not old:
        raise Rejected("KEY_NOT_FOUND")
    value = old.value if old and put.get("keep") == "value" else put.get("value", "")
    lease = old.lease if old and put.get("keep") == "lease" else put.get("lease", 0)
    if put.get("keep_expiry"):
        staged.set(key, updates.with_value(staged, old, value))
    else:
        attached = put.get("keep") == "lease" and old is not None and old.attached
        staged.set(key, dataclasses.replace(staged.new_record(value, put.get("ttl_us", 0), lease), attached=attached))
    return _write_result(staged, put, old)


def _update(staged: Staged, update: Json) -> list[Any]:
    old = _present(staged, update).get(update["first"])
    if new := updates.updated(staged, update, old):
        staged.set(update["first"], new, is_touch=update["kind"] == "touch")
    return _write_result(staged, update, old, updates.number(new) if update["kind"] == "increment" else 0)


def _write_result(staged: Staged, write: Json, old: Record | None, total: int = 0) -> list[Any]:
    return [
        _items(staged, {write["first"]: old} if old and write["previous"] else {}),
        int(old is not None),
        False,
        [],
        total,
    ]


def _delete(staged: Staged, delete: Json) -> list[Any]:
    records = _present(staged, delete)
    for key in records:
        staged.set(key, None)
    return [_items(staged, records if delete["previous"] else {}), len(records), False, [], 0]


def _read(staged: Staged, read: Json) -> list[Any]:
    if read["as_of"]:
        require_history(staged, read["as_of"])
    records = _records_at(staged, read, read["as_of"]) if read["as_of"] else _present(staged, read)
    if read["count_only"]:
        return [[], len(records), False, [], 0]
    recent = {key: record for key, record in records.items() if record.mod_index >= read["min_mod_index"]}
    if read["sort_by"] in VERSIONED or read["max_create_index"]:
        staged.require_versions(recent)
    passed = [item for item in recent.items() if (item[1].create_index or 0) <= (read["max_create_index"] or 2**64)]
    passed.sort(
        key=lambda item: _field(item[0], item[1], read["sort_by"]), reverse=read["descending"]
    )  # ties stay in key order
    kept = dict(passed[: read["limit"] or None])
    return [_items(staged, kept, read["keys_only"]), len(records), len(kept) < len(passed), [], 0]


def _nested(staged: Staged, command: Json) -> list[Any]:
    return [[], 0, False, _transaction(staged, command), 0]


OPERATIONS = {
    "put": _put,
    "delete": _delete,
    "read": _read,
    "range_transaction": _nested,
    **dict.fromkeys(UPDATES, _update),
}
