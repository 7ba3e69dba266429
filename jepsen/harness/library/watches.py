"""The rules for watches and mirrors."""

import itertools

from harness.library.ledger import HISTORY_PREFIX, Json, Ledger, Problems, difference
from harness.library.reads import CLOCK_RATE


def changes(page: Json, ledger: Ledger) -> Problems:
    if page["index"] < page["from"]:
        yield f"went back from index {page['from']} to {page['index']}"
    revisions = [change[0] for change in page["changes"]]
    if revisions != sorted(revisions):
        yield f"delivered the changes after index {page['from']} out of order"
    expected = [
        [one.revision, one.key, one.value, one.previous if page.get("previous") else None]
        for one in ledger.changes(ledger.keys(page["range"]), page["from"], page["index"])
    ]
    if wrong := difference(sorted(page["changes"], key=lambda change: change[:2]), expected):
        yield f"delivered {wrong} between the indexes {page['from']} and {page['index']} (revision, key, value, previous value)"


def order(page: Json, ledger: Ledger) -> Problems:
    """A transaction's changes arrive in the order of their keys' last writes."""
    for revision, group in itertools.groupby(page["changes"], key=lambda change: change[0]):
        keys, write = [change[1] for change in group], ledger.rewrites.get(revision)
        if write:
            written = [key for key in _written_keys(write, revision, ledger) if key in keys]
            if keys != list(dict.fromkeys(written[::-1]))[::-1]:
                yield f"delivered the keys {keys} at revision {revision}, which were written in the order {written}"


def _written_keys(write: Json, revision: int, ledger: Ledger) -> list[str]:
    """The delete of an absent key writes nothing."""
    keys: list[str] = []
    present: dict[str, bool] = {}
    for kind, target, *_ in write["steps"]:
        if kind in ("put", "increment"):
            keys.append(target)
            present[target] = True
        elif kind == "delete" and present.get(target[0], ledger.version(target[0], revision - 1).value):
            keys.append(target[0])
            present[target[0]] = False
    return keys


def age(entry: Json, ledger: Ledger) -> Problems:
    """Of a watch's page or a mirror's copy."""
    if "age" not in entry:
        return
    required = ledger.committed.before(entry["began"] - entry["age"] * CLOCK_RATE - ledger.stall)
    if missing := ledger.changes(ledger.keys(entry["range"]), entry["index"], required):
        yield (
            f"claimed an age of {entry['age'] // 1000} ms at index {entry['index']}, but lacked the older change of "
            f"{missing[0].key} at revision {missing[0].revision}"
        )
    if "fresh_ms" in entry and entry["age"] > entry["fresh_ms"] * 1000 + ledger.stall:
        yield f"reported no trouble at an age of {entry['age'] // 1000} ms, with a max_age of {entry['fresh_ms']} ms"


def trouble(page: Json, _: Ledger) -> Problems:
    """on_trouble reports each change of the reason, and nothing else. A watch starts without trouble."""
    reasons = ["", *page["reasons"]]
    if reasons[-1] != page["trouble"]:
        yield f"delivered a page with the trouble {page['trouble']!r}, but on_trouble last had {reasons[-1]!r}"
    if repeated := [one for one, following in itertools.pairwise(reasons) if one == following]:
        yield f"called on_trouble with {repeated[0]!r}, although the reason had not changed"


def failure(end: Json, _: Ledger) -> Problems:
    if end["error"] != "COMPACTED" or end["range"][0].startswith(HISTORY_PREFIX):
        yield f"ended with {end['error']}, although it could have continued"


def applied(copy: Json, _: Ledger) -> Problems:
    """A program that applies each list of on_change has the mirror's items, also after a reload."""
    if wrong := difference(copy["items"], copy["mirrored"]):
        yield f"left the program's own copy with {wrong} at index {copy['index']} (key, value, revision)"


def position(copy: Json, _: Ledger) -> Problems:
    if copy["index"] < copy["earlier"]:
        yield f"went back from index {copy['earlier']} to {copy['index']}"
    if copy["index"] < copy["awaited"]:
        yield f"was at index {copy['index']} after WaitFor() had succeeded for index {copy['awaited']}"
