"""Runs the `lock` and `election` workloads alongside, because fair locks and elections exist only in the C++ library."""

import json
import subprocess
import time
from dataclasses import replace

from cluster import Cluster
from harness import INVALID, UNKNOWN, VALID, outcome
from harness.all_features.messages import Json
from harness.driver import Driver, PATIENCE
from harness.plan import Plan
from harness.recording import Recording
from processes import BIN

WORKLOADS = ("lock", "election")
CLIENTS = 5
RATE_SHARE = 0.03  # of --rate, for each workload
EXIT_MARGIN = 10  # seconds before its own end from which a workload gets no signal


class RecipeRun:
    """One workload with its own history, WORKLOAD.jsonl, which is judged in one row."""

    def __init__(self, workload: str, plan: Plan, cluster: Cluster, recording: Recording) -> None:
        self._workload, self._main_history = workload, recording.path
        self._history = recording.path.with_name(f"{workload}.jsonl")
        self._ends_at = time.monotonic() + plan.seconds
        part = replace(plan, workload=workload, clients=CLIENTS, rate=max(1.0, plan.rate * RATE_SHARE))
        header = {**plan.members, "recovery_us": int(plan.recovery * 1e6), "timeout_us": int(plan.timeout * 1e6)}
        self._driver = Driver(
            part,
            cluster.endpoints(),
            self._history,
            recording.origin_us,
            header,
            environment=cluster.environment,
            regions=cluster.network.client_routes.values(),
        )

    def kill(self) -> None:
        self._driver.kill()

    def finish(self) -> None:
        """The workload usually ends by itself at about this time, and a signal during its exit would count as a failure."""
        if time.monotonic() < self._ends_at - EXIT_MARGIN:
            self._driver.finish(0)
        self._driver.wait(PATIENCE)
        self._driver.kill()

    def judge(self) -> Json:
        """After finish(), when the main history has all faults."""
        name = f"{self._workload}-recipe"
        program = f"quorate-workload ({self._workload})"
        if failed := outcome.clients_rows(program, self._driver.process.returncode, self._driver.complaint()):
            return failed[0]
        with open(self._main_history, encoding="utf-8") as lines, open(self._history, "a", encoding="utf-8") as history:
            history.writelines(line for line in lines if line.startswith('{"fault":'))
        results_path = self._history.with_suffix(".results.json")
        done = subprocess.run(
            [BIN / "quorate-check", "--results", results_path, self._history],
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode not in (VALID, INVALID, UNKNOWN):
            return outcome.row(name, "unknown", f"{self._history.name} could not be checked: {done.stderr.strip()}", 0)
        results = json.loads(results_path.read_text(encoding="utf-8"))
        found = "; ".join(f"{one['checker']}: {one['sentence']}" for one in results["violations"][:3])
        return outcome.row(
            name,
            results["valid"],
            f"{results['operations']} operations in {self._history.name}" + (f": {found}" if found else ""),
            results["operations"],
        )
