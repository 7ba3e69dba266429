"""Checks the journal. No fault is injected, so nothing excuses a violation."""

import collections
from collections.abc import Iterator
from typing import Any

from harness import outcome
from harness.everyday.counts import PUT_KEY, RANGE
from harness.everyday.scenario import ALL_OPERATIONS

Json = dict[str, Any]
Violations = Iterator[tuple[Json, str]]  # an entry of the journal, and a sentence
Span = tuple[Json, Json]  # a node's samples before and after the load
MAX_COPIES = 1.3  # of the log's payloads, which a follower may receive
MAX_ENTRIES = 1.5  # in the log for each write, apart from notices and a crowd's deferrals
PERCENTILE, MIN_PUTS = 90, 100  # The first counts start before any is measured, and decide the 99th percentile.
# Counts may add the time of a few of them to that percentile, or a fixed time, because short bursts are not paced.
MAX_COUNTS_AHEAD, MIN_EXTRA_MS = 2, 15


def check(journal: list[Json], deadline: float) -> list[Json]:
    """Returns rows of results.json. `deadline` is in seconds."""
    kinds: dict[str, list[Json]] = collections.defaultdict(list)
    for entry in journal:
        kinds[entry["f"]].append(entry)
    calls, holds, probes, spans = kinds["call"], kinds["hold"], kinds["probe"], _spans(kinds["node"])
    slowest = max(map(_seconds, calls), default=0)
    notices = sum(_is_write_under(one["prefix"], call) for one in kinds["global"] for call in calls)
    deferrals = len(
        kinds["executed"]
    )  # A crowd's writes exceed the first allowance, and arrive before any cost is known.
    return [
        outcome.counted_row(
            "served",
            _failed_calls(calls, deadline),
            len(calls),
            f"calls succeeded, the slowest in {slowest:.1f} of {deadline:g} s",
        ),
        outcome.counted_row("held", _losses(holds), len(holds), "renewed leases and locks stayed"),
        outcome.counted_row("leader", _leader_changes(spans), len(spans), "members kept their leader and term"),
        outcome.counted_row("ready", _failed_probes(probes), len(probes), "probes found the leader ready"),
        outcome.counted_row(
            "drained", _leaks(kinds["pool"]), len(kinds["pool"]), "members freed their callers' memory"
        ),
        *([_answered_row(kinds["executed"], calls)] if kinds["executed"] else []),
        *(_paced_row(calls, charge["count_us"] / 1000) for charge in kinds["charged"]),
        _copies_row(spans),
        _entries_row(spans, planned=notices + deferrals),
    ]


def _is_write_under(prefix: str, call: Json) -> bool:
    return bool(call["key"].startswith(prefix)) and ALL_OPERATIONS[call["call"]].writes


def _spans(samples: list[Json]) -> list[Span]:
    by_node = collections.defaultdict(list)
    for sample in samples:
        by_node[sample["node"]].append(sample)
    return [(own[0], own[-1]) for own in by_node.values() if len(own) > 1]


def _seconds(call: Json) -> float:
    return float(call["at"] - call["invoked"]) / 1e6


def _failed_calls(calls: list[Json], deadline: float) -> Violations:
    for call in calls:
        if call["error"] or _seconds(call) > deadline:
            name = f"{call['call']} {call['key']}".strip()
            reason = call["error"] or f"the reply missed the deadline of {deadline:g} s"
            yield call, f"{name} over {call['who']} failed after {_seconds(call):.1f} s: {reason}"


def _losses(holds: list[Json]) -> Violations:
    return (
        (hold, f"a renewed {hold['what']} on the {hold['who']} port was lost") for hold in holds if not hold["held"]
    )


def _failed_probes(probes: list[Json]) -> Violations:
    return ((probe, f"node {probe['node']} was not ready: {probe['error']}") for probe in probes if probe["error"])


def _leaks(samples: list[Json]) -> Violations:
    return (
        (sample, f"node {sample['node']} still held {size:,} bytes for {purpose} after the callers had gone")
        for sample in samples
        for purpose, size in sample["left"].items()
    )


def _answered_row(writes: list[Json], calls: list[Json]) -> Json:
    answers = collections.Counter(call["key"] for call in calls if not call["error"] and not call.get("declined"))
    unequal = (
        (write, f"{write['key']} was written {write['count']} time(s), and answered {answers[write['key']]} time(s)")
        for write in writes
        if write["count"] != answers[write["key"]]
    )
    return outcome.counted_row("answered", unequal, len(writes), "writes were executed as often as they were answered")


def _paced_row(calls: list[Json], count_ms: float) -> Json:
    """Compares the puts beside the counts with those before them, which had the same links and disks."""
    counts, puts = ([call for call in calls if call["key"] == key] for key in (RANGE, PUT_KEY))
    first, last = min((call["invoked"] for call in counts), default=0), max((call["at"] for call in counts), default=0)
    alone, beside = [put for put in puts if put["at"] < first], [put for put in puts if first <= put["invoked"] < last]
    if min(len(alone), len(beside)) < MIN_PUTS:
        return outcome.row("paced", "unknown", f"fewer than {MIN_PUTS} puts ran with or without counts", 0)
    if 1000 * min(map(_seconds, counts)) < count_ms:
        return outcome.row("paced", "unknown", f"the nodes took less than {count_ms:g} ms of virtual time for a count")
    usual, slowed = _percentile(alone), _percentile(beside)
    usual_ms, slowed_ms = 1000 * _seconds(usual), 1000 * _seconds(slowed)
    limit_ms = usual_ms + max(MAX_COUNTS_AHEAD * count_ms, MIN_EXTRA_MS)
    sentence = (
        f"small puts took {slowed_ms:.1f} ms at p{PERCENTILE} beside counts of {count_ms:.1f} ms, "
        f"and {usual_ms:.1f} ms without them. The limit is {limit_ms:.1f} ms"
    )
    return outcome.counted_row("paced", [(slowed, sentence)] if slowed_ms > limit_ms else [], len(beside), sentence)


def _percentile(calls: list[Json]) -> Json:
    return sorted(calls, key=_seconds)[len(calls) * PERCENTILE // 100]


def _leader_changes(spans: list[Span]) -> Violations:
    for before, after in spans:
        if (before["leader"], before["term"]) != (after["leader"], after["term"]):
            yield after, (
                f"node {after['node']} went from leader {before['leader']} in term {before['term']} "
                f"to leader {after['leader']} in term {after['term']}"
            )


def _entries_row(spans: list[Span], planned: int) -> Json:
    """The leader counts the writes, because the journal lacks those of `register` and the libraries' keep-alives."""
    counts = [
        (after, after["last_index"] - before["last_index"] - planned, after["writes"] - before["writes"])
        for before, after in spans
        if before["leader"] == before["node"] and after["writes"] > before["writes"]
    ]
    excess = (
        (
            sample,
            f"{writes:,.0f} writes took {entries:,} log entries besides planned ones, or {entries / writes:.2f} each",
        )
        for sample, entries, writes in counts
        if entries > MAX_ENTRIES * writes
    )
    most = max((entries / writes for _, entries, writes in counts), default=0)
    return outcome.counted_row(
        "entries", excess, round(sum(writes for _, _, writes in counts)), f"writes took {most:.2f} log entries each"
    )


def _copies_row(spans: list[Span]) -> Json:
    """Compares with the longest log, because a follower that is flooded with copies may not have caught up."""
    log = max((after["appended"] - before["appended"] for before, after in spans), default=0)
    copies = [
        (after, (after["received"] - before["received"]) / log)
        for before, after in spans
        if log and after["received"] > before["received"]
    ]
    excess = (
        (sample, f"node {sample['node']} received {ratio:.2f} times the log's {log:,.0f} bytes")
        for sample, ratio in copies
        if ratio > MAX_COPIES
    )
    most = max((ratio for _, ratio in copies), default=0)
    return outcome.counted_row(
        "copies", excess, len(copies), f"followers received at most {most:.2f} times {log:,.0f} bytes"
    )
