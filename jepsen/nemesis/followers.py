"""One follower is sick while the leader stays healthy. The checker `slow-reads` stops at the first fault of any other kind."""

from cluster import Node
from nemesis import Fault, Nemesis, hangs
from net import Condition


class _SickFollower(Nemesis):
    exclusive = True
    hold = (1.0, 2.0)  # Only the first reads of each client meet the follower, so many short faults show the most.
    node: Node | None = None

    def choose_follower(self) -> Node:
        leader = self.leader()
        follower: Node = self.random.choice([node for node in self.cluster if node is not leader] or [leader])
        self.node = follower
        return follower


class PauseFollower(_SickFollower):
    name = "pause-follower"
    help = "SIGSTOP of a follower"

    def begin(self) -> Fault:
        node = self.choose_follower()
        node.pause()
        return Fault([node.id], f"SIGSTOP of node {node.id}", missed=not node.paused)

    def end(self) -> None:
        if self.node:
            self.node.resume()


class HangFollower(hangs.Hanging, _SickFollower):
    name = "hang-follower"
    help = "a follower cannot sync its log, so it falls behind while it still answers"

    def begin(self) -> Fault:
        return self.hang(self.choose_follower(), "sync", "log segments")


class LagFollower(_SickFollower):
    name = "lag-follower"
    help = "a follower gets the other nodes' messages 400 ms late, while its clients reach it as usual"
    of = "network"
    needs = ("slow",)
    needs_quorate = True
    LAG_MS = 400  # below the default election timeout, so that the follower does not notice

    def begin(self) -> Fault:
        node = self.choose_follower()
        others = [other.id for other in self.cluster if other is not node]
        self.network.set({(other, node.id): Condition("slow", ms=self.LAG_MS) for other in others})
        return Fault([node.id], f"messages to node {node.id} are {self.LAG_MS} ms late")

    def end(self) -> None:
        self.network.heal()
