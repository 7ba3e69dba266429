"""Checks the consistency guarantees while the lab runs: quorate-check examines the new operations every second."""

import json
import subprocess
import threading
from collections import Counter
from typing import Iterable

from lab.clock import Clock
from lab.history import History
from lab.reader import Operation
from lab.stream import Stream
from lab.violations import Counts, Json, Violations, counts_of, kind_of
from processes import BIN, DIE_WITH_PARENT, spawn

# The checkers that count, the simplest first. A few seconds of history cannot show whether a rejection was justified.
GUARANTEES = ("strong", "bounded", "session", "eventual", "exactly-once", "certificates")
LIMIT = 10  # seconds for one check, which usually takes about 0.1 s
SESSION_LIMIT = 60  # seconds for the whole history, during which no fault can be injected or healed
MISSED = "the history dropped operations before they were checked"


def check(history: str, limit: float = LIMIT) -> Json:
    """Runs quorate-check on a history and returns its results.json. Raises ValueError if it fails or times out."""
    command = [*DIE_WITH_PARENT, BIN / "quorate-check", "--json", "/dev/stdin"]
    with spawn(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as checking:
        try:
            output, errors = checking.communicate(history, limit)
        except subprocess.TimeoutExpired:
            checking.kill()
            raise ValueError(f"quorate-check did not answer within {limit} s") from None
    if not output:
        raise ValueError(errors.strip() or f"quorate-check exited with {checking.returncode}")
    results: Json = json.loads(output)
    return results


class LiveChecker(threading.Thread):
    """The thread that checks the history and publishes "violation" and "judged" events."""

    def __init__(self, history: History, stream: Stream, clock: Clock) -> None:
        super().__init__(name="judge", daemon=True)
        self.history, self.stream, self.clock = history, stream, clock
        self._lock = threading.Lock()  # guards the fields below
        self._checked_through = self._previous_through = 0  # the last operation of the last two checks
        self._furthest: dict[int, Operation] = {}  # each node's read with the highest index, however long ago
        self._checked = 0
        self._missed = False  # whether the history dropped operations before they were checked
        self._violations = Violations()

    def run(self) -> None:
        for _ in self.clock.ticks(after=0.07, every=10):
            with self._lock:
                try:
                    self._check_new_operations()
                    self._publish_status()
                except (OSError, ValueError) as error:  # the next check covers these operations too
                    self._publish_status(unjudged=str(error))

    def check_session(self) -> tuple[str, Json]:
        """Runs all checkers on the history. Returns its text, and results that include every violation of the session.
        Thread-safe."""
        with self._lock:
            self._check_new_operations()
            operations = self.history.operations(also=self._violations.operations())
            end = {"end": self.clock.now_us()}
            text = self.history.text([*operations.values(), *self.history.events_and_samples(), end])
            results = self._violations.merge(check(text, SESSION_LIMIT), operations)
            self._publish_status()
            if self._missed:
                results["checkers"].append({"name": "live check", "valid": "unknown", "detail": MISSED})
                results["valid"] = results["valid"] and "unknown"
        return text, results

    def _check_new_operations(self) -> None:
        """Includes some earlier reads, so that a node that goes back in time is detected."""
        operations = self.history.operations(self._previous_through, also=self._furthest.values())
        self._missed |= self.history.last_dropped > self._checked_through
        new = {number: operation for number, operation in operations.items() if number > self._checked_through}
        if not new:
            return
        results = self._check(operations.values())
        found = [one for one in results["violations"] if one["checker"] in GUARANTEES and new.keys() & one["ops"]]
        if any(checker in GUARANTEES for checker, _ in counts_of(results)):
            self._violations.counts += Counter(map(kind_of, found)) | self._count_by_new_reads(results, operations)
        if found:  # one violation per second is enough to show
            worst = min(found, key=lambda one: (GUARANTEES.index(one["checker"]), one["at"]))
            self.stream.publish("violation", self._violations.keep(worst, operations))
            self._violations.keep_new_kinds(found, operations)
        self._checked += len(new)
        self._previous_through, self._checked_through = self._checked_through, max(new)
        served = [one for one in operations.values() if one["f"] == "read" and one["type"] == "ok"]
        self._furthest = {one["node"]: one for one in sorted(served, key=lambda one: one["certificate"]["index"])}

    def _count_by_new_reads(self, results: Json, operations: dict[int, Operation]) -> Counts:
        """A checker lists only its first violations, so the exact number is the difference to a check without the new reads."""
        older = self._check(
            one for one in operations.values() if one["op"] <= self._checked_through or one["f"] != "read"
        )
        added = counts_of(results) - counts_of(older)
        return Counter({kind: count for kind, count in added.items() if kind[0] in GUARANTEES})

    def _check(self, operations: Iterable[Operation]) -> Json:
        return check(self.history.text(operations))

    def _publish_status(self, **more: str) -> None:
        status = {"at": self.clock.now_us(), "checked": self._checked, "false": self._violations.counts.total()}
        self.stream.publish("judged", status | ({"unjudged": MISSED} if self._missed else {}) | more)
