"""Makes a node's reads fail with EIO, on real and on virtual time. jepsen/hook/read_fault.cc is the other end."""

import os
import struct
import threading
from pathlib import Path

from cluster import Cluster, Node
from nemesis import _hook, _shared_file

NUMBER = struct.Struct("q")
SELECTION = struct.Struct("qQQq")  # the reads that succeed first, a device, an inode and an offset
FAILURES_LEFT_AT, FAILED_AT, SELECTION_AT = 0, NUMBER.size, 2 * NUMBER.size
ALWAYS = 1 << 62


class ReadFaults:
    """One node's fault, which survives its restarts. A new fault replaces the previous one."""

    def __init__(self, node: Node) -> None:
        self._order = _shared_file.create(node, "reads", "QUORATE_READ_FAULT", SELECTION_AT + SELECTION.size)
        self._file: int | None = None  # stays open, so that no new file gets its inode
        self._barrier = threading.Lock()

    def fail_at(self, path: Path, offset: int, once: bool = False) -> None:
        """Fails the reads that include this byte, under any name of the file."""
        self.heal()
        self._file = os.open(path, os.O_RDONLY)
        status = os.fstat(self._file)
        self._begin(1 if once else ALWAYS, SELECTION.pack(0, status.st_dev, status.st_ino, offset))

    def fail_table_read(self, number: int) -> None:
        """Fails only the Nth of the next reads of any table."""
        self.heal()
        self._begin(1, SELECTION.pack(number - 1, 0, 0, 0))

    def heal(self) -> None:
        NUMBER.pack_into(self._order, FAILURES_LEFT_AT, 0)
        if self._file is not None:
            os.close(self._file)
            self._file = None

    @property
    def failed(self) -> int:
        """The number of reads that the latest fault has failed."""
        return int(NUMBER.unpack_from(self._order, FAILED_AT)[0])

    def _begin(self, failures: int, selection: bytes) -> None:
        with self._barrier:  # see Hook.bend()
            self._order[FAILED_AT:] = NUMBER.pack(0) + selection
        with self._barrier:
            NUMBER.pack_into(self._order, FAILURES_LEFT_AT, failures)


def prepare(cluster: Cluster) -> None:
    """Gives each node its `read_faults`. Call it before the nodes start."""
    _hook.prepare(cluster)
    for node in cluster:
        if not node.read_faults:
            node.read_faults = ReadFaults(node)
            cluster.at_stop.append(node.read_faults.heal)
