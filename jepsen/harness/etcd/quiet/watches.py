"""A stream of watches that never request periodic progress, and what each has received."""

import contextlib
from collections.abc import Callable
from dataclasses import dataclass, field

from etcd_client import GrpcError, Message, Stream
from harness.etcd.quiet.changes import Event, KeyRange
from harness.etcd.worker import Worker, prefixed
from harness.thread_driver import Json

ALL_WATCHES = -1  # the watch ID in the answer to a progress request
POLL = 0.25  # seconds between two looks at the reasons to leave a silent stream


@dataclass
class Watch:
    """One watch on one stream. Times are in microseconds."""

    keys: KeyRange
    after: int  # It starts at the next revision.
    position: int  # The node has claimed that all events up to this revision have been sent.
    node: int = 0
    events: list[Event] = field(default_factory=list)
    created: int | None = None
    cancelled: int | None = None
    compact_revision: int = 0
    cancel_reason: str = ""
    disconnected: int | None = None  # when the node ended its stream

    @classmethod
    def starting_after(cls, keys: KeyRange, revision: int) -> "Watch":
        return cls(keys, revision, revision)


class WatchStream:
    """Uses the worker's node. The JSON API takes only one watch, and no progress request."""

    def __init__(self, worker: Worker, watches: list[Watch], as_json: bool = False) -> None:
        self._worker, self._as_json = worker, as_json
        self._open = dict(enumerate(watches, 1))
        for watch in watches:
            watch.node = worker.node.id

    def follow(self, should_leave: Callable[[], bool], should_probe: Callable[[], bool]) -> None:
        """Receives until the stream ends, or a watch is cancelled."""
        count = len(self._open)
        try:
            connection = self._worker.caller(self._as_json)
            first, *others = self._requests()
            stream = connection.start("Watch", create_request=first) if self._as_json else self._start(first, *others)
            while len(self._open) == count and not should_leave():
                try:
                    self._take(stream.receive(POLL))
                except TimeoutError:
                    if should_probe():
                        connection.probe()
        except (GrpcError, EOFError, OSError):
            for watch in self._open.values():
                watch.disconnected = self._worker.driver.now_us()

    def catch_up(self) -> bool:
        """Receives until each watch is up to date or cancelled. Returns False if the stream fails first."""
        with contextlib.suppress(GrpcError, EOFError, OSError):
            stream = self._start(*self._requests())
            stream.send(progress_request={})
            while self._open and self._take(stream.receive()) != ALL_WATCHES:
                pass
            stream.cancel()
            return True
        return False

    def _requests(self) -> list[Json]:
        return [
            (prefixed(watch.keys.name) if watch.keys.is_prefix else {"key": watch.keys.name})
            | {"watch_id": number, "start_revision": watch.after + 1, "prev_kv": self._worker.chance.random() < 0.3}
            for number, watch in self._open.items()
        ]

    def _start(self, *requests: Json) -> Stream:
        stream = self._worker.connection().stream("Watch")
        for request in requests:
            stream.send(create_request=request)
        return stream

    def _take(self, message: Message) -> int:
        """Returns the watch ID of the message."""
        now, number = self._worker.driver.now_us(), int(message.watch_id)
        if message.canceled:  # The rejection of a creation has no ID, and creations are answered in order.
            waiting = (one for one, watch in self._open.items() if watch.created is None)
            watch = self._open.pop(next(waiting) if message.created else number)
            watch.cancelled = now
            watch.compact_revision, watch.cancel_reason = message.compact_revision, message.cancel_reason
        elif message.created:
            self._open[number].created = now
        else:
            for watch in self._open.values() if number == ALL_WATCHES else [self._open[number]]:
                watch.events += [
                    Event(event.kv.mod_revision, event.kv.key.decode(), event.type == "DELETE")
                    for event in message.events
                ]
                watch.position = max(watch.position, message.header.revision)
        return number
