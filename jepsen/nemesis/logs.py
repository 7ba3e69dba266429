"""Logs so small that they are compacted all the time, and nodes that were away need snapshots. Caches hold hardly anything."""

from cluster import Cluster, Node
from nemesis import Fault, Nemesis, _ballast

SMALL_LOGS = ("--segment-bytes", "16KiB", "--log-retain", "0", "--log-max", "512KiB", "--memtable-bytes", "64KiB",
              "--cache-bytes", "64KiB")
OVERFLOW_ENTRY_BYTES = 68 << 10  # Two of them exceed a quarter of --log-max, at which a node flushes.


def replace_flags(cluster: Cluster, flags: tuple[str, ...]) -> None:
    """`flags` alternates names and values."""
    names = flags[::2]
    for node in cluster:
        others = [word for before, word in zip(["", *node.flags], node.flags) if word not in names and before not in names]
        node.flags = [*flags, *others]


def overflow(leader: Node) -> None:
    """Makes the members compact their small logs within about two seconds, however light the load."""
    _ballast.send_to(leader, OVERFLOW_ENTRY_BYTES, 2)


class SmallLogs(Nemesis):
    name = "small-logs"
    help = "for the whole test: a node that is away for two seconds needs a snapshot (combine with kills, pauses or partitions)"
    of = "logs"
    always = sets_sizes = True
    INTERVAL = 0.2  # seconds between two looks for absent nodes

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        replace_flags(cluster, SMALL_LOGS)

    def begin(self) -> Fault:
        self._left_behind: set[int] = set()
        return Fault([], "logs of 16 to 512 KiB")  # no node is any the worse for it

    def step(self) -> float:
        absent = self._absent()
        self._left_behind &= absent
        if absent - self._left_behind and 2 * len(absent) < len(self.cluster.nodes):
            leader = next((node for node in self.cluster if node.id not in absent and node.says("role") == "leader"), None)
            if leader:
                overflow(leader)
                self._left_behind = absent
        return self.INTERVAL

    def _absent(self) -> set[int]:
        """The nodes that are down, paused, or cut off from a majority."""
        unreached = [target for _, target, kind in (self.network.links() if self.network else ()) if kind in ("cut", "blackhole")]
        return {node.id for node in self.cluster
                if node.paused or not node.running or 2 * unreached.count(node.id) > len(self.cluster.nodes)}
