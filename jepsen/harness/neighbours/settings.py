"""The workload's users, prefixes and limits, and what it changes in a test's plan."""

import fnmatch
import random
from dataclasses import dataclass

from harness import HarnessError, USAGE
from names import unknown

FULL_RATE = 500  # a lower --rate scales the bursts down

MIB = 1 << 20
HISTORY_PREFIX = "etcd/"
RETENTION = "40s"  # of the history, so that removing the neighbour's versions is part of a longer run
SHOP, SENSOR = "shop", "sensor"  # the bystanders, on the native port and on the etcd port
GUEST, LODGER = "guest", "lodger"  # the neighbour, and its second user
DEVICE = "device"  # a certificate that is no user, for clients with a password

SETTLE = 2.0  # seconds for which the cluster must have been healthy
BURST_SECONDS = 5.0  # longer than the bystanders' TTL
UNTIMED_TIMEOUT = 30  # seconds

# Each bystander sends this many puts at once, awaits them and pauses. The load is light, because the nodes share its CPUs.
WRITERS, WRITERS_PAUSE_MS = 24, 100
CONCURRENT_PUTS = "concurrent puts"  # the name of that call in the journal

PORTS = ("native", "http", "etcd", "json")  # The last is the JSON API of the etcd port.
KINDS_PER_PORT = {
    "operations": "every operation once, in its most expensive forms",
    "flood": "three operations, repeated as fast as they are answered",
    "slow-readers": "large replies that are read slowly",
    "stalled-readers": "large replies that are never read",
    "idle-watches": "many watches of keys that do not change",
    "lagging-watches": "watches that start before a large delete, and are never read",
    "partial-requests": "large requests that are never completed",
    "old-password": "logins with each user's previous password (needs --secure)",
}
NATIVE_KINDS = {
    "predicted-ids": "leases with the IDs that the cluster may choose next, and then grants without an ID",
    "lease-churn": "every lease request for another user's lease that once had many keys",
    "listed-ids": "every lease request for each lease that can be listed or guessed",
}
SCRAPE_KINDS = {"scrapes": "many scrapes of /metrics, some of which are never read"}
OVERRUN_KINDS = {
    "mixed-costs": "cheap writes whose unspent allowances pay for appends to large values",
    "overruns": "short commands that visit large values, long ranges or deleted keys, among cheap ones",
}
SESSION_KINDS = {"reported-results": "sessions that borrow space for large results, and free it with one keep-alive"}
BURSTS = (
    *(f"{port}-{kind}" for kind in KINDS_PER_PORT for port in PORTS),
    *(f"native-{kind}" for kind in NATIVE_KINDS),
    "json-scrapes",
    "http-scrapes",
    "native-overruns",
    "etcd-overruns",
    "native-mixed-costs",
    "native-reported-results",
)


@dataclass(frozen=True)
class Options:
    """The options of `jepsen/run test` that only this workload has."""

    bursts: str = ""  # comma-separated names or patterns. Empty: the seed chooses
    memory_mib: int = 512
    untimed: bool = False

    @property
    def ttl(self) -> int:
        """Of all that the bystanders hold except their fleets, in seconds."""
        return 8 if self.untimed else 3

    @property
    def fleet_ttl(self) -> int:
        return 30 if self.untimed else 10

    def arguments(self) -> list[str]:
        return [*(["--bursts", self.bursts] if self.bursts else []), "--memory", f"{self.memory_mib}MiB"]


def password(user: str, old: bool = False) -> str:
    return f"{'old' if old else 'current'}-password-of-{user}"


def describe_bursts() -> dict[str, str]:
    kinds = KINDS_PER_PORT | NATIVE_KINDS | SCRAPE_KINDS | OVERRUN_KINDS | SESSION_KINDS
    return {name: kinds[name.partition("-")[2]] for name in BURSTS}


def choose_bursts(patterns: str, seed: int, access_control: bool) -> list[str]:
    """Returns the bursts in order. Without patterns, that is all of them, starting with every native operation."""
    possible = [name for name in BURSTS if access_control or not name.endswith("old-password")]
    if not patterns:
        return [possible[0], *random.Random(f"{seed}/bursts").sample(possible[1:], len(possible) - 1)]
    chosen = []
    for pattern in patterns.split(","):
        if not fnmatch.filter(BURSTS, pattern):
            raise HarnessError(unknown("burst", pattern, BURSTS), USAGE)
        if not fnmatch.filter(possible, pattern):
            raise HarnessError(f"the burst {pattern} needs access control: pass --secure", USAGE)
        chosen += fnmatch.filter(possible, pattern)
    return chosen
