#!/usr/bin/env python3
"""Upgrade from older releases under all-features traffic with partitions.

Each test upgrades with a hold, rolls back, upgrades again, releases the hold and ends with `quorate verify`. It takes about a
minute. The older releases are built once from the git history, with the system's libraries, and kept in build/releases.
The tests of mixed clusters in tests/compat and tests/etcd run too, each with its own release.
Finally, the same seeds of the workload everyday run on this build, b9b3c01, 76c4b28 and c6c06a8. That comparison fails if only
an older release serves a load.
QUORATE_BIN names a directory with the current programs, which are otherwise built.
Examples:
  ./run platform upgrade
  ./run platform upgrade --seeds 1 2 3 4 5
  ./run platform upgrade --from 40d7a68 --seeds 7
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

import upgrade_comparison

ROOT = Path(__file__).resolve().parents[2]
CACHE = ROOT / "build/releases"
BIN = Path(os.environ.get("QUORATE_BIN", ROOT / "build/release/bin"))
# Each release's commit, with its feature version.
RELEASES = {"21fcfb9": 7, "40d7a68": 11, "b9b3c01": 15, "76c4b28": 19, "e1e6c42": 21, "c6c06a8": 22}
COMPARED_RELEASES = ("b9b3c01", "76c4b28", "c6c06a8")
# Each script asks for its release, and fails if that is not built.
MIXED_RELEASE_TESTS = {
    "tests/compat/mixed_cluster_test.py": "21fcfb9",
    "tests/etcd/token_upgrade_test.py": "40d7a68",
    "tests/compat/late_rollback_test.py": "40d7a68",
    "tests/compat/older_links_test.py": "76c4b28",
    "tests/compat/mixed_repair_test.py": "e1e6c42",
}
HARNESS = [str(ROOT / "jepsen/run")] if "QUORATE_BIN" in os.environ else [str(ROOT / "run"), "jepsen"]
# The time is only a limit, because the test ends with its last phase.
TEST = "test -w all-features -n upgrade-trial,partitions --network proxy --hold 1.2s --rate 100 --time 300".split()
REQUIRED_CHECKERS = {"answers", "states", "past", "leases", "lock-recipe", "election-recipe", "verify"}


def build(commit: str) -> Path:
    """Returns the directory with that commit's quorated."""
    programs = CACHE / commit
    if (programs / "quorated").exists():
        return programs
    print(f"upgrade: building {commit}, which takes several minutes", flush=True)
    programs.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=programs) as source:
        archive = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
        subprocess.run(["tar", "-x"], input=archive, cwd=source, check=True)
        subprocess.run(["cmake", "--preset", "release"], cwd=source, check=True)
        jobs = min(4, len(os.sched_getaffinity(0)))
        subprocess.run(["ninja", "-C", "build/release", f"-j{jobs}", "quorated"], cwd=source, check=True)
        Path(source, "build/release/bin/quorated").rename(programs / "quorated")
    return programs


def run_test(commit: str, seed: int) -> str:
    """Returns what is wrong, if anything."""
    out = ROOT / "store" / f"{datetime.now():%Y%m%dT%H%M%S}-upgrade-{commit}-{seed}"
    command = [*HARNESS, *TEST, "--old", str(build(commit)), "--seed", str(seed), "--out", str(out)]
    if code := subprocess.run(command, check=False).returncode:
        return f"FAILED with exit code {code}: see {out}"
    results = json.loads((out / "results.json").read_text(encoding="utf-8"))
    versions = [int(version) for version in re.findall(r"at feature version (\d+)", "\n".join(results["notes"]))]
    current = int(re.findall(r"kFeatureVersion = (\d+)", (ROOT / "raft/types.h").read_text(encoding="utf-8"))[0])
    if versions != [RELEASES[commit]] * 4 + [current]:
        return f"FAILED: the phases had the feature versions {versions}"
    idle = REQUIRED_CHECKERS - {row["name"] for row in results["checkers"] if row["checked"]}
    return f"FAILED: nothing was checked by {', '.join(sorted(idle))}" if idle else ""


def run_mixed_release_test(script: str, commit: str) -> str:
    """Returns what is wrong, if anything."""
    build(commit)
    environment = {
        **os.environ,
        "QUORATE_BIN": str(BIN),
        "QUORATE_RELEASES": str(CACHE),
        "QUORATE_DEADLINE": "10s",
        "PYTHONPATH": f"{ROOT}/jepsen:{ROOT}/tests/integration",
    }
    code = subprocess.run([sys.executable, "-B", str(ROOT / script), "-v"], env=environment, check=False).returncode
    return f"FAILED with exit code {code}" if code else ""


def compare_releases(commits: list[str], loads: int) -> dict[str, str]:
    """Returns what is wrong for each release, if anything."""
    releases = {commit: build(commit) for commit in commits if commit in COMPARED_RELEASES}
    out = ROOT / "store" / f"{datetime.now():%Y%m%dT%H%M%S}-comparison"
    return upgrade_comparison.compare(ROOT / "jepsen/run", BIN, releases, loads, out) if releases else {}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument(
        "--from", dest="commits", nargs="+", choices=RELEASES, default=list(RELEASES), help="default: all"
    )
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
    if options.only_comparison and not set(options.commits) & set(COMPARED_RELEASES):
        parser.error(f"only {', '.join(COMPARED_RELEASES)} can be compared")
    upgraded = [] if options.only_comparison else options.commits
    try:
        print("upgrade: preparing the dependencies and the current programs", flush=True)
        subprocess.run([*HARNESS, "--help"], stdout=subprocess.DEVNULL, check=True)
        problems = {(commit, f"seed {seed}"): run_test(commit, seed) for commit in upgraded for seed in options.seeds}
        problems |= {
            (commit, script): run_mixed_release_test(script, commit)
            for script, commit in MIXED_RELEASE_TESTS.items()
            if commit in upgraded
        }
        problems |= {
            (commit, "comparison"): problem
            for commit, problem in compare_releases(options.commits, options.loads).items()
        }
    except (subprocess.CalledProcessError, FileNotFoundError) as error:
        sys.exit(f"upgrade: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
    for (commit, test), problem in problems.items():
        print(f"upgrade: from {commit}, {test}: {problem or 'valid'}")
    sys.exit(1 if any(problems.values()) else 0)


if __name__ == "__main__":
    main()
