"""Finds the periods in which a health endpoint contradicts the requests through its port. Times are in microseconds."""

import collections
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from harness import outcome

SECOND = 10**6
LIMIT = 5 * SECOND  # for which an endpoint may be wrong
MAX_GAP = SECOND  # between two samples of one period
LISTED = 20  # violations

# The results of a health check.
READY, UNREADY, SILENT = "ready", "unready", "silent"
# The results of a write. SERVED means that a strong read of the node's own state succeeded too. DECLINED is a deliberate
# rejection, during which a node is rightly ready. Its detail is the error code, for which the proof of service requires a fault.
SERVED, WRITTEN, DECLINED, FAILED = "served", "written", "declined", "failed"
QUEUED = "queued"  # It failed while a narrow link was full. Bytes moved, so the node may be ready.
LOST = "lost"  # The node restarted meanwhile. A power cut closes no socket, so the write only timed out.
WRITE = "write"
QUICK_WRITE = "quick write"  # It overlaps the write that follows a failure, and counts unless it fails.

Period = tuple[int, int]


@dataclass(frozen=True)
class Sample:
    node: int
    port: str  # "HTTP" or "etcd"
    probe: str  # the path of a health endpoint, or WRITE
    at: int
    until: int
    result: str
    detail: str = ""

    @property
    def since(self) -> int:
        """The earliest time for which the result is proven. A request may have waited for the node to begin serving."""
        return self.until if self.result == SERVED else self.at


@dataclass(frozen=True)
class Rule:
    cause: str
    health: str
    writes: str
    sentence: str


RULES = (
    Rule("ready-but-failing", READY, FAILED, "reported ready for {:.1f} s while every write through that port failed"),
    Rule(
        "serving-but-unready", UNREADY, SERVED, "reported unready for {:.1f} s while the node served writes and reads"
    ),
)


def periods(samples: list[Sample], result: str) -> Iterator[Period]:
    """Yields each uninterrupted run of one probe's samples with this result."""
    run: Period | None = None
    for sample in samples:
        if run and (sample.result != result or sample.at - run[1] > MAX_GAP):
            yield run
            run = None
        if sample.result == result:
            run = (run[0] if run else sample.since, sample.until)
    if run:
        yield run


def without(period: Period, excused: list[Period]) -> Iterator[Period]:
    """Yields the parts of a period that lie outside all excused ones."""
    start, end = period
    for at, until in sorted(excused):
        if at < end and start < until:
            yield start, at
            start = until
    yield start, end


def contradictions(rule: Rule, checks: list[Sample], writes: list[Sample], excused: list[Period]) -> Iterator[Period]:
    long_writes = [(at, until) for at, until in periods(writes, rule.writes) if until - at >= LIMIT]
    for start, end in periods(checks, rule.health):
        for at, until in long_writes:
            yield from (
                part for part in without((max(start, at), min(end, until)), excused) if part[1] - part[0] >= LIMIT
            )


def violations(samples: Iterable[Sample], stalls: list[Period]) -> Iterator[dict[str, Any]]:
    series: dict[tuple[int, str, str], list[Sample]] = collections.defaultdict(list)
    for sample in sorted(samples, key=lambda sample: sample.at):
        series[sample.node, sample.port, sample.probe].append(sample)
    for (node, port, probe), checks in series.items():
        if probe in (WRITE, QUICK_WRITE):
            continue
        writes = series.get((node, port, WRITE), [])
        # Only the HTTP API tells every deliberate rejection from a failure.
        through_http = series.get((node, "HTTP", WRITE), []) + series.get((node, "HTTP", QUICK_WRITE), [])
        declined = [(one.at, one.until) for one in through_http if one.result == DECLINED]
        quick = series.get((node, port, QUICK_WRITE), [])
        for rule in RULES:
            succeeded = [(one.at, one.until) for one in quick if rule.writes == FAILED and one.result == WRITTEN]
            for start, end in contradictions(rule, checks, writes, stalls + declined + succeeded):
                details = [one.detail for one in checks + writes if one.detail and start <= one.until and one.at < end]
                sentence = (
                    f"from {start / SECOND:.1f} s, {probe} on the {port} port of node {node} "
                    f"{rule.sentence.format((end - start) / SECOND)}{f' ({details[0]})' if details else ''}"
                )
                yield {"checker": "health", "cause": rule.cause, "sentence": sentence, "at": end, "ops": []}


def check(samples: list[Sample], stalls: list[Period]) -> dict[str, Any]:
    """Returns a row of results.json. `stalls` are the periods in which the machine stood still."""
    count = collections.Counter(sample.result for sample in samples)
    checked = count[READY] + count[UNREADY]
    if found := sorted(violations(samples, stalls), key=lambda violation: violation["at"]):
        return {
            **outcome.row("health", False, found[0]["sentence"], checked),
            "violations": len(found),
            "causes": collections.Counter(one["cause"] for one in found),
            "listed": found[:LISTED],
        }
    detail = (
        f"{count[READY]} ready and {count[UNREADY]} unready answers agreed with {count[SERVED] + count[WRITTEN]} "
        f"successful, {count[FAILED]} failed and {count[DECLINED]} declined writes"
    )
    if count[QUEUED]:
        detail += f". Another {count[QUEUED]} waited in vain for a full link"
    return dict(outcome.row("health", True, detail, checked))
