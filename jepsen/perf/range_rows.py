"""Reads a whole range and imports a file, with the command-line programs that users of each system would run."""

import base64
import contextlib
import itertools
import json
import pathlib
import random
import shutil
import tempfile
from argparse import Namespace
from collections.abc import Callable
from typing import Any

from cluster import ClusterError
from perf.command import Command
from perf.peers import PEER_LOAD, Etcd, Redis
from perf.rounds import Results, ratio
from perf.systems import Quorate, builds, forget_counts, to_base64
from perf.verdict import Verdict, target

READ_NAMES = ["scan", "scan-keys", "count", "http-range"]
NAMES = [*READ_NAMES, "import"]
COUNTS = {"count": "first call", "count-repeated": "repeated"}  # The results of the row `count`.
KEY_BYTES = 16
CURL = ["curl", "--disable", "--silent", "--show-error", "--fail", "--noproxy", "*"]


def quorate_reads(system: Quorate, records: int, value_size: int) -> dict[str, Command]:
    scan = [*system.cli(), "scan", "user"]
    all_bytes = records * (KEY_BYTES + value_size)
    url = f"http://127.0.0.1:{system.cluster.leader().http_port}/v1/keys?prefix=user&end-marker"
    return {
        "scan": Command(scan, min_bytes=all_bytes),
        "scan-keys": Command([*scan, "--keys-only"], min_bytes=records * KEY_BYTES),
        "count": Command([*scan, "--count"], f"{records}\n"),
        "http-range": Command([*CURL, url], f'"count":{records},', all_bytes),
    }


def etcd_reads(system: Etcd, records: int, value_size: int) -> dict[str, Command]:
    """etcdctl 3.4 cannot count, so the count goes through the JSON API."""
    address = f"127.0.0.1:{system.leader_port()}"
    get = ["etcdctl", "--endpoints", address, "--command-timeout", "10m", "get", "user", "--prefix"]
    all_bytes = records * (KEY_BYTES + value_size)

    def gateway(count_only: bool) -> Command:
        request = json.dumps({"key": to_base64("user"), "range_end": to_base64("uses"), "count_only": count_only})
        return Command(
            [*CURL, "--data", request, f"http://{address}/v3/kv/range"],
            f'"count":"{records}"',
            0 if count_only else all_bytes,
        )

    return {
        "scan": Command(get, min_bytes=all_bytes),
        "scan-keys": Command([*get, "--keys-only"], min_bytes=records * KEY_BYTES),
        "count": gateway(True),
        "http-range": gateway(False),
    }


def write_other_key(system: Any) -> None:
    if isinstance(system, Etcd):
        system.ask(system.leader_port(), "kv/put", json.dumps({"key": to_base64("other")}).encode())
    else:
        system.cluster.administer("put", "other", "1")


class Rounds:
    """Measures the rows on one installation of each system."""

    def __init__(self, options: Namespace, progress: Callable[[str], None]) -> None:
        self.options = options
        self.progress = progress
        self.results: dict[str, Results] = {}

    def time(self, row: str, system: Any, command: Command) -> None:
        before = system.usage.cpu()
        seconds = command.time()["seconds"]
        figures = {"seconds": seconds, "server_cpu_us": 1e6 * (system.usage.cpu() - before) / self.options.records}
        self.results.setdefault(row, {}).setdefault(system.name, []).append(figures)
        system.usage.pause()

    def read(self, rows: list[str], systems: list[Any]) -> None:
        records = self.options.records
        for system in systems:
            self.progress(f"{system.name}: loading {records:,} records")
            system.preload(keys=records)
            system.usage.pause()
        # The counts come last, because their restarts would empty the caches of the other rows.
        turns = sorted(itertools.product(range(self.options.runs), rows), key=lambda turn: turn[1] == "count")
        for run, row in turns:
            self.progress(f"run {run + 1} of {self.options.runs}: {row}")
            for system in systems:
                if row == "count":
                    self.count(system)
                else:
                    self.time(row, system, self.command(row, system))

    def command(self, row: str, system: Any) -> Command:
        sizes = self.options.records, self.options.value_size
        return (etcd_reads(system, *sizes) if isinstance(system, Etcd) else quorate_reads(system, *sizes))[row]

    def count(self, system: Any) -> None:
        """Times the first count of the range, and another one after a write."""
        forget_counts(system)
        for row in COUNTS:
            write_other_key(system)
            self.time(row, system, self.command("count", system))

    def write_inputs(self, prefix: str, lines: pathlib.Path, commands: pathlib.Path) -> None:
        """Writes the same records for `quorate import` and for `redis-cli --pipe`."""
        size, chance = self.options.value_size, random.Random(prefix)
        with lines.open("wb") as for_quorate, commands.open("wb") as for_redis:
            for number in range(self.options.records):
                key, value = f"{prefix}{number:012}".encode(), base64.b64encode(chance.randbytes(size))[:size]
                for_quorate.write(b"%b\t%b\n" % (key, value))
                for_redis.write(b"*3\r\n$3\r\nSET\r\n$%d\r\n%b\r\n$%d\r\n%b\r\n" % (len(key), key, size, value))

    def import_records(self, systems: list[Any]) -> None:
        """Every round adds new keys."""
        records = self.options.records
        with tempfile.TemporaryDirectory(prefix="quorate-import-", dir=self.options.dir) as directory:
            lines, commands = pathlib.Path(directory, "lines"), pathlib.Path(directory, "commands")
            for run in range(self.options.runs):
                self.progress(f"run {run + 1} of {self.options.runs}: import")
                prefix = f"{run:03}/"
                self.write_inputs(prefix, lines, commands)
                for system in systems:
                    if isinstance(system, Redis):
                        pipe = Command([*system.cli(), "--pipe"], f"errors: 0, replies: {records}\n", stdin=commands)
                        self.time("import", system, pipe)
                    else:
                        self.time("import", system, Command([*system.cli(), "import", "--format", "lines", lines]))
                        Command([*system.cli(), "scan", prefix, "--count"], f"{records}\n").time()


def measure(options: Namespace, peers: list[str], progress: Callable[[str], None]) -> dict[str, Results]:
    reads = [name for name in READ_NAMES if name in options.rows]
    if reads and shutil.which("curl") is None:
        raise ClusterError("the range rows need curl (Debian: curl)")
    rounds = Rounds(options, progress)
    with contextlib.ExitStack() as stack:
        clusters = [stack.enter_context(Quorate(options, name=name)) for name in builds(options)]
        if reads:
            with contextlib.ExitStack() as inner:
                etcd = [inner.enter_context(Etcd(options))] if "etcd" in peers and PEER_LOAD.is_file() else []
                rounds.read(reads, clusters + etcd)
        if "import" in options.rows:
            rounds.import_records(clusters + ([stack.enter_context(Redis(options))] if "redis" in peers else []))
    return rounds.results


def verdicts(results: dict[str, Results]) -> list[Verdict]:
    found = [
        target(row, f"speed: Quorate / {other}", ratio(results[row], other, "quorate", "seconds"), bound)
        for row, other, bound in (
            ("scan", "etcd", 5),
            ("scan-keys", "etcd", 8),
            ("http-range", "baseline", 3),
            ("import", "baseline", 3),
        )
        if row in results
    ]
    return found + [
        target("count", f"{call}, speed: Quorate / etcd", ratio(results[row], "etcd", "quorate", "seconds"), 1)
        for row, call in COUNTS.items()
        if row in results
    ]
