"""The rules for writes. All puts of one call store the same value, which no other call uses."""

import math
from collections.abc import Iterable
from typing import Any

from harness.library.ledger import DATA, Json, Ledger, Problems, difference


def applied_at(write: Json, ledger: Ledger) -> list[int]:
    return sorted(ledger.revisions_of[write["value"]]) if "value" in write else []


def outcome(write: Json, ledger: Ledger) -> Problems:
    revisions = applied_at(write, ledger)
    if len(revisions) > 1:
        yield f"took effect more than once, at revisions {revisions}"
    if revisions and write["result"] == "fail":
        yield f"failed definitely with {write['error']}, but took effect at revision {revisions[0]}"
    if revisions and (write.get("aborted") or not write.get("committed", True)):
        yield f"should have written nothing, but took effect at revision {revisions[0]}"
    if write.get("timeout_ms") and (took := write["at"] - write["began"]) > write["timeout_ms"] * 1000 + ledger.stall:
        yield f"took {took // 1000} ms with a timeout of {write['timeout_ms']} ms"


def effect(write: Json, ledger: Ledger) -> Problems:
    """The call behaves as if all its steps had run at its revision."""
    for revision in [write["index"]] if write["result"] == "ok" else applied_at(write, ledger):
        keys = [*ledger.keys([DATA, DATA + "~"]), *(step[1] for step in write["steps"] if step[0] in ("put", "get"))]
        before = revision - 1 if write.get("committed", True) else revision
        state = {key: ledger.version(key, before).value for key in sorted(keys)}
        for step in write["steps"]:
            if wrong := _replay(step, state, write.get("value")):
                yield f"took place at revision {revision}, but its {step[0]} of {step[1]} returned {wrong}"
        stored = [(key, ledger.version(key, revision).value) for key in state]
        if not write.get("aborted") and (wrong := difference(stored, list(state.items()))):
            yield f"took place at revision {revision}, where the cluster stored {wrong}"


def rewrites(write: Json, _: Ledger) -> Problems:
    """A transaction may put a key twice."""
    if write.get("rewrites") and write.get("error") in ("INVALID", "UNSUPPORTED"):
        yield f"was rejected with {write['error']} for writing a key twice"


def _within(bounds: list[str], keys: Iterable[str]) -> list[str]:
    return [key for key in keys if bounds[0] <= key < bounds[1]]


def _replay(step: list[Any], state: dict[str, str | None], value: str | None) -> str:
    """Applies a write to the state, or describes how a read differs from it."""
    match step:
        case ["put", key]:
            state[key] = value
        case ["increment", key]:
            state[key] = str(int(state[key] or 0) + 1)
        case ["delete", bounds]:
            state.update(dict.fromkeys(_within(bounds, state)))
        case ["get", key, found]:
            return difference([found], [state[key]])
        case ["found", key, found] if found is not None:
            return difference([found], [state[key] is not None])
        case ["scan", bounds, limit, keys_only, items]:
            expected = [[key, "" if keys_only else state[key]] for key in _within(bounds, state) if state[key]]
            return difference([item[:2] for item in items], expected[: limit or None])
    return ""


def order(session: Json, ledger: Ledger) -> Problems:
    """`session` has the `writes` of one ordered session."""
    latest, has_unknown, has_gap = 0, False, False
    for write in sorted(session["writes"], key=lambda write: write["order"]):
        revisions = applied_at(write, ledger)
        if revisions and revisions[0] < latest:
            yield f"executed write {write['order']} at revision {revisions[0]}, before an earlier write"
        if revisions and has_gap:
            yield f"executed write {write['order']}, although an earlier write with an unknown outcome was not executed"
        if write.get("error") == "OUT_OF_ORDER" and not has_unknown:
            yield f"rejected write {write['order']} as out of order, although all earlier outcomes were known"
        latest = max([latest, *revisions])
        has_unknown |= write["result"] == "info"
        has_gap |= write["result"] == "info" and write["call"] == "Put" and not revisions


def cleared(clear: Json, ledger: Ledger) -> Problems:
    """Only this call deletes keys of its range, which was filled before. A put that follows it must survive."""
    changes = ledger.changes(ledger.keys(clear["range"]), 0, math.inf)
    deletions = [change.revision for change in changes if change.value is None]
    revisions = sorted(set(deletions))
    if deletions and (len(revisions) > 1 or len(deletions) != clear["filled"]):
        yield f"found {clear['filled']} keys, and deleted {len(deletions)} at revisions {revisions}"
    if deletions and clear["result"] == "fail":
        yield f"failed definitely, but deleted keys at revision {revisions[0]}"
    if clear["result"] == "ok" and (revisions != [clear["index"]] or clear["deleted"] != len(deletions)):
        yield f"reported {clear['deleted']} keys at index {clear['index']}, but deleted {len(deletions)} at {revisions}"
