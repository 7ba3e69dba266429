"""Counts the writes and reads that were served during each fault, and measures how stale the reads were."""

import bisect
import math
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import nemesis
from report import observed, recovery, staleness
from report.causes import Json
from report.history import History, read_history

NO_FAULT, SEVERAL, RECOVERY = "none", "several", "recovery"  # in place of a fault's name


class Group(NamedTuple):
    fault: str
    level: str  # a read level, or "writes"
    pinned: bool  # The levels pin different shares of their reads to a node, so a common total would favour some levels.


@dataclass
class Tally:
    operations: int = 0
    served: int = 0
    worst_staleness_us: int | None = None

    def add(self, operations: int, served: int, staleness_us: int | None) -> None:
        self.operations += operations
        self.served += served
        if staleness_us is not None:
            self.worst_staleness_us = max(self.worst_staleness_us or 0, staleness_us)


class _Timeline:
    """Assigns each moment to one fault at most, so that a harmless fault is not blamed for another's outage."""

    def __init__(self, history: History) -> None:
        self._faults = [fault | {"until": fault["until"] or math.inf} for fault in history.faults]
        self._recovery = recovery.limit_of(history, {})
        self._starts = sorted(
            {
                0,
                *(
                    at
                    for fault in self._faults
                    for at in (fault["at"], fault["until"], fault["until"] + self._recovery)
                ),
            }
        )
        self._names = [self._name_at(start) for start in self._starts]

    def _name_at(self, at: float) -> str:
        """A nemesis that spans the whole test counts only while nothing else disturbs the cluster."""
        recent = [fault for fault in self._faults if fault["at"] <= at < fault["until"] + self._recovery]
        active: set[str] = {fault["fault"] for fault in recent if fault["injected"] and at < fault["until"]}
        background = {name for name in active if nemesis.REGISTRY.get(name, nemesis.Nemesis).always}
        if active == background and any(fault["fault"] not in background for fault in recent):
            return RECOVERY
        names = active - background or background or {NO_FAULT}
        return names.pop() if len(names) == 1 else SEVERAL

    def fault_of(self, invoked: int, returned: int | None) -> str:
        """An operation belongs to the fault during which it began, or else to the fault that interrupted it."""
        name = self._names[bisect.bisect_right(self._starts, invoked) - 1]
        return self.fault_of(returned, None) if name == NO_FAULT and returned else name


def _is_comparable(row: Json) -> bool:
    """False for a call that gives up early, a read of the past, and a write that its session must reject."""
    code = (row.get("error") or {}).get("code")
    return not (row.get("impatient") or row.get("as_of") or code in ("SESSION_EXPIRED", "OUT_OF_ORDER"))


def _outcome(row: Json) -> Json:
    """Drops what is costly to read. An incomparable operation is marked as not waiting, because it can prove a read stale."""
    for name in ("sample", "value", "result"):
        row.pop(name, None)
    return row if _is_comparable(row) else row | {"on_unmet": "refuse"}


def measure(path: Path, all_pinned: bool = False) -> dict[Group, Tally]:
    """Leaves out the operations that did not wait. `all_pinned` is for clients that never retry a call at another node."""
    history = read_history(path, rewrite=_outcome)
    ops, timeline = history.ops, _Timeline(history)
    tallies: dict[Group, Tally] = defaultdict(Tally)
    for i, age in enumerate(staleness.measure(history)):
        if (level := observed.level_of(history, i)) and observed.waited(history, i):
            group = Group(
                timeline.fault_of(ops["invoked"][i], ops["returned"][i]), level, all_pinned or bool(ops["node"][i])
            )
            tallies[group].add(1, observed.was_served(history, i), age)
    return dict(tallies)
