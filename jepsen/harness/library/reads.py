"""The rules for tokens, and for the state and the items that a read returns."""

from typing import Any

from harness.library.ledger import DATA, Json, Ledger, Problems, difference

CLOCK_RATE = 1.002  # An age may be measured on a clock that is slightly slow.


def _seen_before(entry: Json, ledger: Ledger) -> int:
    return int(max(ledger.seen_by[entry["client"]].before(entry["began"]), entry.get("included", 0)))


def tokens(entry: Json, ledger: Ledger) -> Problems:
    index, before = entry.get("index", 0), _seen_before(entry, ledger)
    if entry["seen"] < max(index, before):
        yield f"left Seen() at index {entry['seen']}, although the client had seen {max(index, before)}"
    if "token" not in entry:
        return
    if entry.get("guarantees") or "as_of" in entry:
        if entry["token"] != index:
            yield f"read index {index}, but its token has index {entry['token']}, so a watch from it would not continue the read"
    elif entry["token"] < (least := max(index, before if entry["f"] == "read" else 0)):
        yield f"returned a token with index {entry['token']}, which does not cover index {least}"


def freshness(read: Json, ledger: Ledger) -> Problems:
    required = {"its level's token": read.get("at_least", 0)}
    if read.get("guarantees"):
        required["the client's session guarantee"] = _seen_before(read, ledger)
    for name in ("max_age", "client_age"):
        if name in read:
            required[f"its {name} of {read[name]} us"] = ledger.committed.before(
                read["began"] - read[name] * CLOCK_RATE
            )
    for reason, index in required.items():
        if read["index"] < index:
            yield f"read index {read['index']}, but {reason} requires index {index}"
    if read.get("as_of", read["index"]) != read["index"]:
        yield f"read index {read['index']} instead of its snapshot at {read['as_of']}"


def contents(read: Json, ledger: Ledger) -> Problems:
    keys = read.get("keys") or ledger.keys(read["range"])
    if read.get("states", 1) > 1 and "as_of" not in read:
        yield from _resumed(read, keys, ledger)
        return
    expected = _shown(read, ledger.items(keys, read["index"]))[: read.get("limit") or None]
    if wrong := difference(read["items"], [] if read.get("count_only") else expected):
        yield f"returned {wrong} at index {read['index']}"
    elif read.get("count", len(expected)) != len(expected):
        yield f"counted {read['count']} instead of {len(expected)} items at index {read['index']}"


def _shown(read: Json, items: list[list[Any]]) -> list[list[Any]]:
    """The items as the options of the read present them."""
    shown = {}
    for key, value, revision in items:
        if read.get("listing") and (end := key.find("/", len(DATA)) + 1):
            key, value, revision = key[:end], "", 0
        shown[key] = [key, "" if read.get("keys_only") else value, revision]
    return list(shown.values())


def _resumed(read: Json, keys: list[str], ledger: Ledger) -> Problems:
    """Each item of a resumed ForEach is from a state between its position and its end."""
    indexes = {read["index"], *(change.revision for change in ledger.changes(keys, read["index"], read["seen"]))}
    states = [_shown(read, ledger.items(keys, index)) for index in indexes]
    names = [item[0] for item in read["items"]]
    if names != sorted(set(names)):
        yield f"resumed, and repeated or reordered keys: {names}"
    if read["count"] != len(names) or 0 < read["limit"] < len(names):
        yield f"resumed, and returned {len(names)} items with a count of {read['count']} and a limit of {read['limit']}"
    for item in read["items"]:
        if not any(item in state for state in states):
            yield f"resumed, and returned {item}, which is in no state from its position {read['index']} on"
    is_cut_short = 0 < read["limit"] <= len(names)
    for name in sorted(set.intersection(*({item[0] for item in state} for state in states)) - set(names)):
        if not (is_cut_short and name > names[-1]):
            yield f"resumed, and skipped {name}"
