"""One run of the workload: users and data, the clients' processes, and the samples of resident memory and counted work."""

import contextlib
import json
import os
import random
import re
import subprocess
import sys
import threading
from pathlib import Path
from typing import Any

from cluster import Cluster, wait_until
from harness import outcome
from harness.neighbours import checker, native_requests, settings, stock as own
from harness.neighbours.health import Health, SECOND
from harness.neighbours.settings import DEVICE, GUEST, HISTORY_PREFIX, LODGER, MIB, SENSOR, SHOP
from harness.neighbours.traffic import Traffic
from harness.plan import Plan
from harness.recording import Recording, read_lines
from processes import BIN, DIE_WITH_PARENT, ROOT, spawn

Json = dict[str, Any]
TIMEOUT = 120  # seconds for one step of the set-up, and for the bystanders to finish
CATALOGUE_KEYS, CATALOGUE_BYTES = 40, 100_000  # of each bystander, which lists them
RETENTION = "40s"  # of the history, so that removing the neighbour's versions is part of a longer run
MEMORY_INTERVAL, WORK_INTERVAL = 0.1, 0.4  # seconds between samples
WORK_METRICS = r"\nquorate_(write_rows_total|applied_index) (\S+)"
FIRST_BURST_ID = 10_000  # among the faults of the history


def prepare(plan: Plan, cluster: Cluster) -> list[str]:
    """Before the nodes start. Returns notes for the results."""
    if plan.secure:
        cluster.certify("--clients", f"{GUEST},{LODGER},{DEVICE}")
    cluster.serve_etcd()
    usage = subprocess.run([BIN / "quorated", "--help"], capture_output=True, text=True, check=False).stdout
    has_budget = re.search(r"--memory\b(?!-)", usage)
    for node in cluster:
        node.flags += ["--http-api", *(["--memory", f"{plan.neighbour_options.memory_mib}MiB"] if has_budget else [])]
    return [] if has_budget else ["quorated has no --memory, but its resident memory is checked all the same"]


class Run:
    """A context manager that creates users and data on entry, and ends all processes on exit. History must be on already."""

    def __init__(self, plan: Plan, cluster: Cluster, recording: Recording) -> None:
        self._plan, self._options, self._cluster, self._recording = plan, plan.neighbour_options, cluster, recording
        self._certs = str(cluster.directory / "certs") if plan.secure else ""
        self._nodes = [{"id": node.id, "host": node.host, "native": node.client_port, "http": node.http_port,
                        "etcd": node.etcd_port, "json": node.etcd_port} for node in cluster]
        self._scale = min(1.0, plan.rate / settings.FULL_RATE)
        # Half of the seeds give the native bystander keys without history.
        self._prefixes = {SHOP: f"{HISTORY_PREFIX * (plan.seed // 2 % 2)}{SHOP}/", SENSOR: f"{HISTORY_PREFIX}{SENSOR}/"}
        self._journal = Recording(recording.path.with_name("neighbours.jsonl"))
        self._processes: dict[str, subprocess.Popen[bytes]] = {}
        self._stopping = threading.Event()
        self._samplers = [threading.Thread(target=sample, name="neighbours", daemon=True)
                          for sample in (self._sample_memory, self._sample_work)]

    def __enter__(self) -> "Run":
        if self._plan.secure:
            self._create_users()
        self._store_data()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop_samplers()
        for process in self._processes.values():
            process.kill()
            process.communicate()
        self._journal.close()

    def _create_users(self) -> None:
        file = self._cluster.directory / "password"
        for user in (SHOP, SENSOR, GUEST, LODGER):
            self._cluster.administer("role", "set", user, *(word for prefix in ("", HISTORY_PREFIX)
                                                            for word in ("--grant", f"read,write,watch:{prefix}{user}/")))
            for old in (True, False):
                file.write_text(settings.password(user, old), encoding="ascii")
                self._cluster.administer("user", "set", user, "--roles", user, "--new-secret-file", str(file))

    def _store_data(self) -> None:
        stock = own.Stock(random.Random(self._plan.seed), self._scale, self._plan.secure)
        neighbours = [native_requests.write("grant_lease", {"id": own.OWN_LEASE, "ttl_us": 1000 * own.HOUR}),
                      *native_requests.fill(stock.big_keys(own.BIG_KEYS), stock.value(own.BIG_BYTES)),
                      *native_requests.fill([own.many_key(number) for number in range(stock.scaled(own.MANY_KEYS))], b"1")]
        catalogues = [request for prefix in self._prefixes.values() for request in native_requests.fill(
            [f"{prefix}catalogue/{number}" for number in range(CATALOGUE_KEYS)], stock.value(CATALOGUE_BYTES))]
        for user, requests in ((GUEST, neighbours), ("operator", catalogues)):
            traffic = Traffic(self._nodes, self._certs, stock.chance)

            def is_stored() -> bool:
                traffic.find_leader()
                channel = traffic.native(user)
                while requests:
                    error = channel.call(requests[0], "WriteResult")[0].error
                    if error and error.code != "LEASE_EXISTS":
                        return False
                    requests.pop(0)
                return True
            with contextlib.ExitStack() as stack:
                stack.callback(traffic.stop)
                wait_until(is_stored, TIMEOUT, "the workload's data could not be stored", 0.2)
        applied = self._cluster.leader().says("applied") or 0
        wait_until(lambda: all((node.says("applied") or 0) >= applied for node in self._cluster), TIMEOUT, "a node lags behind")

    def start(self) -> None:
        timeout = settings.UNTIMED_TIMEOUT if self._options.untimed else 5 * self._plan.timeout
        common = {"origin_us": self._recording.origin_us, "seed": self._plan.seed, "nodes": self._nodes, "certs": self._certs,
                  "ttl_ms": self._options.ttl * 1000, "timeout_ms": round(timeout * 1000)}
        login = {"authority": f"{self._certs}/authority.crt", "certificate": f"{self._certs}/{DEVICE}.crt",
                 "key": f"{self._certs}/{DEVICE}.key", "user": SHOP, "password": settings.password(SHOP)}
        self._spawn("bystander", [BIN / "quorate-bystander"],
                    {**common, **(login if self._certs else {}), "prefix": self._prefixes[SHOP],
                     "endpoints": self._cluster.endpoints().split(",")})
        self._spawn("etcd_bystander", [sys.executable, "-B", "-m", "harness.neighbours.etcd_bystander"],
                    {**common, "prefix": f"{SENSOR}/", "user": SENSOR, "password": settings.password(SENSOR)})
        self._spawn("neighbour", [sys.executable, "-B", "-m", "harness.neighbours.neighbour"],
                    {**common, "scale": self._scale, "seconds": self._plan.hold or settings.BURST_SECONDS,
                     "bursts": settings.choose_bursts(self._options.bursts, self._plan.seed, self._plan.secure),
                     "selected": bool(self._options.bursts)})
        for sampler in self._samplers:
            sampler.start()

    def _spawn(self, name: str, command: list[Any], its_settings: Json) -> None:
        with open(self._journal.path, "ab") as journal, open(self._log_of(name), "wb") as log:
            process = spawn([*DIE_WITH_PARENT, *command], stdin=subprocess.PIPE, stdout=journal, stderr=log,
                            env={**os.environ, "PYTHONPATH": str(ROOT / "jepsen")})
        self._processes[name] = process
        process.stdin.write(json.dumps(its_settings).encode() + b"\n")
        process.stdin.flush()

    def _log_of(self, name: str) -> Path:
        return Path(self._cluster.directory / f"{name}.log")

    def is_finished(self) -> bool:
        """Whether the neighbour has sent all the bursts that were selected."""
        return self._processes["neighbour"].poll() is not None

    def _sample_memory(self) -> None:
        """The kernel keeps each process's peak, so the interval affects only the time that is reported."""
        peaks: dict[int, int] = {}
        while True:
            is_last = self._stopping.wait(MEMORY_INTERVAL)
            for node in self._cluster.running():
                pid = node.process.pid
                if (peak := _peak_bytes(pid)) > peaks.get(pid, 0):
                    peaks[pid] = peak
                    self._journal.emit({"f": "memory", "who": "harness", "at": self._recording.now_us(), "node": node.id,
                                        "bytes": peak})
            if is_last:
                return

    def _sample_work(self) -> None:
        with contextlib.ExitStack() as stack:
            pollers = {node.id: stack.enter_context(node.poller(timeout=2)) for node in self._cluster.all_nodes}
            while not self._stopping.wait(WORK_INTERVAL):
                for node in self._cluster.running():
                    at = self._recording.now_us()
                    values = dict(re.findall(WORK_METRICS, pollers[node.id].http("/metrics")[1]))
                    if len(values) == 2:
                        self._journal.emit({"f": "work", "who": "harness", "at": at, "node": node.id,
                                            "rows": float(values["write_rows_total"]), "applied": float(values["applied_index"])})

    def _stop_samplers(self) -> None:
        self._stopping.set()
        for sampler in self._samplers:
            if sampler.is_alive():
                sampler.join()

    def conclude(self) -> list[Json]:
        """Once all faults are healed. Returns rows of results.json."""
        failed = ["neighbour"] if self._processes["neighbour"].poll() else []
        self._processes["neighbour"].kill()
        for name in ("bystander", "etcd_bystander"):
            with contextlib.suppress(subprocess.TimeoutExpired):
                self._processes[name].communicate(timeout=TIMEOUT)
            failed += [name] * (self._processes[name].returncode != 0)
        self._stop_samplers()
        journal = read_lines(self._journal.path)
        limits = checker.Limits(self._options.ttl * SECOND, None if self._options.untimed else round(self._plan.timeout * SECOND),
                                self._options.memory_mib * MIB)
        health = Health(read_lines(self._recording.path), round(self._plan.recovery * SECOND))
        for burst in checker.bursts_of(journal):  # A fault without nodes appears in the report, but excuses nothing.
            self._recording.emit({"fault": burst["name"], "id": FIRST_BURST_ID + burst["number"], "at": burst["at"],
                                  "since": burst["since"], "until": burst["until"], "nodes": [], "detail": burst["detail"]})
        return checker.Checker(journal, health, limits).rows() + [
            outcome.row("clients", "unknown", f"{name} failed: {self._log_of(name).read_text(errors='replace')[-2000:]}")
            for name in failed]


def _peak_bytes(pid: int) -> int:
    """Returns 0 if the process has ended."""
    with contextlib.suppress(OSError):
        if match := re.search(r"VmHWM:\s*(\d+) kB", Path(f"/proc/{pid}/status").read_text(encoding="ascii")):
            return int(match[1]) << 10
    return 0
