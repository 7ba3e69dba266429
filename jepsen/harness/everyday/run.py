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
from harness.everyday import checker, counts, pool, scenario as scenarios, script
from harness.everyday.callers import FAILURES
from harness.everyday.checker import Json
from harness.everyday.crowd import data
from harness.everyday.crowd.load import Crowd
from harness.everyday.http_port import HttpPort
from harness.everyday.scenario import ETCD, GLOBAL_FOLDER, HTTP, NATIVE
from harness.plan import Plan
from harness.recording import Recording, read_lines
from net import Condition
from processes import BIN, DIE_WITH_PARENT, spawn

CALLERS_MACHINE = 100  # is no node's, and not the harness's, whose samples must not queue behind the load
LEADER = 1  # Any member would do, because the seed chooses the links and the callers' nodes.
PATIENCE = 60  # seconds for the last calls to end, and for the followers to catch up
PROBE_INTERVAL = 1  # seconds between two probes of the leader's readiness
SEGMENT_SIZE = "4MiB"  # Filling segments of the default size with zeros would take an eighth of the CPU time.
ENTRY_BYTES = re.compile(r'^quorate_peer_entry_bytes_total\{direction="(\w+)"\} (\S+)', re.MULTILINE)
WRITES = re.compile(r'^quorate_request_duration_seconds_count\{[^}]*level="commit"[^}]*\} (\S+)', re.MULTILINE)
PYTHON = [sys.executable, "-B", "-S", "-m"]
PROGRAMS = {(NATIVE,): [str(BIN / "quorate-callers")], (HTTP, ETCD): [*PYTHON, "harness.everyday.callers"]}


def prepare(plan: Plan, cluster: Cluster) -> list[str]:
    """Before the nodes start. Returns notes for the results."""
    scenario = plan.scenario
    if ETCD in scenario.ports:
        cluster.serve_etcd()
    for node in cluster:
        node.flags += ["--election-timeout", f"{scenario.election_timeout_ms}ms", "--segment-bytes", SEGMENT_SIZE]
        for flag, size in ("--memory", scenario.memory), ("--max-database-bytes", scenario.max_database_bytes):
            node.flags += [flag, str(size)] if size else []
        node.binary = (cluster.older or BIN) / "quorated"
    links = {(CALLERS_MACHINE, node.id): scenario.client_link for node in cluster}
    for (a, one), (b, other) in itertools.combinations(enumerate(scenario.member_links, 1), 2):
        links[a, b] = scenarios.worst(one, other)
    for (a, b), link in links.items():
        cluster.network.shape(
            a, b, Condition("slow", ms=link.round_trip_ms / 2, bytes_per_second=link.bytes_per_second)
        )
    return [Setting(line) for line in scenario.describe()]


class Run:
    """A context manager that prepares the cluster's data at entry, and ends the callers on exit."""

    def __init__(self, plan: Plan, cluster: Cluster, recording: Recording) -> None:
        self._plan, self._cluster, self._recording = plan, cluster, recording
        self._scenario = plan.scenario
        self._callers = script.write(self._scenario, plan.seconds)
        self._journal = Recording(recording.path.with_name("everyday.jsonl"))
        self._processes: dict[Path, subprocess.Popen[bytes]] = {}  # by their logs
        self._stopping = threading.Event()
        self._prober = threading.Thread(target=self._probe_readiness, name="everyday", daemon=True)

    def __enter__(self) -> "Run":
        self._pin_leader()
        if self._scenario.history_prefix is not None:
            self._cluster.enable_history(self._scenario.history_prefix)
        if self._scenario.crowd:
            data.store(self._scenario.crowd, self._cluster.leader().etcd_address)
        self._store_stock()
        if self._scenario.global_share:
            self._add_global_prefix()
        self._await_followers()
        if self._scenario.counts:
            self._charge_visits(self._scenario.counts)
        return self

    def __exit__(self, *_: object) -> None:
        self._stop_prober()
        for process in self._processes.values():
            process.kill()
            process.wait()
        self._journal.close()

    def start(self) -> None:
        self._sample_nodes()
        common = {
            "origin_us": self._recording.origin_us,
            "start_us": self._recording.now_us(),
            "seconds": self._plan.seconds,
            "deadline": self._scenario.deadline,
            "ttl": self._scenario.ttl,
            "keyed_renewals": self._scenario.keyed_renewals,
        }
        for ports, command in PROGRAMS.items():
            callers = [self._addressed(one) for one in self._callers if one.port in ports]
            self._spawn(ports[0], command, common | {"callers": callers})
        if self._scenario.crowd:
            self._start_crowd(self._scenario.crowd, common)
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
        self._sample_pools()
        if self._scenario.crowd:
            self._count_executions(self._scenario.crowd)
        return checker.check(read_lines(self._journal.path), self._scenario.deadline) + [
            row
            for log, process in self._processes.items()
            for row in outcome.clients_rows(
                f"the {log.stem} callers", process.returncode, log.read_text(errors="replace"), log.stem == NATIVE
            )
        ]

    def _pin_leader(self) -> None:
        """The leader's place decides which links the load crosses, so a seed must have the same leader on every release."""
        if self._cluster.leader().id != LEADER:
            self._cluster.administer("leader", "move", str(LEADER))
        wait_until(
            lambda: all(node.says("leader") == LEADER for node in self._cluster),
            PATIENCE,
            f"node {LEADER} does not lead",
            0.2,
        )
        self._cluster.wait_ready(PATIENCE)

    def _store_stock(self) -> None:
        leader = self._cluster.leader()
        with contextlib.closing(HttpPort((leader.host, leader.http_port), PATIENCE)) as port:
            for key, stock in script.stock_of(self._callers).items():
                try:
                    port.store(key, stock)
                except FAILURES as error:
                    raise ClusterError(f"{key} could not be stored before the load: {error}") from None

    def _add_global_prefix(self) -> None:
        prefix = self._scenario.root + GLOBAL_FOLDER
        self._cluster.administer("global", "add", prefix, "--wait", f"{self._scenario.global_wait_ms}ms")
        self._journal.emit({"f": "global", "who": "harness", "at": 0, "prefix": prefix})

    def _charge_visits(self, load: counts.Counts) -> None:
        """A test that ends early has too few puts to judge."""
        if self._plan.seconds < script.START + counts.SECONDS_ALONE + counts.SECONDS_BESIDE:
            return
        for node in self._cluster:
            simulated.call("SetWorkTimes", node.machine, counts.ROW_NANOSECONDS, counts.BYTE_NANOSECONDS)
        self._journal.emit({"f": "charged", "who": "harness", "at": 0, "count_us": round(load.seconds_each * 1e6)})

    def _addressed(self, caller: script.Caller) -> Json:
        node = self._cluster[caller.node]
        ports = {NATIVE: node.client_port, HTTP: node.http_port, ETCD: node.etcd_port}
        return vars(caller) | {
            "host": node.host,
            "port_number": ports[caller.port],
            "root": self._scenario.root if caller.port == ETCD else "",  # which that port adds to each key
        }

    def _start_crowd(self, crowd: Crowd, common: Json) -> None:
        leader = self._cluster.leader()
        node = next(node for node in self._cluster if (node is leader) == self._scenario.crowd_at_leader)
        self._spawn(
            "crowd",
            [*PYTHON, "harness.everyday.crowd.readers"],
            common
            | {
                "crowd": crowd,
                "addresses": (node.host, node.client_port, node.http_port, node.etcd_port),
            },
        )

    def _spawn(self, name: str, command: list[str], settings: Json) -> None:
        source, log = self._cluster.directory / f"{name}.json", self._cluster.directory / f"{name}.log"
        source.write_text(json.dumps(settings), encoding="utf-8")
        with open(source, "rb") as stdin, open(self._journal.path, "ab") as stdout, open(log, "wb") as stderr:
            self._processes[log] = spawn(
                [*DIE_WITH_PARENT, *command],
                stdin=stdin,
                stdout=stdout,
                stderr=stderr,
                env={**os.environ, **simulated.node_variables(CALLERS_MACHINE, {})},
            )

    def _await_followers(self) -> None:
        commit = self._cluster.leader().says("commit") or 0
        wait_until(
            lambda: all((node.says("applied") or 0) >= commit for node in self._cluster), PATIENCE, "a node lags", 0.2
        )

    def _record(self, kind: str, node: Node, **fields: object) -> None:
        self._journal.emit({"f": kind, "who": "harness", "at": self._recording.now_us(), "node": node.id, **fields})

    def _sample_nodes(self) -> None:
        for node in self._cluster:
            status, metrics = node.status() or {}, node.http("/metrics")[1]
            counters = {direction: float(value) for direction, value in ENTRY_BYTES.findall(metrics)}
            self._record(
                "node",
                node,
                term=status.get("term"),
                leader=status.get("leader"),
                last_index=status.get("last_index", 0),
                writes=sum(map(float, WRITES.findall(metrics))),
                **counters,
            )

    def _sample_pools(self) -> None:
        for node in self._cluster:
            if node.running:
                self._record("pool", node, left=pool.left_after_draining(node))

    def _count_executions(self, crowd: Crowd) -> None:
        leader = self._cluster.leader()
        for key, count in data.executions(crowd, leader.etcd_address).items():
            self._record("executed", leader, key=key, count=count)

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
