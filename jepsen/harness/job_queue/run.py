"""One run of the workload: the workers' user, and the process of the application."""

import contextlib
import json
import random
import subprocess

from cluster import Cluster
from harness import outcome
from harness.job_queue import checker, settings
from harness.job_queue.data_checks import Json
from harness.neighbours.health import Health, SECOND
from harness.neighbours.settings import DEVICE, password
from harness.plan import Plan
from harness.recording import Recording, read_lines
from processes import BIN, DIE_WITH_PARENT, spawn

USER, ROLE = "worker", "clients"
PATIENCE, UNTIMED_PATIENCE = 30, 120  # seconds for each step that the application still has to take after the faults
FINAL_STEPS = 6


def prepare(plan: Plan, cluster: Cluster) -> list[str]:
    """Before the nodes start. Returns notes for the results."""
    cluster.certify("--clients", DEVICE)
    if settings.has_long_outage(plan.nemeses, plan.seconds, plan.hold) or plan.hold:
        return []
    return [f"no outage outlasts a lock's TTL: that needs -n kill-all and --time {settings.SHORTEST_WITH_OUTAGE} or more"]


class Run:
    """A context manager that creates the user on entry, and ends the application on exit. History must be on already."""

    def __init__(self, plan: Plan, cluster: Cluster, recording: Recording) -> None:
        self._plan, self._cluster, self._recording = plan, cluster, recording
        self._journal = recording.path.with_name("job-queue.jsonl")
        self._log = cluster.directory / "job-queue.log"
        self._patience = UNTIMED_PATIENCE if plan.untimed else PATIENCE

    def __enter__(self) -> "Run":
        file = self._cluster.directory / "password"
        file.write_text(password(USER, old=True), encoding="ascii")
        self._cluster.administer("user", "set", USER, "--roles", ROLE, "--new-secret-file", str(file))
        with open(self._journal, "wb") as journal, open(self._log, "wb") as log:
            self._process = spawn([*DIE_WITH_PARENT, BIN / "quorate-job-queue"], stdin=subprocess.PIPE, stdout=journal,
                                  stderr=log)
        return self

    def __exit__(self, *_: object) -> None:
        with self._process:
            self._process.kill()

    def start(self) -> None:
        self._process.stdin.write(json.dumps(self._settings()).encode() + b"\n")
        self._process.stdin.flush()

    def _settings(self) -> Json:
        plan = self._plan
        change = plan.seconds * random.Random(f"{plan.seed}/password").uniform(0.3, 0.8)
        return {"origin_us": self._recording.origin_us, "seed": plan.seed, "endpoints": self._cluster.endpoints().split(","),
                "certs": str(self._cluster.directory / "certs"), "device": DEVICE, "user": USER, "role": ROLE,
                "old_password": password(USER, old=True), "new_password": password(USER), "change_ms": round(change * 1000),
                "capacity": settings.CAPACITY, "lock_ttl_ms": settings.LOCK_TTL * 1000,
                "timeout_ms": round(plan.timeout * 2000), "patience_ms": self._patience * 1000}

    def conclude(self) -> list[Json]:
        """Once all faults are healed. Returns rows of results.json."""
        with contextlib.suppress(subprocess.TimeoutExpired):
            self._process.communicate(timeout=FINAL_STEPS * self._patience)
        self._process.kill()
        if code := self._process.wait():
            complaint = self._log.read_text(errors="replace")[-2000:]
            return [outcome.row("clients", "unknown", f"quorate-job-queue exited with {code}: {complaint}")]
        health = Health(read_lines(self._recording.path), round(self._plan.recovery * SECOND), settle=0)
        return checker.check(read_lines(self._journal), None if self._plan.untimed else health)
