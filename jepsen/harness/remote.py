"""A cluster that runs already, perhaps on other machines: clients and samples, and no faults."""

import json
import subprocess
import tempfile
import threading
from pathlib import Path
from typing import Any, Iterator

from harness import HarnessError
from processes import BIN

TIMEOUT = 20  # seconds
NOTHING_THERE = 3  # an exit code of quorate


class RemoteCluster:
    """Has no nodes that one could stop, and no links that one could cut. It must hold no keys: the clients write where they
    please, and all keys are deleted at the end."""

    network = None
    environment: dict[str, str] = {}  # clients are told in ours how to reach it
    operator = environment

    def __init__(self, endpoints: str) -> None:
        self._endpoints = endpoints
        self._directory = tempfile.TemporaryDirectory(prefix="quorate-remote-")
        self.directory = Path(self._directory.name)
        self.nodes: dict[int, Any] = {}

    def __iter__(self) -> Iterator[Any]:
        return iter(self.nodes.values())

    def __enter__(self) -> "RemoteCluster":
        return self

    def __exit__(self, *_: object) -> None:
        try:
            if self._empty:
                self.ask("del", "--from", "", "--yes")
        finally:
            self.stop()

    _empty = False  # when the test began

    def stop(self) -> None:
        self._directory.cleanup()

    def endpoints(self) -> str:
        return self._endpoints

    def wait_ready(self, _timeout: float) -> None:
        count = json.loads(self.ask("--json", "scan", "--count"))["count"]
        if count:
            raise HarnessError(f"the cluster holds {count} keys, and a test would write among them: take an empty one")
        self._empty = True

    def size(self) -> int:
        """Up to the highest number of a member."""
        return max(json.loads(line)["id"] for line in self.ask("--json", "status").splitlines())

    def ask(self, *words: str) -> str:
        done = subprocess.run([BIN / "quorate", "--endpoints", self._endpoints, "--deadline", f"{TIMEOUT}s", *words],
                              capture_output=True, text=True, check=False)
        if done.returncode not in (0, NOTHING_THERE):
            raise HarnessError(f"{self._endpoints}: {done.stderr.strip() or done.stdout.strip()}")
        return done.stdout


class RemoteSampler:
    """What the nodes say of themselves, for the report."""

    EVERY = 0.5  # seconds
    FIELDS = ("role", "term", "leader", "commit", "applied")

    def __init__(self, cluster: RemoteCluster, recording: Any) -> None:
        self.cluster, self.recording = cluster, recording
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._watch, name="sampler", daemon=True)

    def __enter__(self) -> None:
        self._thread.start()

    def __exit__(self, *_: object) -> None:
        self._stopping.set()
        self._thread.join()

    def _watch(self) -> None:
        while not self._stopping.wait(self.EVERY):
            at = self.recording.now_us()
            done = subprocess.run([BIN / "quorate", "--endpoints", self.cluster.endpoints(), "--json", "status"],
                                  capture_output=True, text=True, check=False)
            for line in done.stdout.splitlines():
                state = json.loads(line)
                if state.get("reachable"):
                    says = {name: state[name] for name in self.FIELDS if name in state}
                    self.recording.emit({"sample": state["id"], "at": at, **says})
