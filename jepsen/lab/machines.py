"""Disk and clock faults for the lab's nodes, built on the harness's nemeses (nemesis/)."""

import contextlib
from typing import Any, Iterator

import nemesis
from cluster import Cluster, Node

FSYNC_DELAY = 0.3  # seconds added to each fsync
FAST_CLOCK_FACTOR = 20
STARTUP_CLOCK_FACTOR = 5  # with more, every election would time out on a busy machine
LEFT_BYTES = 4096  # on a full disk

HEALTHY = {"disk": "ok", "clock": "ok"}
STATES = {"disk": ("ok", "slow", "full"), "clock": ("ok", "fast")}
NEEDS = {"slow": "slow-syncs", "fast": "slow-syncs", "full": "disk-full"}  # the nemesis that implements each state


class Machines:
    """The state of each node's disk and clock. Must be created before the nodes start."""

    def __init__(self, cluster: Cluster) -> None:
        why = nemesis.unavailable(cluster, sorted(set(NEEDS.values())))
        self.unavailable = {state: why[name] for state, name in NEEDS.items() if name in why}  # state -> reason
        nemesis.prepare(cluster, [name for name in set(NEEDS.values()) if name not in why])
        self._hooks: dict[int, Any] = {node.id: getattr(node, "hook", None) for node in cluster}
        self._disks: dict[int, Any] = {node.id: getattr(node, "disk", None) for node in cluster}
        self._states = {node.id: HEALTHY for node in cluster}

    @contextlib.contextmanager
    def fast_clocks(self) -> Iterator[None]:
        """Speeds up all nodes' clocks. The lab's election timeout is long, and this shortens the wait for the first
        election."""
        hooks = [hook for hook in self._hooks.values() if hook]
        for hook in hooks:
            hook.bend(rate=STARTUP_CLOCK_FACTOR - 1)
        try:
            yield
        finally:
            for hook in hooks:
                hook.bend()

    def of(self, node: int) -> dict[str, str]:
        return self._states[node]

    def set(self, node: Node, part: str, state: str) -> None:
        """`part`: disk or clock."""
        before = self._states[node.id][part]
        if before == state:
            return
        if "full" in (before, state):
            self._disks[node.id].empty()
        if part == "clock":
            self._hooks[node.id].bend(rate=FAST_CLOCK_FACTOR - 1 if state == "fast" else 0)
        elif "slow" in (before, state):
            self._hooks[node.id].slow_syncs(FSYNC_DELAY if state == "slow" else 0)
        self._states[node.id] = {**self._states[node.id], part: state}
        if state == "full":
            self._disks[node.id].fill(LEFT_BYTES)

    def heal(self, node: Node) -> None:
        for part, state in HEALTHY.items():
            self.set(node, part, state)
