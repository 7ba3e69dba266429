"""What the harness adds to the history beside the clients' operations: faults, links, and what the nodes say of themselves."""

import contextlib
import json
import os
import threading
import time
from pathlib import Path
from typing import Any

from perf.witness import DiskLateness, Lateness


def read_lines(path: Path) -> list[dict[str, Any]]:
    with open(path, encoding="utf-8") as lines:
        return [json.loads(line) for line in lines]


class Recording:
    """Appends lines to history.jsonl, whole ones at once, as quorate-workload does to the same file. Thread-safe. A disk that takes no
    more must not keep faults from being undone: that is in `error`."""

    def __init__(self, path):
        self.path = path
        self.error = None
        self.origin_us = time.monotonic_ns() // 1000
        self._file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o644)

    def now_us(self):
        return time.monotonic_ns() // 1000 - self.origin_us

    def emit(self, line):
        try:
            os.write(self._file, json.dumps(line, separators=(",", ":")).encode() + b"\n")
        except OSError as error:
            self.error = error.strerror

    def close(self):
        os.close(self._file)


class Stalls(contextlib.ExitStack):
    """When this machine or its disk stood still: nobody's fault, but felt by all nodes and clients like one."""

    LEAST = 0.5  # seconds

    def __init__(self, directory):
        super().__init__()
        self.watches = {"woke a sleeping process": Lateness(), "completed a disk write": DiskLateness(directory)}

    def __enter__(self):
        for watch in self.watches.values():
            self.enter_context(watch)
        return self

    def faults(self, origin_us):
        """What to say of each in the history."""
        for what, watch in self.watches.items():
            for when, late in watch.late:
                if late >= self.LEAST:
                    began = max(0, round((when - late) * 1e6) - origin_us)
                    yield {"at": began, "until": round(when * 1e6) - origin_us, "detail": f"the machine {what} {late:.1f} s late"}


class Sampler:
    """Asks every node how it is, several times a second, each from a thread of its own: one that hangs holds up no other.
    It also records each stop at once, because a restart can fit between two samples."""

    EVERY = 0.1  # seconds
    FIELDS = ("role", "term", "leader", "commit", "applied", "age_us")

    def __init__(self, cluster, recording):
        self.nodes, self.recording = list(cluster.all_nodes), recording
        self._answered = {node.id: node.process for node in self.nodes}  # the latest process that is known to have started
        self._terminated = {}  # the latest process that got SIGTERM
        self._stopping = threading.Event()
        self._threads = [threading.Thread(target=self._watch, args=(node,), name=f"sampler-{node.id}", daemon=True)
                         for node in self.nodes]

    def __enter__(self):
        for node, thread in zip(self.nodes, self._threads):
            node.on_stop = self._record_stop
            thread.start()
        return self

    def __exit__(self, *_):
        self._stopping.set()
        for node, thread in zip(self.nodes, self._threads):
            node.on_stop = None
            thread.join()

    def sample_once(self):
        """Needs no threads."""
        for node in self.nodes:
            with node.poller() as poller:
                self._sample(node, poller)

    def _watch(self, node):
        with node.poller() as poller:
            while not self._stopping.wait(self.EVERY):
                self._sample(node, poller)

    def _record_stop(self, node, role):
        if role == "stopping":
            self._terminated[node.id] = node.process
        self.recording.emit({"sample": node.id, "at": self.recording.now_us(), "role": role})

    def _sample(self, node, poller):
        at, process, status = self.recording.now_us(), node.process, None
        if not self._stopped(node):
            with contextlib.suppress(OSError, ValueError):  # it ended, or was stopped, half-way through its answer
                status = poller.status()
        if status:
            self._answered[node.id] = process
            state = {name: status[name] for name in self.FIELDS if status.get(name) is not None}
        else:  # A new process is down until its first answer.
            state = {"role": self._stopped(node) or ("unreachable" if node.process is self._answered[node.id] else "down")}
        self.recording.emit({"sample": node.id, "at": at, **state})

    def _stopped(self, node):
        """The state of a node that is not asked, or None."""
        if not node.running:
            return "down"
        return "paused" if node.paused else "stopping" if node.process is self._terminated.get(node.id) else None
