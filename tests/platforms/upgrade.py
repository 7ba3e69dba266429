#!/usr/bin/env python3
"""Upgrade from the previous release under all-features traffic with partitions.

Each test upgrades with a hold, rolls back, upgrades again, releases the hold and ends with `quorate verify`. It takes about a
minute. Transactions on /v1/txn write keys twice, and their idempotency keys are retried on the other release.
The previous release is built once from the git history, and kept in build/releases.
The tests in tests/compat that need its programs run too. They include a program that was linked with its library.
Finally, the same seeds of the workload everyday run on both releases. That comparison fails if only the previous release
serves a load.
QUORATE_BIN names a directory with the current programs, which are otherwise built.
Examples:
  ./run platform upgrade
  ./run platform upgrade --seeds 1 2 3 4 5
  ./run platform upgrade --only-comparison --loads 10
"""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
from datetime import datetime
from pathlib import Path
from typing import Any

import upgrade_comparison

ROOT = Path(__file__).resolve().parents[2]
BIN = Path(os.environ.get("QUORATE_BIN", ROOT / "build/release/bin"))
COMMIT = "82d693bd"  # of the previous release
PREVIOUS = ROOT / "build/releases" / COMMIT
PROGRAMS = ("quorated", "quorate", "quorate-convert", "compat_client_api")
MIXED_RELEASE_TESTS = ("tests/compat/previous_release_test.py", "tests/compat/mixed_repair_test.py")
HARNESS = [str(ROOT / "jepsen/run")] if "QUORATE_BIN" in os.environ else [str(ROOT / "run"), "jepsen"]
# The time is only a limit, because the test ends with its last phase.
TEST = "test -w all-features -n upgrade-trial,partitions --network proxy --hold 1.2s --rate 100 --time 300".split()
REQUIRED_CHECKERS = {"answers", "states", "past", "leases", "lock-recipe", "election-recipe", "service", "verify"}
ACROSS_THE_RISE = "across the rise of the feature version"
REQUIRED_RETRIES = {
    "from the previous to the current release",
    "from the current to the previous release",
    ACROSS_THE_RISE,
}


def build_previous_release() -> None:
    if all((PREVIOUS / name).exists() for name in PROGRAMS):
        return
    print(f"upgrade: building {COMMIT}, which takes several minutes", flush=True)
    PREVIOUS.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=PREVIOUS) as source:
        archive = subprocess.check_output(["git", "archive", COMMIT], cwd=ROOT)
        subprocess.run(["tar", "-x"], input=archive, cwd=source, check=True)
        # That release may need libraries that this one does not, so its own script installs them.
        subprocess.run(["bash", "-c", "source ./run help >/dev/null; require build", "./run"], cwd=source, check=True)
        subprocess.run(["cmake", "--preset", "release"], cwd=source, check=True)
        jobs = min(4, len(os.sched_getaffinity(0)))
        subprocess.run(["ninja", "-C", "build/release", f"-j{jobs}", *PROGRAMS], cwd=source, check=True)
        for name in PROGRAMS:
            Path(source, "build/release/bin", name).rename(PREVIOUS / name)


def constant(name: str) -> int:
    return int(re.findall(rf"{name} = (\d+)", (ROOT / "raft/types.h").read_text(encoding="utf-8"))[0])


def missing_retries(journal: list[dict[str, Any]]) -> set[str]:
    """Returns the kinds of retry on /v1/txn that a test lacks."""
    (rise,) = (entry for entry in journal if entry["f"] == "features")
    first: dict[str, str] = {}
    seen = set()
    for entry in journal:
        if "release" in entry and "index" in entry:
            original = first.setdefault(entry["command"]["idempotency_key"], entry["release"])
            seen.add(f"from the {original} to the {entry['release']} release")
            if entry["index"] <= rise["old_through"] and entry["after"] >= rise["new_from"]:
                seen.add(ACROSS_THE_RISE)
    return REQUIRED_RETRIES - seen


def run_test(seed: int) -> str:
    """Returns what is wrong, if anything."""
    out = ROOT / "store" / f"{datetime.now():%Y%m%dT%H%M%S}-upgrade-{seed}"
    command = [*HARNESS, *TEST, "--old", str(PREVIOUS), "--seed", str(seed), "--out", str(out)]
    if code := subprocess.run(command, check=False).returncode:
        return f"FAILED with exit code {code}: see {out}"
    results = json.loads((out / "results.json").read_text(encoding="utf-8"))
    versions = [int(version) for version in re.findall(r"at feature version (\d+)", "\n".join(results["notes"]))]
    if versions != [constant("kMinFeatureVersion")] * 4 + [constant("kFeatureVersion")]:
        return f"FAILED: the phases had the feature versions {versions}"
    journal = [json.loads(line) for line in (out / "features.jsonl").read_text(encoding="utf-8").splitlines()]
    if missing := missing_retries(journal):
        return f"FAILED: no idempotency key was retried {' or '.join(sorted(missing))}"
    idle = REQUIRED_CHECKERS - {row["name"] for row in results["checkers"] if row["checked"]}
    return f"FAILED: nothing was checked by {', '.join(sorted(idle))}" if idle else ""


def run_mixed_release_test(script: str) -> str:
    """Returns what is wrong, if anything."""
    environment = {
        **os.environ,
        "QUORATE_BIN": str(BIN),
        "QUORATE_PREVIOUS": str(PREVIOUS),
        "QUORATE_DEADLINE": "10s",
        "PYTHONPATH": f"{ROOT}/jepsen:{ROOT}/tests/integration",
    }
    code = subprocess.run([sys.executable, "-B", str(ROOT / script), "-v"], env=environment, check=False).returncode
    return f"FAILED with exit code {code}" if code else ""


def compare_releases(loads: int) -> str:
    """Returns what is wrong, if anything."""
    out = ROOT / "store" / f"{datetime.now():%Y%m%dT%H%M%S}-comparison"
    return upgrade_comparison.compare(ROOT / "jepsen/run", BIN, PREVIOUS, loads, out)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument(
        "--seeds", nargs="+", type=int, default=[1], metavar="SEED", help="one test for each (default: 1)"
    )
    parser.add_argument("--only-comparison", action="store_true", help="compare the releases, and skip the upgrades")
    parser.add_argument(
        "--loads",
        type=int,
        default=50,
        metavar="N",
        help="compare this many seeds, and a fifth as many above the scheduler's ceiling (default: 50)",
    )
    options = parser.parse_args()
    problems: dict[str, str] = {}
    try:
        print("upgrade: preparing the dependencies and the current programs", flush=True)
        subprocess.run([*HARNESS, "--help"], stdout=subprocess.DEVNULL, check=True)
        build_previous_release()
        if not options.only_comparison:
            problems |= {f"seed {seed}": run_test(seed) for seed in options.seeds}
            problems |= {script: run_mixed_release_test(script) for script in MIXED_RELEASE_TESTS}
        problems["comparison"] = compare_releases(options.loads)
    except (subprocess.CalledProcessError, FileNotFoundError) as error:
        sys.exit(f"upgrade: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
    for test, problem in problems.items():
        print(f"upgrade: from {COMMIT}, {test}: {problem or 'valid'}")
    sys.exit(1 if any(problems.values()) else 0)


if __name__ == "__main__":
    main()
