"""What the workload changes in a test's plan, and the storage sizes that a seed selects."""

import random
from dataclasses import replace

import nemesis
from nemesis import Event, REGISTRY

NEMESES = (
    "kill-one,kill-leader,kill-all,kill-staggered,members,replace,transfer,isolate-leader,halves,one-way,apply-pauses"
)
RECOVERY = 20.0  # seconds; the smallest sizes make recovery slow
# The first crash follows the set-up directly, before any node has flushed the users and roles.
FIRST_CRASH = 1.5  # seconds that it lasts

KIB, MIB = 1 << 10, 1 << 20
# The first value is the smallest that quorated allows. Segments of 4 MiB are written with direct I/O.
SIZES = {
    "--memtable-bytes": (64 * KIB, 64 * KIB, 128 * KIB, MIB, 64 * MIB),
    "--cache-bytes": (0, 64 * KIB, MIB, 16 * MIB),
    "--segment-bytes": (4 * KIB, 32 * KIB, 256 * KIB, 4 * MIB),
    "--log-retain": (0, 0, 64 * KIB, 16 * MIB),
    "--watch-bytes": (0, 16 * KIB, MIB, 64 * MIB),
}
LOG_MAX_SEGMENTS = (4, 16, 256)


def storage_flags(seed: int, node: int, defaults: tuple[str, ...] = (), min_segment: int = 0) -> list[str]:
    """The flags in `defaults` are left out."""
    chance = random.Random(f"{seed}/sizes/{node}")
    sizes = {flag: chance.choice(values) for flag, values in SIZES.items()}
    sizes["--segment-bytes"] = max(sizes["--segment-bytes"], min_segment)
    sizes["--log-max"] = max(sizes["--log-retain"], sizes["--segment-bytes"] * chance.choice(LOG_MAX_SEGMENTS))
    return [word for flag, size in sizes.items() if flag not in defaults for word in (flag, f"{size // KIB}KiB")]


def schedule(nemeses: list[str], seed: int, seconds: float, hold: float) -> list[Event]:
    return with_first_crash(nemesis.schedule(nemeses, seed, seconds, hold), seed) if nemeses else []


def with_first_crash(events: list[Event], seed: int) -> list[Event]:
    """Replaces the node faults that would overlap the first crash. An exclusive fault starts after it instead."""

    def overlaps(event: Event) -> bool:
        return bool({"node", "members"} & REGISTRY[event.name].lanes()) and event.at <= FIRST_CRASH

    after = FIRST_CRASH + 0.5
    events = [
        replace(one, at=after) if REGISTRY[one.name].exclusive and one.at < after < one.until else one for one in events
    ]
    return [
        Event(0.0, FIRST_CRASH, "kill-staggered", f"{seed}/first"),
        *(event for event in events if not overlaps(event)),
    ]
