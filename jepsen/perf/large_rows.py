"""Rows that need millions of keys. They share one cluster, because loading takes longer than measuring."""

import concurrent.futures
import json
from argparse import Namespace
from collections.abc import Callable

from cluster import ClusterError
from perf.command import Command, peak_mib, reset_peak
from perf.range_rows import KEY_BYTES
from perf.rounds import Figures, Results, ratio
from perf.systems import WARMUP_SHARE, Quorate, builds, run
from perf.verdict import Verdict, target

NAMES = ["big-scan", "cold"]
LARGE_FACTOR = 10  # The large scan has this many times --records.
READ_RATE = 5000
HOT_KEYS = 1000


def keys_needed(options: Namespace) -> int:
    return int(
        max(
            options.cold_keys if "cold" in options.rows else 0,
            LARGE_FACTOR * options.records if "big-scan" in options.rows else 0,
        )
    )


def scan_command(system: Quorate, records: int) -> Command:
    """The scans and the point reads all go to the leader, so that they compete."""
    words = [*system.cli(), "--node", system.cluster.leader().id, "scan", "user", "--to", f"user{records:012}"]
    return Command(words, min_bytes=records * (KEY_BYTES + system.options.value_size))


def time_scan(system: Quorate, records: int) -> Figures:
    server = system.cluster.leader().process.pid
    command = scan_command(system, records)
    reset_peak(server)
    before = peak_mib(server)
    figures = command.time()
    after = peak_mib(server)
    return figures | {
        "us_per_record": 1e6 * figures["seconds"] / records,
        "server_mib": after,
        "server_growth_mib": after - before,
    }


def point_reads(system: Quorate) -> Figures:
    """An open loop, so that a stall delays every read that was due during it."""
    seconds = system.options.seconds
    flags = ["--no-preload", "--rate", READ_RATE, "--node", system.cluster.leader().id]
    result = json.loads(
        run(
            system.command(
                "get strong",
                1,
                8,
                seconds,
                keys=min(HOT_KEYS, system.options.records),
                warmup=round(seconds * WARMUP_SHARE, 3),
                flags=flags,
            )
        )[0]
    )
    if result["errors"] or result["not_found"]:
        raise ClusterError(f"point reads failed, so their latency is meaningless: {json.dumps(result)}")
    return {"p50_us": result["p50_us"], "p99_us": result["p99_us"]}


def measure_scans(system: Quorate) -> dict[str, Figures]:
    """One round. The large scan repeats until the reads have ended."""
    records = system.options.records
    small, large = (time_scan(system, count) for count in (records, LARGE_FACTOR * records))
    alone = point_reads(system)
    scan = scan_command(system, LARGE_FACTOR * records)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        reads = pool.submit(point_reads, system)
        while not reads.done():
            scan.time(abandon=reads.done)
    return {"small": small, "large": large, "reads-alone": alone, "reads-with-scan": reads.result()}


def measure_cold(system: Quorate, build: str) -> Figures:
    """Every build restarts on the same files. The kernel's page cache stays warm, as after a restart of the process."""
    system.restart(build)
    return dict(system.load("get strong", 64, 8, system.options.seconds, keys=system.options.cold_keys, warmup_share=0))


def measure(options: Namespace, progress: Callable[[str], None]) -> dict[str, Results]:
    results: dict[str, Results] = {name: {} for name in NAMES if name in options.rows}
    with Quorate(options) as system:
        progress(f"quorate: loading {keys_needed(options):,} keys")
        system.preload(keys=keys_needed(options))
        system.usage.settle()
        for number in range(options.runs if "big-scan" in results else 0):
            progress(f"run {number + 1} of {options.runs}: big-scan")
            for case, figures in measure_scans(system).items():
                results["big-scan"].setdefault(case, []).append(figures)
        for number in range(options.runs if "cold" in results else 0):
            progress(f"run {number + 1} of {options.runs}: cold")
            for build in builds(options):
                results["cold"].setdefault(build, []).append(measure_cold(system, build))
    return results


def verdicts(results: dict[str, Results]) -> list[Verdict]:
    found = []
    if "cold" in results:
        found.append(
            target(
                "cold",
                "throughput: Quorate / baseline",
                ratio(results["cold"], "quorate", "baseline", "ops_per_sec"),
                3,
            )
        )
    if "big-scan" in results:
        found += [
            target("big-scan", what, ratio(results["big-scan"], over, under, figure), bound, at_most=True)
            for what, over, under, figure, bound in (
                ("p99 of gets: during a scan / alone", "reads-with-scan", "reads-alone", "p99_us", 2),
                ("time per record: large scan / small scan", "large", "small", "us_per_record", 1.5),
                ("peak server memory: large scan / small scan", "large", "small", "server_mib", 1.5),
                ("peak CLI memory: large scan / small scan", "large", "small", "client_mib", 1.5),
            )
        ]
    return found
