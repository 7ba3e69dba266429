"""Saves and shrinks the failed tests of a search, within limits on disk space and time. Also saves one valid test."""

import json
import threading
from collections import Counter
from pathlib import Path

from harness import INVALID, VALID, outcome, test
from harness.simulation import trial
from harness.simulation.shrink import Shrinker
from harness.timed_search.summary import command_of
from report.history import read_results
from report.render import render

MAX_SAVED = 10  # for each verdict. One bug can fail hundreds of tests, whose commands suffice.
EXAMPLE = "example"  # the directory of the valid test, so that seed-* matches only failures


class Failures:
    def __init__(self, directory: Path) -> None:
        self._directory, self._lock = directory, threading.Lock()
        self._counts: Counter[int] = Counter()
        self._has_shrunk = False

    def save(self, tried: trial.Trial, files: Path) -> Path | None:
        """Returns the test's new directory, or None if enough are saved."""
        name, limit = (EXAMPLE, 1) if tried.code == VALID else (f"seed-{tried.plan.seed}", MAX_SAVED)
        with self._lock:
            self._counts[tried.code] += 1
            if self._counts[tried.code] > limit:
                return None
        saved = self._directory / name
        trial.save(tried, files, saved)
        return saved

    def shrink_if_first(self, failed: trial.Trial, saved: Path, cancelled: threading.Event) -> str | None:
        """Returns the shrunk command. It costs up to two dozen replays, so later violations keep their length."""
        with self._lock:
            if failed.code != INVALID or not failed.plan.simulate or self._has_shrunk:
                return None
            self._has_shrunk = True
        shrunk = Shrinker(failed, lambda plan: trial.attempt(plan, cancelled)).run()
        outcome.write_repro(saved, shrunk.plan, "shrunk.sh")
        command = command_of(shrunk.plan)
        test.say(f"seed {failed.plan.seed} was shrunk to:\n  {command}")
        _add_to_report(saved, command)
        return command


def _add_to_report(saved: Path, shrunk: str) -> None:
    results = saved / "results.json"
    results.write_text(json.dumps(read_results(results)[0] | {"shrunk": shrunk}) + "\n", encoding="utf-8")
    render(saved / "history.jsonl", results, saved / "report.html")
