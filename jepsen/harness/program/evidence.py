"""Whether the program's calls met the faults. Without that, its success says nothing about them."""

from dataclasses import dataclass
from typing import Any

import nemesis

STARTUP_US = 2_000_000  # A program cannot be expected to call before a fault that begins this soon after its start.
NEAR_US = 1_000_000  # A call this close to a fault has met it.
NO_CALLS = (
    "but no call of it reached the test's cluster. "
    "It must take its addresses from QUORATE_ENDPOINTS, QUORATE_HTTP_ENDPOINTS or ETCDCTL_ENDPOINTS"
)


@dataclass(frozen=True)
class Evidence:
    started_us: int
    periods: list[tuple[int, int]]  # of calls and watches, in order
    faults: list[dict[str, Any]]  # the history's lines of those that were injected

    def lack(self) -> str:
        """Returns what is missing for a verdict, as a clause, or an empty string."""
        if not self.periods:
            return NO_CALLS
        if not self.faults or any(map(self._surrounds, self.faults)):
            return ""
        if self.periods[-1][1] < min(fault["at"] for fault in self.faults):
            return "and made its last call before the first fault. Let it repeat its work until SIGTERM"
        return "but did not call the cluster both before and after any fault. Let it repeat its work until SIGTERM"

    def faults_met(self) -> int:
        return sum(
            any(first - NEAR_US <= fault["until"] and fault["at"] <= last + NEAR_US for first, last in self.periods)
            for fault in self.faults
        )

    def _surrounds(self, fault: dict[str, Any]) -> bool:
        first, last = self.periods[0][0], self.periods[-1][1]
        kind = nemesis.REGISTRY.get(fault["fault"], nemesis.Nemesis)
        if kind.always and not kind.recurs:  # It has no before and after.
            return bool(first <= fault["until"] and fault["at"] <= last)
        return bool(first <= max(fault["at"], self.started_us + STARTUP_US) and first < fault["until"] <= last)
