"""Faults of one Quorate node at a time. etcd has none, because the replies must not depend on them."""

import random
import threading

from cluster import Node
from differential.pair import Pair

KINDS = (
    "leader partitions",
    "follower pauses",
    "leader kills",
    "follower partitions",
    "leader stops",
    "follower kills",
)


class Faults:
    def __init__(self, pair: Pair, chance: random.Random, first: int) -> None:
        """The kinds take turns, from number `first` on."""
        self._pair, self._stores, self._cluster = pair, pair.stores, pair.stores.cluster
        self._chance, self._turn = chance, first
        self._timer: threading.Timer | None = None
        self.isolated: int | None = None

    def begin(self) -> None:
        """Most faults strike a moment later, during one of the following calls."""
        self.end()
        kind = KINDS[self._turn % len(KINDS)]
        self._turn += 1
        self._pair.counts[kind] += 1
        role, action = kind.split()
        leader = self._cluster.leader()
        node = leader if role == "leader" else self._cluster[leader.id % len(self._stores.nodes) + 1]
        self._timer = threading.Timer(self._chance.random() * 0.02, self._strike, (node, action))
        self._timer.start()
        if action == "pauses":  # A call at a paused node would be executed when it resumes.
            self.settle()

    def settle(self) -> None:
        """Waits until the fault has struck."""
        if self._timer:
            self._timer.join()

    def end(self) -> None:
        self.settle()
        if not self._stores.faulty:
            return
        node = self._cluster[self._stores.faulty]
        self._cluster.network.heal()
        node.resume()
        if not node.running:
            self._cluster.check_alive()
            node.start()
        self._cluster.wait_ready()
        self._stores.faulty = self.isolated = None

    def _strike(self, node: Node, action: str) -> None:
        self._stores.note_fault(node.id)
        if action == "partitions":
            self._cluster.network.partition([node.id], self._stores.nodes.keys() - {node.id})
            self.isolated = node.id
        elif action == "pauses":
            node.pause()
        elif action == "kills":
            node.kill()
        else:
            node.terminate()
