"""Finds the eventual reads that a node had to serve, but did not. Times are in microseconds.

The injected faults are the only excuse, whatever reason a node gives.
"""

import collections
import itertools
import math
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
from typing import Any

import nemesis
from harness import outcome

Json = dict[str, Any]
Period = tuple[float, float]

SECOND = 10**6
NATIVE = "client"  # The node answers on this port itself, whereas the HTTP port may ask another node.
SETTLE = SECOND  # after a fault, for each probe to notice that its connection is gone


@dataclass(frozen=True)
class Read:
    node: int
    port: str
    at: int
    until: int
    error: str = ""  # empty if it was served


def is_partition(name: str) -> bool:
    """Whether the fault leaves the nodes themselves, and the harness's connections to them, intact."""
    kind = nemesis.REGISTRY[name]
    return kind.of == "network" and not kind.needs_client_links


def _caught_up_at(reads: list[Read], after: float) -> float:
    """A restarted node may need a quorum to catch up. It has done so once it has served a read itself."""
    return min(
        (one.until for one in reads if one.port == NATIVE and not one.error and one.at >= after), default=math.inf
    )


def _excused_periods(node: int, reads: list[Read], faults: list[Json]) -> Iterator[Period]:
    for fault in faults:
        if node not in fault["nodes"] or is_partition(fault["fault"]):
            continue
        # A node may rebuild its database long after the damage, because a partition delays the repair.
        lasts = nemesis.REGISTRY[fault["fault"]].needs_copies
        yield fault["at"], math.inf if lasts else _caught_up_at(reads, fault["until"] + SETTLE)


def _judged_runs(reads: list[Read], excused: list[Period]) -> Iterator[list[Read]]:
    """Yields the reads without an excuse, as runs that were all served or all failed, each through one port."""

    def kind(read: Read) -> tuple[bool, str, bool]:
        return any(at <= read.until and read.at <= until for at, until in excused), read.port, bool(read.error)

    for (is_excused, _, _), run in itertools.groupby(sorted(reads, key=lambda one: (one.port, one.at)), kind):
        if not is_excused:
            yield list(run)


def _violation(run: list[Read]) -> tuple[Json, str]:
    first = run[0]
    return {"at": first.at}, (
        f"from {first.at / SECOND:.1f} s to {run[-1].until / SECOND:.1f} s, no eventual read was served through the "
        f"{first.port} port of node {first.node}, although that node was running and had caught up ({first.error})"
    )


def check(
    reads: Iterable[Read], faults: list[Json], stalls: list[Period], in_a_row: int, joining: Collection[int] = ()
) -> Json:
    """Returns a row of results.json. A violation is `in_a_row` failures through one port.

    `faults` are lines of the history, and the machine stood still during `stalls`. `joining` nodes started empty.
    """
    by_node: dict[int, list[Read]] = collections.defaultdict(list)
    for read in reads:
        by_node[read.node].append(read)
    runs: list[list[Read]] = []
    for node, own in by_node.items():
        start = [(0, _caught_up_at(own, 0))] if node in joining else []
        runs += _judged_runs(own, [*start, *stalls, *_excused_periods(node, own, faults)])
    if not runs:
        return dict(outcome.row("eventual-service", True, "other faults excused all reads", 0))
    failed = sorted((run for run in runs if run[0].error), key=lambda run: run[0].at)
    violations = [_violation(run) for run in failed if len(run) >= in_a_row]
    summary = f"eventual reads were judged, and {sum(map(len, failed))} of them failed"
    return dict(outcome.counted_row("eventual-service", violations, sum(map(len, runs)), summary))
