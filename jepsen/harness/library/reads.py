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
            required[f"its {name} of {read[name]} µs"] = ledger.committed.before(
                read["began"] - read[name] * CLOCK_RATE
            )
    for reason, index in required.items():
        if read["index"] < index:
            yield f"read index {read['index']}, but {reason} requires index {index}"
    if read.get("as_of", read["index"]) != read["index"]:
        yield f"read index {read['index']} instead of its snapshot at {read['as_of']}"


def contents(read: Json, ledger: Ledger) -> Problems:
    keys = read.get("keys") or ledger.keys(read["range"])
    shown = _shown(read, ledger.items(keys, read["index"]))
    expected = (shown[::-1] if read.get("descending") else shown)[: read.get("limit") or None]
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
