"""One kind of file operation hangs, on one kind of file, at one node. jepsen/hook/file_hang.cc is the other end."""

import struct

from cluster import Cluster, Node
from nemesis import Fault, Nemesis, _hook, _shared_file, logs

CALLS = ("open", "read", "write", "sync", "rename", "unlink")  # numbered from 1; "rename" includes hard links
NUMBER = struct.Struct("Q")
PATTERN = struct.Struct("240s")
CALL_AT, BLOCKED_AT, PATTERN_AT = 0, NUMBER.size, 2 * NUMBER.size

# For each kind of file, an fnmatch pattern with extensions, and the calls that a running node makes on it.
FILES = {
    "log segments": ("*/log?(/*)", CALLS),
    "tables": ("*/db-+([0-9])/@(*.sst|new-*)", CALLS),
    "database metadata": (
        "*/db-+([0-9])?(/@(MANIFEST-*|CURRENT|OPTIONS-*|LOG|recent-changes*))",
        ("open", "write", "sync", "rename"),
    ),
    "node files": ("*/node+([0-9])?(/+([A-Z_])?(.tmp))", ("open", "write", "sync", "rename")),
    "snapshots": ("*/snapshots?(/*)", ("open", "read", "sync", "rename", "unlink")),
}
WEIGHTS = (3, 5, 2, 1, 1)  # the last kinds are used only now and then


class Hangs:
    """The order that one node has mapped, over all its restarts."""

    def __init__(self, node: Node) -> None:
        self._order = _shared_file.create(node, "hang", "QUORATE_HANG", PATTERN_AT + PATTERN.size)

    def begin(self, call: str, files: str) -> None:
        self.end()
        NUMBER.pack_into(self._order, BLOCKED_AT, 0)
        PATTERN.pack_into(self._order, PATTERN_AT, FILES[files][0].encode())
        NUMBER.pack_into(self._order, CALL_AT, CALLS.index(call) + 1)

    def end(self) -> None:
        NUMBER.pack_into(self._order, CALL_AT, 0)

    @property
    def blocked(self) -> int:
        """The number of calls that have had to wait since begin()."""
        return int(NUMBER.unpack_from(self._order, BLOCKED_AT)[0])


def prepare(cluster: Cluster) -> None:
    """Gives each node its `hangs`. Call it before the nodes start."""
    _hook.prepare(cluster)
    for node in cluster:
        if not node.hangs:
            node.hangs = Hangs(node)


class Hanging(_hook.Hooked):
    """For nemeses that hang a file operation, before their other base."""

    node: Node | None = None

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        prepare(cluster)

    def hang(self, node: Node, call: str, files: str) -> Fault:
        self.node = node
        node.hangs.begin(call, files)
        return Fault([node.id], f"every {call} of {files} hangs at node {node.id}")

    def end(self) -> None:
        if self.node:
            self.node.hangs.end()

    def was_active(self) -> bool:
        return bool(self.node and self.node.hangs.blocked)


class FileHang(Hanging, Nemesis):
    name = "file-hang"
    help = "one node, usually the leader, hangs in every open, read, write, fsync, rename or unlink of one kind of file"
    hold = (9.0, 12.0)
    recovery = 7.0

    def begin(self) -> Fault:
        node = self.leader() if self.random.random() < 0.7 else self.some(1)[0]
        files = self.random.choices(list(FILES), WEIGHTS)[0]
        return self.hang(node, self.random.choice(FILES[files][1]), files)


class HangLeader(Hanging, Nemesis):
    name = "hang-leader"
    help = "like file-hang, but always at the leader, and in a call that soon stops its writes"
    hold = (7.0, 9.0)
    recovery = FileHang.recovery
    sets_sizes = True
    # These stop the log's thread, the applier and the flushes. The last two stop writes only once the memtables are full.
    HANGS = (("sync", "log segments"), ("read", "tables"), ("write", "tables"), ("sync", "tables"))
    SIZES = ("--memtable-bytes", "64KiB", "--cache-bytes", "0")

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        super().prepare(cluster)
        logs.replace_flags(cluster, cls.SIZES)

    def begin(self) -> Fault:
        return self.hang(self.leader(), *self.random.choice(self.HANGS))
