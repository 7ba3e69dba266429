"""Sustained overwrites of objects of 2 to 20 kB that exceed the caches: bytes written, disk use, and the speed of later reads."""

import base64
import contextlib
import json
import math
import pathlib
import re
import time
from typing import Any

from cluster import ClusterError
from perf import page_cache, rounds
from perf.cached_list_row import measure_lists
from perf.command import peak_mib
from perf.etcd_rows import EtcdPort, EtcdRow, Load, require_peer_load
from perf.peers import Etcd, SingleEtcd
from perf.rounds import Figures
from perf.systems import figures, run
from perf.threads import ThreadTimes
from perf.verdict import Verdict, target
from perf.volume_row import GB
from perf.volume_steps import BUDGET_MIB, MEAN_OBJECT_BYTES

SHARES = {"small": 0.044, "large": 0.44}  # of --gigabytes
MIN_OBJECTS = 200
STEP_SECONDS = 1
HISTORY_SHARE = 0.2  # of the data
MAX_WRITTEN_PER_BYTE, MAX_DISK_PER_BYTE = 4, 2.5
SMALL = "small"  # Only this case has cold reads and a second budget, which would take many minutes at the large size.
DEFAULT_MEMORY = "default memory"  # The name of the figures of a Quorate without --memory.
DELETED_RANGE = {"key": b"/registry/kind1000/", "range_end": b"/registry/kind1020/"}  # the first tenth of the objects


def written_bytes(pid: int) -> int:
    """What the process has sent to the disk, or has left in the page cache for it."""
    return int(re.findall(r"^write_bytes: (\d+)", pathlib.Path(f"/proc/{pid}/io").read_text("ascii"), re.MULTILINE)[0])


class Member:
    """The only member of a cluster. All members of a larger one would do the same work."""

    def __init__(self, system: Any, objects: int) -> None:
        self.system, self.objects = system, objects
        self.port, self.pid = system.ports_from_leader()[0], system.usage.pids[0]
        self.directory = system.directory
        self.history_bytes = 0.0

    def command(self, workload: str, clients: int, seconds: float) -> list[object]:
        return Load(workload, clients, 0, self.objects, min(clients, 8)).command(self.system, seconds)

    def load(self, workload: str, clients: int, seconds: float) -> Figures:
        return dict(figures(run(self.command(workload, clients, seconds))[0]))

    def overwrite(self, size: float) -> list[Figures]:
        """Writes `size` bytes in steps. It waits for each compaction, so that etcd builds no backlog of them."""
        steps: list[Figures] = []
        while sum(step["bytes"] for step in steps) < size:
            step = self.load("object-put", 64, STEP_SECONDS)
            self.history_bytes += step["bytes"]
            status = Etcd.ask(self.port, "maintenance/status")
            steps.append(step | {"database_bytes": int(status["dbSize"]), "retained_bytes": size + self.history_bytes})
            if self.history_bytes >= HISTORY_SHARE * size:
                request = {"revision": status["header"]["revision"], "physical": True}
                Etcd.ask(self.port, "kv/compaction", json.dumps(request).encode(), timeout=600)
                self.history_bytes = 0
        return steps

    def measure(self, read_seconds: float) -> Figures:
        """The first pass is a warm-up, in which garbage builds up."""
        usage, size = self.system.usage, self.load("object-put", 8, 0)["bytes"]
        self.overwrite(size)
        usage.settle()
        written, cpu, threads = written_bytes(self.pid), usage.cpu(), ThreadTimes(usage.pids)
        steps = self.overwrite(size)
        usage.settle()
        written, cpu = written_bytes(self.pid) - written, usage.cpu() - cpu
        puts, put_bytes, seconds = (sum(step[name] for step in steps) for name in ("total", "bytes", "seconds"))
        busiest = threads.busiest(puts)
        database, retained = (max(step[name] for step in steps) for name in ("database_bytes", "retained_bytes"))
        with page_cache.resident(self.directory):
            gets = self.load("object-get", 64, read_seconds)
            usage.pause()
            lists = measure_lists(self.system, self.command("object-list", 1, 1))
        return {
            "bytes": size,
            "written_per_byte": written / put_bytes,
            "server_cpu_us": 1e6 * cpu / puts,
            "ops_per_sec": puts / seconds,
            "disk_per_byte": database / retained,
            "gets_per_sec": gets["total"] / gets["seconds"],
            "list_seconds": lists["list_seconds"],
            "list_cpu_us": lists["server_cpu_us"],
            "peak_resident_mib": peak_mib(self.pid),
            **busiest,
        }

    def delete_range(self) -> float:
        request = json.dumps({name: base64.b64encode(key).decode() for name, key in DELETED_RANGE.items()})
        began = time.monotonic()
        deleted = int(Etcd.ask(self.port, "kv/deleterange", request.encode(), timeout=600).get("deleted", 0))
        if deleted != math.ceil(self.objects / 10):
            raise ClusterError(f"{self.system.name} deleted {deleted} of {self.objects} objects instead of a tenth")
        return time.monotonic() - began

    def measure_cold(self) -> Figures:
        """Returns no figures if the files stay in the page cache."""
        if not page_cache.evict(self.pid, self.directory):
            return {}
        listed = self.load("object-list", 1, 1)
        if not page_cache.evict(self.pid, self.directory):
            return {}
        return {"cold_list_seconds": listed["seconds"], "cold_delete_seconds": self.delete_range()}


class Overwrites(EtcdRow):
    """Runs once at each size, regardless of --runs. Only one system runs at a time, so each has the whole page cache."""

    name = "overwrites"
    sizes = tuple(SHARES)
    targets = (
        ("throughput", "ops_per_sec", 1.2, False),
        ("server CPU", "server_cpu_us", 1, True),
        ("gets", "gets_per_sec", 1.5, False),
        ("list time", "list_seconds", 1, True),
    )
    cold_targets = (
        ("cold list time", "cold_list_seconds", 1, True),
        ("cold delete time", "cold_delete_seconds", 1, True),
    )

    def new_quorate(self, build: str) -> EtcdPort:
        return EtcdPort(self.options, ("--memory", f"{BUDGET_MIB}MiB"), size=1, name=build)

    def new_etcd(self) -> Etcd:
        return SingleEtcd(self.options)

    def measure(self, with_etcd: bool) -> None:
        require_peer_load(self.name)
        for case in self.sizes:
            objects = max(MIN_OBJECTS, round(SHARES[case] * self.options.gigabytes * GB / MEAN_OBJECT_BYTES))
            with contextlib.ExitStack() as stack:
                for system in self.start_systems(stack, with_etcd):
                    self.progress(f"{self.name}: {objects:,} objects, {system.name} ...")
                    self.note(case, system, self.measure_member(case, Member(system, objects)))
                    stack.close()
            if case == SMALL:
                self.figures[case][DEFAULT_MEMORY] = [self.measure_default_memory(objects)]

    def measure_default_memory(self, objects: int) -> Figures:
        self.progress(f"{self.name}: {objects:,} objects, {DEFAULT_MEMORY} ...")
        with EtcdPort(self.options, size=1) as system:
            system.cluster.enable_history("")
            return Member(system, objects).measure(self.options.seconds)

    def measure_member(self, case: str, member: Member) -> Figures:
        measured = member.measure(self.options.seconds)
        self.progress(f"{self.name}: {measured['written_per_byte']:.2f} bytes written per byte")
        if case != SMALL:
            return measured
        if not (cold := member.measure_cold()):
            self.say(
                f"{member.system.name} has no cold figures. They need --dir on a disk, fincore and, for etcd, root"
            )
        return measured | cold

    def verdicts(self) -> list[Verdict]:
        bounds = (
            ("bytes written per byte", "written_per_byte", MAX_WRITTEN_PER_BYTE, "x"),
            ("database / retained data", "disk_per_byte", MAX_DISK_PER_BYTE, "x"),
            ("peak resident memory", "peak_resident_mib", BUDGET_MIB, " MiB"),
        )
        return [
            *(
                target(self.name, f"{case}: {what}", rounds.median(results, "quorate", figure), bound, True, unit)
                for case, results in self.figures.items()
                for what, figure, bound, unit in bounds
            ),
            *super().verdicts(),
            *(self.against_etcd(SMALL, *one) for one in self.cold_targets),
        ]


class SmallOverwrites(Overwrites):
    name = "overwrites-small"
    sizes = (SMALL,)
