"""Benchmarks the etcd API. Quorate and etcd get the same load from the same gRPC client, and both keep every revision."""

import contextlib
import time
from argparse import Namespace
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from cluster import ClusterError
from etcd_client import GrpcClient
from perf import rounds
from perf.peers import HTTP_URLS_FLAG, PEER_LOAD, Etcd, etcd_separates_http
from perf.rounds import Figures, Results
from perf.state_rows import Row
from perf.systems import Quorate, builds, figures, run
from perf.threads import ThreadTimes
from perf.verdict import Verdict, number, target

ALL_NODES, FLEET = "all nodes", "1,000 clients"
FLEET_CLIENTS = 1000


def generator(system: Any, leader_only: bool = False) -> list[object]:
    """The start of the load generator's command line."""
    ports = system.ports_from_leader()[: 1 if leader_only else None]
    tls = ["env", f"PEER_LOAD_TLS={system.certificates}"] if system.certificates else []
    return [*tls, PEER_LOAD, "etcd", ",".join(map(str, ports))]


@dataclass
class Load:
    """The arguments of quorate-peer-load. `size` is the number of keys, or of puts per second for watchers."""

    workload: str
    clients: int
    value_size: int
    size: int
    connections: int
    leader_only: bool = False

    def command(self, system: Any, seconds: float) -> list[object]:
        return [
            *generator(system, self.leader_only),
            self.workload,
            self.clients,
            seconds,
            self.value_size,
            self.size,
            self.connections,
        ]


class EtcdPort(Quorate):
    """Nodes that serve the etcd API, with history for all keys."""

    def __init__(
        self, options: Namespace, flags: tuple[str, ...] = (), size: int = 3, name: str = "quorate", tls: bool = False
    ) -> None:
        super().__init__(options, flags, name, size)
        self.cluster.serve_etcd()
        self.certificates = self.cluster.secure() if tls else None

    def ports_from_leader(self) -> list[int]:
        leader = self.cluster.leader().id
        return [node.etcd_port for node in sorted(self.cluster, key=lambda node: node.id != leader)]


class EtcdRow(Row):
    """`figures` has the rounds of each case and system. Each row has its own clusters, so none pays for another's work."""

    figures: dict[str, Results]
    # The name, the figure, the bound on its ratio to etcd's, and whether that is an upper bound.
    targets: tuple[tuple[str, str, float, bool], ...] = ()
    tls = False

    def cases(self) -> dict[str, Load]:
        raise NotImplementedError

    def preload(self, system: Any, load: Load) -> None:
        run(Load("get", 8, load.value_size, load.size, 2, leader_only=True).command(system, 0))

    def new_quorate(self, build: str) -> EtcdPort:
        return EtcdPort(self.options, name=build, tls=self.tls)

    def new_etcd(self) -> Etcd:
        return Etcd(self.options, self.tls)

    def start_systems(self, stack: contextlib.ExitStack, with_etcd: bool) -> Iterator[Any]:
        for build in builds(self.options):
            quorate = stack.enter_context(self.new_quorate(build))
            quorate.cluster.enable_history("")
            yield quorate
        if with_etcd:
            yield stack.enter_context(self.new_etcd())

    def measure(self, with_etcd: bool) -> None:
        require_peer_load(self.name)
        if with_etcd and self.tls and not etcd_separates_http():
            self.say(f"WARNING: this etcd lacks {HTTP_URLS_FLAG}, so the results overstate Quorate's lead with TLS")
        with contextlib.ExitStack() as stack:
            self.measure_on(list(self.start_systems(stack, with_etcd)))

    def measure_on(self, systems: list[Any]) -> None:
        for system in systems:
            self.preload(system, next(iter(self.cases().values())))
            system.usage.pause()
        for case, load in self.cases().items():
            for system in self.turns(systems):
                self.note(case, system, run_load(system, load.command(system, self.options.seconds), parse_round))

    def note(self, case: str, system: Any, measured: Figures) -> None:
        self.figures.setdefault(case, {}).setdefault(system.name, []).append(measured)

    def against_etcd(self, case: str, what: str, figure: str, bound: float, at_most: bool) -> Verdict:
        ratio = rounds.ratio(self.figures[case], "quorate", "etcd", figure)
        return target(self.name, f"{case}: {what} / etcd", ratio, bound, at_most)

    def verdicts(self) -> list[Verdict]:
        return [self.against_etcd(case, *one) for case in self.figures for one in self.targets]


def run_load(system: Any, command: list[object], parse: Callable[[str, float, float], Figures]) -> Figures:
    """The servers' CPU time includes the work that the load leaves behind."""
    threads, before = ThreadTimes(system.usage.pids), system.usage.cpu()
    out, client_cpu = run(command)
    system.usage.pause()
    measured = parse(out, system.usage.cpu() - before, client_cpu)
    return measured | threads.busiest(measured["operations"])


def require_peer_load(row: str) -> None:
    if not PEER_LOAD.is_file():
        raise ClusterError(f"the row {row} needs quorate-peer-load, which ./run bench --rows {row} builds")


def parse_round(output: str, server_cpu: float, client_cpu: float) -> Figures:
    got = figures(output)
    if got.get("errors") or got.get("not_found") or not got["total"]:
        raise ClusterError(f"requests failed, so the figures are meaningless: {output}")
    names = {"ops/s": "ops_per_sec", "p50us": "p50_us", "p99us": "p99_us", "total": "operations"}
    return {name: got[printed] for printed, name in names.items() if printed in got} | {
        "server_cpu_us": 1e6 * server_cpu / got["total"],
        "client_cpu_us": 1e6 * client_cpu / got["total"],
    }


def placements(workload: str, clients: int, value_size: int, keys: int, connections: int) -> dict[str, Load]:
    return {
        ALL_NODES: Load(workload, clients, value_size, keys, connections),
        "leader only": Load(workload, clients, value_size, keys, connections, leader_only=True),
    }


def with_fleet(cases: dict[str, Load]) -> dict[str, Load]:
    """Adds the load of etcd's own benchmarks."""
    return cases | {FLEET: replace(cases[ALL_NODES], clients=FLEET_CLIENTS, connections=100)}


class EtcdPuts(EtcdRow):
    name = "etcd-puts"
    targets = (("throughput", "ops_per_sec", 4.5, False), ("server CPU", "server_cpu_us", 0.5, True))

    def cases(self) -> dict[str, Load]:
        return with_fleet(placements("put", 256, self.options.value_size, self.options.keys, 9))


class EtcdGets(EtcdRow):
    name = "etcd-gets"
    targets = (("throughput", "ops_per_sec", 5, False), ("server CPU", "server_cpu_us", 0.25, True))

    def cases(self) -> dict[str, Load]:
        return with_fleet(placements("get", 64, self.options.value_size, self.options.keys, 9))


class EtcdList(EtcdRow):
    name = "etcd-list"
    targets = (("time", "p50_us", 1 / 3, True),)

    def cases(self) -> dict[str, Load]:
        return placements("list", 1, 2048, 5_000 if self.options.quick else 50_000, 3)


class EtcdWatch(EtcdRow):
    """The rates are low enough for both systems, so the row measures latency and not a growing backlog."""

    name = "etcd-watch"
    targets = (("p99 latency", "p99_us", 1, True),)

    def cases(self) -> dict[str, Load]:
        return {
            "one prefix": Load("watch-prefix", 1000, self.options.value_size, 20, 99),
            "own keys": Load("watch-keys", 1000, self.options.value_size, 1000, 99),
        }

    def preload(self, system: Any, load: Load) -> None:
        """The watched keys are created by the load."""


class EtcdResume(Row):
    """Each watch has a quiet key, and resumes from before the changes of the busy keys between them.

    Quorate reads the changes from memory at first, and from its history rows after a restart. etcd always reads its database.
    """

    name = "etcd-resume"
    figures: dict[str, Results]

    def measure(self, with_etcd: bool) -> None:
        with contextlib.ExitStack() as stack:
            systems = [stack.enter_context(EtcdPort(self.options))]
            systems[0].cluster.enable_history("")
            if with_etcd:
                systems.append(stack.enter_context(Etcd(self.options)))
            starts = [self.write_changes(system) for system in systems]
            for case in ("from memory", "after a restart"):
                if case == "after a restart":
                    systems[0].restart(systems[0].name)
                results = self.figures.setdefault(case, {system.name: [] for system in systems})
                for done in range(self.options.runs):
                    self.progress(f"run {done + 1} of {self.options.runs}: {self.name}, {case}")
                    for system, start in zip(systems, starts):
                        results[system.name].append(self.resume(system, start))
                for name in results:
                    self.say(
                        f"{case}, {name}: {number(rounds.median(results, name, 'seconds'))} s, "
                        f"server CPU {number(rounds.median(results, name, 'server_cpu_s'))} s"
                    )

    @staticmethod
    def connect(system: Any) -> Any:
        return contextlib.closing(GrpcClient(("127.0.0.1", system.ports_from_leader()[0])))

    def write_changes(self, system: Any) -> int:
        """Returns the first revision. The last changes are those of the watched keys."""
        watches, batch = self.size(10_000), 100
        keys = [f"host/{n % watches:05}/status" for n in range(10 * watches)] + [
            f"host/{n:05}/config" for n in range(watches)
        ]
        puts = [{"request_put": {"key": key, "value": "v" * 100}} for key in keys]
        with self.connect(system) as client:
            replies = [client.call("Txn", success=puts[at : at + batch]) for at in range(0, len(puts), batch)]
        return int(replies[0].header.revision)

    def resume(self, system: Any, start: int) -> Figures:
        watches = self.size(10_000)
        system.usage.pause()
        with self.connect(system) as client:
            cpu, began, stream = system.usage.cpu(), time.monotonic(), client.stream("Watch")
            for n in range(watches):
                stream.send(create_request={"key": f"host/{n:05}/config", "start_revision": start, "watch_id": n + 1})
            waiting = set(range(watches))
            while waiting:
                response = stream.receive(120)
                n = response.watch_id - 1
                if response.created and not response.canceled:
                    continue
                if n not in waiting or [event.kv.key for event in response.events] != [b"host/%05d/config" % n]:
                    raise ClusterError(f"{system.name} sent a wrong response to a resumed watch: {response}")
                waiting.remove(n)
            return {"seconds": time.monotonic() - began, "server_cpu_s": system.usage.cpu() - cpu}

    def verdicts(self) -> list[Verdict]:
        return [
            target(
                self.name, f"{case}: time / etcd", rounds.ratio(results, "quorate", "etcd", "seconds"), 2, at_most=True
            )
            for case, results in self.figures.items()
        ]


ETCD_ROWS = [EtcdPuts, EtcdGets, EtcdList, EtcdWatch, EtcdResume]
