"""One simulated test and its verdict, without the report, which would take longer than a short test."""

import json
import shutil
import subprocess
import tempfile
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from harness import BUG, HarnessError, outcome
from harness.plan import Plan
from harness.simulation import run
from processes import BIN
from report import causes, parts
from report.render import render


@dataclass(frozen=True)
class Trial:
    plan: Plan
    code: int  # as of `jepsen/run test`
    checkers: tuple[str, ...] = ()  # those that caused a verdict other than valid
    faults: str = ""
    trace: str = ""
    seconds: float = 0
    error: str = ""  # why the test could not be completed
    results: dict[str, Any] = field(default_factory=dict)  # as in results.json

    @property
    def detail(self) -> str:
        """The evidence for the most specific cause of a verdict other than valid."""
        if cause := next(iter(causes.found(self.results)), None):
            listed = [
                one | {"group": causes.cause_of(one["checker"], one["cause"])}
                for one in parts.violations_of(self.results)
            ]
            return causes.evidence(self.results, listed, cause)
        details = (
            row.get("detail") for row in causes.objects(self.results, "checkers") if row["name"] in self.checkers
        )
        return str(next(filter(None, details), self.error))


def attempt(plan: Plan, cancelled: threading.Event) -> Trial:
    with tempfile.TemporaryDirectory(prefix="quorate-trial-") as name:
        return attempt_in(Path(name), plan, cancelled)


def simulate(directory: Path, plan: Plan, cancelled: threading.Event) -> Trial:
    return _judge(plan, directory, run.record(plan, directory, lambda _: None, cancelled))


def attempt_in(
    directory: Path,
    plan: Plan,
    cancelled: threading.Event,
    runner: Callable[[Path, Plan, threading.Event], Trial] = simulate,
) -> Trial:
    try:
        return runner(directory, plan, cancelled)
    except HarnessError as error:
        if not (directory / "node1.log").exists():  # No node has started, so the options are at fault.
            raise
        return Trial(plan, BUG, error=str(error))


def save(tried: Trial, files: Path, directory: Path) -> None:
    """Copies the files of attempt_in() to a new directory, and adds repro.sh and the report."""
    shutil.copytree(files, directory)
    shutil.copymode(directory.parent, directory)
    outcome.write_repro(directory, tried.plan)
    if tried.results:
        render(directory / "history.jsonl", directory / "results.json", directory / "report.html")


def deciding_checkers(results: dict[str, Any]) -> tuple[str, ...]:
    """Returns the checkers that caused a verdict other than valid."""
    return tuple(
        row["name"] for row in results["checkers"] if row["valid"] == results["valid"] and row["valid"] is not True
    )


def _judge(plan: Plan, directory: Path, recorded: run.Recorded) -> Trial:
    path = directory / "results.json"
    done = subprocess.run(
        [BIN / "quorate-check", "--results", path, directory / "history.jsonl"],
        capture_output=True,
        text=True,
        check=False,
        start_new_session=True,
    )
    if done.returncode not in outcome.WORDS:
        raise HarnessError(f"the history could not be checked: {done.stderr.strip()}", BUG)
    code = outcome.amend(path, recorded.rows, recorded.notes, recorded.summary())
    results = json.loads(path.read_text(encoding="utf-8"))
    checkers = deciding_checkers(results)
    return Trial(plan, code, checkers, recorded.faults, recorded.trace, recorded.seconds, results=results)
