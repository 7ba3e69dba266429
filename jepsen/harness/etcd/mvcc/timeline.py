"""The state of the keys at each revision, from a list and the watch events after it."""

import bisect
from collections.abc import Iterator
from typing import NamedTuple

from etcd_client import Message
from harness.etcd.mvcc.model import Record, State, record_of


class Event(NamedTuple):
    type: str
    record: Record
    previous: Record | None = None

    @property
    def revision(self) -> int:
        return self.record.mod_revision


def event_of(event: Message) -> Event:
    return Event(event.type, record_of(event.kv), record_of(event.prev_kv) if event.prev_kv else None)


class Timeline:
    """Has no gaps. A watch that was compacted starts another timeline."""

    def __init__(self, revision: int, state: State, at_us: int) -> None:
        self.first = self.last = revision
        self.revisions, self._states = [revision], [state]
        self.seen_us = {revision: at_us}

    def extend(self, events: list[Event], through: int, at_us: int) -> None:
        for event in events:
            if event.revision > self.revisions[-1]:
                self._states.append(dict(self._states[-1]))
                self.revisions.append(event.revision)
                self.seen_us[event.revision] = at_us
            if event.type == "PUT":
                self._states[-1][event.record.key] = event.record
            else:
                self._states[-1].pop(event.record.key, None)
        self.last = max(self.last, through)

    def covers(self, first: int, last: int) -> bool:
        return self.first <= first and last <= self.last

    def state(self, revision: int) -> State:
        return self._states[bisect.bisect_right(self.revisions, revision) - 1]

    def events(self, after: int, through: int) -> Iterator[Event]:
        """In the order of revisions, and then of keys."""
        for number in range(bisect.bisect_right(self.revisions, after), bisect.bisect_right(self.revisions, through)):
            old, new = self._states[number - 1], self._states[number]
            for key in sorted(old | new):
                if key not in new:
                    yield Event("DELETE", Record(key, mod_revision=self.revisions[number]), old[key])
                elif new[key] != old.get(key):
                    yield Event("PUT", new[key], old.get(key))
