"""Runs the register workload against another database, in place of quorate-workload."""

import random
import threading
from typing import Any, Callable

from harness.database import Client, Database
from harness.thread_driver import ThreadDriver

KEYS = 5  # in use at a time
WRITES_PER_KEY = 60  # then a new key replaces it, because short histories are faster to check
READ_FRACTION = 0.6  # of all operations


class DatabaseDriver(ThreadDriver):
    """Each client is a thread with its own client program."""

    def __init__(
        self,
        plan: Any,
        database: Database,
        nodes: str,
        history: str,
        origin_us: int,
        header: dict[str, Any],
        on_progress: Callable[[dict[str, int]], None],
    ) -> None:
        super().__init__(plan, history, origin_us, {"workload": "register", "model": "register", **header}, on_progress)
        self.database, self.nodes = database, nodes
        self._lock = threading.Lock()
        self._writes = 0

    def run_client(self, number: int) -> None:
        rng = random.Random(self.plan.seed * 1_000_003 + number)
        client, process = Client(self.database, self.nodes, self.plan.timeout), next(self.client_numbers)
        client.start()
        for _ in self.turns(rng.random()):
            if self._run_operation(client, process, rng) == "info":
                # The operation may still take effect, so this thread continues as a new client.
                process = next(self.client_numbers)
        client.close()

    def _run_operation(self, client: Client, process: int, rng: random.Random) -> str:
        operation, line = self._choose(rng)
        line |= {"client": process, "invoked": self.now_us()}
        outcome = client.call(operation)
        line["type"] = kind = outcome["type"]
        if kind != "info":
            line["returned"] = self.now_us()
        if kind == "ok" and operation["f"] == "read":
            line["result"] = outcome.get("result")
        if kind != "ok":
            line["error"] = {
                "code": "FAILED" if kind == "fail" else "NO_ANSWER",
                "detail": str(outcome.get("error", "")),
            }
        self.record(line)
        return str(kind)

    def _choose(self, rng: random.Random) -> tuple[dict[str, Any], dict[str, Any]]:
        """Returns the request for the client program, and the first fields of its history line."""
        reads = rng.random() < READ_FRACTION
        with self._lock:
            self._writes += not reads
            op, first = next(self.operation_numbers), self._writes // (KEYS * WRITES_PER_KEY) * KEYS
        key = f"r{first + rng.randrange(KEYS)}"
        if reads:
            kind = rng.choice(self.plan.read.split(","))
            return {"f": "read", "key": key, "read": kind}, {"op": op, "f": "read", "key": key, "read": kind}
        value = f"v{op}"
        return {"f": "write", "key": key, "value": value}, {"op": op, "f": "write", "key": key, "value": value}
