"""A nemesis that follows the manual's upgrade with a trial period."""

import signal
import time
from pathlib import Path
from typing import Any, Callable

from cluster import Cluster, Node
from nemesis import Fault, Nemesis, NemesisError
from nemesis._turns import in_turn
from nemesis.releases import Steps, Upgrade, start_with
from processes import BIN
from wire import Connection, NotSent

Status = dict[str, Any]

POLL = 0.15  # seconds
PATIENCE = 90  # seconds for any one condition
TRIAL = 2.0  # seconds that each phase lasts after its restarts, at least
FINAL_TRIAL = 8.0  # the same for the last phase, which has the new release's feature version
ENTRIES = 100  # that every node must apply meanwhile


class UpgradeTrial(Nemesis):
    """Fails unless every phase has run with its binary, hold and feature version, with writes, and with a network fault."""

    name = "upgrade-trial"
    help = "the previous release (--old) is upgraded with a hold, rolled back, upgraded again and released, which ends the test"
    always = True
    ends_test = True

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        return Upgrade.unavailable(cluster)

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        Upgrade.prepare(cluster)

    def begin(self) -> Fault:
        self._phase = ""  # empty after the last one
        self._broke_links = False
        self._statuses: list[Status] = []
        self._steps = self._sequence()
        return Fault(sorted(self.cluster.nodes), "four rolling restarts")

    def step(self) -> float | None:
        self._broke_links |= bool(self.network.links())
        return next(self._steps, None)

    def end(self) -> None:
        self._steps.close()
        for node in self.cluster:
            if not node.running:
                node.start()
        if self._phase:
            raise NemesisError(f"the phase '{self._phase}' did not finish")

    def _sequence(self) -> Steps:
        old, new = self.cluster.older / "quorated", BIN / "quorated"
        self._phase = "old release"
        yield from self._await("a leader that all nodes follow", self._is_settled)
        held = self._statuses[0]["feature_version"]
        yield from self._try_out(old, None, held, TRIAL)
        for self._phase, binary, hold in (
            ("upgrade", new, held),
            ("rollback", old, None),
            ("second upgrade", new, held),
        ):
            yield from self._restart_each(binary, hold)
            yield from self._try_out(binary, hold, held, TRIAL)
        self._phase = "release"
        yield from self._restart_each(new, None)
        yield from self._await("the new release's feature version", self._has_newest_version)
        yield from self._try_out(new, None, self._statuses[0]["feature_version"], FINAL_TRIAL)
        self._phase = ""

    def _restart_each(self, binary: Path, hold: int | None) -> Steps:
        self._broke_links = False
        for node in self.some(len(self.cluster.nodes)):
            yield from in_turn(self.cluster, self._restart(node, binary, hold))

    def _restart(self, node: Node, binary: Path, hold: int | None) -> Steps:
        process = node.process
        node.signal(self.random.choice((signal.SIGTERM, signal.SIGTERM, signal.SIGKILL)))
        yield from self._await(f"node {node.id} to stop", lambda: process.poll() is not None)
        start_with(node, binary, hold)
        yield from self._await(f"node {node.id} to be ready", node.ready)

    def _try_out(self, binary: Path, hold: int | None, version: int, seconds: float) -> Steps:
        """A feature version never falls, so the check at the end covers the whole phase."""
        yield from self._await("every node's status", self._fetch_statuses)
        first, until = max(one["applied"] for one in self._statuses), time.monotonic() + seconds
        yield from self._await(
            "a network fault (add -n partitions)", lambda: self._broke_links and time.monotonic() > until
        )
        yield from self._await(
            f"{ENTRIES} writes on every node",
            lambda: self._is_settled() and all(one["applied"] >= first + ENTRIES for one in self._statuses),
        )
        for node, status in zip(self.cluster, self._statuses):
            check_node(node, status, binary, hold, version)
        release = self._statuses[0]["version"]
        self.passed.append(f"{self._phase}: {release} at feature version {version}{' (held)' if hold else ''}")

    def _fetch_statuses(self) -> bool:
        self._statuses = [node.status() for node in self.cluster]
        return all(self._statuses)

    def _is_settled(self) -> bool:
        """Only a settled cluster could raise its feature version."""
        return self._fetch_statuses() and any(
            one["role"] == "leader" and all(peer.get("state") == "replicate" for peer in one["peers"])
            for one in self._statuses
        )

    def _has_newest_version(self) -> bool:
        """Asks a node what its release supports, because two releases can have the same feature version."""
        node = next(iter(self.cluster))
        try:
            with Connection(node.address, tls=node.tls) as connection:
                newest = connection.feature_version
        except NotSent:
            return False
        return self._is_settled() and all(one["feature_version"] == newest for one in self._statuses)

    def _await(self, what: str, condition: Callable[[], bool]) -> Steps:
        deadline = time.monotonic() + PATIENCE
        while not condition():
            if time.monotonic() > deadline:
                raise NemesisError(f"waited {PATIENCE} s for {what}")
            yield POLL


def check_node(node: Node, status: Status, binary: Path, hold: int | None, version: int) -> None:
    running = Path(f"/proc/{node.process.pid}/exe")
    if not running.samefile(binary):
        raise NemesisError(f"node {node.id} runs {running.resolve()} instead of {binary}")
    if (found := (status["feature_version"], status.get("feature_hold"))) != (version, hold):
        raise NemesisError(f"node {node.id} has the feature version and hold {found} instead of {(version, hold)}")
