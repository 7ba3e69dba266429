"""One run of the workload: the links, the callers' processes, and the samples of the nodes."""

import contextlib
import itertools
import json
import os
import re
import subprocess
import sys
import threading
from pathlib import Path

import simulated
from cluster import Cluster, ClusterError, Node, wait_until
from harness import Setting, outcome
from harness.everyday import checker, scenario as scenarios, script
from harness.everyday.checker import Json
from harness.everyday.scenario import ETCD, HTTP, NATIVE
from harness.plan import Plan
from harness.recording import Recording, read_lines
from net import Condition
from processes import BIN, DIE_WITH_PARENT, spawn

CALLERS_MACHINE = 100  # is no node's, and not the harness's, whose samples must not queue behind the load
PATIENCE = 60          # seconds for the last calls to end, and for the followers to catch up
PROBE_INTERVAL = 1     # seconds between two probes of the leader's readiness
SEGMENT_SIZE = "4MiB"  # Filling segments of the default size with zeros would take an eighth of the CPU time.
ENTRY_BYTES = re.compile(r'^quorate_peer_entry_bytes_total\{direction="(\w+)"\} (\S+)', re.MULTILINE)
PROGRAMS = {(NATIVE,): [str(BIN / "quorate-callers")],
            (HTTP, ETCD): [sys.executable, "-B", "-S", "-m", "harness.everyday.callers"]}


def prepare(plan: Plan, cluster: Cluster) -> list[str]:
    """Before the nodes start. Returns notes for the results."""
    scenario = scenarios.of_seed(plan.seed)
    if ETCD in scenario.ports:
        cluster.serve_etcd()
    for node in cluster:
        node.flags += ["--election-timeout", f"{scenario.election_timeout_ms}ms", "--segment-bytes", SEGMENT_SIZE]
    links = {(CALLERS_MACHINE, node.id): scenario.client_link for node in cluster}
    for (a, one), (b, other) in itertools.combinations(enumerate(scenario.member_links, 1), 2):
        links[a, b] = scenarios.worst(one, other)
    for (a, b), link in links.items():
        cluster.network.shape(a, b, Condition("slow", ms=link.round_trip_ms / 2, bytes_per_second=link.bytes_per_second))
    return [Setting(line) for line in scenario.describe()]


class Run:
    """A context manager that switches history on at entry, and ends the callers on exit."""

    def __init__(self, plan: Plan, cluster: Cluster, recording: Recording) -> None:
        self._plan, self._cluster, self._recording = plan, cluster, recording
        self._scenario = scenarios.of_seed(plan.seed)
        self._journal = Recording(recording.path.with_name("everyday.jsonl"))
        self._processes: dict[Path, subprocess.Popen[bytes]] = {}  # by their logs
        self._stopping = threading.Event()
        self._prober = threading.Thread(target=self._probe_readiness, name="everyday", daemon=True)

    def __enter__(self) -> "Run":
        if self._scenario.history_prefix is not None:
            self._cluster.enable_history(self._scenario.history_prefix)
        self._await_followers()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop_prober()
        for process in self._processes.values():
            process.kill()
            process.wait()
        self._journal.close()

    def start(self) -> None:
        self._sample_nodes()
        callers = script.write(self._scenario, self._plan.seconds)
        common = {"origin_us": self._recording.origin_us, "start_us": self._recording.now_us(), "seconds": self._plan.seconds,
                  "deadline": self._scenario.deadline, "ttl": self._scenario.ttl}
        for ports, command in PROGRAMS.items():
            self._spawn(ports[0], command, common | {"callers": [self._addressed(one) for one in callers if one.port in ports]})
        self._prober.start()

    def conclude(self) -> list[Json]:
        """Returns rows of results.json."""
        for process in self._processes.values():
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(PATIENCE)
        self._stop_prober()
        with contextlib.suppress(ClusterError):  # The final verification reports a follower that stays behind.
            self._await_followers()
        self._sample_nodes()
        return checker.check(read_lines(self._journal.path), self._scenario.deadline) + [
            outcome.row("clients", "unknown", f"the {log.stem} callers did not finish: {log.read_text(errors='replace')[-2000:]}")
            for log, process in self._processes.items() if process.returncode != 0]

    def _addressed(self, caller: script.Caller) -> Json:
        node = self._cluster[caller.node]
        ports = {NATIVE: node.client_port, HTTP: node.http_port, ETCD: node.etcd_port}
        return vars(caller) | {"host": node.host, "port_number": ports[caller.port]}

    def _spawn(self, name: str, command: list[str], settings: Json) -> None:
        source, log = self._cluster.directory / f"{name}.json", self._cluster.directory / f"{name}.log"
        source.write_text(json.dumps(settings), encoding="utf-8")
        with open(source, "rb") as stdin, open(self._journal.path, "ab") as stdout, open(log, "wb") as stderr:
            self._processes[log] = spawn([*DIE_WITH_PARENT, *command], stdin=stdin, stdout=stdout, stderr=stderr,
                                         env={**os.environ, **simulated.node_variables(CALLERS_MACHINE, {})})

    def _await_followers(self) -> None:
        commit = self._cluster.leader().says("commit") or 0
        wait_until(lambda: all((node.says("applied") or 0) >= commit for node in self._cluster), PATIENCE, "a node lags", 0.2)

    def _record(self, kind: str, node: Node, **fields: object) -> None:
        self._journal.emit({"f": kind, "who": "harness", "at": self._recording.now_us(), "node": node.id, **fields})

    def _sample_nodes(self) -> None:
        for node in self._cluster:
            status = node.status() or {}
            counters = {direction: float(value) for direction, value in ENTRY_BYTES.findall(node.http("/metrics")[1])}
            self._record("node", node, term=status.get("term"), leader=status.get("leader"), **counters)

    def _probe_readiness(self) -> None:
        """A follower is rightly unready while a burst leaves it more than two seconds behind the majority."""
        leader = self._cluster.leader()
        with leader.poller() as poller:
            while not self._stopping.wait(PROBE_INTERVAL):
                status, body = poller.http("/readyz")
                self._record("probe", leader, error="" if status == 200 else f"status {status}: {body.strip()}")

    def _stop_prober(self) -> None:
        self._stopping.set()
        if self._prober.is_alive():
            self._prober.join()
