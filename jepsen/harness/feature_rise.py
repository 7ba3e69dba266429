"""The log index at which a cluster gains this release's feature version."""

import math
import threading
from collections.abc import Iterable
from dataclasses import asdict, dataclass
from typing import Any

from cluster import Node

Json = dict[str, Any]

NEW_VERSION = 24
POLL = 0.1  # seconds


@dataclass
class Rise:
    """Bounds on that index. An upgrade leaves a few entries between them."""

    old_through: int = 0
    new_from: int | None = None

    def is_new(self, index: float) -> bool | None:
        """Returns None if the version at the index is not known."""
        if index >= (math.inf if self.new_from is None else self.new_from):
            return True
        return False if index <= self.old_through else None

    def entry(self) -> Json:
        return {"f": "features", **asdict(self)}


class RiseObserver:
    """Polls the nodes until the new version is committed."""

    def __init__(self, nodes: Iterable[Node]) -> None:
        self.rise = Rise()
        self._nodes = list(nodes)
        self._proposed: dict[int, int] = {}  # by term: an index at which its leader's log had the new version
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, name="feature-rise", daemon=True)

    def start(self) -> None:
        self._poll()
        self._thread.start()

    def stop(self) -> None:
        self._stop.set()
        self._thread.join()

    def conclude(self) -> Json:
        """Returns the journal's entry, which covers the writes so far."""
        self.stop()
        self._poll()
        return self.rise.entry()

    def observe(self, status: Json) -> None:
        """A status has the version of the node's last configuration, which may not be committed."""
        if status["feature_version"] < NEW_VERSION:
            self.rise.old_through = max(self.rise.old_through, status["commit"])
        elif status["role"] == "leader" and self.rise.new_from is None:
            index = self._proposed.setdefault(status["term"], status["last_index"])
            if status["commit"] >= index:
                self.rise.new_from = index

    def _poll(self) -> None:
        for node in self._nodes:
            if self.rise.new_from is None and (status := node.status()):
                self.observe(status)

    def _run(self) -> None:
        while self.rise.new_from is None and not self._stop.wait(POLL):
            self._poll()
