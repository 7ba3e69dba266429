"""Checks that a read includes every revision that its node has reported to any client, even before a restart."""

import threading

from harness.etcd.tally import Tally
from harness.thread_driver import Json


class Reported:
    """The highest revision in the replies and watch responses of each node. Thread-safe."""

    def __init__(self) -> None:
        self.tally = Tally("etcd-order", "replies included the revisions that had been reported before their requests")
        self._lock = threading.Lock()
        self._by_node: dict[int, int] = {}

    def record(self, node: int, revision: int) -> None:
        with self._lock:
            self._by_node[node] = max(revision, self._by_node.get(node, 0))

    def highest(self) -> int:
        with self._lock:
            return max(self._by_node.values(), default=0)

    def required(self, node: int, method: str, metadata: dict[str, str] | None, request: Json) -> int:
        """Returns the lowest valid revision for a call that starts now, or 0. An explicit read level waives the guarantee."""
        if method != "Range" or "quorate-read" in (metadata or {}) or request.get("revision"):
            return 0
        return self._by_node.get(node, 0) if request.get("serializable") else self.highest()

    def check(self, at_us: int, subject: str, revision: int, required: int) -> None:
        self.tally.add(
            at_us,
            None
            if revision >= required
            else f"{subject} was answered at revision {revision}, although {required} had been reported before it began",
        )
