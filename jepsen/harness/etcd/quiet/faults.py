"""What the injected faults excuse. All times are in microseconds."""

import json
from collections.abc import Collection, Iterable
from pathlib import Path

from harness.thread_driver import Json
from nemesis import REGISTRY

SECOND = 1_000_000
# Any fault that is not named here may make each member install a snapshot, or delay its answers.
KILLS = ("kill-one", "kill-leader", "kill-minority", "kill-all", "kill-staggered", "kill-returning")
RESTART = "rolling-restart"
HARMLESS = ("small-logs", "apply-pauses")
# A fault can cause a snapshot until the cluster has recovered, and a member that was late is left out for 5 s.
MIN_AFTERMATH = 7 * SECOND
SETTLING = SECOND  # in which a node connects to all members, and a watch catches up


def read_lines(history: Path) -> list[Json]:
    """The lines in which the harness has recorded its faults, crashes and SIGTERMs."""
    with open(history, encoding="utf-8") as lines:
        return [
            json.loads(line)
            for line in lines
            if line.endswith("\n") and (line.startswith(('{"fault"', '{"crash"')) or '"role":"stopping"' in line)
        ]


class Faults:
    def __init__(self, lines: Iterable[Json], members: Collection[int], recovery: int) -> None:
        self._members, self._aftermath = set(members), max(recovery, MIN_AFTERMATH)
        self._faults: list[Json] = []
        self._terminations: list[Json] = []
        for line in lines:
            if "crash" in line:  # A rolling restart also kills the node that is still stopping at its end.
                self._faults.append({"fault": KILLS[0], "nodes": [line["node"]], "at": line["at"], "until": line["at"]})
            else:
                (self._faults if "fault" in line else self._terminations).append(line)
        kinds = [REGISTRY[fault["fault"]] for fault in self._faults if fault["fault"] in REGISTRY]
        self._has_small_logs = any(kind.sets_sizes for kind in kinds)
        self.distort_durations = any(kind.distorts_durations for kind in kinds)

    def disturb(self, since: int, until: int) -> bool:
        """Whether a fault other than a kill or a restart may have an effect in this period."""
        return any(fault["fault"] not in (*KILLS, RESTART) for fault in self._during(since - self._aftermath, until))

    def may_hide_the_past(self, node: int, since: int, at: int) -> bool:
        """Whether `node` may be unable to tell which keys have changed `since` then, even with the help of others."""
        if self.disturb(since, at):
            return True
        remembering = self._members - self._stopped(since - self._aftermath, at)
        if node in remembering and not self._has_small_logs:
            return False
        # With small logs, the loss of a leader can also make a follower need a snapshot, but not the next leader.
        enough = len(self._members) // 2 + 1 if self._has_small_logs else 1
        restarted = any(fault["fault"] == RESTART for fault in self._during(at - self._aftermath, at))
        return len(remembering) < enough or restarted or bool(self._during(at - SETTLING, at))

    def is_planned_stop(self, node: int, opened: int, ended: int) -> bool:
        """Whether a stream that had settled was ended by a SIGTERM, without any other fault."""
        others = [fault for fault in self._during(ended - self._aftermath, ended + SECOND) if fault["fault"] != RESTART]
        times = [line["at"] for line in self._terminations if line["sample"] == node and opened <= line["at"] <= ended]
        return not others and bool(times) and min(times) >= opened + SETTLING

    def _stopped(self, since: int, until: int) -> set[int]:
        """The nodes that may have lost their summary of the changes. A planned restart keeps it, unless a snapshot follows."""
        faults = [fault for fault in self._during(since, until) if fault["fault"] != RESTART or self._has_small_logs]
        return {node for fault in faults for node in fault["nodes"]}

    def _during(self, since: int, until: int) -> list[Json]:
        return [
            fault
            for fault in self._faults
            if fault["fault"] not in HARMLESS and fault["at"] <= until and since <= fault["until"]
        ]
