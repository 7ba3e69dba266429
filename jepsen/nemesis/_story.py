"""The base of the stories: nemeses that wait for events, and aim several faults at the same nodes."""

import json
import os
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Generator, Iterable, Sequence
from typing import IO, Any, TypeVar

import quantity
import simulated
from cluster import Cluster, Node
from failure_text import differing_replicas
from nemesis import Divergence, Fault, Nemesis
from nemesis._simulated_disk import SimulatedDisk
from nemesis._turns import in_turn
from net import CLIENTS, Condition, OK
from net.profile import DEFAULT_ELECTION_TIMEOUT_MS
from processes import BIN, spawn

T = TypeVar("T")
Steps = Generator[float, None, None]  # yields the seconds to wait, during which the story may be stopped

CUT = Condition("cut")
EVENT_POLL = 0.005  # seconds; shorter than a message's trip over the slow links of a story
STATUS_POLL = 0.1  # seconds; a request costs far more CPU time than a look at a file
REDIAL = 1.0  # the longest time in seconds after which a member notices a healed link
SERVING = 0.3  # seconds in which the clients complete some operations
REPAIR_TIMEOUT = 60  # seconds
AGREEMENT_TIMEOUT = 5  # seconds in which working members finish a membership change
VERIFY_DIFFERENT = 4  # an exit code of `quorate verify`
IO_ERROR_EXITS = (-signal.SIGABRT, 1, os.EX_TEMPFAIL)  # the ways in which quorated stops deliberately


def until(happened: Callable[[], T], seconds: float, every: float = EVENT_POLL) -> Generator[float, None, T]:
    """Returns the last result, which is false after a timeout."""
    deadline = time.monotonic() + seconds
    while not (found := happened()) and time.monotonic() < deadline:
        yield every
    return found


def together(*works: Steps) -> Steps:
    """Interleaves their steps until all have ended."""
    due = dict.fromkeys(works, time.monotonic())
    try:
        while due:
            work = min(due, key=due.__getitem__)
            yield max(0.0, due[work] - time.monotonic())
            if (pause := next(work, None)) is None:
                del due[work]
            else:
                due[work] = time.monotonic() + pause
    finally:
        for work in works:
            work.close()


def watch_role(nodes: Iterable[Node], role: str) -> Callable[[], list[Node]]:
    """Returns a function that lists the nodes whose logs have shown this role since."""
    offsets = {node: node.log_path.stat().st_size for node in nodes}
    found: list[Node] = []

    def poll() -> list[Node]:
        for node, offset in offsets.items():
            if node not in found and node.log_path.stat().st_size > offset:
                with open(node.log_path, "rb") as log:
                    log.seek(offset)
                    if f" role={role}".encode() in log.read():
                        found.append(node)
                    offsets[node] = log.tell()
        return found

    return poll


def run_command(
    cluster: Cluster,
    *words: object,
    at: Node | None = None,
    seconds: float,
    stdout: IO[bytes] | int = subprocess.DEVNULL,
) -> Generator[float, None, int]:
    """Returns the exit code of `quorate`, which is killed after these seconds."""
    process = spawn(
        [str(BIN / "quorate"), "--endpoints", at.endpoint if at else cluster.endpoints(), *map(str, words)],
        stdin=subprocess.DEVNULL,
        stdout=stdout,
        stderr=subprocess.DEVNULL,
        env={**os.environ, **cluster.operator},
    )
    try:
        yield from until(lambda: process.poll() is not None, seconds, 4 * EVENT_POLL)
    finally:
        process.kill()
        process.wait()
    return int(process.returncode)


def _membership(node: Node) -> list[tuple[int, str]]:
    status = node.status()
    return sorted((one["id"], one["member"]) for one in (status, *status.get("peers", ()))) if status else []


class Story(Nemesis):
    """Repeats scene() until the fault ends. Each scene starts with a repaired cluster, so damage never accumulates."""

    exclusive = repeats = True
    hold = (10.0, 14.0)

    def __init__(self) -> None:
        super().__init__()
        self.repairs: list[
            Callable[[], Steps]
        ] = []  # A scene adds them before it does the harm. They must be repeatable.
        self.may_exit: set[Node] = set()  # until their next start
        self._deck: list[Any] = []
        self._work = self._play()

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        if not simulated.ACTIVE:
            return "it needs --simulate"
        return None if len(cluster.nodes) - len(cluster.learners) >= 3 else "it needs 3 voters or more"

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        for node in cluster:
            node.disk = SimulatedDisk(node)

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        """`followers` are the other voters, in random order."""
        raise NotImplementedError

    def begin(self) -> Fault:
        self.voters: list[Node] = [node for node in self.cluster if node.id not in self.cluster.learners]
        self.learners: list[Node] = [node for node in self.cluster if node.id in self.cluster.learners]
        self.majority = len(self.voters) // 2 + 1
        self.election_timeout: float = quantity.seconds(
            self.voters[0].environment.get("QUORATE_ELECTION_TIMEOUT", f"{DEFAULT_ELECTION_TIMEOUT_MS}ms")
        )
        self.election_limit = REDIAL + 5 * self.election_timeout  # enough for one split vote
        self.fault = Fault(sorted(self.cluster.nodes), self.help, missed=True)
        return self.fault

    def step(self) -> float | None:
        return next(self._work)

    def end(self) -> None:
        self._work.close()
        deadline = time.monotonic() + REPAIR_TIMEOUT
        for pause in self._repair():
            if time.monotonic() > deadline:
                exits = [
                    f"node {node.id} exited with {node.last_exit()}, and " for node in self.cluster if not node.running
                ]
                raise Divergence(
                    f"{''.join(exits)}the members did not converge within {REPAIR_TIMEOUT} s, "
                    "although all links and disks worked"
                )
            time.sleep(pause)

    def _play(self) -> Steps:
        while True:
            yield from in_turn(self.cluster, self._play_scene())
            yield STATUS_POLL

    def _play_scene(self) -> Steps:
        if (yield from self.members_agree()) and (leader := self.cluster.nodes.get(self.cluster.leader_id())):
            followers = [node for node in self.voters if node is not leader]
            self.fault.missed = False
            yield from self.scene(leader, self.random.sample(followers, len(followers)))
            yield from self._repair()

    def _repair(self) -> Steps:
        self.network.heal()
        for node in self.cluster:
            node.disk.release()
            node.resume()
            if node in self.may_exit:  # It may be about to.
                node.kill()
        self.start_nodes(self.cluster)
        while self.repairs:
            yield from self.repairs[-1]()
            self.repairs.pop()

    def members_agree(self) -> Generator[float, None, bool]:
        """Returns false while a member is not up to date. Raises Divergence at once, because a later snapshot would hide it."""
        with tempfile.TemporaryFile() as report:
            code = yield from run_command(self.cluster, "--json", "verify", "--wait", "2s", seconds=10, stdout=report)
            if code == VERIFY_DIFFERENT:
                report.seek(0)
                raise Divergence(differing_replicas(json.load(report)))

        def views() -> set[str]:
            return {str(view) for view in map(_membership, self.cluster) if view}

        if code == 0 and not (yield from until(lambda: len(views()) <= 1, AGREEMENT_TIMEOUT, STATUS_POLL)):
            listed = "; ".join(f"member {node.id} has {view}" for node in self.cluster if (view := _membership(node)))
            raise Divergence(f"members with the same log disagree on the membership: {listed}")
        return code == 0

    # For scenes.

    def variant(self, *choices: T) -> T:
        """Each choice has its turn before any has a second one. A story calls this in one place."""
        self._deck = self._deck or self.random.sample(choices, len(choices))
        chosen: T = self._deck.pop()
        return chosen

    def connect(self, *groups: Sequence[Node], link: Condition = OK) -> None:
        """Only nodes that share a group reach each other."""
        pairs = {(a.id, b.id) for group in groups for a in group for b in group}
        self.network.set({pair: link if pair in pairs else CUT for pair in self.network.state() if CLIENTS not in pair})

    def split_off(self, nodes: Sequence[Node], link: Condition = OK) -> None:
        self.connect(nodes, [node for node in self.cluster if node not in nodes], link=link)

    def set_links_to(self, target: Node, link: Condition) -> None:
        self.network.set({(node.id, target.id): link for node in self.cluster if node is not target})

    def next_leader(self) -> Generator[float, None, Node | None]:
        elected = yield from until(watch_role(self.voters, "leader"), self.election_limit)
        return elected[0] if elected else None

    def start_nodes(self, nodes: Iterable[Node]) -> None:
        for node in nodes:
            if not node.running:
                node.start(excused=node in self.may_exit and node.process.returncode in IO_ERROR_EXITS)
                self.may_exit.discard(node)

    def command(self, *words: object, at: Node | None = None, seconds: float = 10) -> Generator[float, None, int]:
        return run_command(self.cluster, *words, at=at, seconds=seconds)

    def insist(self, *words: object, accepted: tuple[int, ...] = (0,)) -> Steps:
        while (yield from self.command(*words)) not in accepted:
            yield SERVING
