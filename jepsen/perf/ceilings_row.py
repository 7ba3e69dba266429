"""The CPU time of the busiest thread, which limits a member on many cores, with as many port threads as it would have there."""

from typing import Any

from perf.cached_list_row import measure_lists
from perf.etcd_rows import FLEET_CLIENTS, EtcdPort, EtcdRow, Load, parse_round, run_load
from perf.kubernetes_row import OBJECTS, Updates, parse_updates
from perf.rounds import Figures
from perf.systems import run

GATEWAY_THREADS = 4
CONNECTIONS = 3 * GATEWAY_THREADS  # Every thread gets the same number, at one member and at three.
GETS, ALL_GETS, LISTS = "Linearizable gets, one member", "Linearizable gets, all members", "Lists, one member"
UPDATES, PUTS, ALL_PUTS = "Kubernetes-style updates, all members", "Puts, one member", "Puts, all members"
CASES = (GETS, ALL_GETS, LISTS, UPDATES, PUTS, ALL_PUTS)  # The updates compact, so they precede the puts.


class Ceilings(EtcdRow):
    """The loads keep many requests in flight, because a thread that often sleeps pays more for each."""

    name = "ceilings"

    def new_quorate(self, build: str) -> EtcdPort:
        return EtcdPort(self.options, ("--gateway-threads", str(GATEWAY_THREADS)), name=build)

    def closed_loop(self, workload: str, leader_only: bool = False) -> Load:
        return Load(workload, FLEET_CLIENTS, self.options.value_size, self.options.keys, CONNECTIONS, leader_only)

    def measure_on(self, systems: list[Any]) -> None:
        for system in systems:
            self.preload(system, self.closed_loop("get"))
            run(Updates(clients=4, objects=self.size(OBJECTS)).command(system, 0))
            system.usage.pause()
        for case in CASES:
            for system in self.turns(systems, case):
                self.note(case, system, self.measure_case(case, system))

    def measure_case(self, case: str, system: Any) -> Figures:
        seconds, objects = self.options.seconds, self.size(OBJECTS)
        if case == LISTS:
            listing = Load("object-list", 1, 0, objects, GATEWAY_THREADS, leader_only=True)
            return measure_lists(system, listing.command(system, 1))
        if case == UPDATES:
            updates = Updates(clients=min(FLEET_CLIENTS, objects // 4), objects=objects, connections=CONNECTIONS)
            return run_load(system, updates.command(system, 2 * seconds), parse_updates)
        load = self.closed_loop("get" if case in (GETS, ALL_GETS) else "put", leader_only=case in (GETS, PUTS))
        return run_load(system, load.command(system, seconds), parse_round)
