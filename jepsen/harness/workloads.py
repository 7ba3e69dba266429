"""The registry of workloads. The rest of the harness reads their traits, as `plan.kind`, and never compares their names."""

import json
import pkgutil
import subprocess
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

import nemesis
from harness.all_features import settings as all_features
from harness.etcd import settings as etcd
from harness.everyday import scenario as everyday
from harness.job_queue import settings as job_queue
from harness.neighbours import settings as neighbours
from processes import BIN

Fault = type[nemesis.Nemesis]


@dataclass(frozen=True)
class Workload:
    name: str
    help: str = ""
    model: str = ""
    controls: Mapping[str, str] = field(
        default_factory=dict
    )  # the injected bugs of its clients, with their descriptions

    # Its clients, if they are not those of quorate-workload. Code is given by name, because it depends on the plan.
    etcd_clients: str = ""  # the class whose clients use the etcd port, instead of quorate-workload
    run: str = ""  # the module with prepare() and Run, whose clients run beside quorate-workload
    beside: str = "register"  # what quorate-workload then runs for the usual checkers,
    share: float = 1  # with this share of --rate and --clients
    programs: tuple[str, ...] = ()
    ends_test: bool = False  # Run.is_finished() decides when the test ends
    restarts_nodes: bool = False  # Run.conclude() does so, which would hide a stall from a later proof of service

    # Its cluster.
    history_prefix: str = ""
    retention: str = "2s"  # short, so that old versions are removed during a test
    secure: bool = False
    permissions: tuple[str, ...] = ("read", "write")
    reads_locally: bool = False
    sets_sizes: bool = False  # it chooses the nodes' storage sizes itself
    server_settings: Mapping[str, str] = field(default_factory=dict)  # flags that replace a simulation's choices
    writes_heavily: bool = False
    measures_load: bool = False  # it judges memory and CPU time, so it needs real time and a steady leader
    judges_latency: bool = False  # a simulation leaves out its random stalls, so that the time limits are tight
    scenario: Callable[[int, bool], everyday.Scenario] | None = None  # replaces faults and the cluster's options

    # Its faults.
    nemeses: str = ""  # the default of -n
    excludes: Callable[[Fault], str] = lambda fault: ""  # a reason, which follows the workload's name
    schedule: Callable[[list[str], int, float, float], list[nemesis.Event]] = nemesis.schedule
    recovery: float = nemesis.Nemesis.recovery

    # Its options.
    options: tuple[str, ...] = ()  # those that most workloads reject
    check: Callable[[Any], object] = lambda plan: None  # raises an error for their wrong values
    supports_profile: bool = True

    # Its part in a search.
    expected_invalid: bool = False
    least_seconds: int = 0
    varies_levels: bool = False  # a recipe may replace --read

    @property
    def has_own_clients(self) -> bool:
        return bool(self.run or self.etcd_clients)

    def load(self) -> Any:
        """Returns the module or the class of its own clients."""
        return pkgutil.resolve_name(self.run or self.etcd_clients)


def _measures_ttls(fault: Fault) -> str:
    return "checks TTLs against real time" if fault.distorts_durations else ""


def _measures_ttls_and_sets_sizes(fault: Fault) -> str:
    return "chooses the storage sizes itself" if fault.of == "logs" else _measures_ttls(fault)


def _etcd(name: str, clients: str, text: str, retention: str = etcd.RETENTION, **traits: Any) -> Workload:
    return Workload(
        name,
        f"{text} through the etcd port",
        etcd_clients=f"harness.etcd.{clients}",
        history_prefix=etcd.HISTORY_PREFIX,
        retention=retention,
        supports_profile=False,
        **traits,
    )


_PADDED = ("--value-bytes",)  # see jepsen/workload/padding.h

# Seeds depend on the order of the workloads, so add new ones at the end.
_ENTRIES = (
    # quorate-workload lists and describes its own workloads. They need an entry only for their traits.
    Workload("register", options=(*_PADDED, "--database"), varies_levels=True),
    Workload("cas", options=_PADDED),
    Workload("mixed", options=_PADDED),
    Workload("watch", options=_PADDED, permissions=("read", "write", "watch")),
    Workload("append", varies_levels=True),
    Workload("counter", varies_levels=True),
    Workload("transact", history_prefix="txn/"),
    Workload("lock-unfenced", expected_invalid=True),
    Workload("expiry", varies_levels=True),
    Workload("global", reads_locally=True),
    Workload("reads", judges_latency=True, varies_levels=True),
    # Each of their injected bugs imitates a wrong server.
    _etcd(
        "etcd-register",
        "registers:Registers",
        "reads, writes, compare-and-set and deletes",
        model="register",
        controls={"etcd-stale-read": "serializable reads are presented as linearizable"},
        varies_levels=True,
    ),
    _etcd(
        "etcd-transact",
        "transactions:Transactions",
        "transactions on ranges and reads of past revisions",
        model="ranges",
        controls={"etcd-unguarded-txn": "a transaction does not compare the keys that it read"},
    ),
    _etcd(
        "etcd-watch",
        "watches:Watches",
        "watch streams with progress requests",
        model="watch",
        controls={"etcd-early-progress": "a progress notification overtakes events"},
    ),
    _etcd(
        "etcd-lease",
        "leases:Leases",
        "leases that are renewed, revoked or left to expire",
        model="expiry",
        controls={
            "etcd-lost-keep-alive": "a keep-alive is acknowledged but does not renew the lease",
            "etcd-split-lease": "one key of a lease is deleted at a revision of its own",
        },
        excludes=_measures_ttls,
    ),
    Workload(
        "all-features",
        "transactions, history, leases, TTLs, locks, elections, watches, HTTP and TLS users at once, "
        "with seeded storage sizes",
        run="harness.all_features.run",
        beside="mixed",
        share=0.2,
        restarts_nodes=True,
        secure=True,
        sets_sizes=True,
        writes_heavily=True,
        nemeses=all_features.NEMESES,
        excludes=_measures_ttls_and_sets_sizes,
        schedule=all_features.schedule,
        recovery=all_features.RECOVERY,
    ),
    Workload(
        "neighbours",
        "one user sends bursts of every operation at the limits, and two others must lose nothing and never wait long",
        run="harness.neighbours.run",
        share=0.1,
        programs=("quorate-bystander",),
        ends_test=True,
        history_prefix=neighbours.HISTORY_PREFIX,
        retention=neighbours.RETENTION,
        measures_load=True,
        excludes=_measures_ttls,
        options=("--bursts", "--memory", "--untimed"),
        check=lambda plan: neighbours.choose_bursts(plan.neighbour_options.bursts, plan.seed, plan.secure),
    ),
    Workload(
        "job-queue",
        "a job queue that combines the C++ library's elections, leases, transactions, TTLs and mirrors, "
        "with a password change",
        run="harness.job_queue.run",
        share=0.1,
        programs=("quorate-job-queue",),
        history_prefix="queue/",
        retention="10m",
        secure=True,
        excludes=_measures_ttls,
        schedule=job_queue.schedule,
        options=("--untimed",),
        supports_profile=False,
        least_seconds=job_queue.SHORTEST_WITH_OUTAGE,
    ),
    Workload(
        "everyday",
        "an ordinary load on links that the seed chooses, without faults: nothing may fail or be sent twice "
        "(needs --simulate)",
        run="harness.everyday.run",
        share=0.02,  # negligible on the narrowest link
        programs=("quorate-callers",),
        scenario=everyday.of_seed,
        options=("--above-ceiling",),
    ),
    Workload(
        "library",
        "what the C++ library tells its callers about writes, scans, watches, mirrors, locks and leases, on shared clients",
        run="harness.library.run",
        share=0.1,
        programs=("quorate-library",),
        controls={
            "steps-hold-nothing": "a delete in steps does not hold back its client's later writes",
            "never-resent": "a write that is safe to resend fails at its first unknown outcome",
            "release-ignores-token": "a release deletes the key of a later acquisition in its session",
            "waiter-key-stays": "a waiter leaves its key behind in a shared session",
            "waits-for-itself": "a waiter whose acquisition has committed without a reply waits for its own lock",
        },
        history_prefix="lib/",
        retention="24h",
        server_settings={"--watch-bytes": "4KiB"},  # A mirror must reload after missing about a second.
        excludes=_measures_ttls,
        supports_profile=False,
    ),
    _etcd(
        "etcd-quiet",
        "quiet.clients:QuietWatches",
        "watches of rarely changed keys",
        model="register",
        retention=etcd.QUIET_RETENTION,
        server_settings=etcd.LARGE_LOGS,
    ),
)
_BY_NAME = {one.name: one for one in _ENTRIES}


def named(name: str) -> Workload:
    """Starts no program, so the workloads of quorate-workload lack their descriptions."""
    return _BY_NAME.get(name) or Workload(name)


def registry() -> dict[str, Workload]:
    listed = subprocess.run([BIN / "quorate-workload", "--list"], capture_output=True, text=True, check=True)
    basic = {
        entry["name"]: replace(
            named(entry["name"]), help=entry["help"], model=entry["model"], controls=entry["controls"]
        )
        for entry in map(json.loads, listed.stdout.splitlines())
    }
    return basic | {one.name: one for one in _ENTRIES if one.has_own_clients}


def accepting(option: str) -> list[str]:
    return [one.name for one in _ENTRIES if option in one.options]
