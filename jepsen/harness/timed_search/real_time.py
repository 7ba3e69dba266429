"""Runs the tests of a search on real time, for a machine that cannot simulate."""

import json
import os
import subprocess
import sys
import tempfile
import threading
from dataclasses import dataclass
from pathlib import Path

import nemesis
import net
from cluster import Cluster
from harness import BUG, HarnessError, outcome, plan as plans
from harness.plan import Plan
from harness.simulation import capacity, launcher, search, trial
from installation import COMMAND
from processes import ROOT, spawn

NODES = 3  # Every fault works with this many, and as many spares.


@dataclass(frozen=True)
class RealTime:
    reason: str  # why this machine cannot simulate
    network: str
    unavailable: dict[str, str]  # why each of these faults cannot be injected

    @classmethod
    def survey(cls, reason: str, network: str | None) -> "RealTime":
        """The default network is the proxy, which needs no root."""
        network = network or "proxy"
        plans.check_network(network)
        cluster = Cluster(NODES, network=net.make(network, clients=True), spares=NODES)
        try:
            names = [name for name in nemesis.REGISTRY if name not in search.ONLY_IF_NAMED]
            return cls(reason, network, nemesis.unavailable(cluster, names))
        finally:
            cluster.stop()

    @property
    def jobs(self) -> capacity.Jobs:
        """A second test would slow the first, whose checkers have time limits."""
        return capacity.Jobs([os.sched_getaffinity(0)], "real time")

    def notes(self) -> list[str]:
        workloads = {name: "it needs --simulate" for name, kind in plans.workloads().items() if kind.scenario}
        left_out = workloads | self.unavailable
        return [
            f"The tests run on real time and one at a time, because {self.reason}. "
            "A command repeats the faults of its test, but not their timing.",
            *(
                f"Left out ({why}): {', '.join(name for name in left_out if left_out[name] == why)}"
                for why in dict.fromkeys(left_out.values())
            ),
        ]


def run(directory: Path, plan: Plan, cancelled: threading.Event) -> trial.Trial:
    """The test has a process of its own, because only a main thread can be interrupted safely."""
    command = [sys.executable, str(ROOT / "jepsen/run"), *plan.arguments(), "--out", str(directory)]
    with tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as log:
        with spawn(
            ["setpriv", "--pdeathsig", "TERM", *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log
        ) as process:
            _wait(process, cancelled)
        log.seek(0)
        output = log.read()
    (directory / launcher.LOG).write_text(output, encoding="utf-8")
    if process.returncode not in outcome.WORDS:
        problem = output.strip().rpartition("\n")[2].removeprefix(f"{COMMAND}: ")
        raise HarnessError(problem or f"the test exited with {process.returncode}", max(process.returncode, 0) or BUG)
    results = json.loads((directory / "results.json").read_text(encoding="utf-8"))
    return trial.Trial(plan, process.returncode, trial.deciding_checkers(results), results=results)


def _wait(process: "subprocess.Popen[bytes]", cancelled: threading.Event) -> None:
    while process.poll() is None:
        if cancelled.is_set():
            process.terminate()  # It heals its faults and stops its cluster.
            raise KeyboardInterrupt
        cancelled.wait(launcher.POLL_INTERVAL)
