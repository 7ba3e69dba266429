"""Benchmarks history: its cost for puts, reads of the past, and whether its use of disk and memory levels off."""

import contextlib
import json
import os
import pathlib
import statistics
import time
from collections.abc import Sequence
from typing import Any

import wire
from cluster import ClusterError, wait_until
from perf import rounds
from perf.command import peak_mib
from perf.peers import Etcd
from perf.rounds import Figures, Results
from perf.state_rows import Row, Steady
from perf.systems import Quorate, run
from perf.verdict import Verdict, number, target

PREFIX = "h/"
PUT_LOAD = ("put", 256, 8)  # as in the row `puts`
MIB = 1 << 20


def ask(system: Quorate, *words: str) -> Any:
    return json.loads(run([*system.cli(), "--json", *words])[0])


def bench(
    system: Quorate, load: tuple[str, int, int], flags: Sequence[object] = (), keys: int | None = None
) -> Figures:
    """Runs without a warm-up, so that the number of operations is exact."""
    result = json.loads(
        run(system.command(*load, system.options.seconds, keys=keys, flags=["--no-preload", *flags]))[0]
    )
    if result["errors"] or result["not_found"] or not result["ops"]:
        raise ClusterError(f"{load[0]}: requests failed, so the figures are meaningless: {json.dumps(result)}")
    return {name: result[name] for name in ("ops", "ops_per_sec", "p50_us", "p99_us")}


class RoundsRow(Row):
    """`figures` has the rounds of each case."""

    figures: Results

    def note(self, case: str, figures: Figures) -> None:
        self.figures.setdefault(case, []).append(figures)

    def summarize(self) -> None:
        for case in self.figures:
            rate, p50, cpu = (
                number(rounds.median(self.figures, case, name)) for name in ("ops_per_sec", "p50_us", "server_cpu_us")
            )
            self.say(f"{case}: {rate} per second, p50 {p50} us, server CPU {cpu} us per operation")

    def ratio(self, what: str, over: str, under: str, figure: str, bound: float, at_most: bool = True) -> Verdict:
        return target(self.name, what, rounds.ratio(self.figures, over, under, figure), bound, at_most)


class HistoryPuts(RoundsRow):
    """Each case has its own cluster, so that none pays for the compactions of another."""

    name = "history-puts"

    def measure(self, with_etcd: bool) -> None:
        with contextlib.ExitStack() as stack:
            systems: dict[str, Any] = {
                case: stack.enter_context(Quorate(self.options)) for case in ("outside", "inside")
            }
            if self.options.baseline:
                systems["baseline inside"] = stack.enter_context(Quorate(self.options, name="baseline"))
            for system in systems.values():
                system.cluster.enable_history(PREFIX, "1s")  # so that removal competes with the load
            if self.options.baseline:
                systems["baseline"] = stack.enter_context(Quorate(self.options, name="baseline"))
            if with_etcd:
                systems["etcd"] = stack.enter_context(Etcd(self.options))
            for case, system in systems.items():
                self.preload(case, system)
            cases = list(systems)
            for done in range(self.options.runs):
                self.progress(f"run {done + 1} of {self.options.runs}: {self.name}")
                for case in cases:
                    self.note(case, self.put(case, systems[case]))
                cases.reverse()

    def preload(self, case: str, system: Any) -> None:
        if case.endswith("inside"):
            run(system.command("get", 1, 1, 0.1, flags=["--preload", "--prefix", PREFIX]))
            self.remove_history(system)
        else:
            system.preload()
        system.usage.pause()

    def put(self, case: str, system: Any) -> Figures:
        """Quorate's CPU time includes the work that the load leaves behind."""
        if case == "etcd":
            figures = dict(system.load(*PUT_LOAD, self.options.seconds))
            system.usage.pause()
            return figures
        before = system.usage.cpu()
        figures = bench(system, PUT_LOAD, ["--prefix", PREFIX] if case.endswith("inside") else [])
        if case.endswith("inside"):
            self.remove_history(system)
        system.usage.settle(step=0.15)
        return figures | {"server_cpu_us": 1e6 * (system.usage.cpu() - before) / figures["ops"]}

    @staticmethod
    def remove_history(system: Quorate) -> None:
        ask(system, "history", "compact")
        wait_until(
            lambda: (status := ask(system, "history", "status"))["removed_below"] >= status["floor"],
            300,
            "the old versions were not removed",
            interval=0.1,
        )

    def verdicts(self) -> list[Verdict]:
        return [
            self.ratio("server CPU: outside the prefix / baseline", "outside", "baseline", "server_cpu_us", 1.02),
            self.ratio("throughput: inside the prefix / etcd", "inside", "etcd", "ops_per_sec", 3, at_most=False),
        ]


class AsOfGets(RoundsRow):
    """The current gets are eventual ones, which are the cheapest and also need no quorum."""

    name = "as-of"
    VERSIONS = 10_000
    KEY = f"{PREFIX}user000000000000".encode()  # the first key of `quorate bench`

    def measure(self, with_etcd: bool) -> None:
        with Quorate(self.options) as system:
            system.cluster.enable_history(PREFIX)
            levels = {"current": "eventual", "as-of": f"as-of:{self.write_versions(system)}"}
            flags = ["--prefix", PREFIX, "--node", system.cluster.leader().id]
            for done in range(self.options.runs):
                self.progress(f"run {done + 1} of {self.options.runs}: {self.name}")
                for case, level in levels.items():
                    latency = bench(system, (f"get {level}", 1, 1), flags, keys=1)["p50_us"]
                    before = system.usage.cpu()
                    figures = bench(system, (f"get {level}", 64, 8), flags, keys=1)
                    cpu_us = 1e6 * (system.usage.cpu() - before) / figures["ops"]
                    self.note(case, figures | {"p50_us": latency, "server_cpu_us": cpu_us})
        self.summarize()

    def write_versions(self, system: Quorate) -> int:
        """Returns the index of the first version."""
        values = [
            str(version).encode().ljust(self.options.value_size) for version in range(1 + self.size(self.VERSIONS))
        ]
        requests = [(wire.WRITE, wire.encode((1, 30_000)), wire.put_command(self.KEY, value)) for value in values]
        with wire.Connection(system.cluster.leader().address, timeout=60) as connection:
            replies = [
                reply for at in range(0, len(requests), 200) for reply in connection.call_many(requests[at : at + 200])
            ]
            first = int(replies[0].certificate.applied_index)
            if not all(reply.ok for reply in replies) or connection.get(self.KEY, wire.as_of(first)).value != values[0]:
                raise ClusterError("the versions were not all written, or the first one cannot be read")
        return first

    def verdicts(self) -> list[Verdict]:
        return [
            self.ratio("p50 latency of one client: as-of / current", "as-of", "current", "p50_us", 3),
            self.ratio("server CPU per get: as-of / current", "as-of", "current", "server_cpu_us", 3),
        ]


def disk_bytes(directory: pathlib.Path) -> int:
    total = 0
    for folder, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):  # a compaction has removed it
                total += 512 * os.lstat(os.path.join(folder, name)).st_blocks
    return total


def thirds(samples: list[Figures], figure: str) -> list[float]:
    """The mean of each third of the run. Means hide the sawtooth of flushes and compactions."""
    return [
        statistics.fmean(
            sample[figure] for sample in samples[len(samples) * part // 3 : len(samples) * (part + 1) // 3]
        )
        for part in range(3)
    ]


class HistorySoak(Row):
    """Overwrites at a fixed rate. Steady growth from zero makes the last third 1.67 times the middle one."""

    name = "history-soak"
    SAMPLES = 180
    LEVEL = 1.1
    BUDGET_MIB = 512  # small enough for the caches to fill early in the run
    FIGURES = {"disk_mib": "disk", "resident_mib": "resident memory", "history_mib": "stored history"}

    def measure(self, with_etcd: bool) -> None:
        options = self.options
        seconds, retention = 60 * options.minutes, f"{options.history_retention:g}s"
        with Quorate(options, flags=("--memory", f"{self.BUDGET_MIB}MiB")) as system:
            system.cluster.administer("history", "on", "--retention", retention, "--max-bytes", "unlimited", "--yes")
            self.progress(f"{self.name}: {options.history_rate:,} puts per second for {options.minutes:g} minutes")
            load, began, samples = Steady(system, options.history_rate, seconds), time.monotonic(), []
            count = max(3, min(self.SAMPLES, int(seconds)))
            for taken in range(1, count + 1):
                time.sleep(max(0.0, began + seconds * taken / count - time.monotonic()))
                samples.append({"seconds": round(time.monotonic() - began, 1), **self.sample(system)})
            load.wait()
            peak = max(peak_mib(node.process.pid) for node in system.cluster)
        self.figures = {
            "minutes": options.minutes,
            "retention_s": options.history_retention,
            "samples": samples,
            "budget_mib": self.BUDGET_MIB,
            "peak_resident_mib": round(peak, 2),
            "offered_per_sec": options.history_rate,
            **{name: load.total[name] for name in ("ops_per_sec", "errors")},
        }
        self.say(
            f"{load.total['ops_per_sec']:,.0f} puts per second, {load.total['errors']} errors, retention {retention}"
        )
        for figure, title in self.FIGURES.items():
            self.say(
                f"{title} of the largest node, by thirds of the run: {', '.join(map(number, thirds(samples, figure)))} MiB"
            )

    @staticmethod
    def sample(system: Quorate) -> Figures:
        system.cluster.check_alive()
        sizes = {
            "disk_mib": max(disk_bytes(node.data_dir) for node in system.cluster),
            "resident_mib": max(node.usage()[1] for node in system.cluster),
            "history_mib": ask(system, "history", "status", "--read", "eventual")["bytes"],
        }
        return {name: round(size / MIB, 2) for name, size in sizes.items()}

    def verdicts(self) -> list[Verdict]:
        served = 100 * self.figures["ops_per_sec"] / self.figures["offered_per_sec"]
        found = [target(self.name, "share of the offered puts that succeeded", served, 95, unit=" %")]
        for figure, title in self.FIGURES.items():
            _, middle, last = thirds(self.figures["samples"], figure)
            growth = last / middle if middle else None
            found.append(target(self.name, f"{title}: last third / middle third", growth, self.LEVEL, at_most=True))
        found.append(
            target(
                self.name,
                "peak resident memory",
                self.figures["peak_resident_mib"],
                self.BUDGET_MIB,
                at_most=True,
                unit=" MiB",
            )
        )
        return found


HISTORY_ROWS = [HistoryPuts, AsOfGets, HistorySoak]
