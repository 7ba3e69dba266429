#!/usr/bin/env python3
"""Runs every platform check in turn, which takes hours. It continues after a failure, and ends with a list of the results.

A check that has passed on the current commit is not repeated, so the same command resumes an interrupted run.
Results and logs are in build/platforms/COMMIT. Delete that directory to start again.
"""

import argparse
import os
import subprocess
import sys
import time
from pathlib import Path

HERE = Path(__file__).resolve()
ROOT = HERE.parents[2]


def git(*words):
    return subprocess.check_output(["git", *words], cwd=ROOT, text=True).strip()


def run_check(script, log):
    with open(log, "wb", buffering=0) as file, subprocess.Popen(
        [sys.executable, "-B", "-u", script], cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
    ) as check:
        try:
            for line in check.stdout:
                file.write(line)
                print(line.decode(errors="replace"), end="", flush=True)
        except KeyboardInterrupt:
            file.write(check.stdout.read())  # The check got the signal too, and is cleaning up.
            raise
    return check.returncode == 0


def run_all(scripts, results):
    """Returns the names of the checks that failed."""
    results.mkdir(parents=True, exist_ok=True)
    failed, summary = [], []
    for number, script in enumerate(scripts, 1):
        passed, log, began = results / f"{script.stem}.passed", results / f"{script.stem}.log", time.monotonic()
        print(f"== {script.stem} ({number} of {len(scripts)})", flush=True)
        if not passed.exists() and run_check(script, log):
            passed.write_text(f"passed in {(time.monotonic() - began) / 60:.0f} min")
        if not passed.exists():
            failed.append(script.stem)
        summary.append(f"{script.stem:<12} {passed.read_text() if passed.exists() else f'FAILED: see {log}'}")
    print("", *summary, sep="\n")
    return failed


def main():
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    if git("status", "--porcelain", "--untracked-files=no"):
        sys.exit("all: the results belong to a commit, so commit or stash your changes first")
    scripts = sorted(script for script in HERE.parent.glob("*.py") if os.access(script, os.X_OK) and script != HERE)
    try:
        sys.exit(1 if run_all(scripts, ROOT / "build/platforms" / git("rev-parse", "--short=12", "HEAD")) else 0)
    except KeyboardInterrupt:
        print("all: interrupted. Run the same command to resume", file=sys.stderr)
        sys.exit(130)


if __name__ == "__main__":
    main()
