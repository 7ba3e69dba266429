"""Checks the consistency guarantees while the lab runs: quorate-check examines the new operations every second."""

import json
import subprocess
import threading
from typing import Any

from lab.clock import Clock
from lab.history import History
from lab.stream import Stream
from processes import BIN, DIE_WITH_PARENT, spawn

# The checkers that count, the simplest first. A few seconds of history cannot show whether a rejection was justified.
GUARANTEES = ("strong", "bounded", "session", "eventual", "exactly-once", "certificates")
LIMIT = 10  # seconds for one check, which usually takes about 0.1 s


def check(history: str) -> dict[str, Any]:
    """Runs quorate-check on a history and returns its results.json. Raises ValueError if it fails or times out."""
    command = [*DIE_WITH_PARENT, BIN / "quorate-check", "--json", "/dev/stdin"]
    with spawn(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as checking:
        try:
            output, errors = checking.communicate(history, LIMIT)
        except subprocess.TimeoutExpired:
            checking.kill()
            raise ValueError(f"quorate-check did not answer within {LIMIT} s") from None
    if not output:
        raise ValueError(errors.strip() or f"quorate-check exited with {checking.returncode}")
    results: dict[str, Any] = json.loads(output)
    return results


class LiveChecker(threading.Thread):
    """The thread that checks the history and publishes "violation" and "judged" events."""

    def __init__(self, history: History, stream: Stream, clock: Clock) -> None:
        super().__init__(name="judge", daemon=True)
        self.history, self.stream, self.clock = history, stream, clock
        self._checked_through = self._previous_through = 0  # the last operation of the last two checks
        self._checked = self._violations = 0

    def run(self) -> None:
        for _ in self.clock.ticks(after=0.07, every=10):
            try:
                self._check_new_operations()
            except (OSError, ValueError) as error:  # the next check covers these operations too
                self._publish_status(unjudged=str(error))

    def _check_new_operations(self) -> None:
        """Includes the reads of the previous check, so that a node that goes back in time is detected."""
        operations = {operation["op"]: operation for operation in self.history.operations(self._previous_through)}
        if not operations:
            return
        violations = [
            violation
            for violation in check(self.history.text(operations.values()))["violations"]
            if violation["checker"] in GUARANTEES and violation["ops"][0] > self._checked_through
        ]
        self._checked += sum(number > self._checked_through for number in operations)
        self._violations += len({violation["ops"][0] for violation in violations})
        self._previous_through, self._checked_through = self._checked_through, max(operations)
        if violations:  # one violation per second is enough to show
            worst = min(violations, key=lambda one: (GUARANTEES.index(one["checker"]), one["at"]))
            self.stream.publish("violation", worst | {"ops": [operations[number] for number in worst["ops"]]})
        self._publish_status()

    def _publish_status(self, **more: str) -> None:
        self.stream.publish(
            "judged", {"at": self.clock.now_us(), "checked": self._checked, "false": self._violations, **more}
        )
