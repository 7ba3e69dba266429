"""The session's history in the format of jepsen/FORMAT.md. It keeps about ten minutes of writes and three minutes of reads."""

import contextlib
import itertools
import json
import threading
import time
from collections import deque
from typing import Any, Iterable, Iterator

from lab.reader import Operation

WRITES, READS, SAMPLES, EVENTS = 2_000, 20_000, 5_000, 1_000
FIRST_WRITER = 100  # the first client id of writers

Line = dict[str, Any]


class History:
    """A bounded record of operations, samples and events. Thread-safe."""

    def __init__(self, nodes: int, bug: str) -> None:
        self.bug = self._last_bug = bug  # the current and the most recent injected bug, "" for none
        self._nodes, self._started = nodes, time.time_ns() // 1000
        self._lock = threading.Lock()
        self._last = 0
        self._in_flight: list[Operation] = []  # writes whose outcome is not known yet
        self._numbers = itertools.count(FIRST_WRITER)
        self._writers: dict[int, int] = {}  # client id -> the end of its last write
        self._writes: deque[Operation] = deque(maxlen=WRITES)
        self._reads: deque[Operation] = deque(maxlen=READS)
        self._samples: deque[Line] = deque(maxlen=SAMPLES)
        self._events: deque[Line] = deque(maxlen=EVENTS)

    def add(self, operation: Operation) -> Operation:
        """Assigns an operation number and a client id, and returns the operation."""
        with self._lock:
            self._last += 1
            operation |= {"op": self._last, "client": self._client(operation)}
            (self._reads if operation["f"] == "read" else self._writes).append(operation)
        return operation

    @contextlib.contextmanager
    def writing(self, request: Operation) -> Iterator[None]:
        """Lists a write with an unknown outcome, under its own number, while it is in flight. Otherwise a concurrent read would
        appear to return a value that was never written."""
        with self._lock:
            self._last += 1
            begun = request | {"type": "info", "op": self._last, "client": next(self._numbers)}
            self._in_flight.append(begun)
        try:
            yield
        finally:
            with self._lock:
                self._in_flight.remove(begun)

    def set_bug(self, bug: str) -> None:
        """Records that the nodes run with another injected bug from now on."""
        self.bug, self._last_bug = bug, bug or self._last_bug

    def _client(self, operation: Operation) -> int:
        """Each node has two reading clients: one for strong reads and one for the other levels. A write takes any idle writing
        client. A client whose write has an unknown outcome is never reused."""
        if operation["f"] == "read":
            return 2 * int(operation["node"]) + (operation["level"] == "strong")
        free = (client for client, until in self._writers.items() if until < operation["invoked"])
        client = next(free, None) or next(self._numbers)
        self._writers.pop(client, None)
        if operation["type"] != "info":
            self._writers[client] = operation.get("returned", operation["invoked"])
        return client

    def add_event(self, line: Line) -> None:
        """Adds a node sample, a change of links or a fault. A fault is added again when it ends."""
        with self._lock:
            (self._samples if "sample" in line else self._events).append(line)

    def operations(self, after: int = 0) -> list[Operation]:
        """Returns all writes, and the reads with a number above `after`."""
        with self._lock:
            reads = itertools.takewhile(lambda read: read["op"] > after, reversed(self._reads))
            return rebase_counter([*self._writes, *self._in_flight], list(reads))

    def events_and_samples(self) -> list[Line]:
        """Returns everything from add_event(), with only the latest record of each fault."""
        with self._lock:
            events = {line.get("id", -line["at"]): line for line in self._events}
            return [*events.values(), *self._samples]

    def text(self, lines: Iterable[Line]) -> str:
        """Returns a history file with a header and `lines`."""
        header = {
            "format": "quorate-history-1",
            "workload": "counter",
            "nodes": self._nodes,
            "backend": "proxy",
            "started_unix_us": self._started,
            "args": ["lab"],
            "read": "strong,bounded,session,eventual",
            "control": self._last_bug,
            "recovery_us": 10_000_000,
        }
        return "".join(json.dumps(line, separators=(",", ":")) + "\n" for line in (header, *lines))


def rebase_counter(writes: list[Operation], reads: list[Operation]) -> list[Operation]:
    """Makes a truncated history valid for the counter model, which starts at zero. The first successful write stands for all
    earlier ones, and reads of earlier revisions are dropped."""
    done = next((i for i, write in enumerate(writes) if write["type"] == "ok"), None)
    if done is None:
        return []
    first = writes[done] | {"value": writes[done]["result"]}
    retained = [read for read in reads if read.get("revision", first["revision"]) >= first["revision"]]
    return [first, *writes[done + 1 :], *retained]
