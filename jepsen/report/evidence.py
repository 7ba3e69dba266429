"""Reads from history.jsonl which faults and crashes occurred, and whether the workload got anything done.

A search does this for every test, so most lines are skipped without being parsed.
"""

import json
import math
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import quantity
from report.causes import Json
from report.history import MAX_LINE, as_text, count, is_answer, is_from_harness, was_injected

ENOUGH_WRITES = 100  # so many give the checkers something to compare, however many others failed
NOT_WRITES = ("read", "watch", "follow", "observe", "use")
# For histories such as the lab's, which have no `crash` lines.
CRASH_OF_FAULT = {
    **dict.fromkeys(
        ("kill-one", "kill-leader", "kill-minority", "kill-all", "kill-staggered", "kill-returning", "down"), "kill"
    ),
    **dict.fromkeys(("power-loss", "outage", "disk-eio", "disk-glitch"), "power-loss"),
    "torn-write": "torn-write",
}


@dataclass
class Evidence:
    header: Json
    faults: Counter[str] = field(default_factory=Counter)
    crashes: Counter[str] = field(default_factory=Counter)
    partitioned: bool = False
    attempted_writes: int = 0  # both counts stop at ENOUGH_WRITES successes
    successful_writes: int = 0


def read(path: Path) -> Evidence | None:
    """Returns None for the history of another system, for one that says nothing about faults, and for one that cannot be
    read a second time."""
    if not path.is_file():
        return None
    with open(path, "rb") as file:
        header = parse_row(file.readline(MAX_LINE))
        if header.get("format") != "quorate-history-1" or header.get("source"):
            return None
        reader = _Reader(Evidence(header))
        while line := file.readline(MAX_LINE):
            reader.take(line)
    if not header.get("records_crashes"):
        reader.found.crashes = reader.implied_crashes
    found = reader.found
    return found if is_from_harness(header) or found.faults or found.crashes or found.partitioned else None


def planned_seconds(header: Json) -> float | None:
    """The --time of a test. Demos, the lab and handwritten histories have none."""
    try:
        return float(quantity.seconds(header["args"][header["args"].index("--time") + 1], bare=True))
    except (LookupError, ValueError, TypeError, AttributeError):
        return None


class _Reader:
    def __init__(self, found: Evidence) -> None:
        self.found = found
        self.implied_crashes: Counter[str] = Counter()
        self._start = math.inf
        # All faults are healed when the time is over, so a later success says nothing about them.
        timed = found.header.get("faults") and "--untimed" not in listed(found.header.get("args"))
        self._length = (timed and planned_seconds(found.header) or math.inf) * 1e6

    def take(self, line: bytes) -> None:
        if line.startswith(b'{"sample"') or line.startswith(b'{"op"') and self.found.successful_writes >= ENOUGH_WRITES:
            return
        row = parse_row(line)
        if "op" in row:
            self._operation(row)
        elif "fault" in row and was_injected(row):
            name = as_text(row["fault"])
            self.found.faults[name] += 1
            if name in CRASH_OF_FAULT:
                self.implied_crashes[CRASH_OF_FAULT[name]] += len(listed(row.get("nodes"))) or 1
        elif "crash" in row:
            self.found.crashes[as_text(row["crash"])] += 1
        elif "links" in row:
            self.found.partitioned |= any(
                listed(link)[2:3] in (["cut"], ["blackhole"]) for link in listed(row["links"])
            )

    def _operation(self, row: Json) -> None:
        self._start = min(self._start, count(row.get("invoked")) or 0)
        if row.get("f") not in NOT_WRITES and not is_answer(row.get("error")):
            self.found.attempted_writes += 1
            in_time = (count(row.get("returned")) or 0) <= self._start + self._length
            self.found.successful_writes += row.get("type") == "ok" and in_time


def listed(value: Any) -> list[Any]:
    """A damaged file may hold anything in place of a list."""
    return value if isinstance(value, list) else []


def parse_row(line: bytes) -> Json:
    """Returns an empty row for a damaged line."""
    try:
        row = json.loads(line)
    except (ValueError, RecursionError):
        return {}
    return row if isinstance(row, dict) else {}
