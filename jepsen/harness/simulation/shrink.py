"""Reduces a failing test to fewer faults and less time.

The schedule becomes explicit (--faults), so a candidate runs like the original until the first difference. Even a rare race
therefore survives the removal of all that follows it.
"""

import dataclasses
import math
from collections.abc import Callable

from harness import fault_list
from harness.plan import Plan
from harness.simulation.trial import Trial
from nemesis import Event

MAX_ATTEMPTS = 24


class Shrinker:
    def __init__(self, failed: Trial, attempt: Callable[[Plan], Trial]) -> None:
        self._best, self._attempt, self._attempts = failed, attempt, 0
        self._checker = failed.checkers[0]

    def run(self) -> Trial:
        """Returns the smallest test found in which the same checker fails."""
        self._shorten()
        self._remove_faults()
        self._remove_nemeses()
        return self._best

    def _events(self) -> list[Event]:
        return fault_list.parse(self._best.faults, self._best.plan.seed)

    def _fails(self, events: list[Event], **changes: object) -> bool:
        if self._attempts == MAX_ATTEMPTS:
            return False
        self._attempts += 1
        trial = self._attempt(dataclasses.replace(self._best.plan, faults=fault_list.show(events), **changes))
        if trial.code == self._best.code and self._checker in trial.checkers:
            self._best = trial
        return self._best is trial

    def _shorten(self) -> None:
        too_short = 0
        while (seconds := (too_short + math.ceil(self._best.plan.seconds)) // 2) > too_short:
            if not self._fails([event for event in self._events() if event.at < seconds], seconds=seconds):
                too_short = seconds

    def _remove_faults(self) -> None:
        """Removes ever smaller groups, starting with the last faults."""
        size = len(self._events())
        while size:
            for end in range(len(self._events()), 0, -size):
                events = self._events()
                self._fails(events[: max(0, end - size)] + events[end:])
            size = min(size, len(self._events())) // 2

    def _remove_nemeses(self) -> None:
        """A nemesis without a fault may still matter, because it changes how the nodes start."""
        used = list(dict.fromkeys(event.name for event in self._events()))
        if not set(self._best.plan.nemeses) <= set(used):
            self._fails(self._events(), nemeses=used, nemesis_words="")
