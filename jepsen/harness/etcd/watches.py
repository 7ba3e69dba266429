"""Clients change keys while watchers follow them. Each message of a watch stream is one operation of the history."""

import math
from collections.abc import Callable
from pathlib import Path

from etcd_client import Message
from harness.etcd.follower import REQUIRE_LEADER, Follower
from harness.etcd.mvcc.clients import Clients
from harness.etcd.worker import Keys, Worker, Workload, items_of, prefixed
from harness.thread_driver import Json

PREFIX = "w/"
LIFETIMES = (math.inf, math.inf, math.inf, 2, 2)  # of each watcher's streams, in seconds
MAX_REWIND = 200  # revisions


def list_all(worker: Worker) -> int:
    """Returns the revision of the list, or 0."""
    operation = worker.begin("read")
    reply = worker.read_range(operation, True, **prefixed(PREFIX))
    if reply:
        worker.finish(operation, result=items_of(reply))
    return reply.header.revision if reply else 0


class Watcher(Follower):
    def __init__(self, worker: Worker, lifetime: float) -> None:
        super().__init__(worker, PREFIX, lifetime)
        self._listed = self._reached = 0
        self._rewinds = lifetime < math.inf
        self.last_change = 0  # the highest revision of an event
        self.fields: Json = {"port": "etcd"}  # of each operation

    def list_keys(self) -> int:
        self._listed = list_all(self.worker)
        return self._listed

    def start_revision(self) -> int:
        """Sometimes goes back, so that past events are tested too."""
        rewind = self.worker.chance.randrange(MAX_REWIND) if self._rewinds and self.worker.chance.random() < 0.5 else 0
        return max(self._listed, self._reached - rewind) + 1

    def deliver(self, events: list[Message], through: int) -> None:
        changes = [
            [event.kv.mod_revision, event.kv.key.decode(), event.kv.value.decode() if event.type == "PUT" else None]
            for event in events
        ]
        self._reached = max(self._reached, through)
        self.last_change = max([self.last_change, *(event.kv.mod_revision for event in events)])
        function = (
            "follow" if through == self._reached else "watch"
        )  # The liveness check must not take a rewind for a lag.
        self.worker.finish(
            self.worker.begin(function, value=self.position, **self.fields),
            result=changes,
            node=self.worker.node.id,
            certificate={"index": through},
        )


class StayingWatcher(Watcher):
    """It neither requests progress nor leaves a silent stream, because either could hide a stall."""

    def __init__(self, worker: Worker, port: str) -> None:
        super().__init__(worker, math.inf)
        self.fields = {"port": port, "stays": True}

    def _follow(self) -> None:
        self.position = self.start_revision() - 1
        connection = self.worker.caller(as_json=self.fields["port"] == "etcd-json")
        metadata = self.worker.chance.choice((None, REQUIRE_LEADER))
        stream = connection.start("Watch", metadata, create_request=self._create_request())
        while self.position and not self.worker.driver.stopping.is_set():
            if not self._receive(stream):
                connection.probe()


class Watches(Workload):
    def __init__(self) -> None:
        self._keys = Keys(PREFIX, 20, 50)
        self._watchers: list[Watcher] = []
        self._staying: list[StayingWatcher] = []
        self._mvcc = Clients()

    def start(self, new_worker: Callable[[str], Worker]) -> None:
        self._watchers = [
            Watcher(new_worker(f"watcher{number}"), lifetime) for number, lifetime in enumerate(LIFETIMES)
        ]
        self._staying = [StayingWatcher(new_worker(f"staying-{port}"), port) for port in ("etcd", "etcd-json")]
        for watcher in (*self._watchers, *self._staying):
            watcher.worker.driver.spawn(watcher.run)
        self._mvcc.start(new_worker)

    def step(self, worker: Worker) -> None:
        choice = worker.chance.random()
        if choice < 0.5:
            worker.read(self._keys.for_read(worker.chance))
        elif choice < 0.9:
            worker.write(self._keys.for_write(worker.chance))
        else:
            worker.delete(self._keys.for_write(worker.chance))

    def conclude(self, worker: Worker) -> None:
        worker.insist(list_all, worker)
        for watcher in self._watchers:
            watcher.await_position(worker, worker.highest_revision)
        last_change = max(watcher.last_change for watcher in self._watchers)
        for watcher in self._staying:
            watcher.await_position(worker, last_change)

    def rows(self, history: Path) -> list[Json]:
        return self._mvcc.rows()
