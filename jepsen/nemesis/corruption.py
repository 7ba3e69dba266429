"""Flipped bits in the log or the tables of one member at a time."""

import os
import struct
from collections.abc import Iterable
from pathlib import Path

from cluster import Node
from nemesis._story import SERVING, STATUS_POLL, Steps, until
from nemesis.crash_stories import CrashStory, START_TIMEOUT

RECORD_HEADER = struct.Struct("<4xII4xII")  # length, type, and the offset and segment of synced_to: see storage/log/record.h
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


def flip(path: Path, offset: int, bit: int) -> None:
    with open(path, "r+b") as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1 << bit]), offset)


class BitFlips(CrashStory):
    name = "bit-flips"
    help = "a bit flips in a table, or in the log of a node that must then form the only majority. A quarantined node is replaced"
    RECENT_RECORDS = 5  # so few that the outsiders lack them
    RECENT_TABLES = 3   # as many as one flush writes. Older ones hold mostly overwritten records
    _damaged: Node | None = None  # from a flip in its log until it has started or was wiped

    def scene(self, leader: Node, followers: list[Node]) -> Steps:
        if harm := self.variant(self._flip_recent_record, self._flip_any_record, None):
            yield from self.swap_quorum(leader, followers, followers[0], harm)
        else:
            yield from self._flip_table(self.some(1)[0])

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
        records = [(path, record) for path in sorted((node.files / "log").glob("*.log")) for record in proven_records(path)]
        if records:
            path, record = self.random.choice(records[among])
            flip(path, self.random.choice(record), self.random.randrange(8))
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

    def _flip_table(self, node: Node) -> Steps:
        """The node must notice the damage when it reads it, and rebuild its database."""
        yield from self.flush(node)
        node.disk.crash(power=False)  # Its caches would hide the damage.
        if tables := [path for path in sorted(node.files.glob("db-*/*.sst")) if path.stat().st_size]:
            self._flip_until_repair(node, self.random.choice(tables[-self.RECENT_TABLES:]))
            node.crash_kind = "bit-flip"
        node.start()
        yield 2 * SERVING
        yield from self.members_agree()  # reads all current data

    def _flip_until_repair(self, node: Node, table: Path) -> None:
        """A bit that was never read must not wait there until a second member is damaged."""
        def restore() -> Steps:
            flip(link, offset, bit)
            link.unlink()
            if any(node.files.glob("db-*/corruption-found")):  # Only a start withdraws the finding.
                node.kill()
                node.start()
            yield from ()
        # Small tables consist mostly of metadata, which follows the data.
        offset, bit = int(table.stat().st_size * self.random.random() ** 4), self.random.randrange(8)
        link = self.cluster.directory / "damaged-table"  # The node may move or remove its own name.
        os.link(table, link)
        flip(link, offset, bit)
        node.tables_corrupted += 1
        self.repairs.append(restore)
