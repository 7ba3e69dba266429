"""The timed steps of the row `volume`, on one cluster that holds objects of 2 to 20 kB."""

import subprocess
import time
from collections.abc import Callable

from cluster import DIE_WITH_PARENT, Cluster, ClusterError
from perf.command import Command, peak_mib, reset_peak
from perf.etcd_rows import EtcdPort
from perf.peers import PEER_LOAD
from perf.rounds import Figures
from perf.state_rows import Restart, field, wait_caught_up
from perf.systems import figures

BUDGET_MIB = 1024
# With the default rate limits, the catch-up and the verification would measure only those limits.
FLAGS = ("--memory", f"{BUDGET_MIB}MiB", "--snapshot-rate", "64GiB", "--verify-rate", "64GiB")
MEAN_OBJECT_BYTES = 11_000
TIMEOUT_SECONDS = 1800
STEPS = ("load", "catch-up", "gets", "list", "verify", "backup", "writes", "restart", "restore")


class Steps:
    """The steps must run in the order of STEPS. Each returns its `seconds`, and its `bytes` unless it covers all data."""

    def __init__(self, system: EtcdPort, size_bytes: float) -> None:
        self.system, self.cluster = system, system.cluster
        self.objects = round(size_bytes / MEAN_OBJECT_BYTES)
        self.loaded_bytes = 0.0
        self.backup_file = self.cluster.directory / "volume.backup"
        leader = self.cluster.leader()
        self.absent = next(node for node in self.cluster if node is not leader)
        self.pending_peak = 0.0  # Of processes that the current step has ended.

    def measure(self, name: str) -> Figures:
        """The peak memory includes the pause for the step's background work, and the time does not."""
        step: Callable[[], Figures] = getattr(self, name.replace("-", "_"))
        measured = step()
        self.system.usage.pause()
        self.cluster.check_alive()
        return {"bytes": self.loaded_bytes, **measured, "peak_resident_mib": self.take_peak()}

    def take_peak(self) -> float:
        peak, self.pending_peak = self.pending_peak, 0
        for pid in self.system.usage.pids:
            peak = max(peak, peak_mib(pid))
            reset_peak(pid)
        return peak

    def run_load(self, load: str, clients: int, seconds: float) -> Figures:
        """Sends the load to the leader. The load generator prints its progress and its errors itself."""
        words = [
            PEER_LOAD,
            "etcd",
            self.cluster.leader().etcd_port,
            load,
            clients,
            seconds,
            0,
            self.objects,
            min(clients, 8),
        ]
        done = subprocess.run([*DIE_WITH_PARENT, *map(str, words)], stdout=subprocess.PIPE, text=True, check=False)
        if done.returncode != 0:
            raise ClusterError(f"{load} exited with code {done.returncode}\n{self.cluster.logs()}")
        return dict(figures(done.stdout))

    def run_cli(self, *words: object) -> Figures:
        return {"seconds": Command([*self.system.cli(), "--deadline", "1m", *words]).time()["seconds"]}

    def load(self) -> Figures:
        """One follower is down, so that it has all data to fetch in the next step."""
        self.absent.kill()
        measured = self.run_load("object-put", 8, 0)
        self.loaded_bytes = measured["bytes"]
        return measured

    def catch_up(self) -> Figures:
        began = time.monotonic()
        self.absent.start()
        wait_caught_up(self.cluster, self.absent, TIMEOUT_SECONDS)
        return {"seconds": time.monotonic() - began, "snapshots": field(self.absent, "snapshots_installed")}

    def gets(self) -> Figures:
        return self.run_load("object-get", 64, self.system.options.seconds)

    def list(self) -> Figures:
        return self.run_load("object-list", 1, 1)

    def verify(self) -> Figures:
        return self.run_cli("verify", "--wait", "1m")

    def backup(self) -> Figures:
        return self.run_cli("backup", self.backup_file)

    def writes(self) -> Figures:
        return self.run_load("object-put", 64, self.system.options.seconds)

    def restart(self) -> Figures:
        seconds = Restart.restart([*self.cluster])
        self.cluster.wait_ready(TIMEOUT_SECONDS)
        return {"seconds": seconds}

    def restore(self) -> Figures:
        """Restores one node, since all nodes do the same work. The old files remain, because deleting them stalls some disks."""
        for node in self.cluster:
            node.kill()
        restored = Cluster(1, directory=self.system.options.dir, flags=[*FLAGS, "--restore", str(self.backup_file)])
        began = time.monotonic()
        with restored:
            restored.wait_ready(TIMEOUT_SECONDS)
            seconds = time.monotonic() - began
            count = [*self.system.cli(restored.endpoints()), "--deadline", "10m", "scan", "--count"]
            Command(count, f"{self.objects}\n").time()
            self.pending_peak = peak_mib(restored[1].process.pid)
        return {"seconds": seconds}
