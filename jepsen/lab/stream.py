"""The most recent events, numbered, for any number of subscribers. Each subscriber resumes after the last event that it
received."""

import itertools
import json
import threading
from collections import deque
from typing import Any, Iterable, NamedTuple

KEPT = {"frame": 3_000, "judged": 1}  # five minutes of frames, as many as the page keeps
OTHERS = 500  # events kept of each other kind, which are rare but may describe a long fault


class Event(NamedTuple):
    number: int
    kind: str
    text: str  # JSON, one line


def as_lines(events: Iterable[Event]) -> str:
    return "".join(f"{event.number} {event.kind} {event.text}\n" for event in events)


class Stream:
    """Keeps a bounded number of events of each kind. Thread-safe."""

    def __init__(self) -> None:
        self._events: dict[str, deque[Event]] = {}
        self._changed = threading.Condition()
        self._last = 0
        self._closed = False

    def publish(self, kind: str, content: dict[str, Any]) -> int:
        """Returns the event's number."""
        text = json.dumps(content, separators=(",", ":"))
        with self._changed:
            self._last += 1
            kept = self._events.setdefault(kind, deque(maxlen=KEPT.get(kind, OTHERS)))
            kept.append(Event(self._last, kind, text))
            self._changed.notify_all()
            return self._last

    def after(self, number: int) -> list[Event]:
        """Waits for events after `number`. Returns an empty list once the stream is closed."""
        with self._changed:
            self._changed.wait_for(lambda: self._closed or self._last > number)
            return [] if self._closed else self._kept(number)

    def all(self) -> list[Event]:
        with self._changed:
            return self._kept(0)

    def _kept(self, number: int) -> list[Event]:
        def newer(events: Iterable[Event]) -> list[Event]:
            return list(itertools.takewhile(lambda event: event.number > number, events))

        return sorted(itertools.chain.from_iterable(newer(reversed(events)) for events in self._events.values()))

    def close(self) -> None:
        with self._changed:
            self._closed = True
            self._changed.notify_all()
