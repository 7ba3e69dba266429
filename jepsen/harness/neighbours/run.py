"""One run of the workload: users and data, the clients' processes, and the samples of resident memory and counted work."""

import contextlib
import json
import os
import random
import re
import subprocess
import sys
import threading
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from cluster import Cluster, wait_until
from harness import outcome
from harness.neighbours import checker, fleet, native_requests, settings, stock as own
from harness.neighbours.health import Health, SECOND
from harness.neighbours.settings import DEVICE, GUEST, HISTORY_PREFIX, LODGER, MIB, SENSOR, SHOP
from harness.neighbours.traffic import Traffic, batches
from harness.plan import Plan, allowance
from harness.recording import Recording, read_lines
from processes import BIN, DIE_WITH_PARENT, ROOT, spawn

Json = dict[str, Any]
TIMEOUT = 120  # seconds for one step of the set-up, and for the bystanders to finish
CATALOGUE_KEYS, CATALOGUE_BYTES = 40, 100_000  # of each bystander, which lists them
SETTLE_SECONDS = 1.5  # for the flushes of the set-up, which would slow down the undisturbed period
START_SECONDS = 1.0  # for the handshakes of the register workload and the probes, which all connect at once
SET_UP_DEPTH, SET_UP_BYTES = 1000, 6 * MIB  # of the requests that the set-up sends at once
MEMORY_INTERVAL, WORK_INTERVAL = 0.1, 0.4  # seconds between samples
WORK_METRICS = r"\nquorate_(write_rows_total|applied_index) (\S+)"
BURST_ENTRY = r'"f":"burst(?:-detail"|",.*"name":"([\w-]+)")'  # in the journal. The detail ends the preparation
FIRST_BURST_ID = 10_000  # among the faults of the history


def prepare(plan: Plan, cluster: Cluster) -> list[str]:
    """Before the nodes start. Returns notes for the results."""
    if plan.secure:
        cluster.certify("--clients", f"{GUEST},{LODGER},{DEVICE}")
    cluster.serve_etcd()
    for node in cluster:
        node.flags += ["--http-api", "--memory", f"{plan.neighbour_options.memory_mib}MiB"]
    return []


class Run:
    """A context manager that creates users and data on entry, and ends all processes on exit. History must be on already."""

    def __init__(self, plan: Plan, cluster: Cluster, recording: Recording) -> None:
        self._plan, self._options, self._cluster, self._recording = plan, plan.neighbour_options, cluster, recording
        self._certs = str(cluster.directory / "certs") if plan.secure else ""
        self._nodes = [
            {
                "id": node.id,
                "host": node.host,
                "native": node.client_port,
                "http": node.http_port,
                "etcd": node.etcd_port,
                "json": node.etcd_port,
            }
            for node in cluster
        ]
        self._scale = min(1.0, plan.rate / settings.FULL_RATE)
        # Half of the seeds give the native bystander keys without history.
        self._prefixes = {SHOP: f"{HISTORY_PREFIX * (plan.seed // 2 % 2)}{SHOP}/", SENSOR: f"{HISTORY_PREFIX}{SENSOR}/"}
        self._fleets = {
            user: fleet.Fleet(user, prefix, self._scale, self._options.fleet_ttl)
            for user, prefix in self._prefixes.items()
        }
        self._journal = Recording(recording.path.with_name("neighbours.jsonl"))
        self._processes: dict[str, subprocess.Popen[bytes]] = {}
        self._stopping = threading.Event()
        self._starter = threading.Timer(START_SECONDS * self._scale, self._start_clients)
        self._samplers = [
            threading.Thread(target=sample, name="neighbours", daemon=True)
            for sample in (self._sample_memory, self._sample_work)
        ]

    def __enter__(self) -> "Run":
        if self._plan.secure:
            self._create_users()
            self._log_in_everywhere()
        self._store_data()
        self._cluster.administer("global", "add", own.GLOBAL)
        with contextlib.ExitStack() as on_failure:
            on_failure.callback(self.__exit__)
            self._spawn_clients()
            self._stopping.wait(SETTLE_SECONDS * self._scale)
            self._grant_fleets()  # last, because nothing renews them until the bystanders start
            on_failure.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._starter.cancel()
        self._stop_samplers()
        for process in self._processes.values():
            process.kill()
            process.communicate()
        self._journal.close()

    def _create_users(self) -> None:
        file = self._cluster.directory / "password"
        for user in (SHOP, SENSOR, GUEST, LODGER):
            self._cluster.administer(
                "role",
                "set",
                user,
                *(word for prefix in ("", HISTORY_PREFIX) for word in ("--grant", f"read,write,watch:{prefix}{user}/")),
            )
            for old in (True, False):
                file.write_text(settings.password(user, old), encoding="ascii")
                self._cluster.administer("user", "set", user, "--roles", user, "--new-secret-file", str(file))

    def _log_in_everywhere(self) -> None:
        """Each node hashes a password once. That would otherwise compete for the CPU with the start of all clients."""
        self._await_followers()
        traffic = Traffic(self._nodes, self._certs, random.Random(self._plan.seed))
        for traffic.node in self._nodes:
            for user in self._prefixes:
                traffic.close(traffic.native(DEVICE, user, settings.password(user)))

    def _store_data(self) -> None:
        stock = own.Stock(random.Random(self._plan.seed), self._scale, self._plan.secure)
        neighbours = [
            native_requests.write("grant_lease", {"id": own.OWN_LEASE, "ttl_us": 1000 * own.HOUR}),
            *native_requests.fill(stock.big_keys(own.BIG_KEYS), stock.value(own.BIG_BYTES)),
            *native_requests.fill([own.many_key(number) for number in range(stock.scaled(own.MANY_KEYS))], b"1"),
        ]
        catalogues = [
            request
            for prefix in self._prefixes.values()
            for request in native_requests.fill(
                [f"{prefix}catalogue/{number}" for number in range(CATALOGUE_KEYS)], stock.value(CATALOGUE_BYTES)
            )
        ]
        self._write(neighbours, GUEST)
        self._write(catalogues, "operator")
        self._await_followers()

    def _grant_fleets(self) -> None:
        def grant(one: fleet.Fleet, kind: str, *login: str) -> None:
            self._write([*one.grants(kind), one.attachment(kind)], *login)

        self._switch_access("off")
        for one in self._fleets.values():
            grant(one, fleet.OWNERLESS, DEVICE)
        self._switch_access("on")
        for one in self._fleets.values():
            grant(one, fleet.FOREIGN, "operator")
            grant(one, fleet.OWN, DEVICE, *((one.user, settings.password(one.user)) if self._plan.secure else ()))
        self._await_followers()

    def _switch_access(self, state: str) -> None:
        if self._plan.secure:
            self._cluster.administer("access", state)

    def _write(self, requests: Iterable[own.Request], *login: str) -> None:
        """Repeats each batch until it succeeds. `login` is a certificate, and optionally a user and a password."""
        traffic = Traffic(self._nodes, self._certs, random.Random(self._plan.seed))
        pending = list(batches(requests, SET_UP_DEPTH, SET_UP_BYTES))

        def is_stored() -> bool:
            traffic.find_leader()
            channel = traffic.native(*login)
            while pending:
                traffic.replies.clear()
                traffic.exchange(channel, pending[0])
                if not all(reply.endswith((" OK", " LEASE_EXISTS")) for reply in traffic.replies):
                    return False
                pending.pop(0)
            return True

        try:
            wait_until(
                is_stored, TIMEOUT, lambda: f"the workload's data could not be stored: {dict(traffic.replies)}", 0.2
            )
        finally:
            traffic.stop()

    def _await_followers(self) -> None:
        applied = self._cluster.leader().says("applied") or 0
        wait_until(
            lambda: all((node.says("applied") or 0) >= applied for node in self._cluster), TIMEOUT, "a node lags behind"
        )

    def start(self) -> None:
        for thread in (self._starter, *self._samplers):
            thread.start()

    def _start_clients(self) -> None:
        timeout = settings.UNTIMED_TIMEOUT if self._options.untimed else 5 * self._plan.timeout
        common = {
            "origin_us": self._recording.origin_us,
            "seed": self._plan.seed,
            "nodes": self._nodes,
            "certs": self._certs,
            "ttl_ms": self._options.ttl * 1000,
            "timeout_ms": round(timeout * 1000),
            "writers": max(1, round(settings.WRITERS * self._scale)),
            "writers_pause_ms": settings.WRITERS_PAUSE_MS,
            "catalogue_bytes": CATALOGUE_KEYS * CATALOGUE_BYTES,
        }
        login = {
            "authority": f"{self._certs}/authority.crt",
            "certificate": f"{self._certs}/{DEVICE}.crt",
            "key": f"{self._certs}/{DEVICE}.key",
            "user": SHOP,
            "password": settings.password(SHOP),
        }
        self._begin(
            "bystander",
            {
                **common,
                **(login if self._certs else {}),
                "prefix": self._prefixes[SHOP],
                "endpoints": self._cluster.endpoints().split(","),
                **self._fleets[SHOP].settings(),
            },
        )
        self._begin(
            "etcd_bystander",
            {
                **common,
                "prefix": f"{SENSOR}/",
                "user": SENSOR,
                "password": settings.password(SENSOR),
                **self._fleets[SENSOR].settings(),
            },
        )
        self._begin(
            "neighbour",
            {
                **common,
                "scale": self._scale,
                "seconds": self._plan.hold or settings.BURST_SECONDS,
                "bursts": settings.choose_bursts(self._options.bursts, self._plan.seed, self._plan.secure),
                "selected": bool(self._options.bursts),
            },
        )

    def _spawn_clients(self) -> None:
        """They wait for their settings. Loading them takes a second of CPU time, which must not count as the nodes' latency."""
        commands = {
            name: [sys.executable, "-B", "-m", f"harness.neighbours.{name}"] for name in ("etcd_bystander", "neighbour")
        }
        for name, command in {**commands, "bystander": [str(BIN / "quorate-bystander")]}.items():
            with open(self._journal.path, "ab") as journal, open(self._log_of(name), "wb") as log:
                self._processes[name] = spawn(
                    [*DIE_WITH_PARENT, *command],
                    stdin=subprocess.PIPE,
                    stdout=journal,
                    stderr=log,
                    env={**os.environ, "PYTHONPATH": str(ROOT / "jepsen")},
                )

    def _begin(self, name: str, its_settings: Json) -> None:
        pipe = self._processes[name].stdin
        assert pipe
        pipe.write(json.dumps(its_settings).encode() + b"\n")
        pipe.flush()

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
                    self._journal.emit(
                        {
                            "f": "memory",
                            "who": "harness",
                            "at": self._recording.now_us(),
                            "node": node.id,
                            "bytes": peak,
                        }
                    )
            if is_last:
                return

    def _sample_work(self) -> None:
        """Scrapes cost the nodes CPU time, so they run only while a burst's work is checked."""
        burst = preparing = ""
        with open(self._journal.path, encoding="utf-8") as journal, contextlib.ExitStack() as stack:
            pollers = {node.id: stack.enter_context(node.poller(timeout=2)) for node in self._cluster.all_nodes}
            while not self._stopping.wait(WORK_INTERVAL):
                *_, burst, preparing = burst, preparing, *re.findall(BURST_ENTRY, journal.read())
                for node in self._cluster.running() if burst in checker.CHEAP_BURSTS and not preparing else ():
                    at = self._recording.now_us()
                    values = dict(re.findall(WORK_METRICS, pollers[node.id].http("/metrics")[1]))
                    if len(values) == 2:
                        self._journal.emit(
                            {
                                "f": "work",
                                "who": "harness",
                                "at": at,
                                "node": node.id,
                                "rows": float(values["write_rows_total"]),
                                "applied": float(values["applied_index"]),
                            }
                        )

    def _stop_samplers(self) -> None:
        self._stopping.set()
        for sampler in self._samplers:
            if sampler.is_alive():
                sampler.join()

    def _limits(self) -> checker.Limits:
        """A profile adds a retry's round trips to the default timeout. The checker adds only those of each call instead."""
        timeout, profile = self._plan.timeout, self._plan.profile
        call = max(timeout - allowance(profile), min(timeout, 1))
        return checker.Limits(
            self._options.ttl * SECOND,
            None if self._options.untimed else round(call * SECOND),
            self._options.memory_mib * MIB,
            round(profile.longest_ms * 1000) if profile else 0,
        )

    def conclude(self) -> list[Json]:
        """Once all faults are healed. Returns rows of results.json."""
        self._starter.join()
        self._journal.emit({"f": "stop", "who": "harness", "at": self._recording.now_us()})
        failed = self._failure_of("neighbour", self._processes["neighbour"].poll() or 0)
        self._processes["neighbour"].kill()
        for name in ("bystander", "etcd_bystander"):
            with contextlib.suppress(subprocess.TimeoutExpired):
                self._processes[name].communicate(timeout=TIMEOUT)
            failed += self._failure_of(name, self._processes[name].returncode)
        self._stop_samplers()
        journal = read_lines(self._journal.path)
        health = Health(read_lines(self._recording.path), round(self._plan.recovery * SECOND))
        for burst in checker.bursts_of(journal):  # A fault without nodes appears in the report, but excuses nothing.
            self._recording.emit(
                {
                    "fault": burst["name"],
                    "id": FIRST_BURST_ID + burst["number"],
                    "at": burst["at"],
                    "since": burst["since"],
                    "until": burst["until"],
                    "nodes": [],
                    "detail": burst["detail"],
                }
            )
        return checker.Checker(journal, health, self._limits()).rows() + failed

    def _failure_of(self, name: str, code: int | None) -> list[Json]:
        log = self._log_of(name).read_text(errors="replace")
        return outcome.clients_rows(f"the {name}", code, log, uses_library=name == "bystander")


def _peak_bytes(pid: int) -> int:
    """Returns 0 if the process has ended."""
    with contextlib.suppress(OSError):
        if match := re.search(r"VmHWM:\s*(\d+) kB", Path(f"/proc/{pid}/status").read_text(encoding="ascii")):
            return int(match[1]) << 10
    return 0
