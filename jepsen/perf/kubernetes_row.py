"""A load shaped like that of Kubernetes: throughput at saturation, and then latency at a rate that all systems sustain."""

from dataclasses import dataclass
from typing import Any

from cluster import ClusterError
from perf import rounds
from perf.etcd_rows import FLEET, FLEET_CLIENTS, EtcdRow, generator, parse_round, run_load
from perf.rounds import Figures, Results
from perf.systems import figures, run
from perf.verdict import Verdict, target

SATURATED, EQUAL_RATE = "saturated", "equal rate"
OBJECTS = 4000
CLIENTS = 200
CONNECTIONS = 9
UPDATES_PER_CONFLICT = 20
MIN_SECONDS = 3  # Each round covers several lists and compactions.


@dataclass
class Updates:
    """A rate of 0 saturates the system with 1,500 updates for each second, so all systems do the same work."""

    rate: int = 0
    clients: int = CLIENTS
    objects: int = OBJECTS
    connections: int = CONNECTIONS

    def command(self, system: Any, seconds: float) -> list[object]:
        return [*generator(system), "kubernetes", self.clients, seconds, self.rate, self.objects, self.connections]


def parse_updates(output: str, server_cpu: float, client_cpu: float) -> Figures:
    """Rejects a round that lacks any part of the load."""
    got = figures(output)
    totals = {name: got[name] for name in ("conflicts", "events", "counts", "lists", "leases", "compactions")}
    conflicts = got["total"] // UPDATES_PER_CONFLICT
    if (got["conflicts"], got["events"]) != (conflicts, got["total"] - conflicts) or not all(totals.values()):
        raise ClusterError(f"the Kubernetes load was incomplete: {output}")
    return parse_round(output, server_cpu, client_cpu) | {"event_p99_us": got["event_p99us"]} | totals


def equal_rate(saturated: Results) -> int:
    """A quarter of the slowest throughput. Lower rates batch less, so even half of it can build a backlog."""
    return max(1, round(min(rounds.median(saturated, system, "ops_per_sec") for system in saturated) / 4))


class SaturatedKubernetes(EtcdRow):
    def measure_on(self, systems: list[Any]) -> None:
        for system in systems:
            run(Updates(clients=4).command(system, 0))
            system.usage.pause()
        for case, clients in ((SATURATED, CLIENTS), (FLEET, FLEET_CLIENTS)):
            for system in self.turns(systems):
                self.note(case, system, self.update(system, Updates(clients=clients)))

    def update(self, system: Any, updates: Updates) -> Figures:
        seconds = max(self.options.seconds, 1 if self.options.quick else MIN_SECONDS)
        return run_load(system, updates.command(system, seconds), parse_updates)


class Kubernetes(SaturatedKubernetes):
    name = "kubernetes"

    def measure_on(self, systems: list[Any]) -> None:
        super().measure_on(systems)
        rate = equal_rate(self.figures[SATURATED])
        for system in self.turns(systems):
            self.note(EQUAL_RATE, system, self.update(system, Updates(rate)) | {"offered_per_sec": rate})

    def verdicts(self) -> list[Verdict]:
        equal = self.figures[EQUAL_RATE]
        served = min(
            rounds.median(equal, name, "ops_per_sec") / rounds.median(equal, name, "offered_per_sec") for name in equal
        )
        return [
            self.against_etcd(SATURATED, "throughput", "ops_per_sec", 3.5, at_most=False),
            self.against_etcd(SATURATED, "event p99", "event_p99_us", 1, at_most=True),
            self.against_etcd(EQUAL_RATE, "write p99", "p99_us", 1, at_most=True),
            self.against_etcd(EQUAL_RATE, "event p99", "event_p99_us", 1, at_most=True),
            target(self.name, f"{EQUAL_RATE}: share that all systems served", 100 * served, 95, unit=" %"),
        ]
