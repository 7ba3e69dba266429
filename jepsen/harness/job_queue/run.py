"""One run of the workload: the workers' user, and the process of the application."""

import random

from cluster import Cluster
from harness.application import Application
from harness.job_queue import checker, settings
from harness.job_queue.data_checks import Json
from harness.neighbours.health import Health, SECOND
from harness.neighbours.settings import DEVICE, password
from harness.plan import Plan
from harness.recording import Recording, read_lines

USER, ROLE = "worker", "clients"
PATIENCE, UNTIMED_PATIENCE = 30, 120  # seconds for each step that the application still has to take after the faults
FINAL_STEPS = 6


def prepare(plan: Plan, cluster: Cluster) -> list[str]:
    """Before the nodes start. Returns notes for the results."""
    cluster.certify("--clients", DEVICE)
    if settings.has_long_outage(plan.nemeses, plan.seconds, plan.hold) or plan.hold:
        return []
    return [
        f"no outage outlasts a lock's TTL: that needs -n kill-all and --time {settings.SHORTEST_WITH_OUTAGE} or more"
    ]


class Run(Application):
    def __init__(self, plan: Plan, cluster: Cluster, recording: Recording) -> None:
        self._patience = UNTIMED_PATIENCE if plan.untimed else PATIENCE
        super().__init__(plan, cluster, recording, FINAL_STEPS * self._patience)

    def __enter__(self) -> Application:
        file = self.cluster.directory / "password"
        file.write_text(password(USER, old=True), encoding="ascii")
        self.cluster.administer("user", "set", USER, "--roles", ROLE, "--new-secret-file", str(file))
        return super().__enter__()

    def settings(self) -> Json:
        plan = self.plan
        change = plan.seconds * random.Random(f"{plan.seed}/password").uniform(0.3, 0.8)
        return {
            "endpoints": self.cluster.endpoints().split(","),
            "certs": str(self.cluster.directory / "certs"),
            "device": DEVICE,
            "user": USER,
            "role": ROLE,
            "old_password": password(USER, old=True),
            "new_password": password(USER),
            "change_ms": round(change * 1000),
            "capacity": settings.CAPACITY,
            "lock_ttl_ms": settings.LOCK_TTL * 1000,
            "timeout_ms": round(plan.timeout * 2000),
            "patience_ms": self._patience * 1000,
        }

    def check(self, journal: list[Json]) -> list[Json]:
        health = Health(read_lines(self.recording.path), round(self.plan.recovery * SECOND), settle=0)
        return checker.check(journal, None if self.plan.untimed else health)
