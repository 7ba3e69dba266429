"""The server CPU per object of a paged list, when one member has all objects of 2 to 20 kB in its caches."""

import contextlib
import statistics
from typing import Any

from perf import page_cache
from perf.etcd_rows import EtcdPort, EtcdRow, Load
from perf.peers import Etcd, SingleEtcd
from perf.rounds import Figures
from perf.systems import figures, run
from perf.threads import ThreadTimes
from perf.volume_steps import BUDGET_MIB

CACHED = "cached"
OBJECTS = 5000
LISTS_PER_ROUND = 5  # Each round covers several of etcd's garbage collections.


class CachedList(EtcdRow):
    """An operation is one listed object."""

    name = "etcd-cached-list"
    targets = (("server CPU", "server_cpu_us", 1.0, True),)

    def new_quorate(self, build: str) -> EtcdPort:
        return EtcdPort(self.options, ("--memory", f"{BUDGET_MIB}MiB"), size=1, name=build, tls=self.tls)

    def new_etcd(self) -> Etcd:
        return SingleEtcd(self.options, self.tls)

    def measure_on(self, systems: list[Any]) -> None:
        listing = Load("object-list", 1, 0, self.size(OBJECTS), 1)
        with contextlib.ExitStack() as stack:
            for system in systems:
                run(Load("object-put", 2, 0, listing.size, 2).command(system, 0))
                system.usage.settle(step=0.15)
                stack.enter_context(page_cache.resident(system.directory))
                run(listing.command(system, 1))
                system.usage.pause()
            for system in self.turns(systems):
                self.note(CACHED, system, measure_lists(system, listing.command(system, 1)))


def measure_lists(system: Any, command: list[object]) -> Figures:
    threads, before = ThreadTimes(system.usage.pids), system.usage.cpu()
    lists = [figures(run(command)[0]) for _ in range(LISTS_PER_ROUND)]
    system.usage.pause()
    objects, seconds = (sum(one[name] for one in lists) for name in ("total", "seconds"))
    return {
        "ops_per_sec": objects / seconds,
        "operations": objects,
        "list_seconds": statistics.median(one["seconds"] for one in lists),
        "server_cpu_us": 1e6 * (system.usage.cpu() - before) / objects,
        **threads.busiest(objects),
    }
