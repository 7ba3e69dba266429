"""Describes the active faults, and reports their start and end as events. Faults are derived from the state of nodes and links,
so that every way of causing or healing one is covered."""

import itertools
from typing import Any, Iterator, Mapping

from net import Condition

Links = Mapping[tuple[int, int], Condition]
Fault = tuple[str, tuple[int, ...], str]  # kind, nodes, detail
LINK_FAULTS = {"cut": "cut off", "slow": "slow", "narrow": "links narrow"}  # of a node, if all its links have the fault
MACHINE_FAULTS = {"slow": "disk slow", "full": "disk full", "fast": "clock too fast"}


def active_faults(
    states: Mapping[int, str], links: Links, machines: Mapping[int, Mapping[str, str]]
) -> Iterator[Fault]:
    """`states` has reader.state_of() for each node, and `machines` has Machines.of() for each node."""
    for node, state in states.items():
        if state != "up":
            yield state, (node,), f"node {node} {state}"
        for part, condition in machines.get(node, {}).items():
            if condition != "ok":
                yield f"{part}-{condition}", (node,), f"node {node} {MACHINE_FAULTS[condition]}"
    others = list(states)  # nodes without the same fault on all their links
    for kind, name in LINK_FAULTS.items():
        for node in states:
            if all(link.kind == kind for pair, link in links.items() if node in pair):
                yield kind, (node,), f"node {node} {name}"
                others.remove(node)
    for a, b in itertools.combinations(others, 2):
        yield from _between(a, b, links)


def _between(a: int, b: int, links: Links) -> Iterator[Fault]:
    for kind in LINK_FAULTS:
        ways = [pair for pair in ((a, b), (b, a)) if links[pair].kind == kind]
        if ways:
            yield kind, ways[0], f"{ways[0][0]}{'→' if len(ways) == 1 else '–'}{ways[0][1]} {kind}"


class FaultTracker:
    """Numbers the faults. Each one is reported when it begins, and again with `until` when it ends. Not thread-safe."""

    def __init__(self) -> None:
        self._numbers = itertools.count(1)
        self._open: dict[Fault, dict[str, Any]] = {}

    def changes(self, now: list[Fault], at: int) -> list[dict[str, Any]]:
        over = [self._open.pop(fault) | {"until": at} for fault in list(self._open) if fault not in now]
        begun = {
            fault: {"fault": fault[0], "id": next(self._numbers), "at": at, "nodes": fault[1], "detail": fault[2]}
            for fault in now
            if fault not in self._open
        }
        self._open |= begun
        return [*over, *begun.values()]
