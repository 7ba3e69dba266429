"""Adds up the results of a search. jepsen/FORMAT.md describes the JSON."""

import shlex
import statistics
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import Any

import nemesis
import situations
from harness import BUG, INVALID, UNKNOWN, VALID
from harness.plan import Plan, workloads
from harness.simulation import search
from harness.simulation.trial import Trial
from harness.timed_search.service import Group, NO_FAULT, SICK_FOLLOWER, Tally
from installation import COMMAND
from report import causes, coverage, properties
from report.properties import HOLDS, NOT_CHECKED, VIOLATED
from report.words import plural

Json = dict[str, Any]

MAX_FAILURES = 50  # that the summary lists; tests.jsonl has all
IDLE_ROWS = ("faults", "operations")
MAX_IDLE_SHARE = (
    0.1  # of the valid tests. Random faults leave a few tests idle, which is no reason to doubt the others.
)
FEW_TESTS = 20  # Fewer tests leave out most workloads and faults, so the verdict names their number.
OUTSIDE_GUARANTEES = ("boot-slow", "holders")
# An unfinished test is overdue after so many real seconds, and so many times the median of its workload's finished tests.
OVERDUE_SECONDS, OVERDUE_FACTOR = 45, 3


def command_of(plan: Plan) -> str:
    return f"{COMMAND} {shlex.join(plan.arguments())}"


def describe(tried: Trial) -> Json:
    """Returns the test's line of tests.jsonl."""
    return {
        "seed": tried.plan.seed,
        "workload": tried.plan.workload,
        "nemeses": tried.plan.nemeses,
        "verdict": search.WORDS[tried.code].lower(),
        "checkers": tried.checkers,
        "detail": tried.detail,
        "trace": tried.trace,
        "seconds": tried.seconds,
        "args": tried.plan.arguments(),
        "command": command_of(tried.plan),
    }


def is_idle(tried: Trial) -> bool:
    """Whether the test is unknown only because too few of its faults, writes or local reads happened."""
    rows = [row for row in causes.objects(tried.results, "checkers") if row["name"] in tried.checkers]
    return (
        tried.code == UNKNOWN
        and bool(rows)
        and all(row["name"] == "local-reads" or (row["name"] in IDLE_ROWS and not row["checked"]) for row in rows)
    )


@dataclass
class PropertyTotal:
    meaning: str
    tests: Counter[str] = field(default_factory=Counter)  # by result
    checked: Counter[str] = field(default_factory=Counter)  # by unit

    def add(self, one: properties.Result) -> None:
        self.tests[one.result] += 1
        if one.result in (HOLDS, VIOLATED):
            self.checked[one.unit] += one.checked

    def to_json(self) -> Json:
        result = next((word for word in (VIOLATED, HOLDS, properties.UNKNOWN) if self.tests[word]), NOT_CHECKED)
        return {"meaning": self.meaning, "result": result, "tests": dict(self.tests), "checked": dict(self.checked)}


class Summary:
    def __init__(self) -> None:
        self._verdicts: Counter[int] = Counter()
        self._properties: dict[str, PropertyTotal] = {}
        self._situations: Counter[str] = Counter()
        self._workloads = Counter({name: 0 for name, kind in workloads().items() if not kind.expected_invalid})
        self._faults = Counter({name: 0 for name in nemesis.REGISTRY if name not in OUTSIDE_GUARANTEES})
        self._settings: Counter[str] = Counter()
        self._failures: list[Json] = []
        self._causes: Counter[str] = Counter()  # A test counts for each of its causes.
        self._leading_causes: set[str] = set()  # the most specific one of each test
        self._crashes: Counter[str] = Counter()
        self._caveats: Counter[str] = Counter()  # tests by the caveats of their checkers
        self._simulated, self._idle = 0.0, 0
        self._durations: dict[str, list[float]] = {}  # by workload
        self._unfinished: list[Json] = []
        self._service: dict[Group, Tally] = defaultdict(Tally)
        self._grid: dict[str, dict[str, Counter[str]]] = defaultdict(
            lambda: defaultdict(Counter)
        )  # by workload and fault
        self._example: Json | None = None  # the valid test whose report was saved

    def add_service(self, tallies: dict[Group, Tally]) -> None:
        for group, tally in tallies.items():
            self._service[group].add(tally.operations, tally.served, tally.worst_staleness_us, tally.latencies_us)
            self._service[group].add_violation(tally.violation_us)

    def add_unfinished(self, plan: Plan, took: float) -> None:
        """Records a test that the end of the search has cancelled."""
        usual = statistics.median(self._durations.get(plan.workload, [0.0]))
        self._unfinished.append(
            {
                "seed": plan.seed,
                "workload": plan.workload,
                "args": plan.arguments(),
                "command": command_of(plan),
                "took": round(took, 1),
                "overdue": took >= max(OVERDUE_SECONDS, OVERDUE_FACTOR * usual),
            }
        )

    def add_shrunk(self, line: Json, command: str) -> None:
        """Moves the failure to the front, because it is the easiest to debug."""
        self._failures = [line | {"shrunk": command}, *(one for one in self._failures if one != line)][:MAX_FAILURES]

    def add(self, tried: Trial, line: Json) -> None:
        self._verdicts[tried.code] += 1
        self._simulated += tried.seconds
        self._idle += is_idle(tried)
        if tried.code != VALID:
            self._failures = sorted([*self._failures, line], key=lambda one: one["verdict"] != "invalid")[:MAX_FAILURES]
        elif "directory" in line:
            self._example = line
        if not tried.results:
            return
        found = list(causes.found(tried.results))
        self._causes.update(found)
        self._leading_causes.update(found[:1])
        self._caveats.update(set(tried.results.get("caveats", ())))
        self._workloads[tried.plan.workload] += 1
        self._durations.setdefault(tried.plan.workload, []).append(line.get("took", 0))
        faults = coverage.counted(tried.results, "faults") or {}
        self._faults.update(faults)
        for fault in faults or [NO_FAULT]:
            self._grid[tried.plan.workload][fault][search.WORDS[tried.code].lower()] += 1
        self._crashes.update(coverage.counted(tried.results, "crashes") or {})
        self._situations.update(tried.results.get("situations", {}))
        self._settings.update({name: int(bool(used)) for name, used in _settings(tried.plan).items()})
        for one in properties.of(tried.results):
            self._properties.setdefault(one.name, PropertyTotal(one.meaning)).add(one)

    @property
    def code(self) -> int:
        """A violation outweighs a test that could not be completed. A search without a test proves nothing."""
        excused = self._idle if self._idle <= MAX_IDLE_SHARE * self._verdicts[VALID] else 0
        verdicts = self._verdicts - Counter({UNKNOWN: excused})
        return next((code for code in (INVALID, BUG, UNKNOWN, VALID) if verdicts[code]), UNKNOWN)

    def _limits(self) -> list[str]:
        """Clauses that continue "valid, but"."""
        tests, hung = self._verdicts.total(), sum(one["overdue"] for one in self._unfinished)
        return [
            *([f"only {plural(tests, 'test')} finished"] if 0 < tests < FEW_TESTS else []),
            *([f"{plural(hung, 'unfinished test')} may have hung"] if hung else []),
            *(f"{caveat} in {plural(count, 'test')}" for caveat, count in sorted(self._caveats.items())),
        ]

    def _property_rows(self) -> list[Json]:
        absent = {
            name: PropertyTotal(meaning)
            for name, meaning in properties.CATALOGUE.items()
            if name not in self._properties
        }
        return [{"name": name, **total.to_json()} for name, total in (self._properties | absent).items()]

    def to_json(self) -> Json:
        rows = self._property_rows()
        counts = {
            "situations": {name: self._situations[name] for name in situations.CATALOGUE},
            "workloads": dict(self._workloads),
            "faults": dict(self._faults),
            "settings": dict(self._settings),
        }
        service = [group._asdict() | tally.to_json() for group, tally in sorted(self._service.items())]
        return {
            "verdict": search.WORDS[self.code].lower(),
            "caveats": self._limits() if self.code == VALID else [],
            "tests": sum(self._verdicts.values()),
            "verdicts": {word.lower(): self._verdicts[code] for code, word in search.WORDS.items()},
            "simulated_seconds": round(self._simulated, 1),
            "failures": self._failures,
            "causes": {cause: tests for cause, tests in self._causes.most_common() if cause in self._leading_causes},
            "crashes": dict(self._crashes),
            "unfinished": self._unfinished,
            "example": self._example,
            "service": [row for row in service if row["fault"] != SICK_FOLLOWER],
            "sick_follower": [row for row in service if row["fault"] == SICK_FOLLOWER],
            "grid": {
                workload: {fault: dict(tests) for fault, tests in row.items()} for workload, row in self._grid.items()
            },
            "properties": rows,
            **counts,
            "not_exercised": {
                **{kind: [name for name, count in named.items() if not count] for kind, named in counts.items()},
                "properties": [row["name"] for row in rows if row["result"] == NOT_CHECKED],
            },
        }


def _settings(plan: Plan) -> dict[str, object]:
    return {
        **{f"{voters} voters": voters == plan.voters for voters in (3, 4, 5, plan.voters)},
        "learners": plan.shape.learners,
        "leader leases": plan.shape.lease_reads == "on",
        "regions": plan.profile,
        "TLS": plan.secure,
        "large values": plan.shape.value_bytes,
        "small batches": plan.shape.batch_bytes,
        "other election timeouts": plan.shape.election_timeout,
    }
