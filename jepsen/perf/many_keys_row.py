"""The load of the row `puts` over so many keys that Quorate flushes and compacts. 100,000 keys fit one memtable."""

import contextlib
from typing import Any

from cluster import ClusterError
from perf.peers import Etcd
from perf.rounds import Figures, Results
from perf.state_rows import Row
from perf.systems import WARMUP_SHARE, Quorate, builds
from perf.verdict import Verdict

KEYS = 5_000_000
PUT_LOAD = ("put", 256, 8)
MIN_SECONDS = 5  # Each round covers several flushes.


class ManyKeys(Row):
    name = "many-keys"
    figures: Results

    def measure(self, with_etcd: bool) -> None:
        with contextlib.ExitStack() as stack:
            systems = [stack.enter_context(Quorate(self.options, name=build)) for build in builds(self.options)]
            if with_etcd:
                systems.append(stack.enter_context(Etcd(self.options)))
            self.measure_on(systems)

    def measure_on(self, systems: list[Any]) -> None:
        for system in systems:
            self.progress(f"{system.name}: loading {self.size(KEYS):,} keys")
            system.preload(keys=self.size(KEYS))
            system.usage.settle(step=0.3)
        for system in self.turns(systems):
            self.figures.setdefault(system.name, []).append(self.put(system))

    def put(self, system: Any) -> Figures:
        """The CPU time includes the flushes and compactions that the load leaves behind."""
        seconds = self.options.seconds if self.options.quick else max(self.options.seconds, MIN_SECONDS)
        before = system.usage.cpu()
        figures: Figures = system.load(*PUT_LOAD, seconds, self.size(KEYS))
        system.usage.settle(step=0.3)
        if figures["errors"] or not figures["ops_per_sec"]:
            raise ClusterError(f"{system.name}: puts failed, so the figures are meaningless: {figures}")
        operations = figures["ops_per_sec"] * seconds * (1 + WARMUP_SHARE)
        return figures | {"server_cpu_us": 1e6 * (system.usage.cpu() - before) / operations}

    def verdicts(self) -> list[Verdict]:
        return []
