"""`quorate verify` at the end of a test: all members must hold the same state."""

import json
import os
import subprocess
import time
from dataclasses import dataclass
from typing import Any

from failure_text import differing_replicas
from harness import outcome
from harness.plan import Plan
from processes import BIN
from report import injected

PATIENCE = 30  # seconds in which members may still be recovering from the last fault
WAIT = 5  # seconds that the first attempt waits for the members' hashes; each further attempt doubles it
IDENTICAL, DIFFERENT = 0, 4  # exit codes
INCOMPLETE = "never-converged"  # the cause of a violation


@dataclass
class Result:
    verdict: str  # identical | different | incomplete
    detail: str
    members: int = 0


def run_once(cluster: Any, wait: int) -> Result:
    command = [
        str(BIN / "quorate"),
        "--endpoints",
        cluster.endpoints(),
        "--deadline",
        f"{wait}s",
        "--json",
        "verify",
        "--wait",
        f"{wait}s",
    ]
    try:
        done = subprocess.run(
            command,
            capture_output=True,
            text=True,
            check=False,
            timeout=10 * wait + 60,
            env={**os.environ, **cluster.operator},
            start_new_session=True,
        )
    except subprocess.TimeoutExpired:
        return Result("incomplete", "quorate verify did not finish")
    return interpret(done.returncode, done.stdout, done.stderr)


def interpret(code: int, output: str, stderr: str) -> Result:
    try:
        report = json.loads(output)
    except ValueError:
        report = {}
    members = report.get("members", [])
    if code == IDENTICAL and members:
        return Result(
            "identical", f"{len(members)} members hold the same state at index {report['index']}", len(members)
        )
    if code == DIFFERENT and members:
        return Result("different", differing_replicas(report), len(members))
    errors = "; ".join(f"member {member['id']}: {member['error']}" for member in members if member["error"])
    return Result("incomplete", errors or f"exit code {code}: {' '.join((stderr or output).split())[:300]}")


def conclude(plan: Plan, cluster: Any, healed: bool = True) -> tuple[list[dict[str, Any]], list[str]]:
    """Returns (rows, notes) for results.json: a row, or a note that says why there is none. `healed`: every fault was undone."""
    if why := _skip_reason(plan):
        return [], [f"verification was skipped: {why}"]
    # A known bug may have broken the nodes.
    required = not plan.control or plan.control in injected.HARMLESS
    deadline, wait = time.monotonic() + PATIENCE, WAIT
    while (result := run_once(cluster, wait)).verdict == "incomplete":
        if not required:
            return [], [f"verification was skipped: {result.detail}"]
        if time.monotonic() > deadline or not all(node.running for node in cluster):
            return [_incomplete(result, plan.simulate and healed)], []
        time.sleep(0.3)
        wait = min(2 * wait, PATIENCE)
    return [outcome.row("verify", result.verdict == "identical", result.detail, result.members)], []


def _incomplete(result: Result, must_complete: bool) -> dict[str, Any]:
    """Only a simulation can tell members that never report from members on a slow machine."""
    detail = f"the members could not be compared: {result.detail}"
    if must_complete:
        return {**outcome.row("verify", False, detail, 0), "causes": {INCOMPLETE: 1}}
    return dict(outcome.row("verify", "unknown", detail, 0))


def _skip_reason(plan: Plan) -> str:
    if plan.database:
        return "the database is not Quorate"
    if plan.endpoints:
        return "it would read the keys of other users"
    if plan.interrupted:
        return "the test was interrupted"
    return ""
