"""Faults from which only a retry or a timeout recovers, because they lose one particular message or its receiver."""

import contextlib
from collections.abc import Callable

import wire
from cluster import Cluster, Node
from nemesis import Fault, Nemesis, logs
from nemesis._story import SERVING, STATUS_POLL, Steps, until
from nemesis.crash_stories import CrashAtSwitch, SmallLogStory
from net import Condition, OK


class DoomedTransfer(Nemesis):
    """The target's return would complete the transfer, so it stays away for longer than the checker `failover` waits."""

    name = "doomed-transfer"
    help = "a voter is killed, and the leader is asked to transfer its role to that voter before it has noticed"
    hold = (5.0, 7.0)
    exclusive = True
    DEADLINE_MS = 100  # of the request. The transfer outlives it
    SOCKET_TIMEOUT = 1.0  # seconds
    target: Node | None = None

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        return None if len(cluster.nodes) - len(cluster.learners) >= 3 else "it needs 3 voters or more"

    def begin(self) -> Fault:
        leader = self.leader()
        voters = [node for node in self.cluster if node is not leader and node.id not in self.cluster.learners]
        target = self.target = self.random.choice(voters)
        target.kill()
        began = self._request_transfer(leader, target)
        detail = f"kill -9 of node {target.id}, to which node {leader.id} then transfers leadership"
        return Fault([target.id], detail, missed=not began)

    def _request_transfer(self, leader: Node, target: Node) -> bool:
        """Returns whether the transfer began."""
        request = wire.encode((1, wire.encode((1, self.DEADLINE_MS))), (2, target.id))
        with contextlib.suppress(wire.NotSent, wire.Lost), wire.Connection(
            leader.address, self.SOCKET_TIMEOUT, tls=leader.tls
        ) as client:
            [reply] = client.call_many([(wire.LEAD, request, b"")])
            return bool(reply.code == wire.Code.DEADLINE)
        return False

    def end(self) -> None:
        if self.target and not self.target.running:
            self.target.start()


class LostSnapshot(SmallLogStory):
    """No scene restarts a node or changes the leader, which would repair a stuck follower. The proof of service finds it."""

    name = "lost-snapshot"
    help = "the offer of a snapshot is lost with its connection, and then a request for a part of it or the reply"
    DELAY = 0.5  # election timeouts. It keeps a message in flight for long enough to aim at it
    CONTACT_TIMEOUT = 4  # seconds for the new connections over such a link, and for the offer

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        node = self.random.choice(followers + self.learners)
        logged = len(leader.log_text())
        yield from self._leave_behind(node, leader)
        # The leader offers a snapshot as soon as it has taken it.
        yield from self._lose_messages(node, leader, node, lambda: "took a snapshot" in leader.log_text()[logged:])
        source, target = (leader, node) if self.variant(True, False) else (node, leader)
        yield from self._lose_messages(node, source, target, (node.files / "INCOMING").exists)

    def _leave_behind(self, node: Node, leader: Node) -> Steps:
        self.split_off([node])
        needed = (leader.says("last_index") or 0) + 1
        logs.overflow(leader)
        yield from until(
            lambda: (leader.says("log_first_index") or 0) > needed, CrashAtSwitch.COMPACTION_TIMEOUT, STATUS_POLL
        )

    def _lose_messages(self, node: Node, source: Node, target: Node, was_sent: Callable[[], bool]) -> Steps:
        """Lets `node` reach the leader, and cuts it off again while the awaited message is on its way to `target`."""
        delay = self.DELAY * self.election_timeout
        late = Condition("slow", ms=round(1000 * delay))
        self.network.set({(source.id, target.id): late, (target.id, source.id): OK})
        yield from until(was_sent, self.CONTACT_TIMEOUT, delay / 5)
        yield delay * 2 / 5
        self.split_off([node])
        yield SERVING
