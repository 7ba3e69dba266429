"""The server CPU of the etcd calls that count a large range, for the first call and for repeated ones."""

import contextlib
import time
from collections.abc import Callable
from typing import Any

from cluster import ClusterError
from etcd_client import GrpcClient
from perf.etcd_rows import EtcdRow, Load
from perf.rounds import Figures
from perf.systems import forget_counts
from perf.verdict import Verdict

CALLS = {"count_only": {"count_only": 1}, "limit=1": {"limit": 1}}
RECORDS = 20_000
VALUE_BYTES = 4000
REPEATS = 50
FIRST = "first call"
FIRST_KEY = b"user000000000000"


def cost(system: Any, action: Callable[[], None], times: int) -> Figures:
    cpu, began = system.usage.cpu(), time.monotonic()
    for _ in range(times):
        action()
    return {"seconds": (time.monotonic() - began) / times, "server_cpu_us": 1e6 * (system.usage.cpu() - cpu) / times}


class EtcdCount(EtcdRow):
    """Each figure includes the put before the call, because a server may maintain its counts there."""

    name = "etcd-count"

    def measure_on(self, systems: list[Any]) -> None:
        for system in systems:
            self.preload(system, Load("get", 1, VALUE_BYTES, self.size(RECORDS), 1))
            system.usage.pause()
        for system in self.turns(systems):
            for call in CALLS:
                self.measure_call(system, call)

    def measure_call(self, system: Any, call: str) -> None:
        forget_counts(system)
        with contextlib.closing(GrpcClient(("127.0.0.1", system.ports_from_leader()[0]))) as client:
            client.call("Put", key="other", value="0")  # Keeps the connection's setup out of the first call.
            for case, times in ((FIRST, 1), ("repeated", REPEATS)):
                self.note(f"{call}, {case}", system, cost(system, lambda: self.put_and_count(client, call), times))

    def verdicts(self) -> list[Verdict]:
        """etcd keeps all keys in memory, whereas a first call reads them from Quorate's tables."""
        return [
            self.against_etcd(case, "CPU", "server_cpu_us", 2 if case.endswith(FIRST) else 1, at_most=True)
            for case in self.figures
        ]

    def put_and_count(self, client: Any, call: str) -> None:
        client.call("Put", key="other", value="1")
        reply = client.call("Range", key="user", range_end="uses", **CALLS[call])
        keys = [record.key for record in reply.kvs]
        if reply.count != self.size(RECORDS) or keys != [FIRST_KEY] * CALLS[call].get("limit", 0):
            raise ClusterError(f"{call} returned the count {reply.count} and the keys {keys[:3]}")
