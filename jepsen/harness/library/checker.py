"""Applies each rule to the entries of its kind."""

import collections
import functools
import itertools
from collections.abc import Callable

from harness import outcome
from harness.library import holds, pipelines, reads, touches, unversioned, watches, writes
from harness.library.ledger import Json, Ledger, Problems
from harness.neighbours.health import Health

Rules = dict[str, list[Callable[[Json, Ledger], Problems]]]  # by the kind of entry


def check(journal: list[Json], stall: float, health: Health | None) -> list[Json]:
    """Returns rows of results.json. The versions do not cover what a stuck role records after the entry `end`."""
    entries = journal[: 1 + [entry["f"] for entry in journal].index("end")]
    ledger = Ledger({entry["key"]: entry["versions"] for entry in journal if entry["f"] == "versions"}, entries, stall)
    kinds = _by_kind(entries)
    return [_row(name, rules, kinds, ledger) for name, rules in _rules(health).items()]


def _rules(health: Health | None) -> dict[str, Rules]:
    return {
        "library-writes": {
            "write": [writes.outcome, writes.effect, writes.rewrites],
            "ordered": [writes.order],
            "pipeline": [pipelines.order],
            "resendable": [pipelines.persistence],
            "refill": [pipelines.refill],
            "clear": [writes.cleared],
            "unversioned-put": [unversioned.found],
            "unversioned-compare": [unversioned.comparison],
            "touched": [touches.conflict],
        },
        "library-tokens": {kind: [reads.tokens] for kind in ("read", "write", "page", "hold")},
        "library-reads": {"read": [reads.freshness, reads.contents]},
        "library-watches": {
            "page": [watches.changes, watches.order, watches.age, watches.trouble],
            "watch-error": [watches.failure],
        },
        "library-mirrors": {
            "copy": [reads.contents, watches.position, watches.age],
            "applied": [watches.applied],
            "update": [watches.changes, watches.order],
        },
        "library-holds": {
            "hold": [
                holds.acquisition,
                holds.loss,
                holds.stop_token,
                holds.sharing,
                holds.lifetime,
                functools.partial(holds.renewal, health),
            ],
            "kept": [holds.attachment],
            "guarded": [holds.guard],
            "leaders": [holds.observations],
        },
        "library-ends": {"end": [_unfinished], "late": [_late_callback]},
    }


def _by_kind(entries: list[Json]) -> dict[str, list[Json]]:
    kinds: dict[str, list[Json]] = collections.defaultdict(list)
    for entry in entries:
        kinds[entry["f"]].append(entry)
    kinds["guarded"] = [write for write in kinds["write"] if "guard" in write]
    kinds["resendable"] = [write for write in kinds["write"] if write.get("resendable")]
    kinds["pipeline"] = pipelines.of(kinds["write"])
    ordered = sorted((write for write in kinds["write"] if "order" in write), key=lambda write: write["session"])
    for session, group in itertools.groupby(ordered, key=lambda write: write["session"]):
        own = list(group)
        kinds["ordered"].append({"call": f"The ordered session {session}", "at": own[-1]["at"], "writes": own})
    return kinds


def _row(name: str, rules: Rules, kinds: dict[str, list[Json]], ledger: Ledger) -> Json:
    violations = [
        (entry, f"{entry['call']} {problem}")
        for kind in rules
        for entry in kinds[kind]
        for rule in rules[kind]
        for problem in rule(entry, ledger)
    ]
    return dict(
        outcome.counted_row(name, violations, sum(len(kinds[kind]) for kind in rules), "results were as promised")
    )


def _unfinished(end: Json, _: Ledger) -> Problems:
    yield from (f"left {role} waiting long after the last fault" for role in end["stuck"])
    yield from (f"never released {key!r}, which was written at revision {revision}" for key, _, revision in end["held"])


def _late_callback(_entry: Json, _: Ledger) -> Problems:
    yield "ran after its handle was stopped or destroyed"
