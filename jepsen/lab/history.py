"""The session's history in the format of jepsen/FORMAT.md. It keeps about ten minutes of writes and up to three of reads."""

import contextlib
import itertools
import json
import math
import threading
import time
from collections import deque
from typing import Any, Collection, Iterable, Iterator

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
        self.last_dropped = 0  # the highest number of an operation that is no longer kept
        self._complete_since = 0  # the time after which no operation or event was dropped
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
            kept = self._reads if operation["f"] == "read" else self._writes
            if len(kept) == kept.maxlen:
                self.last_dropped = max(self.last_dropped, kept[0]["op"])
                self._complete_since = max(self._complete_since, kept[0]["invoked"])
            kept.append(operation)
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
            if "sample" not in line and len(self._events) == EVENTS:
                self._complete_since = max(self._complete_since, self._events[0].get("until", self._events[0]["at"]))
            (self._samples if "sample" in line else self._events).append(line)

    def operations(self, after: int = 0, also: Iterable[Operation] = ()) -> dict[int, Operation]:
        """Returns all writes, the reads with a number above `after`, and the earlier operations in `also`, by number. The newest
        reads come first, because a checker lists only the first violations."""
        with self._lock:
            reads = list(itertools.takewhile(lambda read: read["op"] > after, reversed(self._reads)))
            operations = {one["op"]: one for one in (*self._writes, *self._in_flight, *reads)}
            first = min((write["revision"] for write in self._writes if write["type"] == "ok"), default=math.inf)
        for one in also:
            operations.setdefault(one["op"], one)
        return operations | {one["op"]: one for one in bridge_gaps(operations.values(), first)}

    def caveats(self) -> list[str]:
        """What a report of this history no longer covers, as clauses that follow its verdict."""
        with self._lock:
            seconds = math.ceil(self._complete_since / 1e6)
        if not seconds:
            return []
        return [
            f"it is complete only after {seconds} s: of the time before, this report has the violations that the lab "
            "found while it ran, and only some operations and faults"
        ]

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
            "partial": bool(self._complete_since),
        }
        return "".join(json.dumps(line, separators=(",", ":")) + "\n" for line in (header, *lines))


def bridge_gaps(operations: Collection[Operation], first: float) -> Iterator[Operation]:
    """Yields the operations that must change for the counter model, if the writes before the revision `first` are incomplete.

    Each successful write up to that revision also stands for the missing ones before it. A read of an earlier write loses its
    revision, so that its freshness is checked and its value is not."""
    writes = [one for one in operations if one["f"] != "read" and one["type"] == "ok" and one["revision"] <= first]
    total = 0
    for write in sorted(writes, key=lambda one: one["revision"]):
        yield write | {"value": write["result"] - total}
        total = write["result"]
    for one in operations:
        if one["f"] == "read" and 0 < one.get("revision", 0) < first:
            yield {name: value for name, value in one.items() if name != "revision"}
