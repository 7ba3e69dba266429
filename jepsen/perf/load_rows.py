"""Closed loops of clients on Quorate and, in turn with it, on its peers: drift of the machine then hits all alike."""

import contextlib
from dataclasses import dataclass, field

from perf import rounds
from perf.peers import PEERS, Etcd
from perf.systems import Machine, Quorate, builds
from perf.verdict import Verdict, target

RATIO = "x"
BOTH = ("etcd", "redis")


@dataclass
class LoadRow:
    name: str
    kind: str
    clients: int
    connections: int
    others: tuple = BOTH  # the peers that have the operation
    data: tuple = (None, None)  # (keys, value size), if they are not those of the options
    redis_rate: float | None = None  # the target, as a share of Redis's throughput
    # How many times etcd's (must, aim): operations a second; etcd's p99, p50 and CPU per operation over Quorate's.
    rate: tuple = ()
    p99: tuple = ()
    p50: tuple = ()
    cpu: tuple = ()
    # Of the machine's limit for replicated writes, (must, aim): the share of its rate, the multiple of its p50.
    limit_rate: tuple = ()
    limit_p50: tuple = ()
    results: dict = field(default_factory=dict)  # by system: one dict of figures for each run


def all_rows():
    return [
        LoadRow("puts", "put", 256, 8, redis_rate=0.9, rate=(6, 12), p99=(6, 12), cpu=(6, 12), limit_rate=(None, 1 / 3)),
        LoadRow("txn", "txn", 256, 8, rate=(8, 8)),
        LoadRow("incr", "incr", 256, 8, others=("redis",), redis_rate=0.9),
        LoadRow("cas", "cas", 256, 8, others=("etcd",)),
        LoadRow("strong", "get strong", 64, 8, redis_rate=0.8, rate=(8, 16), cpu=(8, 16)),
        LoadRow("eventual", "get eventual", 64, 8, rate=(10, 20)),
        LoadRow("one", "put", 1, 1, p50=(2, 2), limit_p50=(1.8, 1.3)),
        LoadRow("thousand", "put", 1000, 100, rate=(6, 12)),
        LoadRow("thousand-gets", "get strong", 1000, 100),
        LoadRow("puts64", "put", 64, 8),
        LoadRow("one-get", "get strong", 1, 1),
        LoadRow("ycsb-a", "ycsb-a", 64, 8),
        LoadRow("ycsb-b", "ycsb-b", 64, 8),
        LoadRow("ycsb-c", "ycsb-c", 64, 8),
        LoadRow("ycsb-e", "ycsb-e", 64, 16, others=("etcd",)),  # a connection is limited to 8 concurrent scans
        LoadRow("ycsb-f", "ycsb-f", 64, 8),
        LoadRow("large-puts", "put", 16, 8, others=("etcd",), data=(1000, 100_000)),
    ]


def measure(rows, options, peers, progress):
    """Fills in the rows' results. Rows with the same data share their clusters."""
    for data in dict.fromkeys(row.data for row in rows):
        group = [row for row in rows if row.data == data]
        others = {name for row in group for name in row.others}
        with contextlib.ExitStack() as stack:
            systems = [stack.enter_context(Quorate(options, name=build)) for build in builds(options)]
            systems += [stack.enter_context(PEERS[name](options)) for name in peers if name in others]
            if data == LoadRow.data:
                for system in systems:
                    progress(f"{system.name}: loading {options.keys:,} keys")
                    preload(system, group, options)
            for run in range(options.runs):
                for row in group:
                    progress(f"run {run + 1} of {options.runs}: {row.name}")
                    measure_once(row, systems[::-1] if run % 2 else systems, options)


def takes_part(system, row):
    return system.name in ("quorate", "baseline", *row.others) and system.supports(row.kind)


def preload(system, rows, options):
    if isinstance(system, Etcd) and options.etcd_load:
        system.preload_external()
    if system.supports("ycsb-c"):
        system.preload()
    if any(row.kind == "cas" and takes_part(system, row) for row in rows):
        system.preload(kind="cas")
    system.usage.pause()


def measure_once(row, systems, options):
    if row.limit_rate or row.limit_p50:
        note(row, "limit", Machine(options).replicate(row.clients, row.connections))
    for system in systems:
        if takes_part(system, row):
            note(row, system.name, system.load(row.kind, row.clients, row.connections, options.seconds, *row.data))
            system.usage.pause()


def note(row, system, figures):
    if figures is not None:
        row.results.setdefault(system, []).append(figures)


def ratio(row, over, under, figure):
    return rounds.ratio(row.results, over, under, figure)


def verdicts(rows):
    found = [one for row in rows for one in own_verdicts(row)]
    named = {row.name: row for row in rows}
    if "txn" in named:
        puts = named["puts"].results["quorate"] if "puts" in named else []
        share = rounds.median_ratio(named["txn"].results["quorate"], puts, "ops_per_sec")
        found.append(target("txn", "throughput: transactions / puts", share, 0.7))
    if "large-puts" in named:
        share = ratio(named["large-puts"], "quorate", "baseline", "server_cpu_us")
        found.append(target("large-puts", "server CPU per operation: Quorate / baseline", share, 0.5, at_most=True))
    return found


def own_verdicts(row):
    def judge(bounds, what, value, at_most=False):
        if bounds:
            found.append(Verdict(row.name, what, value, *bounds, at_most=at_most, unit=RATIO))
    found = []
    judge(row.rate, "throughput: Quorate / etcd", ratio(row, "quorate", "etcd", "ops_per_sec"))
    judge(row.p50, "p50 latency: etcd / Quorate", ratio(row, "etcd", "quorate", "p50_us"))
    judge(row.p99, "p99 latency: etcd / Quorate", ratio(row, "etcd", "quorate", "p99_us"))
    judge(row.cpu, "server CPU per operation: etcd / Quorate", ratio(row, "etcd", "quorate", "server_cpu_us"))
    if row.redis_rate:
        judge((row.redis_rate,) * 2, "throughput: Quorate / Redis", ratio(row, "quorate", "redis", "ops_per_sec"))
    judge(row.limit_rate, "throughput: Quorate / replicate_limit", ratio(row, "quorate", "limit", "ops_per_sec"))
    judge(row.limit_p50, "p50 latency: Quorate / replicate_limit", ratio(row, "quorate", "limit", "p50_us"), at_most=True)
    return found
