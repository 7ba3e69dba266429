"""The neighbour's keys and IDs, from which the generators build requests."""

import random
from dataclasses import dataclass, field
from typing import NamedTuple

import wire
from harness.neighbours.settings import GUEST, HISTORY_PREFIX

OWN = f"{HISTORY_PREFIX}{GUEST}/"  # has history, so all ports can use it
PLAIN = f"{GUEST}/"  # has none
GLOBAL = f"{PLAIN}global/"  # a global prefix
# The set-up fills the first two ranges, and no burst deletes their keys.
BIG, MANY, JOBS, SCRATCH = (f"{OWN}{name}/" for name in ("big", "many", "jobs", "scratch"))
BIG_KEYS, BIG_BYTES, MANY_KEYS = 100, 1_000_000, 90_000
OWN_LEASE = 7_000  # granted by the set-up, and never revoked
SPARE_LEASE = 7_001  # granted and revoked by bursts
NO_SESSION = 1 << 60

SECOND, HOUR = 10**6, 3600 * 10**6  # in microseconds
DEADLINE_MS = 60_000
# Limits of docs/reference/limits.md.
TRANSACTION_PARTS, RANGE_TRANSACTION_PARTS, NESTING = 128, 4096, 16
VISITED_VALUES = 63  # values of BIG that one command may visit
USER_LEASES, SESSIONS = 100_000, 10_000
RECEIVED_RESULTS = 64


class Request(NamedTuple):
    name: str  # of the operation, route or method
    data: bytes  # a native frame, an HTTP request, or gRPC messages


@dataclass
class Stock:
    chance: random.Random
    scale: float
    access_control: bool
    index: int = 0  # a recent log index
    # Others' IDs are included only under access control, which must then protect them.
    leases: list[int] = field(default_factory=lambda: [OWN_LEASE])
    sessions: list[int] = field(default_factory=lambda: [NO_SESSION])

    def scaled(self, count: int) -> int:
        return max(1, round(count * self.scale))

    def value(self, size: int = wire.MAX_VALUE_BYTES) -> bytes:
        """It cannot be compressed."""
        return self.chance.randbytes(size)

    def big_key(self) -> str:
        return big_key(self.chance.randrange(self.scaled(BIG_KEYS)))

    def big_keys(self, most: int) -> list[str]:
        return [big_key(number) for number in range(min(most, self.scaled(BIG_KEYS)))]

    def many_keys(self, count: int) -> list[str]:
        return [many_key(self.chance.randrange(self.scaled(MANY_KEYS))) for _ in range(count)]

    def scratch_keys(self) -> list[str]:
        """A short key and one of the maximum length, with and without history."""
        return [f"{SCRATCH}a", long_key(SCRATCH), f"{PLAIN}a", long_key(PLAIN)]


def big_key(number: int) -> str:
    return f"{BIG}{number:03}"


def many_key(number: int) -> str:
    return f"{MANY}{number:06}"


def long_key(prefix: str, number: int = 0) -> str:
    """Leaves room for the one byte that turns it into the end of a range."""
    return f"{prefix}{number:06}".ljust(wire.MAX_KEY_BYTES - 1, "x")


def end_of(prefix: str) -> str:
    return prefix[:-1] + chr(ord(prefix[-1]) + 1)


def bounds(prefix: str) -> dict[str, str]:
    return {"first": prefix, "last": end_of(prefix)}
