"""The workloads and metrics that the benchmark page shows, and their places in a saved result."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from perf import ceilings_row
from perf.cached_list_row import CACHED
from perf.calls.rows import CALL_ROWS
from perf.distant_row import LOCKS, PUTS, ROUND_TRIPS_MS, UPDATES, case_name
from perf.etcd_rows import ALL_NODES, FLEET
from perf.kubernetes_row import EQUAL_RATE, SATURATED
from perf.lock_row import NEW_LOCK, USED_LOCK
from perf.overwrites_row import DEFAULT_MEMORY, SMALL
from perf.rounds import Results, ratio

NATIVE, PORT = "Native", "etcd port"


@dataclass(frozen=True)
class Metric:
    title: str
    figure: str
    scale: float = 1

    def advantage(self, results: Results, peer: str) -> float | None:
        """Above 1, Quorate is better than the peer."""
        over, under = ("quorate", peer) if self.figure in ("ops_per_sec", "gets_per_sec") else (peer, "quorate")
        return ratio(results, over, under, self.figure)


RATE = Metric("Throughput (ops/s)", "ops_per_sec")
P50 = Metric("p50 latency (ms)", "p50_us", 1e-3)
P99 = Metric("p99 latency (ms)", "p99_us", 1e-3)
EVENT_P99 = Metric("p99 latency (ms)", "event_p99_us", 1e-3)
CPU = Metric("Server CPU (µs/op)", "server_cpu_us")
CALL_CPU = Metric("Server CPU (ms/op)", "server_cpu_us", 1e-3)
TIME = Metric("Time (ms)", "seconds", 1e3)
LIST_TIME = Metric("Time (ms)", "p50_us", 1e-3)
OBJECT_CPU = Metric("Server CPU (µs/object)", "server_cpu_us")
LATER_LIST = Metric("Later list (s)", "list_seconds")
LATER_LIST_CPU = Metric("Later list, server CPU (µs/object)", "list_cpu_us")
PEAK_MEMORY = Metric("Peak memory, with mapped files (MiB)", "peak_resident_mib")
OVERWRITES = (
    RATE,
    CPU,
    Metric("Bytes written per byte", "written_per_byte"),
    Metric("Database / retained data", "disk_per_byte"),
    Metric("Later gets (ops/s)", "gets_per_sec"),
    LATER_LIST,
    LATER_LIST_CPU,
    Metric("Cold list (s)", "cold_list_seconds"),
    Metric("Cold range delete (ms)", "cold_delete_seconds", 1e3),
    PEAK_MEMORY,
)


@dataclass(frozen=True)
class Workload:
    """The chart shows the first metric. The README shows the throughput and the CPU time of a headline."""

    api: str
    title: str
    path: tuple[str, ...]  # The section of the saved result, the row and possibly its case.
    metrics: tuple[Metric, ...]
    headline: bool = False
    system: str = "quorate"  # The name under which the row saves Quorate's rounds.
    baseline: str = "baseline"  # The name under which it saves those of --baseline.

    def results(self, saved: Any) -> Results:
        """Empty if the workload was not measured."""
        for name in self.path:
            saved = saved.get(name, {})
        if self.system not in saved:
            return {}
        others = {name: rounds for name, rounds in saved.items() if name != "baseline"}
        builds = {"quorate": self.system, "baseline": self.baseline}
        return others | {build: saved[name] for build, name in builds.items() if name in saved}


WORKLOADS = [
    Workload(NATIVE, "Puts", ("load", "puts"), (RATE, P99, CPU), headline=True),
    Workload(NATIVE, "Puts, 5 million keys", ("state", "many-keys"), (RATE, P99, CPU), headline=True),
    Workload(
        NATIVE, "Puts with history", ("state", "history-puts"), (RATE, CPU), system="inside", baseline="baseline inside"
    ),
    Workload(NATIVE, "Puts, one client", ("load", "one"), (P50, P99)),
    Workload(NATIVE, f"Puts, {FLEET}", ("load", "thousand"), (RATE,)),
    Workload(NATIVE, "Transactions", ("load", "txn"), (RATE, P99)),
    Workload(NATIVE, "Linearizable gets", ("load", "strong"), (RATE, P99, CPU), headline=True),
    Workload(NATIVE, f"Linearizable gets, {FLEET}", ("load", "thousand-gets"), (RATE,)),
    Workload(NATIVE, "Count, first call", ("data", "count"), (TIME,)),
    Workload(NATIVE, "Count, repeated", ("data", "count-repeated"), (TIME,)),
    Workload(PORT, "Puts", ("state", "etcd-puts", ALL_NODES), (RATE, P99, CPU), headline=True),
    Workload(PORT, "Puts, leader only", ("state", "etcd-puts", "leader only"), (RATE,)),
    Workload(PORT, f"Puts, {FLEET}", ("state", "etcd-puts", FLEET), (RATE,)),
    Workload(PORT, "Linearizable gets", ("state", "etcd-gets", ALL_NODES), (RATE, P99, CPU), headline=True),
    Workload(PORT, "Linearizable gets, leader only", ("state", "etcd-gets", "leader only"), (RATE,)),
    Workload(PORT, f"Linearizable gets, {FLEET}", ("state", "etcd-gets", FLEET), (RATE,)),
    Workload(PORT, "Paged list", ("state", "etcd-list", ALL_NODES), (LIST_TIME,)),
    Workload(PORT, "Paged list, leader only", ("state", "etcd-list", "leader only"), (LIST_TIME,)),
    Workload(PORT, "Cached list", ("state", "etcd-cached-list", CACHED), (OBJECT_CPU,)),
    *(
        Workload(PORT, case, ("state", "etcd-count", case), (CALL_CPU,))
        for case in ("count_only, first call", "count_only, repeated", "limit=1, first call", "limit=1, repeated")
    ),
    *(
        Workload(PORT, f"1,000 watchers, {case}", ("state", "etcd-watch", case), (P99, P50))
        for case in ("one prefix", "own keys")
    ),
    *(
        Workload(PORT, f"Contended lock, {case}", ("state", "etcd-lock", case), (CALL_CPU,))
        for case in (NEW_LOCK, USED_LOCK)
    ),
    Workload(PORT, "Kubernetes-style updates", ("state", "kubernetes", SATURATED), (RATE, CPU), headline=True),
    Workload(PORT, "Kubernetes-style events", ("state", "kubernetes", SATURATED), (EVENT_P99,)),
    Workload(PORT, f"Kubernetes-style updates, {FLEET}", ("state", "kubernetes", FLEET), (RATE,)),
    Workload(PORT, "Kubernetes-style updates, equal rate", ("state", "kubernetes", EQUAL_RATE), (P99,)),
    Workload(PORT, "Kubernetes-style events, equal rate", ("state", "kubernetes", EQUAL_RATE), (EVENT_P99,)),
    Workload(PORT, "Puts, TLS", ("state", "etcd-puts-tls", ALL_NODES), (RATE, CPU)),
    Workload(PORT, f"Puts, TLS, {FLEET}", ("state", "etcd-puts-tls", FLEET), (RATE,)),
    Workload(PORT, "Linearizable gets, TLS", ("state", "etcd-gets-tls", ALL_NODES), (RATE, CPU)),
    Workload(PORT, f"Linearizable gets, TLS, {FLEET}", ("state", "etcd-gets-tls", FLEET), (RATE,)),
    Workload(PORT, "Paged list, TLS", ("state", "etcd-list-tls", ALL_NODES), (LIST_TIME,)),
    Workload(PORT, "Cached list, TLS", ("state", "etcd-cached-list-tls", CACHED), (OBJECT_CPU,)),
    Workload(PORT, "Kubernetes-style updates, TLS", ("state", "kubernetes-tls", SATURATED), (RATE, CPU), headline=True),
    Workload(PORT, f"Kubernetes-style updates, TLS, {FLEET}", ("state", "kubernetes-tls", FLEET), (RATE,)),
    *(
        Workload(PORT, case_name(load, round_trip), ("state", "distant", case_name(load, round_trip)), (RATE,))
        for round_trip in ROUND_TRIPS_MS
        for load in (PUTS, LOCKS, UPDATES)
    ),
    Workload(PORT, "Overwrites, small database", ("state", "overwrites", SMALL), OVERWRITES),
    Workload(
        PORT,
        "Overwrites, small, default memory",
        ("state", "overwrites", SMALL),
        (LATER_LIST, LATER_LIST_CPU, PEAK_MEMORY),
        system=DEFAULT_MEMORY,
        baseline="",
    ),
    Workload(PORT, "Overwrites, large database", ("state", "overwrites", "large"), OVERWRITES),
]
# The page estimates their throughput on more cores, which needs threads that rarely sleep.
CEILINGS = [
    *(workload for workload in WORKLOADS if workload.api == NATIVE and workload.title.endswith(FLEET)),
    *(Workload(PORT, case, ("state", "ceilings", case), (CPU,)) for case in ceilings_row.CASES),
]
# The page shows only those that etcd wins.
CALLS = [
    Workload(row.title, case.title, ("state", row.name, case.title), (CPU,))
    for row in CALL_ROWS
    for case in row.own_cases()
]

Measured = list[tuple[Workload, Results]]


def measured(saved: Any, workloads: Sequence[Workload] = WORKLOADS) -> Measured:
    return [(workload, results) for workload in workloads if (results := workload.results(saved))]
