"""The reference model: the effect of each command. The checkers handle expiry, retention and sessions."""

import bisect
import dataclasses
from collections.abc import Callable
from typing import Any

from harness.all_features import range_model, updates
from harness.all_features.messages import Json, UPDATES, expand
from harness.all_features.range_model import RELATIONS
from harness.all_features.state import HistorySetting, Lifetime, Record, Rejected, Staged, State
from harness.differences import OneOf

GENERATED_LEASES = 2**62


class Model(State):
    """A multi-version key-value store. Commands must be applied in log order."""

    def __init__(self) -> None:
        super().__init__()
        self._sent: list[tuple[int, int]] = [(0, 0)]  # an index, and a time before which its entry did not exist

    def apply(self, command: Json, index: int, invoked: int) -> Json:
        """Returns the expected answer, in which None stands for anything."""
        self._sent.append((index, max(invoked, self._sent[-1][1])))
        staged = Staged(self, index, invoked)
        try:
            if command.get("via") == "http":
                answer = _http_transaction(staged, command)
            else:
                answer = COMMANDS.get(command["kind"], _single)(staged, command)
        except Rejected as rejection:
            return {"code": str(rejection)}
        self.commit(index, staged.records)
        return {"code": "OK", **answer}

    def earliest_time(self, index: int) -> int:
        """The log had no entry at this index before that time."""
        return self._sent[bisect.bisect_right(self._sent, index, key=lambda sent: sent[0]) - 1][1]


def _single(staged: Staged, command: Json) -> Json:
    return dict(zip(("found", "value", "mod_index"), _operation(staged, command, (None,))))


def _transaction(staged: Staged, command: Json, unknown: tuple[bool | None, ...] = (False,)) -> Json:
    """A blind put of a plain transaction may say false for a key that existed."""
    holds = all([_holds(staged, comparison) for comparison in command["if"]])  # each is evaluated, and may refuse
    branch = command["then" if holds else "else"]
    return {"succeeded": holds, "results": [_operation(staged, one, unknown) for one in branch]}


def _http_transaction(staged: Staged, command: Json) -> Json:
    """The port sends a range transaction."""
    answer = _transaction(staged, command, ())
    staged.drop_transient_keys()
    staged.note_order()
    return answer


def _delete_range(staged: Staged, command: Json) -> Json:
    present = list(staged.present(command["first"], command["last"]))
    deleted, left = present[: command["max_keys"]], present[command["max_keys"] :]
    staged.records = dict.fromkeys(deleted)
    return {"deleted": len(deleted), "resume": left[0] if left else ""}


def _holds(staged: Staged, comparison: Json) -> bool:
    record, related = staged.get(comparison["key"]), RELATIONS[comparison["is"]]
    if "mod_index" in comparison:
        return related(record.mod_index if record else 0, comparison["mod_index"])
    if "number" in comparison:
        return related(updates.number(record), comparison["number"])
    return related(expand(record.value), expand(comparison["value"])) if record else comparison["is"] == "!="


def _operation(staged: Staged, operation: Json, unknown: tuple[bool | None, ...]) -> list[Any]:
    """Returns [found, value, mod_index]. `unknown`: what a put without `previous` may say instead of the true `found`."""
    kind, key = operation["kind"], operation["key"]
    old = staged.get(key)
    new = _changed(staged, operation, old)
    if new is not old:
        staged.set(key, new, is_touch=kind == "touch")
    if kind == "get" or operation.get("previous"):
        return [True, old.value, old.mod_index] if old else [False, "", 0]
    if kind == "put":
        return [None if old and old.expires else OneOf((old is not None, *unknown)), "", 0]
    return [old is not None, new.value if new and kind == "increment" else "", 0]


def _changed(staged: Staged, operation: Json, old: Record | None) -> Record | None:
    kind, base = operation["kind"], old or Record("", 0)
    if kind == "cas" and base.mod_index != operation["mod_index"]:
        raise Rejected("COMPARE_FAILED")
    if operation.get("keep_ttl"):
        return Record(operation["value"], staged.index, base.ttl, attached=base.attached)
    if kind in ("put", "cas"):
        record = staged.new_record(operation["value"], operation.get("ttl_us", 0), operation.get("lease", 0))
        return dataclasses.replace(record, attached=operation.get("attach", False))
    if kind in UPDATES:
        return updates.updated(staged, operation, old)
    return None if kind == "delete" else old


def _change_history(staged: Staged, command: Json) -> Json:
    if command["enable"] == staged.state.history(staged.index).enabled:
        return {}
    staged.state.settings.append((staged.index, HistorySetting(command["enable"], staged.index, staged.invoked)))
    return {"floor": staged.index}


def _compact(staged: Staged, command: Json) -> Json:
    floor = command["past"] or staged.index - 1
    range_model.require_history(staged, floor)
    staged.state.settings.append((staged.index, HistorySetting(True, floor, staged.invoked)))
    return {"floor": floor}


def _grant_lease(staged: Staged, command: Json) -> Json:
    lease = command["lease"] or GENERATED_LEASES + staged.index
    if staged.state.leases.get(lease, staged.index):
        raise Rejected("LEASE_EXISTS")
    staged.state.leases.add(lease, staged.index, Lifetime(command["ttl_us"], staged.invoked))
    return {"lease": lease, "ttl_us": command["ttl_us"]}


def _keep_lease(staged: Staged, command: Json) -> Json:
    old = staged.lease(command["lease"])
    renewed = Lifetime(old.ttl_us, max(old.invoked, staged.invoked))
    staged.state.leases.add(command["lease"], staged.index, renewed)
    for key, record in staged.state.attached(command["lease"], staged.index).items():
        staged.set(key, dataclasses.replace(record, lease_ttl=renewed))
    return {"ttl_us": old.ttl_us}


def _revoke_lease(staged: Staged, command: Json) -> Json:
    staged.lease(command["lease"])
    staged.state.leases.add(command["lease"], staged.index, None)
    staged.records = dict.fromkeys(staged.state.attached(command["lease"], staged.index))
    return {"deleted": len(staged.records)}


COMMANDS: dict[str, Callable[[Staged, Json], Json]] = {
    "transaction": _transaction,
    "delete_range": _delete_range,
    "range_transaction": range_model.execute,
    "change_history": _change_history,
    "compact": _compact,
    "grant_lease": _grant_lease,
    "keep_lease": _keep_lease,
    "revoke_lease": _revoke_lease,
}
