"""Injects random faults, singly and in pairs, and counts how many of them `quorate doctor` names in time."""

import concurrent.futures
import dataclasses
import itertools
import json
import random
import re
import threading
import time
from typing import Any, Sequence

from cluster import Cluster
from practice_faults import FAULTS, Fault, loaded_cluster

PATIENCE = 30  # seconds within which a fault must be named
POLL_INTERVAL = 2
POLLS_AFTER_SUCCESS = 2  # to catch accusations that follow a correct finding
TARGET = 19 / 20
LIGHT_RATE, HEALTHY_RATE = 100, 500  # requests a second

# Pairs of traits that are not combined, because one fault would remove the other or its only evidence.
CONFLICTS = [
    ("load", "load"),
    ("frozen", "writes"),
    ("cut", "cut"),
    ("isolated", "down"),
    ("leader", "link"),
    ("leader", "disk"),
    ("crashes", "crashes"),
    ("roams", "link"),
    ("roams", "disk"),
    ("elections", "crashes"),
    ("elections", "down"),
    ("elections", "cut"),
    ("pauses", "pauses"),
    ("tls", "link"),  # the proxy cannot drop single messages of an encrypted stream
    ("tls", "cut"),
]
# Two faults with these traits leave no majority, at least at times.
TAKES_A_VOTER = {"cut", "down", "crashes"}

Line = dict[str, Any]  # of `quorate --json doctor --incidents`
Injected = list[tuple[Fault, set[int]]]  # each fault with the nodes that it affects


@dataclasses.dataclass
class Result:
    names: Sequence[str]
    seconds: float | None = None  # until all faults were named at once
    accusations: dict[str, str] = dataclasses.field(default_factory=dict)  # the first false finding of each kind
    last: list[Line] = dataclasses.field(default_factory=list)


def compatible(one: str, other: str) -> bool:
    traits = itertools.product(FAULTS[one].traits.split(), FAULTS[other].traits.split())
    return not any((a, b) in CONFLICTS or (b, a) in CONFLICTS for a, b in traits)


def choose_trials(count: int, seed: int, names: Sequence[str]) -> list[Sequence[str]]:
    """Single faults alternate with pairs."""
    chance = random.Random(seed)
    pairs = [
        pair for pair in itertools.combinations([name for name in FAULTS if name in names], 2) if compatible(*pair)
    ]
    return [chance.choice(pairs) if number % 2 and pairs else (chance.choice(names),) for number in range(count)]


def kind_of(line: Line) -> str:
    return str(line.get("finding") or line["incident"].lower())


def is_named(fault: Fault, nodes: set[int], lines: list[Line]) -> bool:
    return any(
        kind_of(line) in fault.findings and set(line["nodes"]) <= nodes and bool(line["nodes"]) == bool(nodes)
        for line in lines
    )


def is_false(line: Line, injected: Injected) -> bool:
    """Whether the line accuses something that is healthy, or advises moving the leader to a faulty node."""
    kind, nodes = kind_of(line), set(line["nodes"])
    if not injected:
        return True
    traits = [set(fault.traits.split()) for fault, _ in injected]
    if "incident" in line:
        # Elections and outages are side effects of many faults.
        affected = set().union(*(ids for _, ids in injected))
        return kind not in ("election", "outage") and not nodes <= affected
    if kind == "NO LEADER":
        return sum(bool(own & TAKES_A_VOTER) for own in traits) < 2
    move = re.search(r"leader move (\d+)", line["do"])
    if move and any(int(move[1]) in ids and own & TAKES_A_VOTER for (_, ids), own in zip(injected, traits)):
        return True
    return not any(kind in fault.findings + fault.also and nodes <= ids for fault, ids in injected)


def ask_doctor(cluster: Cluster) -> list[Line]:
    return [json.loads(line) for line in cluster.quorate("--json", "doctor", "--incidents")[1].splitlines()]


def inject(cluster: Cluster, faults: list[Fault]) -> Injected:
    """The faults of a pair hit different followers."""
    injected: Injected = []
    used = None
    leader = cluster.leader()
    for fault in faults:
        follower = next(node for node in cluster if node not in (leader, used))
        injected.append((fault, fault.inject(cluster, leader, follower)))
        used = follower
        if fault.findings[0].islower():  # it has ended, and may have moved the leader
            leader = cluster.leader()
    return injected


def run_trial(names: Sequence[str], healthy_seconds: float, stopped: threading.Event) -> Result:
    result = Result(names)
    faults = [FAULTS[name] for name in names]
    with loaded_cluster(faults, LIGHT_RATE if faults else HEALTHY_RATE) as cluster:
        if stopped.wait(healthy_seconds):
            return result
        injected = inject(cluster, faults)
        begun = time.monotonic()
        polls_left = POLLS_AFTER_SUCCESS
        while polls_left and time.monotonic() - begun < PATIENCE and not stopped.wait(POLL_INTERVAL):
            result.last = ask_doctor(cluster)
            elapsed = time.monotonic() - begun
            for line in result.last:
                if is_false(line, injected):
                    result.accusations.setdefault(
                        kind_of(line), f"after {elapsed:.0f} s: {kind_of(line)} {line['what']}"
                    )
            if result.seconds is not None:
                polls_left -= 1
            elif injected and elapsed <= PATIENCE and all(is_named(*one, result.last) for one in injected):
                result.seconds = elapsed
    return result


def print_result(result: Result) -> None:
    verdict = "" if not result.names else "MISSED" if result.seconds is None else f"named after {result.seconds:.0f} s"
    kinds = ", ".join(kind_of(line) for line in result.last) or "no findings"
    print(f"{' + '.join(result.names) or 'healthy, under load':36} {verdict:17} {kinds}")
    for accusation in result.accusations.values():
        print(f"    FALSE {accusation}")
    print(end="", flush=True)


def score(trials: list[Sequence[str]], jobs: int, healthy_seconds: float) -> bool:
    """Runs the trials and a healthy cluster. Returns whether the target was met without a false accusation."""
    results = []
    stopped = threading.Event()
    pool = concurrent.futures.ThreadPoolExecutor(jobs)
    try:
        for result in pool.map(lambda names: run_trial(names, healthy_seconds, stopped), [(), *trials]):
            print_result(result)
            results.append(result)
    finally:
        stopped.set()
        pool.shutdown(cancel_futures=True)
    named = sum(result.seconds is not None for result in results)
    false = sum(len(result.accusations) for result in results)
    print(
        f"doctor named all faults within {PATIENCE} s in {named} of {len(trials)} trials, with {false} false accusations"
    )
    return named >= TARGET * len(trials) and false == 0
