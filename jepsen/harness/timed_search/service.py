"""Counts the writes and reads that were served during each fault, and measures their latency and staleness."""

import bisect
import math
from collections import Counter, defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

import nemesis
from harness.timed_search import families
from report import causes, observed, recovery, staleness
from report.causes import Json
from report.history import History, read_history

NO_FAULT, SEVERAL, RECOVERY = "none", "several", "recovery"  # in place of a fault's name
SICK_FOLLOWER = "sick follower"  # These operations also count for their fault.
# The families of faults that impair a node, and leave it running.
SICKNESSES = ("Partitions", "Bad links", "Pauses", "Storage faults")
STOP_THEIR_NODE = ("disk-eio", "disk-glitch", "power-loss")  # although they are storage faults
FRESHNESS_CHECKERS = ("strong", "bounded", "session", "eventual", "certificates")
LATENCY_STEP = 1.1  # Latencies are rounded up to a power of this, so that those of many tests can be added up.


class Group(NamedTuple):
    fault: str
    level: str  # a read level, or "writes"
    pinned: bool  # The levels pin different shares of their reads to a node, so a common total would favour some levels.


@dataclass
class Tally:
    operations: int = 0
    served: int = 0
    worst_staleness_us: int | None = None
    latencies_us: Counter[int] = field(default_factory=Counter, compare=False)  # of all that returned
    violation_us: int = 0  # the staleness of the stalest read that was a violation, even if it did not wait

    def add_violation(self, staleness_us: int) -> None:
        self.violation_us = max(self.violation_us, staleness_us)

    def add(self, operations: int, served: int, staleness_us: int | None, latencies_us: Mapping[int, int]) -> None:
        self.operations += operations
        self.served += served
        if staleness_us is not None:
            self.worst_staleness_us = max(self.worst_staleness_us or 0, staleness_us)
        for latency, count in latencies_us.items():
            self.latencies_us[latency] += count

    @property
    def p99_us(self) -> int | None:
        slower = self.latencies_us.total() // 100
        for latency in sorted(self.latencies_us, reverse=True):
            if (slower := slower - self.latencies_us[latency]) < 0:
                return latency
        return None

    def to_json(self) -> Json:
        return vars(self) | {"p99_us": self.p99_us, "latencies_us": sorted(self.latencies_us.items())}


def _rounded(latency_us: int) -> int:
    return math.ceil(LATENCY_STEP ** math.ceil(math.log(max(latency_us, 1), LATENCY_STEP)))


def _leader_at(history: History, at: float) -> int | None:
    """The history has only the samples of leaders. A deposed leader has a lower term."""
    samples = zip(*(history.samples[name] for name in ("at", "term", "node")))
    leaders = [(term or 0, node) for sampled, term, node in samples if sampled < at]
    return int(max(leaders)[1]) if leaders else None


def _makes_one_follower_sick(history: History, fault: Json) -> bool:
    is_sickness = fault["injected"] and families.family_of(fault["fault"]) in SICKNESSES
    if not is_sickness or len(fault["nodes"]) != 1 or fault["fault"] in STOP_THEIR_NODE:
        return False
    return _leader_at(history, fault["at"]) not in (None, *fault["nodes"])


class _Timeline:
    """Assigns each moment to one fault at most, so that a harmless fault is not blamed for another's outage."""

    def __init__(self, history: History) -> None:
        self._faults = [fault | {"until": fault["until"] or math.inf} for fault in history.faults]
        self._sick = [fault for fault in self._faults if _makes_one_follower_sick(history, fault)]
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

    def has_sick_follower(self, name: str, invoked: int, returned: int | None) -> bool:
        """`name` is the operation's fault."""
        end = returned or math.inf
        return any(one["fault"] == name and one["at"] <= end and invoked < one["until"] for one in self._sick)


def _is_comparable(row: Json) -> bool:
    """False for a call that gives up early, a read of the past, and a write that its session must reject."""
    code = (row.get("error") or {}).get("code")
    return not (row.get("impatient") or row.get("as_of") or code in ("SESSION_EXPIRED", "OUT_OF_ORDER"))


def _outcome(row: Json) -> Json:
    """Drops what is costly to read. An incomparable operation is marked as not waiting, because it can prove a read stale."""
    for name in ("value", "result") if row.get("role") == "leader" else ("sample", "value", "result"):
        row.pop(name, None)
    return row if _is_comparable(row) else row | {"on_unmet": "refuse"}


def _stale_reads(history: History, ages: list[int | None], results: Json) -> dict[int, int]:
    """The staleness of the reads that were violations, by position. A checker lists only its first violations, so this
    adds the reads that exceeded the bound of a level whose check failed."""
    listed = [one for one in causes.objects(results, "violations") if one["checker"] in FRESHNESS_CHECKERS]
    offenders, failed = {op for one in listed for op in one["ops"][:1]}, {one["checker"] for one in listed}

    def is_violation(i: int, age: int) -> bool:
        level = observed.level_of(history, i).removesuffix("-local")
        bound = 0 if level == "strong" else None if history.ops["c_lag"][i] else history.ops["max_age_us"][i]
        return history.ops["op"][i] in offenders or (level in failed and bound is not None and age > bound)

    return {i: age for i, age in enumerate(ages if listed else ()) if age and is_violation(i, age)}


def measure(path: Path, all_pinned: bool = False, results: Json | None = None) -> dict[Group, Tally]:
    """Leaves out the operations that did not wait. `all_pinned` is for clients that never retry a call at another node."""
    history = read_history(path, rewrite=_outcome)
    ops, timeline = history.ops, _Timeline(history)
    tallies: dict[Group, Tally] = defaultdict(Tally)
    ages = staleness.measure(history)
    stale = _stale_reads(history, ages, results or {})
    for i, age in enumerate(ages):
        waited = observed.waited(history, i)
        if (level := observed.level_of(history, i)) and (waited or i in stale):
            invoked, returned = ops["invoked"][i], ops["returned"][i]
            fault = timeline.fault_of(invoked, returned)
            latency = {} if returned is None else {_rounded(returned - invoked): 1}
            for name in (fault, SICK_FOLLOWER) if timeline.has_sick_follower(fault, invoked, returned) else (fault,):
                tally = tallies[Group(name, level, all_pinned or bool(ops["node"][i]))]
                tally.add_violation(stale.get(i, 0))
                if waited:
                    tally.add(1, observed.was_served(history, i), age, latency)
    return dict(tallies)
