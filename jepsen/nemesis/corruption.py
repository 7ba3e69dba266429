"""Damage to the log or the tables of one member at a time."""

import contextlib
import inspect
import itertools
import os
import struct
from collections.abc import Iterable
from pathlib import Path

from cluster import Cluster, Node
from nemesis import _damage, _hook, _interference, _tables
from nemesis._simulated_disk import ANY_CALL, Call
from nemesis._story import EVENT_POLL, SERVING, STATUS_POLL, Steps, together, until
from nemesis.crash_stories import CrashStory, START_TIMEOUT

RECORD_HEADER = struct.Struct(
    "<4xII4xII"
)  # length, type, and the offset and segment of synced_to: see storage/log/record.h
RECORD_TYPES = range(1, 5)
ALIGNMENT = 8
REFUSED_TO_START = 1  # an exit code of quorated


def proven_records(segment: Path) -> list[range]:
    """The bytes of each record that a later one proves durable. Damage to any other record cannot be told from a torn write."""
    records, offset, durable = [], 0, 0
    with open(segment, "rb") as file:
        while len(header := os.pread(file.fileno(), RECORD_HEADER.size, offset)) == RECORD_HEADER.size:
            length, kind, synced_offset, synced_segment = RECORD_HEADER.unpack(header)
            if kind not in RECORD_TYPES:
                break
            if synced_segment == int(segment.stem, 16):  # The old records in a recycled file name earlier segments.
                durable = max(durable, synced_offset)
            records.append(range(offset, offset + RECORD_HEADER.size + length))
            offset = records[-1].stop + -records[-1].stop % ALIGNMENT
    return [record for record in records if record.stop <= durable]


class TableStory(CrashStory):
    INTERFERENCES = (_interference.break_links, _interference.break_links, _interference.pause, None)
    DELAYS = (0, 0, 0.05, 0.1)  # seconds from the finding to the interference. A repair takes about 0.2 s
    DURATIONS = (0.5, 3)  # the range in election timeouts, so that only some interferences depose a leader

    def damage_table(self, node: Node, damage: _damage.Damage, restart: bool) -> Steps:
        """A restart empties the caches, and reads the blocks that a running node has already loaded."""
        yield from self.flush(node)
        if restart:
            node.disk.crash(power=False)
        if place := _tables.choose_place(node.files, self.random):
            with contextlib.suppress(FileNotFoundError):
                undo = damage(node, place, self.random)
                self.repairs.append(lambda: self._await_repair(node, undo))
                self.fault.detail += f"; {damage.__name__.replace('_', ' ')} at node {node.id} in {place}"
                node.crash_kind = "bit-flip" if restart and damage is _damage.flipped_bit else ""
        self.start_nodes([node])

    def with_interference(self, node: Node, leader: Node, exposure: Steps) -> Steps:
        """Runs `exposure`, in which the node may notice its damage. The seed may then disturb its repair.

        The interference hits that node, or another that may have to send it a snapshot.
        """
        if not (interference := self.random.choice(self.INTERFERENCES)):
            return exposure
        source = self.random.choice([one for one in self.voters if one is not node]) if node is leader else leader
        return together(exposure, self._interfere(interference, self.random.choice((node, source)), node, exposure))

    def _interfere(self, interference: _interference.Interference, target: Node, node: Node, exposure: Steps) -> Steps:
        while not _damage.knows_of_damage(node):
            if inspect.getgeneratorstate(exposure) == inspect.GEN_CLOSED:
                return
            yield 4 * EVENT_POLL
        yield self.random.choice(self.DELAYS)
        if _damage.knows_of_damage(node):
            with interference(self.cluster, target, self.random) as text:
                self.fault.detail += f", and during its repair {text}"
                yield self.election_timeout * self.random.uniform(*self.DURATIONS)

    @staticmethod
    def _await_repair(node: Node, undo: _damage.Undo) -> Steps:
        """The node must repair damage that it has noticed. Other damage must not remain until a second member is damaged."""
        while node.running and _damage.knows_of_damage(node):
            yield STATUS_POLL
        undo()


class BadBlocks(TableStory):
    name = "bad-blocks"
    help = "a block of a table has a flipped bit or is unreadable until its node repairs it, which another fault may disturb"
    MAX_SYNCS = 8  # of directories, about as many as a repair makes
    MAX_CALLS = 6  # file operations between two of them

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        return super().unavailable(cluster) or _hook.unavailable()

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        super().prepare(cluster)
        _damage.prepare(cluster)

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        damage, leads = self.variant(*itertools.product((_damage.flipped_bit, _damage.bad_sector), (True, False)))
        node = leader if leads else self.random.choice(followers + self.learners)
        yield from self.damage_table(node, damage, restart=self.random.random() < 1 / 3)
        yield from self.with_interference(node, leader, self._expose_and_crash(node))

    def _expose_and_crash(self, node: Node) -> Steps:
        yield from self._expose_damage(node)
        if _damage.knows_of_damage(node) and self.random.random() < 0.5:
            if (yield from self.run_to(node, Call.DIRECTORY_SYNC, self.random.randint(1, self.MAX_SYNCS))):
                yield from self.run_to(node, ANY_CALL, self.random.randint(1, self.MAX_CALLS))
            self.crash_and_start(node)

    def _expose_damage(self, node: Node) -> Steps:
        """The clients get the first chance. A replica check then reads all current data, and a snapshot all blocks."""
        if not (yield from until(lambda: _damage.knows_of_damage(node), 2 * SERVING, STATUS_POLL / 4)):
            yield from self.members_agree()
        if not _damage.knows_of_damage(node):
            yield from self.flush(node)


class BitFlips(TableStory):
    name = "bit-flips"
    help = "a bit flips in a table, or in the log of a node that must then form the only majority. A quarantined node is replaced"
    RECENT_RECORDS = 5  # so few that the outsiders lack them
    _damaged: Node | None = None  # from a flip in its log until it has started or was wiped

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        if harm := self.variant(self._flip_recent_record, self._flip_any_record, None):
            yield from self.swap_quorum(leader, followers, followers[0], harm)
        else:
            yield from self._flip_table(self.some(1)[0], leader)

    def serve_with(self, victim: Node) -> Steps:
        yield from self._await_start(victim)
        if victim.running:
            self._damaged = None
            yield from super().serve_with(victim)

    def start_nodes(self, nodes: Iterable[Node]) -> None:
        super().start_nodes(node for node in nodes if not self._is_quarantined(node))

    def _is_quarantined(self, node: Node) -> bool:
        return node is self._damaged and node.process.poll() == REFUSED_TO_START

    def _flip_recent_record(self, node: Node) -> Steps:
        return self._flip_record(node, slice(-self.RECENT_RECORDS, None))

    def _flip_any_record(self, node: Node) -> Steps:
        return self._flip_record(node, slice(None))

    def _flip_record(self, node: Node, among: slice) -> Steps:
        yield SERVING
        node.disk.crash(power=False)
        records = [
            (path, record) for path in sorted((node.files / "log").glob("*.log")) for record in proven_records(path)
        ]
        if records:
            path, record = self.random.choice(records[among])
            with open(path, "r+b") as file:
                _damage.flip(file, self.random.choice(record), self.random.randrange(8))
            node.crash_kind = "bit-flip"
            self._damaged = node
            self.repairs.append(lambda: self._replace_if_quarantined(node))

    @staticmethod
    def _await_start(node: Node) -> Steps:
        yield from until(lambda: not node.running or node.status(), START_TIMEOUT, STATUS_POLL)

    def _replace_if_quarantined(self, node: Node) -> Steps:
        yield from self._await_start(node)
        if self._is_quarantined(node):
            self.wipe(node)
            node.start(excused=True)
        self._damaged = None

    def _flip_table(self, node: Node, leader: Node) -> Steps:
        yield from self.damage_table(node, _damage.flipped_bit, restart=True)
        yield from self.with_interference(node, leader, self._read_tables())

    def _read_tables(self) -> Steps:
        yield 2 * SERVING
        yield from self.members_agree()  # reads all current data
