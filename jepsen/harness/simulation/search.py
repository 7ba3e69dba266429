"""jepsen/run search: simulates a range of seeds in parallel, and shrinks and saves those that fail."""

import argparse
import collections
import concurrent.futures
import contextlib
import dataclasses
import os
import random
import re
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import nemesis
from harness import BUG, HarnessError, INTERRUPTED, INVALID, VALID, fault_list, outcome, plan as plans, test, worse
from harness.plan import Plan
from harness.simulation import capacity, run, trial
from harness.simulation.shrink import Shrinker
from net.proxy import TLS_KINDS
from report.words import plural

DESCRIPTION = """Simulate one test for each seed, in parallel. The seed chooses the workload, the nemeses with their network,
stalls, delays, storage sizes and a slow thread. A failing test is saved with its report and repro.sh.

With --for, the seed also chooses members, learners, leader leases, regions, timeouts, the load, and the sizes of values and
batches, in place of the defaults below. Options that you give stay fixed. The search ends with a summary of the properties,
the situations that occurred and those that were not exercised, also after Ctrl-C. On a machine that cannot
simulate, --for without --seeds runs the tests that work on real time, one at a time.

  jepsen/run search --for 10m
  jepsen/run search --for 1h --nodes 5 --lease-reads on --fail-fast
  jepsen/run search --seeds 1..200
  jepsen/run search --seeds 1..50 -w watch,etcd-watch -n kill,partitions --time 30
  jepsen/run search --seeds 1..2 -w append --control no-dedupe    see how a failure is shrunk"""
MAX_NEMESES = 5
MAX_SEEDS = 10**9
PROGRESS_INTERVAL = 5  # seconds
WORDS = {**outcome.WORDS, BUG: "ERROR"}
# These are expected to be invalid, need the previous release, or exclude other nemeses.
ONLY_IF_NAMED = ("boot-slow", "holders", "upgrade", "upgrade-trial", "replace-all")

Json = dict[str, Any]


def parse_seeds(text: str) -> range:
    match = re.fullmatch(r"(\d{1,18})(?:(?:\.\.|-)(\d{1,18}))?", text, re.ASCII)
    seeds = range(int(match[1]), int(match[2] or match[1]) + 1) if match else range(0)
    if not 0 < len(seeds) <= MAX_SEEDS:
        raise argparse.ArgumentTypeError(
            f"'{text}' is not an ascending range such as 1..200, of at most {MAX_SEEDS:,} seeds"
        )
    return seeds


def all_workloads(secure: bool = False) -> list[str]:
    return [
        name
        for name, kind in plans.workloads().items()
        if not (kind.expected_invalid or kind.measures_load or (secure and kind.scenario))
    ]


def seeded_network(seed: int) -> str:
    return random.Random(f"{seed}/network").choice(("proxy", "virtual"))


def is_usable(kind: type[nemesis.Nemesis], plan: Plan) -> bool:
    if kind.name in ONLY_IF_NAMED or plans.unsuitable(plan, [kind.name]):
        return False
    if plan.secure and (
        kind.name == "clock-jump" or (plan.network == "proxy" and not set(kind.needs) <= set(TLS_KINDS))
    ):
        return False
    return plan.voters >= 3 or not (
        kind.of in ("network", "ports") or kind.needs_majority or kind.needs_copies or kind.exclusive
    )


def with_seeded_nemeses(plan: Plan) -> Plan:
    usable = [name for name, kind in nemesis.REGISTRY.items() if is_usable(kind, plan) and not kind.exclusive]
    chance = random.Random(f"{plan.seed}/nemeses")
    return dataclasses.replace(plan, nemeses=chance.sample(usable, chance.randint(2, MAX_NEMESES)), nemesis_words="")


class Search:
    def __init__(
        self, seeds: range, plan_of: Callable[[int], Plan], report: Callable[[Json], None], fail_fast: bool = False
    ) -> None:
        """`report` receives the result of each seed."""
        self._total, self._plan_of, self._report = len(seeds), plan_of, report
        self._cancelled, self._lock = threading.Event(), threading.Lock()
        self._pending: Iterator[int] = iter(seeds)
        self._verdicts: collections.Counter[int] = collections.Counter()
        self._simulated, self._began = 0.0, time.monotonic()
        self._fail_fast, self._inexact = fail_fast, plan_of(seeds[0]).inexact
        self._shrinking: set[int] = set()

    def run(self, out: str | None, jobs: capacity.Jobs) -> int:
        """Returns the exit code."""
        with test.interruptible(), concurrent.futures.ThreadPoolExecutor(len(jobs.cores)) as pool:
            directory = test.new_directory("search", out)
            test.say(f"searching {self._total:,} seeds with {jobs}. Failures are saved in {directory}")
            if self._inexact:
                test.say(run.INEXACT)
            try:
                self._follow({pool.submit(self._work, cores, directory) for cores in jobs.cores})
                code = VALID
            except KeyboardInterrupt:
                code = INTERRUPTED
            finally:
                self._cancelled.set()
        test.say(self._progress())
        for verdict in self._verdicts:
            code = worse(code, verdict)
        return code

    def _follow(self, workers: "set[concurrent.futures.Future[None]]") -> None:
        while workers:
            done, workers = concurrent.futures.wait(workers, PROGRESS_INTERVAL, concurrent.futures.FIRST_EXCEPTION)
            for worker in done:
                worker.result()
            if workers:
                test.say(self._progress())

    def _progress(self) -> str:
        with self._lock:
            verdicts = "".join(f", {count:,} {WORDS[code]}" for code, count in sorted(self._verdicts.items()))
            shrinking = ", ".join(f"seed {seed}" for seed in sorted(self._shrinking))
            return (
                f"{sum(self._verdicts.values()):,} of {self._total:,} seeds{verdicts}: {self._simulated / 3600:.2f} hours "
                f"simulated in {time.monotonic() - self._began:.0f} s{shrinking and '. Shrinking '}{shrinking}"
            )

    def _work(self, cores: set[int], directory: Path) -> None:
        os.sched_setaffinity(0, cores)
        for seed in self._pending:
            if self._fail_fast and self._verdicts[INVALID]:
                return
            with tempfile.TemporaryDirectory(prefix="quorate-trial-") as files:
                self._test(self._plan_of(seed), Path(files), directory / f"seed-{seed}")

    def _test(self, plan: Plan, files: Path, saved: Path) -> None:
        tried = trial.attempt_in(files, plan, self._cancelled)
        result = {
            "seed": plan.seed,
            "workload": plan.workload,
            "verdict": WORDS[tried.code].lower(),
            "checkers": tried.checkers,
            "trace": tried.trace,
            "seconds": tried.seconds,
            "args": plan.arguments(),
        }
        with self._lock:
            self._verdicts[tried.code] += 1
            self._simulated += tried.seconds
            self._report(result if tried.code == VALID else result | {"directory": str(saved)})
        if tried.code == VALID:
            return
        checkers = f"{', '.join(tried.checkers)}: " if tried.checkers else ""
        test.say(f"seed {plan.seed}, {plan.workload}: {WORDS[tried.code]}: {checkers}{tried.detail}")
        if plan.inexact:  # Another run might not fail.
            trial.save(tried, files, saved)
        else:
            self._save_replay(tried, saved)
        test.say(f"seed {plan.seed}: saved in {saved}")

    def _attempt(self, plan: Plan) -> trial.Trial:
        return trial.attempt(plan, self._cancelled)

    def _shrink(self, failed: trial.Trial) -> trial.Trial:
        test.say(f"seed {failed.plan.seed}: shrinking {_size(failed)}")
        with self._lock:
            self._shrinking.add(failed.plan.seed)
        try:
            return Shrinker(failed, self._attempt).run()
        finally:
            with self._lock:
                self._shrinking.remove(failed.plan.seed)

    def _save_replay(self, failed: trial.Trial, directory: Path) -> None:
        plan = failed.plan
        directory.mkdir()
        outcome.write_repro(directory, plan)
        if failed.code == INVALID:
            shrunk = self._shrink(failed)
            (directory / "repro.sh").rename(directory / "original.sh")
            plan = shrunk.plan
            outcome.write_repro(directory, plan)
            test.say(f"seed {plan.seed}: shrunk from {_size(failed)} to {_size(shrunk)}")
        with contextlib.suppress(HarnessError):  # It has been reported, and the logs remain.
            recorded = run.record(plan, directory, lambda _: None, self._cancelled)
            outcome.judge(directory, recorded.rows, recorded.notes, lambda _: None, more=recorded.summary())


def _size(tried: trial.Trial) -> str:
    return f"{plural(len(fault_list.parse(tried.faults, 0)), 'fault')} in {tried.plan.seconds:g} s"
