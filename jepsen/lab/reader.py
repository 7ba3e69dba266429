"""Reads the counter from one node at every tick, at a fixed set of levels, and keeps the latest results."""

import threading
from typing import Any, Callable, NamedTuple

import wire
from cluster import Node
from lab.clock import Clock

KEY = b"count"
BOUNDS_US = (500_000, 1_000_000, 5_000_000)  # the choices for bounded reads
BOUND_US = 1_000_000  # the initial choice
ERRORS = (OSError, ValueError, wire.NotSent, wire.Lost)

Operation = dict[str, Any]  # as in jepsen/FORMAT.md
Record = Callable[[Operation], Operation]
LEVELS = ("strong", "bounded", "session", "eventual")


class ReadParams(NamedTuple):
    """The parameters that the reads of one tick share."""

    seen: wire.Token | None  # the session token: the newest state that the page has shown
    bound_us: int


def state_of(node: Node) -> str:
    """The state of the node's process ("up", "paused" or "down"), regardless of what the node reports."""
    if not node.running:
        return "down"
    return "paused" if node.paused else "up"


def outcome(reply: wire.Reply) -> Operation:
    """The fields of an operation that come from its reply."""
    if reply.ok:
        seen = reply.certificate
        certificate = {
            "node": seen.node,
            "term": seen.term,
            "index": seen.applied_index,
            "age_us": seen.age_us,
            "basis": seen.basis,
        }
        return {"type": "ok", "certificate": {name: value for name, value in certificate.items() if value is not None}}
    error = {"code": reply.code.name, "have": reply.have, "want": reply.want, "age_us": reply.age_us}
    return {"type": "fail", "error": {name: value for name, value in error.items() if value}}


def freshness_for(level: str, params: ReadParams) -> wire.Freshness:
    """The freshness requirement for `level`. A node that cannot meet it rejects the read instead of waiting."""
    return {
        "strong": wire.bounded(0, on_unmet="refuse"),
        "bounded": wire.bounded(params.bound_us / 1e6, on_unmet="refuse"),
        "session": wire.session(params.seen, "refuse"),
        "eventual": wire.Freshness(on_unmet="refuse"),
    }[level]


def read(
    node: Node, connection: wire.Connection, key: bytes, level: str, params: ReadParams, clock: Clock
) -> tuple[Operation, wire.Reply]:
    request: Operation = {"f": "read", "key": key.decode(), "level": level, "node": node.id, "on_unmet": "refuse"}
    if level == "bounded":
        request["max_age_us"] = params.bound_us
    if level == "session" and params.seen:
        request["min_index"] = params.seen.index
    request["invoked"] = clock.now_us()
    reply = connection.get(key, freshness_for(level, params))
    return request | {"returned": clock.now_us(), **outcome(reply)}, reply


class Reader(threading.Thread):
    """A thread with one connection and one request at a time. Strong reads get their own reader, because a rejection may take a
    second."""

    def __init__(
        self, node: Node, levels: tuple[str, ...], clock: Clock, params: Callable[[], ReadParams], record: Record
    ) -> None:
        super().__init__(name=f"reader-{node.id}-{levels[0]}", daemon=True)
        self.node, self.levels, self.clock, self.params, self.record = node, levels, clock, params, record
        self.reads: dict[str, Operation] = {}  # by level; empty while the node does not answer
        self._process: Any = None  # the node process that returned `reads`
        self.token: wire.Token | None = None  # of the newest state that the node returned
        self._connection: wire.Connection | None = None

    def run(self) -> None:
        for _ in self.clock.ticks(after=0):
            try:
                if state_of(self.node) == "up":
                    self._poll()
                    continue
            except ERRORS:  # the node was killed, or was paused for too long
                self._disconnect()
            self.reads = {}

    def newest(self) -> dict[str, Operation]:
        """The latest reads, unless the node has restarted since."""
        return self.reads if self._process is self.node.process else {}

    def _poll(self) -> None:
        if self._process is not (process := self.node.process):
            self._forget()
            self._process = process
        self._connection = self._connection or wire.Connection(self.node.address)
        params = self.params()
        self.reads = {level: self._read(self._connection, level, params) for level in self.levels}

    def _forget(self) -> None:
        """Drops what an earlier process of the node has said."""
        self.reads = {}

    def _read(self, connection: wire.Connection, level: str, params: ReadParams) -> Operation:
        done, reply = read(self.node, connection, KEY, level, params, self.clock)
        if reply.ok:
            self.token = connection.token(reply)
            done |= {"result": int(reply.value) if reply.found else None, "revision": reply.mod_index}
        return self.record(done)

    def _disconnect(self) -> None:
        if self._connection:
            self._connection.close()
        self._connection = None


class StatusReader(Reader):
    """A reader that also polls the node's /status."""

    status: dict[str, Any] = {}  # as /status has it

    def _poll(self) -> None:
        super()._poll()
        self.status = self.node.status() or {}

    def _forget(self) -> None:
        super()._forget()
        self.status = {}
