"""Runs the tests of a rotation in parallel, until the time is over or the user interrupts."""

import concurrent.futures
import contextlib
import json
import os
import tempfile
import threading
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from harness import BUG, HarnessError, INTERRUPTED, INVALID, VALID, test
from harness.plan import Plan
from harness.simulation import capacity, run as simulation, trial
from harness.timed_search import page, real_time, rotation, service, views
from harness.timed_search.failures import Failures
from harness.timed_search.summary import Json, Summary, describe
from processes import undisturbed
from report import lead

PROGRESS_INTERVAL = 10  # seconds
# A test is taken to hang if its history stops growing for this much real time, which must cover its final checks.
HANGS_AFTER, SECONDS_PER_OPERATION = 240, 0.02


class TimeLimit(threading.Event):
    """Cancels one test when the search is cancelled, or when the test hangs."""

    def __init__(self, plan: Plan, history: Path, cancelled: threading.Event) -> None:
        super().__init__()
        self.seconds = HANGS_AFTER + SECONDS_PER_OPERATION * plan.seconds * plan.rate
        self._cancelled, self._deadline = cancelled, time.monotonic() + self.seconds
        self._history, self._size = history, 0

    def is_set(self) -> bool:
        if self._history.exists() and (size := self._history.stat().st_size) > self._size:
            self._size, self._deadline = size, time.monotonic() + self.seconds
        return self._cancelled.is_set() or time.monotonic() > self._deadline


class TimedSearch:
    def __init__(
        self,
        seeds: range | None,
        plan_of: Callable[[int], Plan],
        out: str | None,
        fail_fast: bool,
        notes: Sequence[str] = (),
    ) -> None:
        seeds = seeds or rotation.new_seeds()
        self._first_seed, self._pending, self._plan_of, self._fail_fast = seeds[0], iter(seeds), plan_of, fail_fast
        first = plan_of(seeds[0])
        self._notes, self._simulated = [*notes, *([simulation.INEXACT] if first.inexact else [])], first.simulate
        self._control = first.control
        self._directory: Path = test.new_directory("search", out)
        self._journal = self._directory / "tests.jsonl"
        self._summary, self._failures = Summary(), Failures(self._directory)
        self._cancelled, self._lock = threading.Event(), threading.Lock()
        self._began = time.monotonic()

    def run(self, seconds: float, jobs: capacity.Jobs) -> tuple[int, Json]:
        """Returns the exit code and the summary. The summary's files are written even after an error."""
        interrupted = True
        test.say(
            "\n".join(
                [
                    f"searching for {seconds:g} s with {jobs}, from seed {self._first_seed}. "
                    "Ctrl-C ends the search and keeps its results.",
                    f"The command of each test is in {self._journal}",
                    *self._notes,
                ]
            )
        )
        pool = concurrent.futures.ThreadPoolExecutor(len(jobs.cores))
        with test.interruptible():
            try:
                with contextlib.suppress(KeyboardInterrupt):
                    self._publish(interrupted=True, running=True)
                    self._follow({pool.submit(self._work, cores) for cores in jobs.cores}, seconds)
                    interrupted = False
            finally:
                with undisturbed() as further_interrupts:
                    self._cancelled.set()
                    pool.shutdown()
                    summary = self._publish(interrupted)
                    further_interrupts.clear()
        test.say(f"{views.text(summary)}\n{summary['verdict'].upper()}: {self._directory / 'summary.html'}")
        return INTERRUPTED if interrupted else self._summary.code, summary

    def _follow(self, workers: "set[concurrent.futures.Future[None]]", seconds: float) -> None:
        while workers and (left := self._began + seconds - time.monotonic()) > 0:
            done, workers = concurrent.futures.wait(
                workers, min(left, PROGRESS_INTERVAL), concurrent.futures.FIRST_EXCEPTION
            )
            for worker in done:
                worker.result()
            summary = self._publish(
                interrupted=True, running=True
            )  # These files remain only if this process is killed.
            test.say(f"{views.clock(summary['seconds']):>6} of {views.clock(seconds)}  {views.progress(summary)}")

    def _publish(self, interrupted: bool, running: bool = False) -> Json:
        with self._lock:
            summary = self._summary.to_json()
        summary |= {
            "seconds": round(time.monotonic() - self._began, 1),
            "first_seed": self._first_seed,
            "control": self._control,
            "interrupted": interrupted,
            "running": running,
            "simulated": self._simulated,
            "notes": self._notes,
            "directory": str(self._directory),
        }
        for name, content in (("summary.json", json.dumps(summary) + "\n"), ("summary.html", page.render(summary))):
            partial = self._directory / f".{name}"
            partial.write_text(content, encoding="utf-8")
            partial.replace(self._directory / name)
        return summary

    def _work(self, cores: set[int]) -> None:
        os.sched_setaffinity(0, cores)
        with contextlib.suppress(KeyboardInterrupt):  # A cancelled test raises it.
            while not self._cancelled.is_set() and (seed := next(self._pending, None)) is not None:
                with tempfile.TemporaryDirectory(prefix="quorate-trial-") as files:
                    self._test(self._plan_of(seed), Path(files))

    def _attempt(self, plan: Plan, files: Path) -> trial.Trial:
        limit = TimeLimit(plan, files / "history.jsonl", self._cancelled)
        try:
            return trial.attempt_in(files, plan, limit, trial.simulate if plan.simulate else real_time.run)
        except KeyboardInterrupt:
            if self._cancelled.is_set():
                raise
            return trial.Trial(plan, BUG, error=f"the test made no progress for {limit.seconds:.0f} s of real time")
        except HarnessError as error:
            if not self._journal.exists():  # No test has run yet, so the user's options are at fault.
                raise
            return trial.Trial(plan, BUG, error=str(error))

    def _test(self, plan: Plan, files: Path) -> None:
        began = time.monotonic()
        try:
            tried = self._attempt(plan, files)
        except KeyboardInterrupt:
            with self._lock:
                self._summary.add_unfinished(plan, time.monotonic() - began)
            raise
        line = describe(tried) | {"took": round(time.monotonic() - began, 1)}
        if tried.code == INVALID and self._fail_fast:
            self._cancelled.set()
        served = service.measure(files / "history.jsonl", bool(plan.etcd), tried.results) if tried.results else {}
        try:
            if saved := self._failures.save(tried, files):
                line["directory"] = str(saved)
                line["detail"] = lead.of_report(saved / "report.html") or line["detail"]
        except OSError:
            test.say(views.failure(line))  # On a full disk, this may be its only record.
            raise
        finally:
            with self._lock, open(self._journal, "a", encoding="utf-8") as journal:
                self._summary.add(tried, line)
                self._summary.add_service(served)
                journal.write(json.dumps(line) + "\n")
        if saved and tried.code != VALID and not self._cancelled.is_set():
            test.say(views.failure(line))
            if shrunk := self._failures.shrink_if_first(tried, saved, self._cancelled):
                with self._lock:
                    self._summary.add_shrunk(line, shrunk)
