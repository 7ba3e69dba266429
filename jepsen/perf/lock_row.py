"""The server CPU of a contended lock of the etcd API, when it is new and after many holders."""

import contextlib
from typing import Any

from etcd_client import GrpcClient
from perf import rounds
from perf.etcd_rows import EtcdRow, Load, parse_round, run_load
from perf.systems import run
from perf.verdict import Verdict, target

HOLDERS = 50_000
NEW_LOCK, USED_LOCK = "new", f"after {HOLDERS:,} holders"
CONTENDERS = Load("lock", 4, 0, 1, 1)
QUEUE, QUEUE_END = "lock0/", "lock00"  # The keys of the load generator's first lock.
HOLDERS_PER_WRITE = 100
WARM_UP_SECONDS = 3


class EtcdLock(EtcdRow):
    """An operation is one Lock and its Unlock."""

    name = "etcd-lock"

    def measure_on(self, systems: list[Any]) -> None:
        self.measure_case(NEW_LOCK, systems)
        for system in systems:
            self.add_earlier_holders(system)
        self.measure_case(USED_LOCK, systems)

    def measure_case(self, case: str, systems: list[Any]) -> None:
        for system in systems:
            run(CONTENDERS.command(system, min(WARM_UP_SECONDS, self.options.seconds)))
            system.usage.pause()
        for system in self.turns(systems):
            self.note(case, system, run_load(system, CONTENDERS.command(system, self.options.seconds), parse_round))

    def add_earlier_holders(self, system: Any) -> None:
        """Each holder has a lease of its own, and therefore leaves another key in the history."""
        with contextlib.closing(GrpcClient(("127.0.0.1", system.ports_from_leader()[0]))) as client:
            for first in range(0, self.size(HOLDERS), HOLDERS_PER_WRITE):
                keys = [f"{QUEUE}{lease:016x}" for lease in range(first, first + HOLDERS_PER_WRITE)]
                client.call("Txn", success=[{"request_put": {"key": key}} for key in keys])
                client.call("DeleteRange", key=QUEUE, range_end=QUEUE_END)

    def verdicts(self) -> list[Verdict]:
        used, new = (self.figures[case]["quorate"] for case in (USED_LOCK, NEW_LOCK))
        growth = rounds.median_ratio(used, new, "server_cpu_us")
        return [target(self.name, f"CPU {USED_LOCK} / {NEW_LOCK}", growth, 2, at_most=True)]
