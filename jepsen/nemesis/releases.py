"""A nemesis for rolling upgrades and downgrades, which mixes the previous release with this one."""

import signal
from collections.abc import Generator
from pathlib import Path

from cluster import Cluster, Node
from nemesis import Fault, Nemesis, NemesisError
from nemesis._turns import in_turn
from processes import BIN

Steps = Generator[float, None, None]  # yields the seconds to wait, during which other faults continue

HOLD = "QUORATE_HOLD_FEATURE_VERSION"
POLL = 0.05  # seconds


def start_with(node: Node, binary: Path, hold: int | None) -> None:
    node.kill()  # another fault may have restarted it meanwhile
    node.binary = binary
    node.environment = {name: value for name, value in node.environment.items() if name != HOLD}
    if hold:
        node.environment[HOLD] = str(hold)
    node.start()


class Upgrade(Nemesis):
    """Upgrades and downgrades all nodes but one, and then all nodes. Each release therefore leads the other, follows it, and
    opens its data. A node that fails at this exits, which the runner reports."""

    name = "upgrade"
    help = "for the whole test, 60 s at least: nodes of the previous release (--old) are upgraded one by one, and rolled back"
    always = True
    DOWNTIME = 1.5  # seconds, enough that the node needs a snapshot under small-logs
    SETTLE_TIME = 1.0  # seconds with all nodes up before the next restart

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        if cluster.older and (cluster.older / "quorated").is_file():
            return None
        return "it needs --old DIR, the directory with the quorated binary of the previous release"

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

    def rolling_restart(self) -> Steps:
        while not (version := max(node.says("feature_version") or 0 for node in self.cluster)):
            yield POLL
        while self.pending:
            yield from in_turn(self.cluster, self.exchange(*self.pending[0], version))
            self.pending.pop(0)
            yield self.SETTLE_TIME

    def exchange(self, node: Node, programs: Path, hold: int) -> Steps:
        self.stopping, process = node, node.process
        node.signal(signal.SIGTERM)
        while process.poll() is None:
            yield POLL
        self.stopping = None
        yield self.DOWNTIME
        start_with(node, programs / "quorated", hold)
        while not node.ready():
            yield POLL

    def end(self) -> None:
        self.restarts.close()
        if self.stopping:
            self.stopping.kill()
        for node in self.cluster:
            if not node.running:
                node.start()
        if self.pending:
            raise NemesisError(f"{len(self.pending)} upgrades and rollbacks did not finish: increase --time")
