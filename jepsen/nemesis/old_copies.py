"""A story in which an operator reverts a member to an older copy of its data directory."""

import functools
import shutil
from collections.abc import Generator
from pathlib import Path

from cluster import Cluster, Node
from nemesis import Intrusion
from nemesis._story import SERVING, STATUS_POLL, Steps, until, watch_role
from nemesis._strangers import use_small_segments
from nemesis.crash_stories import CrashStory, START_TIMEOUT

QUARANTINE_TIMEOUT = 10  # seconds for a start and a handshake, which a simulation may stall


class OldCopy(CrashStory):
    """The member restarts after the copy and every other member sees that start, so the rollback must be detected."""

    name = "old-copy"
    help = "a member restarts, and is then reverted to an earlier copy of its directory. It must be quarantined, and is replaced"

    def __init__(self) -> None:
        super().__init__()
        self._violations: list[str] = []  # They are raised at the end, so that the member is still replaced.

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        super().prepare(cluster)
        for node in cluster:
            use_small_segments(node)

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        # After one restart, the copy repeats a start number. After two, its number is lower.
        restarts, is_needed = self.variant((1, True), (1, False), (2, True), (2, False))
        node = self.random.choice((leader, followers[0]))
        self._take_copy(node)
        for _ in range(restarts):
            node.kill()
            node.start()
            if not (yield from until(lambda: self._is_known_to_all(node), START_TIMEOUT, STATUS_POLL)):
                return
        if not is_needed:
            yield from self.revert(node)
            self.start_nodes([node])
            yield from self._expect_quarantine(node, electorate=[])
        elif roles := (yield from self._roles_around(node)):
            yield from self.swap_quorum(*roles, node, self.revert)

    def revert(self, node: Node) -> Steps:
        yield SERVING  # The node acknowledges writes that the copy lacks.
        node.kill()
        node.crash_kind = "kill"  # A power loss would apply to the files of the other directory.
        shutil.rmtree(node.files)
        shutil.move(self._copy, node.files)
        self.fault.detail += f"; node {node.id} was reverted"
        self.repairs.append(functools.partial(self._replace, node))

    def serve_with(self, victim: Node) -> Steps:
        """The nodes that the victim reaches are a majority only with its vote."""
        reached = {target for source, target, kind in self.network.links() if source == victim.id and kind == "ok"}
        yield from self._expect_quarantine(victim, [victim, *(node for node in self.voters if node.id in reached)])

    def end(self) -> None:
        try:
            super().end()
        finally:
            shutil.rmtree(self._copy, ignore_errors=True)
            if self._violations:
                raise Intrusion(self._violations[0])

    @property
    def _copy(self) -> Path:
        return Path(self.cluster.directory, "old-copy")

    def _take_copy(self, node: Node) -> None:
        node.kill()
        shutil.rmtree(self._copy, ignore_errors=True)
        shutil.copytree(node.files, self._copy)

    @staticmethod
    def _is_known_to_all(node: Node) -> bool:
        """A member records a node's start when it accepts that node's connection."""
        peers = node.says("peers")
        return bool(peers and all(peer["connected"] for peer in peers) and node.ready())

    def _roles_around(self, victim: Node) -> Generator[float, None, tuple[Node, list[Node]] | None]:
        """Returns the leader, which a restart may have changed, and its followers with the victim first."""
        leader = self.cluster.nodes.get((yield from until(self.cluster.leader_id, self.election_limit, STATUS_POLL)))
        followers = sorted((node for node in self.voters if node is not leader), key=lambda node: node is not victim)
        return (leader, followers) if leader else None

    def _expect_quarantine(self, node: Node, electorate: list[Node]) -> Steps:
        """`electorate` are nodes that can elect a leader only with this node's vote."""
        self.may_exit.add(node)
        elected = watch_role(electorate, "leader")

        def misconduct() -> str:
            return "voted" if elected() else "became ready to serve" if node.ready() else ""

        seen = yield from until(lambda: misconduct() or not node.running, QUARANTINE_TIMEOUT, STATUS_POLL / 2)
        if isinstance(seen, str):
            self._violations.append(f"node {node.id} {seen} with an older copy of its directory")
        elif node.running or not (node.files / "QUARANTINED").exists():
            self._violations.append(f"node {node.id} was not quarantined with an older copy of its directory")

    def _replace(self, node: Node) -> Steps:
        """The repair has restarted the node with all links working, which must not end or prevent its quarantine."""
        yield from self._expect_quarantine(node, electorate=[])
        node.kill()
        self.wipe(node)
        self.start_nodes([node])
