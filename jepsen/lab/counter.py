"""The lab's load: one key that is incremented three times a second. A value is stale from the moment at which the next value
was acknowledged, which gives a lower bound on the age of every read."""

import bisect
import threading
from typing import Callable

import wire
from cluster import Node
from lab.clock import Clock
from lab.history import History
from lab.reader import KEY, Operation
from lab.writer import write

MAX_VALUES = 10_000  # about an hour
DEADLINE_MS = 500  # beyond the round trip. It is short, so that the next write goes to the next leader


class Counter(threading.Thread):
    """The thread that increments the key through the current leader."""

    def __init__(self, leader: Callable[[], Node | None], clock: Clock, history: History, round_trip_ms: float) -> None:
        super().__init__(name="counter", daemon=True)
        self.leader, self.clock, self.history = leader, clock, history
        self._deadline_ms = DEADLINE_MS + round(round_trip_ms)
        self.through = 0  # the node that acknowledged the newest number
        self._acknowledged: list[
            tuple[int, int]
        ] = []  # (value, time); replaced, not mutated, because other threads read it

    def run(self) -> None:
        for _ in self.clock.ticks(after=0.02, every=3):  # a healthy cluster replicates it before the next tick
            leader = self.leader()
            if leader:
                self.add(leader, 1)

    def add(self, node: Node, amount: int) -> Operation:
        request = {"f": "add", "key": KEY.decode(), "value": amount, "node": node.id, "invoked": self.clock.now_us()}
        with self.history.writing(request):
            added, _ = write(node, wire.increment_command(KEY, amount), request, self.clock, self._deadline_ms)
            if added["type"] == "ok":
                self.through = node.id
                self._acknowledged = [*self._acknowledged[-MAX_VALUES:], (added["result"], added["returned"])]
            return self.history.add(added)

    def age_us(self, number: int, at: int) -> int:
        """A lower bound on the age of the value `number` at time `at`."""
        acknowledged = self._acknowledged
        newer = bisect.bisect_right(acknowledged, number, key=lambda one: one[0])
        return max(0, at - acknowledged[newer][1]) if newer < len(acknowledged) else 0
