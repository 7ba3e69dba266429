"""Runs the writers and the watches that checker.py judges."""

import contextlib
import itertools
import re
import threading
from collections.abc import Callable
from pathlib import Path

from cluster import Node
from harness.etcd.quiet import checker, faults
from harness.etcd.quiet.changes import Change, Changes, Event, KeyRange
from harness.etcd.quiet.watches import Watch, WatchStream
from harness.etcd.worker import Keys, Worker, Workload
from harness.thread_driver import Json

BUSY, FILLER = "busy/", "filler/"
# Each group has two keys, the first of which is also watched alone. A summary shortens keys to 128 bytes.
GROUPS = [f"{checker.QUIET}{letter}/" for letter in "abcdefghijkl"]
FIRST_KEYS = [group + "a" * (150 if number % 4 == 3 else 1) for number, group in enumerate(GROUPS)]
QUIET_KEYS = [*FIRST_KEYS, *(f"{group}b" for group in GROUPS)]
WEIGHTS = 2 * [1 / (1 + number) for number in range(len(GROUPS))]  # The last keys change about once in half a minute.
QUIET_RANGES = [KeyRange(name) for name in (*GROUPS, *FIRST_KEYS)]
# Filler makes the nodes forget their recent changes, which they drop in blocks of 64 KiB. Its many keys make their summaries
# merge neighbours. It soon moves to another folder, because further changes would hide a wrong merge. A summary keeps 511 gaps,
# from the root of the key tree down. The other keys branch by digits, so the gaps between the quiet keys are among those.
FILLER_PUTS, FILLER_BYTES, FILLS_PER_FOLDER, FILLER_FOLDERS, FIRST_FILLS = 64, 400, 4, 100, 8
# The mean pauses between the actions of one client, in seconds.
QUIET_PAUSE, FILLER_PAUSE, RESUME_PAUSE, RECONNECT_PAUSE = 0.4, 0.4, 0.2, 0.3
LASTING_STREAMS = (3, 3, 3, 1, 1)  # the number of watches of each. Those with one use the JSON API
FEW_EVENTS = 40  # Some watches start among this many of the first changes of busy keys, or of the last.
# A node's own changes begin after the index of its last snapshot or recovery. The log only aims the watches.
BOUNDARY = re.compile(rb"(?:installed a snapshot at index | applied_index=)(\d+)")


class QuietWatches(Workload):
    def __init__(self) -> None:
        self._busy_keys = Keys(BUSY, 8, 4)  # Each is written a few times, and is quiet from then on.
        self._fills = itertools.count()
        self._changes: list[Change] = []
        self._events: dict[str, list[Event]] = {name: [] for name in (BUSY, FILLER, checker.QUIET)}  # if acknowledged
        self._watches: list[Watch] = []
        self._lasting: dict[int, list[Watch]] = {}  # the current watches of each lasting stream
        self._concluding = threading.Event()
        self._log_offsets: dict[int, int] = {}  # by node
        self._boundary_events: dict[int, list[Event]] = {}

    def start(self, new_worker: Callable[[str], Worker]) -> None:
        writer = new_worker("quiet")
        self._plan, self._members = writer.driver.plan, writer.members()
        for key in FIRST_KEYS:
            self._note(writer.write(key))
        for _ in range(FIRST_FILLS):
            self._fill(writer)
        writer.repeat(self._change_quiet_key, QUIET_PAUSE)
        new_worker("filler").repeat(self._fill, FILLER_PAUSE)
        new_worker("resumer").repeat(self._resume_from_the_past, RESUME_PAUSE)
        for number in range(len(LASTING_STREAMS)):
            writer.driver.spawn(self._keep_watching, new_worker(f"lasting{number}"), number)

    def step(self, worker: Worker) -> None:
        if worker.chance.random() < 0.5:
            worker.read(self._busy_keys.for_read(worker.chance))
        else:
            self._change(worker, self._busy_keys.for_write(worker.chance))

    def conclude(self, worker: Worker) -> None:
        """A last event shows whether a lasting watch has passed over an earlier one."""
        self._concluding.set()
        first_revision = 0
        for key in FIRST_KEYS:
            worker.insist(lambda: self._note(worker.write(key)))
            first_revision = first_revision or worker.highest_revision
        worker.insist(lambda: all(one.position >= first_revision for each in self._lasting.values() for one in each))

    def rows(self, history: Path) -> list[Json]:
        injected = faults.Faults(faults.read_lines(history), self._members, round(self._plan.recovery * faults.SECOND))
        return checker.check(self._watches, Changes(self._changes), injected)

    def _change(self, worker: Worker, key: str) -> None:
        self._note(worker.delete(key) if worker.chance.random() < 0.25 else worker.write(key))

    def _change_quiet_key(self, worker: Worker) -> None:
        self._change(worker, worker.chance.choices(QUIET_KEYS, WEIGHTS)[0])

    def _note(self, operation: Json) -> bool:
        """Returns whether the write was acknowledged."""
        if operation["type"] != "fail" and operation.get("result") != 0:  # A delete's result is its number of keys.
            event = Event(operation.get("revision", 0), operation["key"], operation["f"] == "delete")
            self._add(Change(event, operation["invoked"], operation.get("returned", 0)))
        return bool(operation["type"] == "ok")

    def _add(self, change: Change) -> None:
        self._changes.append(change)
        if change.event.revision:
            self._events[change.event.key.partition("/")[0] + "/"].append(change.event)

    def _fill(self, worker: Worker) -> None:
        folder = next(self._fills) // FILLS_PER_FOLDER % FILLER_FOLDERS
        keys = [f"{FILLER}{folder}/{number}" for number in worker.chance.sample(range(1000), FILLER_PUTS)]
        puts = [{"request_put": {"key": key, "value": b"." * FILLER_BYTES}} for key in keys]
        invoked, reply = worker.driver.now_us(), worker.call(None, "Txn", success=puts)
        revision = reply.header.revision if reply else 0
        for key in keys:
            self._add(Change(Event(revision, key), invoked, worker.driver.now_us()))

    def _keep_watching(self, worker: Worker, number: int) -> None:
        """Resumes as etcd's clients do. A cancelled watch reads the current revision, and starts again from there."""
        chance, stopping = worker.chance, worker.driver.stopping
        watches = [Watch.starting_after(keys, 0) for keys in chance.sample(QUIET_RANGES, LASTING_STREAMS[number])]
        with contextlib.closing(worker):
            while not stopping.wait(chance.uniform(0, 2 * RECONNECT_PAUSE)):
                if not (reply := worker.call(None, "Range", key=checker.QUIET)):
                    continue
                watches = self._lasting[number] = [
                    Watch.starting_after(
                        one.keys, one.position if one.position and not one.cancelled else reply.header.revision
                    )
                    for one in watches
                ]
                self._watches += watches
                # A request could provoke a reset that discards the last response, so probes wait for the end.
                WatchStream(worker, watches, len(watches) == 1).follow(stopping.is_set, self._concluding.is_set)
                worker.move(disconnect=True)
                if not stopping.is_set() and chance.random() < 0.3:
                    name = chance.choice(watches).keys.name
                    self._change(worker, next(key for key in FIRST_KEYS if key.startswith(name)))

    def _resume_from_the_past(self, worker: Worker) -> None:
        """Stands for clients that have been away since any earlier revision."""
        if not all(self._events.values()):
            return
        choose, busy = worker.chance.choice, self._events[BUSY]
        candidates = *self._events.values(), busy[-FEW_EVENTS:], self._near_boundary(worker.node)
        chosen = [choose(events) for events in candidates if events]
        watches = [Watch.starting_after(KeyRange(event.key), event.revision - 1) for event in chosen]
        for starts in busy[:FEW_EVENTS], self._events[checker.QUIET]:
            watches.append(Watch.starting_after(choose(QUIET_RANGES), choose(starts).revision))
        self._watches += watches
        worker.move(disconnect=not WatchStream(worker, watches).catch_up())

    def _near_boundary(self, node: Node) -> list[Event]:
        with open(node.log_path, "rb") as log:
            log.seek(self._log_offsets.get(node.id, 0))
            if found := BOUNDARY.findall(log.read()):
                index, events = int(found[-1]), itertools.chain(*self._events.values())
                one_each = {event.revision: event for event in events if abs(event.revision - index) <= 1}
                self._boundary_events[node.id] = list(one_each.values())
            self._log_offsets[node.id] = log.tell()
        return self._boundary_events.get(node.id, [])
