"""Compares releases: the same seeds of the workload `everyday` run on this build and on the previous release, on virtual time."""

import json
import os
import shutil
import statistics
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

CURRENT, PREVIOUS = "this build", "the previous release"
TEST = "test -w everyday --simulate --time 11".split()  # one stream and one burst
SERVICE_RULES = {
    "served",
    "answered",
    "held",
    "clients",
    "nodes",
}  # A release may serve a load despite breaking another rule.
NOTABLE_RATIO = 2
LOADS_PER_OVERLOAD = 5  # seeds below the ceiling for each one above it
MAX_JOBS = 4  # Each simulation keeps its nodes' files in memory.

Json = dict[str, Any]


@dataclass(frozen=True)
class Outcome:
    problem: str = ""  # why the load was not served
    calls: int = 0  # 0 if the test did not run
    failed: int = 0
    seconds: float = 0  # of the mean call
    load: str = ""

    def __str__(self) -> str:
        if not self.calls:
            return f"no result ({self.problem})"
        lapse = f"NOT SERVED, {self.failed} failed of " if self.problem else ""
        return f"{lapse}{self.calls} calls of {1000 * self.seconds:.1f} ms"


Table = dict[int, dict[str, Outcome]]  # by seed and release


def outcome_of(results: Json, journal: list[Json]) -> Outcome:
    """The time leaves out global keys, whose writes wait by design."""
    broken = {
        row["name"]: row for row in results["checkers"] if row["name"] in SERVICE_RULES and row["valid"] is not True
    }
    calls = [entry for entry in journal if entry["f"] == "call"]
    times = [(call["at"] - call["invoked"]) / 1e6 for call in calls if "global" not in call["key"].split("/")]
    return Outcome(
        problem="; ".join(f"{name}: {row['detail']}" for name, row in broken.items()),
        calls=len(calls),
        failed=broken.get("served", {}).get("violations", 0),
        seconds=statistics.fmean(times or [0]),
        load="; ".join(results["settings"]),
    )


def verdict(table: Table) -> str:
    """Returns what is wrong, if anything. A test that did not run proves nothing, so it fails the comparison."""
    if lost := [seed for seed, row in table.items() if row[CURRENT].problem and not row[PREVIOUS].problem]:
        return f"FAILED: only {PREVIOUS} served the seeds {lost}"
    if missing := [seed for seed, row in table.items() if not (row[CURRENT].calls and row[PREVIOUS].calls)]:
        return f"FAILED: the seeds {missing} have no result"
    return "" if _ratios(table) else "FAILED: no load was served by both"


def summary(table: Table) -> Iterator[str]:
    previous, current = (sum(not row[name].problem for row in table.values()) for name in (PREVIOUS, CURRENT))
    yield f"{PREVIOUS} served {previous} of {len(table)} loads, and {CURRENT} served {current}"
    if ratios := _ratios(table):
        yield (
            f"where both did, a call on {CURRENT} took {statistics.geometric_mean(ratios.values()):.2f} times as long "
            f"(geometric mean; from {min(ratios.values()):.2f} to {max(ratios.values()):.2f})"
        )
    for seed, ratio in ratios.items():
        if ratio >= NOTABLE_RATIO:
            yield f"{PREVIOUS} is {ratio:.1f} times as fast with seed {seed}: {table[seed][CURRENT].load}"


def _ratios(table: Table) -> dict[int, float]:
    return {
        seed: row[CURRENT].seconds / row[PREVIOUS].seconds
        for seed, row in table.items()
        if not row[CURRENT].problem and not row[PREVIOUS].problem
    }


def _run_test(command: list[str], out: Path) -> Outcome:
    """Keeps the files of a test that was not valid."""
    done = subprocess.run([*command, "--out", str(out)], capture_output=True, text=True, check=False)
    if not (out / "results.json").exists():
        return Outcome(f"exit code {done.returncode}: {done.stderr.strip()}")
    journal = [json.loads(line) for line in (out / "everyday.jsonl").read_text(encoding="utf-8").splitlines()]
    outcome = outcome_of(json.loads((out / "results.json").read_text(encoding="utf-8")), journal)
    if done.returncode == 0:
        shutil.rmtree(out)
    return outcome


def _measure(command: list[str], releases: dict[str, Path], count: int, out: Path) -> Table:
    def run_seed(seed: int) -> dict[str, Outcome]:
        return {
            name: _run_test(
                [*command, "--old", str(path), "--seed", str(seed)], out / f"{seed}-{name.replace(' ', '-')}"
            )
            for name, path in releases.items()
        }

    table = {}
    with ThreadPoolExecutor(min(MAX_JOBS, len(os.sched_getaffinity(0)))) as pool:
        for seed, row in enumerate(pool.map(run_seed, range(1, count + 1)), 1):
            table[seed] = row
            print(f"  seed {seed}: " + "; ".join(f"{name}: {outcome}" for name, outcome in row.items()), flush=True)
    return table


def compare(harness: Path, current: Path, previous: Path, loads: int, out: Path) -> str:
    """`current` and `previous` are directories with a quorated. Prints the results, and returns the verdict."""
    command, builds = [str(harness), *TEST], {CURRENT: current, PREVIOUS: previous}
    print(f"upgrade: comparing the mean virtual time of a call. Tests that are not valid stay in {out}", flush=True)
    table = _measure(command, builds, loads, out)
    print("upgrade: above the scheduler's ceiling, where calls may fail", flush=True)
    _measure([*command, "--above-ceiling"], builds, loads // LOADS_PER_OVERLOAD, out / "above-ceiling")
    for line in summary(table):
        print(f"upgrade: {line}")
    return verdict(table)
