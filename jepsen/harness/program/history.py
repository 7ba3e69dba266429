"""Checks the history that the program recorded, and converts it for the report's timeline."""

import json
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from harness import outcome
from harness.program import clock
from harness.program.run import HISTORY, Run
from processes import BIN, DIE_WITH_PARENT, spawn
from report.evidence import parse_row
from report.history import MAX_LINE
from report.program import FIRST_NUMBER, OPERATIONS

Json = dict[str, Any]

MAX_BYTES = 256 << 20
FORMAT = "quorate-history-1"
ONLY_SAFETY = "only safety was checked"  # the caveat of an `external` history, which is true of every program
EVENT_TIME = re.compile(rb'(?::time\s|"time"\s*:)\s*(\d{1,19})\b')
# Log indexes are left out, because the report would compare them with the workload's across two clocks.
DRAWN_FIELDS = ("client", "f", "key", "value", "result", "type", "error", "node")


class Unreadable(Exception):
    """The message says why the history cannot be checked."""


@dataclass(frozen=True)
class Checked:
    results: Json  # of quorate-check, with the numbers and times of the timeline in its violations
    has_exact_times: bool


def check(run: Run) -> Checked:
    """Also writes OPERATIONS."""
    path = run.directory / HISTORY
    if not path.is_file():
        raise Unreadable(f"{HISTORY} is not a regular file")
    if path.stat().st_size > MAX_BYTES:
        raise Unreadable(f"{HISTORY} is larger than {MAX_BYTES >> 20} MiB: record fewer operations")
    with tempfile.TemporaryDirectory(prefix="quorate-program-") as name:
        copy, converted = Path(name, HISTORY), Path(name, "converted.jsonl")
        _copy_as_external(path, copy)
        results = _run_checker(copy, converted)
        source = converted if converted.exists() else copy
        place = _placement(run, source, is_converted=source == converted)
        _write_operations(source, run.directory / OPERATIONS, place)
    results["violations"] = [_on_timeline(one, place) for one in results["violations"]]
    for field in ("caveats", "notes"):
        results[field] = [text for text in results[field] if not text.startswith(ONLY_SAFETY)]
    return Checked(results, place.is_exact)


def _copy_as_external(path: Path, copy: Path) -> None:
    """The program does not know the faults. In Quorate's format, its errors would otherwise count as unexcused."""
    with open(path, "rb") as source, open(copy, "wb") as target:
        line = source.readline(MAX_LINE)
        if (header := parse_row(line)).get("format") == FORMAT:
            line = json.dumps(header | {"external": True}).encode() + b"\n"
        target.write(line)
        shutil.copyfileobj(source, target)


def _run_checker(path: Path, converted: Path) -> Json:
    command = [*DIE_WITH_PARENT, (BIN / "quorate-check").absolute(), "--json", "--retell", converted, path.name]
    with spawn(command, cwd=path.parent, stdout=subprocess.PIPE, stderr=subprocess.PIPE, errors="replace") as checker:
        printed, complaint = checker.communicate()
    if checker.returncode not in outcome.WORDS:
        reason = complaint.strip().removeprefix("quorate-check: ")
        raise Unreadable(reason or f"quorate-check exited with {checker.returncode}")
    return dict(json.loads(printed))


def _placement(run: Run, source: Path, is_converted: bool) -> clock.Placement:
    path = run.directory / HISTORY
    times = [at for one in _operations(source) for at in _times(one).values()] or [0]
    recorded = clock.Period(min(times), max(times))
    written_us = path.stat().st_mtime_ns // 1000 - clock.unix_origin_us(run.origin_us)
    ran = clock.Period(run.started_us, written_us if run.started_us < written_us < run.ended_us else run.ended_us)
    return clock.place(recorded, _first_event_us(path, source) if is_converted else recorded.first, ran, run.origin_us)


def _first_event_us(path: Path, converted: Path) -> int | None:
    """The conversion counts from the first event, so only the original has its time."""
    with open(converted, "rb") as lines:
        if parse_row(lines.readline()).get("clock") == "events":
            return None
    return min((int(found[1]) // 1000 for found in EVENT_TIME.finditer(path.read_bytes())), default=0)


def _write_operations(source: Path, target: Path, place: clock.Placement) -> None:
    with open(target, "w", encoding="utf-8") as lines:
        print(json.dumps({"format": FORMAT, "source": HISTORY}), file=lines)
        for one in _operations(source):
            drawn = {name: one[name] for name in DRAWN_FIELDS if name in one}
            times = {name: place(at) for name, at in _times(one).items()}
            print(json.dumps({"op": FIRST_NUMBER + one["op"], **times, **drawn}), file=lines)


def _on_timeline(violation: Json, place: clock.Placement) -> Json:
    def renamed(found: re.Match[str]) -> str:
        return f"#{FIRST_NUMBER + int(found[1])}" if int(found[1]) in violation["ops"] else found[0]

    return violation | {
        "sentence": re.sub(r"(?:#|\bline )(\d{1,15})\b", renamed, violation["sentence"]),
        "ops": [FIRST_NUMBER + number for number in violation["ops"]],
        "at": place(violation["at"]),
    }


def _operations(path: Path) -> Iterator[Json]:
    with open(path, "rb") as lines:
        yield from (row for row in map(parse_row, lines) if isinstance(row.get("op"), int))


def _times(operation: Json) -> dict[str, int]:
    return {name: operation[name] for name in ("invoked", "returned") if operation.get(name) is not None}
