"""A nemesis for rolling upgrades and downgrades, which mixes an older release with this one."""

import signal
from pathlib import Path
from typing import Iterator

from cluster import Cluster, Node
from nemesis import Fault, Nemesis, NemesisError
from processes import BIN

HOLD = "QUORATE_HOLD_FEATURE_VERSION"
LAST_REVERSIBLE_VERSION = 15  # Later feature versions change ordinary commands, so no workload could be rolled back.


class Upgrade(Nemesis):
    """Upgrades and downgrades all nodes but one, and then all nodes. Each release therefore leads the other, follows it, and
    opens its data. A node that fails at this exits, which the runner reports."""

    name = "upgrade"
    help = (
        "for the whole test, 60 s at least: nodes of an older release (--old) are upgraded one by one, and rolled back"
    )
    always = True
    DOWNTIME = 1.5  # seconds, enough that the node needs a snapshot under small-logs
    SETTLE_TIME = 1.0  # seconds with all nodes up before the next restart

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        if cluster.older and (cluster.older / "quorated").is_file():
            return None
        return "it needs --old DIR, the directory with the quorated binary of an older release"

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        for node in cluster:
            node.binary = cluster.older / "quorated"

    def begin(self) -> Fault:
        self.pending: list[tuple[Node, Path]] = []  # each node to restart, with its folder of binaries
        for count in (len(self.cluster.nodes) - 1, len(self.cluster.nodes)):
            nodes = self.some(count)
            self.pending += [(node, BIN) for node in nodes] + [(node, self.cluster.older) for node in reversed(nodes)]
        self.stopping: Node | None = None
        self.restarts = self.rolling_restart()
        return Fault(sorted(self.cluster.nodes), f"{len(self.pending)} upgrades and rollbacks, one at a time")

    def step(self) -> float | None:
        return next(self.restarts, None)

    def rolling_restart(self) -> Iterator[float]:
        """Yields instead of blocking, so that other faults continue."""
        while self.pending:
            node, programs = self.pending[0]
            node.signal(signal.SIGTERM)
            self.stopping = node
            while node.running:
                yield 0.05
            self.stopping = None
            yield self.DOWNTIME
            node.kill()  # another fault may have restarted it meanwhile
            node.binary = programs / "quorated"
            node.environment = {**node.environment, HOLD: str(LAST_REVERSIBLE_VERSION)}
            node.start()
            while not node.ready():
                yield 0.05
            self.pending.pop(0)
            yield self.SETTLE_TIME

    def end(self) -> None:
        if self.stopping:
            self.stopping.kill()
        for node in self.cluster:
            if not node.running:
                node.start()
        if self.pending:
            raise NemesisError(f"{len(self.pending)} upgrades and rollbacks did not finish: increase --time")
