"""Stories about elections, uncommitted entries and membership changes."""

import functools

from cluster import Cluster, Node, free_ports
from nemesis import _ballast
from nemesis._story import REDIAL, SERVING, STATUS_POLL, Steps, Story, until, watch_role
from net import Condition

SLOW = Condition("slow", ms=20)  # leaves the time to cut a link before a new leader's first message arrives
ROUND_TRIP = 2 * SLOW.ms / 1000  # seconds


class LeaderInMinority(Story):
    name = "leader-in-minority"
    help = (
        "the leader keeps the learners and as many voters as it can without a majority, which is half of an even number"
    )

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        self.split_off([leader, *followers[: len(self.voters) // 2 - 1], *self.learners])
        yield self.election_timeout / 4
        if self.variant(False, False, True):  # It then still acts as the leader after its successor's first commits.
            leader.pause()
        yield from self.next_leader()
        yield 2 * SERVING
        leader.resume()
        yield SERVING


class ChaseLeader(Story):
    name = "chase-leader"
    help = "each new leader is cut off or loses power within a few round trips of its election, and earlier ones return"
    ELECTIONS = 4  # per scene: enough for logs that end in three different terms

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        self.split_off([], SLOW)
        yield SERVING
        for _ in range(self.ELECTIONS):
            others = [node for node in self.voters if node is not leader]
            companions = self.random.sample(others, self.random.randrange(len(self.voters) - self.majority))
            self.split_off([leader, *companions, *self.learners], SLOW)
            if self.variant(False, False, False, True):
                leader.disk.crash(power=True)
                leader.start()
            leader = (yield from self.next_leader()) or leader
            yield ROUND_TRIP * self.random.choice((0, 0, 0.75, 1.5, 2.5, 4))
        self.split_off([])
        yield SERVING
        # The last leader transfers its role, and is the last to learn the result.
        self.set_links_to(leader, Condition("slow", ms=self.election_timeout * 1000 / 2))
        yield from self.command("leader", "move", at=leader, seconds=self.election_limit)


class Duel(Story):
    name = "duel"
    help = "two candidates of one term ask the same voters, at once or before and after those voters lose power"

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        rivals, judges = self.random.sample([leader, followers[0]], 2), followers[1:]
        yield from self._nominate(rivals, judges)
        rivals[0].disk.release()
        if self.variant(False, True):
            yield from self._restart_after_vote(rivals, judges)
        rivals[1].disk.release()
        yield 2 * SERVING

    def _nominate(self, rivals: list[Node], judges: list[Node]) -> Steps:
        """Both rivals pass the pre-vote, because their requests for the real vote wait for their stalled disks."""
        self.connect(rivals)  # The judges fall behind, so they cannot win.
        yield SERVING
        self.connect()
        yield 1.2 * self.election_timeout  # The leader steps down.
        for rival in rivals:
            rival.disk.freeze(True)
        candidates = watch_role(rivals, "candidate")
        for before in range(len(rivals)):  # A candidate is cut off, because its replies would reveal the new term.
            self._connect_each([rival for rival in rivals if rival not in candidates()], judges)
            yield from until(lambda: len(candidates()) > before, self.election_limit)
        self._connect_each(rivals, judges)
        yield REDIAL

    def _connect_each(self, rivals: list[Node], judges: list[Node]) -> None:
        self.connect(*([rival, judge] for rival in rivals for judge in judges), link=SLOW)

    def _restart_after_vote(self, rivals: list[Node], judges: list[Node]) -> Steps:
        yield from self.next_leader()
        self._connect_each(rivals[1:], judges)
        for judge in judges:
            judge.disk.crash(power=True)
        self.start_nodes(judges)
        _ballast.send_to(rivals[0], value_bytes=1, count=20)  # A second leader of this term would write other entries.
        yield max(REDIAL, 2 * self.election_timeout)  # A restarted node withholds its vote at first.


class FigureEight(Story):
    name = "figure-eight"
    help = (
        "entries of an old term reach a majority, and a rival leader then overwrites them (figure 8 of the Raft paper)"
    )
    # The old entries need a second to cross this link, and the new term's first entry follows them.
    NARROW = Condition("narrow", bytes_per_second=100_000)
    ENTRIES, ENTRY_BYTES = 25, 4000

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        super().prepare(cluster)
        for node in cluster:
            node.environment.setdefault("JEPSEN_APPEND_BYTES", "1")

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        self.connect(followers, link=SLOW)
        shared = leader.says("last_index") or 0
        _ballast.send_to(leader, self.ENTRY_BYTES, self.ENTRIES)
        if not (rival := (yield from self.next_leader())):
            return
        # These voters have the shortest logs, and need the vote of the one node that they reach. That node therefore wins.
        voters = [node for node in followers if node is not rival][: self.majority - 1]
        self.connect([leader, *voters], link=self.NARROW)
        yield from self.next_leader()
        yield from until(
            lambda: all((node.says("durable_index") or 0) > shared for node in voters), self.election_limit, STATUS_POLL
        )
        yield SERVING
        self.connect([rival, *voters])
        for node in voters:  # They forget the commit index, which would protect the entries.
            node.disk.crash(power=True)
        self.start_nodes(voters)
        yield from self.next_leader()
        yield SERVING


class OrphanChange(Story):
    name = "orphan-change"
    help = (
        "a membership change loses its leader half-way, overlaps with another, or is overwritten on the leader's disk"
    )
    NO_SUCH_MEMBER = 3  # an exit code
    OVERLAP = "50ms"  # the deadline of a second change, which must not outlive its repair

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        play, change = self.variant(
            (self._overwrite, self._demotion),
            (self._overwrite, self._addition),
            (self._interrupt, self._demotion),
            (self._overlap, self._demotion),
        )
        for node in followers:  # The change reaches their memory, but cannot commit.
            node.disk.freeze(True)
        yield from self.command("member", *change(), at=leader, seconds=0.6 * self.election_timeout)
        yield from play(leader, followers)

    def _demotion(self) -> list[object]:
        member = self.random.choice(self.voters).id
        self.repairs.append(lambda: self._undo("promote", member))
        return ["demote", member]

    def _addition(self) -> list[object]:
        """The new member never runs."""
        member = max(self.cluster.nodes) + 1
        self.repairs.append(lambda: self._undo("remove", member))
        return ["add", f"{member}=127.0.0.1:{free_ports(1)[0]}", "--learner"]

    def _undo(self, *words: object) -> Steps:
        while not all(node.ready() for node in self.cluster.running()):  # Until then, the change may still take effect.
            yield STATUS_POLL
        yield from self.insist("member", *words, accepted=(0, self.NO_SUCH_MEMBER))

    def _overwrite(self, leader: Node, followers: list[Node]) -> Steps:
        self.split_off([leader, *self.learners])
        for node in followers:
            node.disk.crash(power=True)
        self.start_nodes(followers)
        yield from self.next_leader()
        yield SERVING
        self.split_off([])
        yield from self.members_agree()
        if self.random.random() < 0.5:  # Its log file still holds the overwritten entry.
            leader.disk.crash(power=False)
            leader.start()
            yield from self.members_agree()
        yield from self.command("leader", "move", leader.id, seconds=self.election_limit)
        yield SERVING

    def _overlap(self, leader: Node, followers: list[Node]) -> Steps:
        """A second change must wait for the first. Otherwise the old and the new voters could form separate majorities."""
        for node in followers[-2:]:  # The first change may already demote one of them.
            self.repairs.insert(0, functools.partial(self._undo, "promote", node.id))
            yield from self.command("--deadline", self.OVERLAP, "member", "demote", node.id, at=leader, seconds=SERVING)
        yield from self._overwrite(leader, followers)

    def _interrupt(self, leader: Node, followers: list[Node]) -> Steps:
        self.split_off([leader, *followers[: self.random.randrange(len(self.voters) // 2)]])
        for node in followers:
            node.disk.release()
        yield from self.next_leader()
        yield SERVING
