"""Collects the results of a check that the clients make themselves."""

import threading

from harness import outcome
from harness.thread_driver import Json


class Tally:
    """Thread-safe. `success` describes the checked items, and follows their number in a valid row."""

    def __init__(self, name: str, success: str) -> None:
        self._name, self._success = name, success
        self._lock = threading.Lock()
        self._checked = 0
        self._violations: list[tuple[Json, str]] = []

    def add(self, at_us: int, violation: str | None) -> None:
        with self._lock:
            self._checked += 1
            if violation:
                self._violations.append(({"at": at_us}, violation))

    def row(self) -> Json:
        """A short test may never reach the check. Its property is then not checked, and the verdict is unaffected."""
        if not self._checked:
            return dict(outcome.row(self._name, True, "nothing was checked", 0))
        return dict(outcome.counted_row(self._name, self._violations, self._checked, self._success))
