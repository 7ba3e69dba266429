"""Puts, locks and Kubernetes-style updates through the etcd API, with a delay between the members."""

import contextlib
from argparse import Namespace
from typing import Any

from net.proxy import Proxy
from perf.etcd_rows import EtcdPort, EtcdRow, Load, parse_round, run_load
from perf.kubernetes_row import MIN_SECONDS, Updates, parse_updates
from perf.peers import Etcd
from perf.systems import run

ROUND_TRIPS_MS = (2, 65)
PUTS, LOCKS, UPDATES = "Puts", "Locks", "Kubernetes-style updates"


def case_name(load: str, round_trip_ms: int) -> str:
    return f"{load}, {round_trip_ms} ms apart"


class Links:
    """A proxy in front of each member's peer port. Clients reach every member without a delay."""

    def __init__(self) -> None:
        self.proxy = Proxy()
        self.names: list[str] = []

    def close(self) -> None:
        self.proxy.close()

    def before(self, port: int) -> str:
        name = str(port)
        self.names.append(name)
        return str(self.proxy.open({name: f"127.0.0.1:{port}"})[name])

    def set_round_trip(self, milliseconds: int) -> None:
        one_way = {"delay_us": 500 * milliseconds}
        self.proxy.ask("set", links={name: {"forward": one_way, "backward": one_way} for name in self.names})


class DistantEtcd(Etcd):
    def __init__(self, options: Namespace, links: Links) -> None:
        super().__init__(options)
        self.links = links

    def advertised(self, peer_port: int) -> str:
        return self.links.before(peer_port)


class Distant(EtcdRow):
    name = "distant"
    targets = (("throughput", "ops_per_sec", 0.95, False),)

    def measure(self, with_etcd: bool) -> None:
        with contextlib.closing(Links()) as self.links:
            super().measure(with_etcd)

    def new_quorate(self, build: str) -> EtcdPort:
        system = super().new_quorate(build)
        routes = {node.id: self.links.before(node.peer_port) for node in system.cluster}
        for node in system.cluster:
            node.routes = {member: address for member, address in routes.items() if member != node.id}
        return system

    def new_etcd(self) -> Etcd:
        return DistantEtcd(self.options, self.links)

    def measure_on(self, systems: list[Any]) -> None:
        """The updates go first, so that their compactions do not remove the history of the other loads."""
        for system in systems:
            run(Updates(clients=4).command(system, 0))
        loads: dict[str, Load | Updates] = {
            UPDATES: Updates(),
            LOCKS: Load("lock", 64, 0, 16, 9),
            PUTS: Load("put", 256, self.options.value_size, self.options.keys, 9),
        }
        for title, load in loads.items():
            parse = parse_updates if title == UPDATES else parse_round
            for round_trip_ms in ROUND_TRIPS_MS:
                needs_time = title == UPDATES or round_trip_ms == max(ROUND_TRIPS_MS)
                seconds = max(self.options.seconds, MIN_SECONDS if needs_time else 0)
                self.links.set_round_trip(round_trip_ms)
                for system in self.turns(systems):
                    measured = run_load(system, load.command(system, seconds), parse)
                    self.note(case_name(title, round_trip_ms), system, measured)
