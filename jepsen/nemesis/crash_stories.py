"""Stories in which a node crashes at a bad moment, and the cluster then depends on the data that it recovers."""

import functools
import shutil
from collections.abc import Callable, Generator

from cluster import Cluster, Node
from nemesis import logs
from nemesis._simulated_disk import ANY_CALL, Call
from nemesis._story import CUT, SERVING, STATUS_POLL, Steps, Story, until

CALL_TIMEOUT = 1.5  # seconds; flushes and log compactions start once a second
START_TIMEOUT = 5  # seconds
RECOVERY_CALLS = 60  # about as many file operations as a start makes


class CrashStory(Story):
    def swap_quorum(self, leader: Node, followers: list[Node], victim: Node, harm: Callable[[Node], Steps]) -> Steps:
        """One majority commits alone, and another takes over. The two share the victim, and with even voters a second node.

        The victim is the leader or the first follower. It loses power after `harm`, unless that has set its `crash_kind`.
        """
        first, outsiders = [leader, *followers[: self.majority - 1]], followers[self.majority - 1 :]
        shared = [victim, *(node for node in reversed(first) if node is not victim)][: self.majority - len(outsiders)]
        self.split_off(outsiders)
        yield SERVING
        yield from harm(victim)
        for node in shared:
            if not node.crash_kind:
                node.disk.crash(power=True)
        self.split_off(shared + outsiders)
        self.start_nodes(shared)
        yield from self.serve_with(victim)

    def serve_with(self, victim: Node) -> Steps:
        yield from self.next_leader()
        yield 2 * SERVING

    @staticmethod
    def run_to(node: Node, calls: Call, number: int = 1, seconds: float = CALL_TIMEOUT) -> Generator[float, None, bool]:
        node.disk.stop_at(calls, number)
        return (yield from until(node.disk.has_stopped, seconds))

    def flush(self, node: Node) -> Steps:
        yield from self.command("snapshot", "--node", node.id, at=node, seconds=CALL_TIMEOUT)

    def wipe(self, node: Node) -> None:
        """The stopped node loses its directory. The last repair replaces it as a member."""
        shutil.rmtree(node.files)
        node.joins = True
        # The end of the story must resume this command, because a repetition after its success would be rejected. Closing a
        # generator expression leaves its source open.
        replacement = self.insist("member", "replace", node.id)
        self.repairs.insert(0, lambda: (pause for pause in replacement))

    def crash_and_start(self, node: Node) -> None:
        """SIGKILL keeps exactly the operations so far. A power cut may also undo those that no fsync covers."""
        node.disk.crash(power=self.random.random() < 2 / 3)
        node.start()

    def crash_in_recovery(self, node: Node) -> Steps:
        yield from self.run_to(node, ANY_CALL, self.random.randint(1, RECOVERY_CALLS))
        self.crash_and_start(node)


class SmallLogStory(CrashStory):
    sets_sizes = True

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        super().prepare(cluster)
        logs.SmallLogs.prepare(cluster)


class SwapQuorum(CrashStory):
    name = "swap-quorum"
    help = "a disk of a bare majority stalls, fails or is lost, and its node then forms the only majority with the rest"

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        harm, leads = self.variant(
            (self._stall, True),
            (self._stall, False),
            (self._fail_sync, False),
            (self._fail_write, False),
            (self._restart_unsynced, False),
            (self._lose_disk, False),
        )
        yield from self.swap_quorum(leader, followers, leader if leads else followers[0], harm)

    def _stall(self, node: Node) -> Steps:
        node.disk.freeze(True)
        yield SERVING

    def _lose_disk(self, node: Node) -> Steps:
        """The second majority must elect no leader."""
        yield SERVING
        node.disk.crash(power=True)
        self.wipe(node)

    def _fail_write(self, node: Node) -> Steps:
        yield from self.run_to(node, Call.WRITE)
        self.may_exit.add(node)
        node.disk.fail_stopped_call()
        yield SERVING

    def _fail_sync(self, node: Node) -> Steps:
        yield from self.run_to(node, Call.FILE_SYNC)
        self.may_exit.add(node)
        node.disk.fail_stopped_call()
        node.disk.stop_at(Call.FILE_SYNC)  # A later fsync would hide an ignored error.
        yield SERVING

    def _restart_unsynced(self, node: Node) -> Steps:
        """The node finds entries that are only in the page cache, and may acknowledge them."""
        yield from self.run_to(node, Call.FILE_SYNC)
        node.disk.crash(power=False)
        links = self.network.state()
        self.set_links_to(node, CUT)
        node.start()
        yield from until(node.status, START_TIMEOUT, STATUS_POLL / 4)
        self.network.set(links)
        yield from self._stall(node)


class CrashPoints(SmallLogStory):
    name = "crash-points"
    help = "a node crashes at its Nth write, fsync, rename or removal, also during recovery, and then forms the only majority"
    MAX_NUMBER = 6  # of the chosen calls, and of any calls after them: about one atomic replacement of a file

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        for node in (
            followers[-1],
            (self.learners or followers)[0],
        ):  # These crashes are quick, because they need no election.
            yield from self._run_to_point(leader, node)
            self.crash_and_start(node)
            yield from self.crash_in_recovery(node)
            yield from until(node.ready, START_TIMEOUT, STATUS_POLL)
        victim = self.random.choice((leader, followers[0]))
        yield from self.swap_quorum(leader, followers, victim, functools.partial(self._run_to_point, leader))

    def _run_to_point(self, leader: Node, node: Node) -> Steps:
        """Nearly all calls append to the log, so the count starts at a rarer one: in a new segment, a flush or a compaction."""
        calls, in_new_segment = self.variant(
            (Call.RENAME, True), (Call.RENAME, False), (Call.DIRECTORY_SYNC, False), (Call.UNLINK, False)
        )
        if not in_new_segment:
            logs.overflow(leader)
            yield STATUS_POLL
        node.disk.stop_at(calls, self.random.randint(1, 2))
        if in_new_segment:
            logs.overflow(leader)
        if (yield from until(node.disk.has_stopped, CALL_TIMEOUT)) and (
            more := self.random.randint(0, self.MAX_NUMBER)
        ):
            yield from self.run_to(node, ANY_CALL, more)


class CrashAtSwitch(SmallLogStory):
    name = "crash-at-switch"
    help = "a node crashes while it installs a snapshot, or installs one as a former leader with waiting writes. It then leads"
    COMPACTION_TIMEOUT = 4  # seconds for a flush, the compaction after it, and the status after that
    MAX_CALLS = 20  # file operations, about as many as a small transfer or the rest of an installation makes

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        crash = self.variant(self._crash_at_switch, self._crash_around_switch, None)
        node = self.random.choice(followers + self.learners) if crash else leader
        self.set_links_to(node, CUT)  # A leader's last entries still leave, and commit without its knowledge.
        yield self.election_timeout / 5
        self.split_off([node])
        if node is leader:
            leader = (yield from self.next_leader()) or leader
        needed = (node.says("last_index") or 0) + 1
        logs.overflow(leader)
        yield from until(lambda: (leader.says("log_first_index") or 0) > needed, self.COMPACTION_TIMEOUT, STATUS_POLL)
        self.split_off([])
        if crash:
            yield from crash(node)
        if (yield from self.members_agree()) and node in self.voters:
            yield from self.command("leader", "move", node.id, seconds=self.election_limit)
        yield SERVING

    def _run_to_change(self, node: Node, name: str) -> Steps:
        """Stops the disk just after the rename that replaces this file."""

        def contents() -> bytes:
            return bytes((node.files / name).read_bytes()) if (node.files / name).exists() else b""

        def has_changed() -> bool:
            if node.disk.has_stopped() and contents() == before:
                node.disk.stop_at(Call.DIRECTORY_SYNC)
            return contents() != before

        before = contents()
        node.disk.stop_at(Call.DIRECTORY_SYNC)
        yield from until(has_changed, self.election_limit)

    def _crash_at_switch(self, node: Node) -> Steps:
        yield from self._run_to_change(node, "CURRENT")
        node.disk.crash(power=False)
        node.start()
        yield from self.crash_in_recovery(node)

    def _crash_around_switch(self, node: Node) -> Steps:
        for name in ("INCOMING", "CURRENT"):
            yield from self._run_to_change(node, name)
            yield from self.run_to(node, ANY_CALL, self.random.randint(1, self.MAX_CALLS))
            self.crash_and_start(node)


class LostReplies(CrashStory):
    name = "lost-replies"
    help = "writes commit without a reply, and all voters restart before the clients retry"

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        leader.disk.freeze(True)  # It replies only to writes that its own disk holds.
        yield 0.6 * self.election_timeout
        self.connect()
        if self.variant(True, True, False):  # The results must then come from the database, and not from the log.
            for node in followers:
                yield from self.flush(node)
        for node in (leader, *followers):
            node.disk.crash(power=True)
        self.split_off([leader])
        self.start_nodes(followers)
        yield from self.next_leader()
        yield SERVING
