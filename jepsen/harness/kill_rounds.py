# The docstring is also the command's help text.
"""Kill or pause nodes repeatedly under load, and check durability and failover time.

Clients append to keys and read them at the strong level. At the end, every key is read through each node and must contain
every acknowledged append. Strong reads must recover soon after the leader fails.
"""

import argparse
import collections
import functools
import itertools
import json
from pathlib import Path
from typing import Any

from harness import HarnessError, INVALID, USAGE, VALID, plan as plans, test
from harness.read_back import operations, read_back
from names import unknown
from nemesis import Event

KINDS = {
    "leader": "kill-leader",
    "any": "kill-one",
    "all": "kill-all",
    "pause": "pause-leader",
    "install": "kill-returning",
}
CONTROLS = {
    "lose-write": "deletes an acknowledged key without recording it",
    "stale-read": "repeats the first answer of a strong read at the end",
    "slow-failover": "nodes take longer than the limit to elect a new leader",
}
DESCRIPTION = f"""{__doc__}
Exit codes: 0 valid, 1 invalid, 2 unknown. With --control, the run injects one of these bugs and exits 0
only if the checkers report it:

""" + "\n".join(
    f"  {name:<15} {text}" for name, text in CONTROLS.items()
)
RATE = 40  # operations a second of each client


def rerun_arguments(options: argparse.Namespace) -> list[str]:
    return [
        "kill_rounds",
        *(f"--{name}={getattr(options, name)}" for name in ("nodes", "rounds", "writers", "seconds", "limit", "seed")),
        f"--kinds={options.kinds}",
        *(["--small-logs"] if options.small_logs else []),
        *(["--secure"] if options.secure else []),
        *([f"--control={options.control}"] if options.control else []),
    ]


def plan_of(options: argparse.Namespace) -> plans.Plan:
    """A round lasts at least as long as the limit. Otherwise the check could not tell whether strong reads resumed in time."""
    kinds = options.kinds.split(",")
    for kind in kinds:
        if kind not in KINDS:
            raise HarnessError(unknown("kind", kind, KINDS), USAGE)
    # The checker reports an outage only if clients tried to read at some moment, and again shortly before a limit had
    # passed since. An outage that barely exceeds the limit offers one such moment, which a stalled machine can miss.
    excess = options.limit if options.control == "slow-failover" else 0
    length = max(options.limit, 2 * options.seconds + 1) + 0.2 + excess
    begins = [options.seconds + length * turn for turn in range(options.rounds)]
    events = [
        Event(begin, begin + (length + excess) / 2, KINDS[kind], f"{options.seed}/{begin}")
        for begin, kind in zip(begins, itertools.cycle(kinds))
    ]
    seconds = options.seconds + length * options.rounds
    if options.small_logs:
        events.append(Event(0, seconds, "small-logs", ""))
    slow = ["--election-timeout", f"{options.limit + excess:g}s"] if excess else []
    return plans.Plan(
        "append",
        sorted({event.name for event in events}),
        nodes=options.nodes,
        read="strong",
        seconds=seconds,
        rate=RATE * options.writers,
        clients=options.writers,
        seed=options.seed,
        events=events,
        secure=options.secure,
        again=rerun_arguments(options),
        name="kill-rounds",
        limit=options.limit,
        flags=slow,
        keep=options.keep,
        afterwards=functools.partial(read_back, control=options.control),
    )


def summary(options: argparse.Namespace, directory: Path) -> dict[str, Any]:
    results = json.loads((directory / "results.json").read_text("utf-8"))
    count = collections.Counter(
        (operation["f"], operation["type"]) for operation in operations(directory / "history.jsonl")
    )
    logs = [log.read_text("utf-8", errors="replace") for log in directory.glob("node*.log")]
    return {
        "seed": options.seed,
        "rounds": options.rounds,
        "control": options.control or None,
        "directory": str(directory),
        "snapshots_installed": sum(log.count("installed a snapshot") for log in logs),
        "acknowledged": count["append", "ok"],
        "unknown": count["append", "info"],
        "not_executed": count["append", "fail"],
        "strong_reads": count["read", "ok"],
        "strong_reads_refused": count["read", "fail"],
        "failover_seconds": [
            fault["served_after_us"] / 1e6
            for fault in results["availability"]
            if fault["fault"] in ("kill-leader", "pause-leader") and fault["served_after_us"] is not None
        ],
        "violations": [f"{violation['checker']}: {violation['sentence']}" for violation in results["violations"]],
    }


def run(options: argparse.Namespace) -> tuple[int, dict[str, Any]]:
    """Returns the exit code and the JSON summary."""
    plan = plan_of(options)
    code, directory = test.run(plan, options.out, plan.nemeses)
    result = summary(options, directory)
    if not options.control or plan.interrupted:
        return code, result
    test.say(f"control {options.control}: {'reported' if result['violations'] else 'NOT REPORTED'}")
    return VALID if result["violations"] else INVALID, result
