"""Runs the writers, readers and watchers whose observations checker.py judges."""

from collections.abc import Callable

from etcd_client import Message
from harness.etcd.follower import Follower
from harness.etcd.mvcc import checker, model
from harness.etcd.mvcc.compaction import Compaction
from harness.etcd.mvcc.generator import KEYS, PREFIX, Generator, key_of
from harness.etcd.mvcc.streams import WatchStream
from harness.etcd.mvcc.timeline import Timeline, event_of
from harness.etcd.worker import Worker, prefixed
from harness.thread_driver import Json

METHODS = {"range": "Range", "put": "Put", "delete_range": "DeleteRange", "txn": "Txn"}
CALLERS = STREAMS = 3
# The mean pauses between the actions of one client, in seconds.
CALL_PAUSE, STREAM_PAUSE, LEASE_PAUSE, COMPACTION_PAUSE, BURST_PAUSE = 0.12, 0.1, 0.7, 2, 4
# A burst overflows a stream's buffers and the node's window of recent changes, which holds 1 MiB. Each of its transactions puts
# two values, which need fragments together with their previous values.
BURST_WRITES, LARGE_VALUE_BYTES = 5, 270_000
RECENT_CHANGES = 60  # Past reads and compactions choose among these.
LIVE_LEASES = 2


class TimelineWatcher(Follower):
    def __init__(self, worker: Worker, timelines: list[Timeline]) -> None:
        super().__init__(worker, PREFIX)
        self._timelines = timelines

    def list_keys(self) -> int:
        if not (reply := self.worker.call(None, "Range", **prefixed(PREFIX))):
            return 0
        state = {item.key: model.record_of(item) for item in reply.kvs}
        self._timelines.append(Timeline(reply.header.revision, state, self.worker.driver.now_us()))
        return int(reply.header.revision)

    def deliver(self, events: list[Message], through: int) -> None:
        self._timelines[-1].extend([event_of(event) for event in events], through, self.worker.driver.now_us())


class Clients:
    def __init__(self) -> None:
        self._seen = checker.Observations()
        self._compaction = Compaction()
        self._leases: list[int] = []

    def start(self, new_worker: Callable[[str], Worker]) -> None:
        watcher = TimelineWatcher(new_worker("timeline"), self._seen.timelines)
        watcher.worker.driver.spawn(watcher.run)
        for number in range(CALLERS):
            new_worker(f"caller{number}").repeat(self._write_and_read, CALL_PAUSE)
        for number in range(STREAMS):
            new_worker(f"stream{number}").repeat(self._watch, STREAM_PAUSE)
        new_worker("leases").repeat(self._replace_lease, LEASE_PAUSE)
        new_worker("compactions").repeat(self._compact, COMPACTION_PAUSE)
        new_worker("bursts").repeat(self._burst, BURST_PAUSE)

    def rows(self) -> list[Json]:
        return [*checker.check(self._seen), self._compaction.tally.row()]

    def _write_and_read(self, worker: Worker) -> None:
        """The read follows at once, when a follower has often not applied the write yet."""
        timelines = self._seen.timelines
        recent = timelines[-1].state(timelines[-1].last) if timelines else {}
        generator = Generator(worker.chance, recent, self._leases[-LIVE_LEASES:])
        self._write(worker, *generator.write())
        if worker.chance.random() < 0.2:
            self._read(worker, "txn", generator.read_only_txn())
            return
        near_floor = self._compaction.floor - worker.chance.randrange(2)
        revision = worker.chance.choice((0, 0, 0, self._recent_change(worker), near_floor))
        self._read(
            worker, "range", generator.read() | {"revision": revision, "serializable": worker.chance.random() < 0.6}
        )

    def _read(self, worker: Worker, kind: str, request: Json) -> None:
        if reply := worker.call(None, METHODS[kind], **request):
            self._record(worker, kind, request, reply, writes=False)

    def _write(self, worker: Worker, kind: str, request: Json, shortened: Json | None = None) -> bool:
        """The model receives `shortened` in place of a request with large values."""
        if reply := worker.call(None, METHODS[kind], **request):
            self._record(worker, kind, shortened or request, reply, writes=True)
        else:
            self._seen.unacknowledged.append((kind, shortened or request))
        return bool(reply)

    def _record(self, worker: Worker, kind: str, request: Json, reply: Message, writes: bool) -> None:
        revision, result = request.get("revision") or reply.header.revision, model.result_of(kind, reply)
        self._seen.calls.append(checker.Call(worker.driver.now_us(), kind, request, revision, result, writes))

    def _burst(self, worker: Worker) -> None:
        keys = [key_of(number) for number in worker.chance.sample(KEYS, 2)]

        def puts(value: bytes) -> Json:
            return {"success": [{"request_put": {"key": key, "value": value}} for key in keys]}

        for _ in range(BURST_WRITES):
            value = (b"%x" % worker.chance.getrandbits(48)).ljust(LARGE_VALUE_BYTES, b".")
            if not self._write(worker, "txn", puts(value), puts(model.shortened(value))):
                return

    def _watch(self, worker: Worker) -> None:
        WatchStream(worker, self._compaction, self._seen.pages).run()

    def _replace_lease(self, worker: Worker) -> None:
        """Revokes a lease while writers still attach keys to it, or leaves it to expire."""
        if len(self._leases) >= LIVE_LEASES and worker.chance.random() < 0.7:
            lease = self._leases[-LIVE_LEASES]
            if revoked := worker.call(None, "LeaseRevoke", ID=lease):
                self._seen.revoked[lease] = revoked.header.revision
        if granted := worker.call(None, "LeaseGrant", TTL=2):
            self._leases.append(granted.ID)

    def _compact(self, worker: Worker) -> None:
        """The floor lies on a change, whose events a watch from there must still receive."""
        self._compaction.compact(worker, self._recent_change(worker))

    def _recent_change(self, worker: Worker) -> int:
        timelines = self._seen.timelines
        return worker.chance.choice(timelines[-1].revisions[-RECENT_CHANGES:]) if timelines else 0
