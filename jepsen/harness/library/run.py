"""One run of the workload. Times are in seconds."""

from cluster import Cluster
from harness.application import Application, Json
from harness.library import checker
from harness.neighbours.health import Health, SECOND
from harness.plan import Plan
from harness.recording import Recording, read_lines

PATIENCE = 45  # for the roles to end after the faults. Abandoned cursors can block a connection's scans for 30 s.
FINAL_READS = 120
SETTLE = 3  # A client may avoid a node for this long after its recovery.
# The allowance for a client's thread that does not run. A simulation stalls only the threads of nodes.
SIMULATED_STALL, REAL_STALL = 0.05, 5


def prepare(_plan: Plan, _cluster: Cluster) -> list[str]:
    return []


class Run(Application):
    def __init__(self, plan: Plan, cluster: Cluster, recording: Recording) -> None:
        super().__init__(plan, cluster, recording, PATIENCE + FINAL_READS)

    def settings(self) -> Json:
        return {
            "endpoints": self.cluster.endpoints(),
            "nodes": self.plan.nodes,
            "timeout_ms": round(self.plan.timeout * 1000),
            "certs": str(self.cluster.directory / "certs") if self.plan.secure else "",
            "patience_ms": PATIENCE * 1000,
            "bug": self.plan.control,
        }

    def check(self, journal: list[Json]) -> list[Json]:
        if not self.plan.simulate:
            return checker.check(journal, REAL_STALL * SECOND, None)
        health = Health(read_lines(self.recording.path), round(self.plan.recovery * SECOND), SETTLE)
        return checker.check(journal, SIMULATED_STALL * SECOND, health)
