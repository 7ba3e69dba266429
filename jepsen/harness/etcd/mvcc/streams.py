"""A stream whose watches come and go, start at past, compacted and future revisions, and are read with long pauses."""

import collections
import contextlib
import itertools
import time
from dataclasses import dataclass, field

from etcd_client import GrpcError, Message, Stream
from harness.etcd.mvcc.checker import Page
from harness.etcd.mvcc.compaction import Compaction
from harness.etcd.mvcc.generator import Generator
from harness.etcd.mvcc.timeline import Event, event_of
from harness.etcd.worker import Worker
from harness.thread_driver import Json

ALL_WATCHES = -1  # the watch ID in the answer to a progress request
MAX_WATCHES = 3
MAX_LIFETIME = 14  # seconds, so that most streams receive the periodic progress notification after 5 s
REQUEST_INTERVAL = 0.25  # seconds
MAX_STALL = 2  # seconds
LARGE_BYTES = 100_000  # A reader stalls after such a value, because more of them follow.
MAX_REWIND, MAX_LEAD = 200, 60  # revisions


@dataclass
class Watch:
    request: Json
    position: int  # All events up to this revision have arrived.
    earliest_progress: int  # A client that resumed below this revision would receive events twice, or before its start.
    fragments: list[Event] = field(default_factory=list)


class WatchStream:
    def __init__(self, worker: Worker, compaction: Compaction, pages: list[Page]) -> None:
        self._worker, self._compaction, self._pages = worker, compaction, pages
        self._node = worker.node
        self._ids = itertools.count(1)
        self._watches: dict[int, Watch] = {}
        # Each request is kept with the highest revision that had been reported when it was sent.
        self._creations: dict[int, tuple[Json, int]] = {}
        self._progress_requests: collections.deque[int] = collections.deque()

    def run(self) -> None:
        chance = self._worker.chance
        end = time.monotonic() + chance.uniform(1, MAX_LIFETIME)
        window = chance.choice((1 << 16, 1 << 20))
        with contextlib.suppress(GrpcError, EOFError, OSError), contextlib.closing(
            self._worker.connect(window)
        ) as connection:
            stream = connection.stream("Watch", chance.choice((None, {"hasleader": "true"})))
            while time.monotonic() < end and not self._worker.driver.stopping.is_set():
                stream.send(**self.next_request())
                self._read(stream)
        self._worker.move()

    def next_request(self) -> Json:
        chance, reported = self._worker.chance, self._worker.reported.highest()
        if len(self._watches) + len(self._creations) < MAX_WATCHES:
            start = chance.choice(
                (
                    0,
                    reported + chance.randint(0, 1),
                    max(1, reported - chance.randrange(MAX_REWIND)),
                    reported + chance.randrange(MAX_LEAD),
                    self._compaction.floor,
                    self._compaction.floor + chance.choice((-1, 1)),
                )
            )
            request = Generator(chance, {}).watch() | {"watch_id": next(self._ids), "start_revision": start}
            self._creations[request["watch_id"]] = request, reported
            return {"create_request": request}
        if self._watches and chance.random() < 0.4:
            return {"cancel_request": {"watch_id": chance.choice(list(self._watches))}}
        self._progress_requests.append(reported)
        return {"progress_request": {}}

    def _read(self, stream: Stream) -> None:
        """Often returns at once, so that the next request arrives while a new watch catches up."""
        chance = self._worker.chance
        until = time.monotonic() + chance.choice((0, REQUEST_INTERVAL, REQUEST_INTERVAL))
        with contextlib.suppress(TimeoutError):
            while (left := until - time.monotonic()) > 0:
                message = stream.receive(left)
                self.handle(message)
                large = any(len(event.kv.value) > LARGE_BYTES for event in message.events)
                if chance.random() < (0.25 if large else 0.002):
                    self._worker.driver.stopping.wait(chance.uniform(0, MAX_STALL))

    def handle(self, message: Message) -> None:
        revision = message.header.revision
        self._worker.reported.record(self._node.id, revision)
        if message.canceled:
            self._watches.pop(message.watch_id, None)
            self._compaction.check_floor(self._worker, message.compact_revision, "a watch was cancelled as compacted")
        elif message.created:
            request, reported = self._creations.pop(message.watch_id)
            self._check_order("the creation of a watch", revision, reported)
            position = request["start_revision"] - 1 if request["start_revision"] else revision
            self._watches[message.watch_id] = Watch(request, position, position)
        elif message.watch_id == ALL_WATCHES:
            # Some requests get no answer, so the oldest one gives the bound.
            self._check_order("a progress request", revision, self._progress_requests.popleft())
            for watch in self._watches.values():
                self._advance(watch, revision, [])
        elif message.watch_id in self._watches:
            self._receive_events(self._watches[message.watch_id], message)
        else:
            self._worker.reported.tally.add(
                self._worker.driver.now_us(),
                f"node {self._node.id} sent revision {revision} to a watch that was not open",
            )

    def _receive_events(self, watch: Watch, message: Message) -> None:
        watch.fragments += map(event_of, message.events)
        if message.fragment:
            return
        events, watch.fragments = watch.fragments, []
        self._advance(watch, message.header.revision, events)
        incomplete = [event.revision for event in events if event.record.version != 1 and not event.previous]
        if incomplete and watch.request.get("prev_kv"):
            self._compaction.check_floor(self._worker, max(incomplete), "an event lacked its prev_kv")

    def _advance(self, watch: Watch, through: int, events: list[Event]) -> None:
        if through < watch.earliest_progress:
            self._worker.reported.tally.add(
                self._worker.driver.now_us(),
                f"node {self._node.id} reported revision {through} "
                f"to a watch that was already past {watch.earliest_progress}",
            )
        self._pages.append(Page(self._worker.driver.now_us(), watch.request, watch.position, through, events))
        watch.position = max(watch.position, through)
        if events:
            watch.earliest_progress = events[-1].revision

    def _check_order(self, subject: str, revision: int, required: int) -> None:
        self._worker.reported.check(
            self._worker.driver.now_us(), f"{subject} at node {self._node.id}", revision, required
        )
