"""The conditions that a seed chooses. Times are in seconds, and sizes in bytes."""

import math
import random
from dataclasses import dataclass
from typing import NamedTuple

from harness.everyday.left_out import MAX_VISITED_BYTES
from net.profile import DEFAULT_ELECTION_TIMEOUT_MS, ELECTION_ROUND_TRIPS
from wire import MAX_VALUE_BYTES

NATIVE, HTTP, ETCD = PORTS = ("native", "http", "etcd")


class Operation(NamedTuple):
    sends: bool = False    # The request carries a value.
    returns: bool = False  # The reply carries the stored values.
    max_size: int = MAX_VALUE_BYTES
    ports: tuple[str, ...] = PORTS


OPERATIONS = {
    "put": Operation(sends=True),
    "get": Operation(returns=True),
    "eventual-get": Operation(returns=True),
    "list": Operation(returns=True),
    "delete": Operation(),
    "transaction": Operation(sends=True, max_size=MAX_VALUE_BYTES - 1024),  # Its limit includes the keys.
    "swap": Operation(sends=True, returns=True, max_size=MAX_VISITED_BYTES),
    "take": Operation(returns=True, max_size=MAX_VISITED_BYTES),
    "append": Operation(sends=True, max_size=MAX_VISITED_BYTES, ports=(NATIVE, HTTP)),
    "increment": Operation(ports=(NATIVE, HTTP)),
}

# Narrow links are the most frequent, because few bytes fill them and bytes cost CPU time.
MEMBER_MBITS, CLIENT_MBITS = (10, 10, 10, 20, 30, 100, 1000), (10, 30, 100, 1000, 1000)
ROUND_TRIPS_MS = (0, 2, 10, 65, 140)
SMALL_SIZES, MEDIUM_SIZES = (1, 16, 100), (500, 2048, 4000)
LARGE_SIZES = (20_000, 100_000, 300_000, 600_000, MAX_VALUE_BYTES, MAX_VALUE_BYTES)
MAX_BURST_BYTES = 12_000_000  # bounds a seed's CPU time, and still exceeds a follower's window of 8 MiB
MIN_WINDOW, MAX_WINDOW = 64 << 10, 4 << 20  # of TCP, as on Linux
DEFAULT_DEADLINE, DEFAULT_LOCK_TTL = 2, 10  # of the client library


class Link(NamedTuple):
    mbit: int
    round_trip_ms: int

    @property
    def bytes_per_second(self) -> int:
        return self.mbit * 125_000

    def __str__(self) -> str:
        return f"{self.mbit} Mbit/s and {self.round_trip_ms} ms"


def worst(*links: Link) -> Link:
    return Link(min(link.mbit for link in links), max(link.round_trip_ms for link in links))


@dataclass(frozen=True)
class Scenario:
    seed: int
    member_links: tuple[Link, ...]  # one for each member. Two members are joined by the worse of theirs
    client_link: Link               # from the callers' machine to each member
    history_prefix: str | None      # None if history is off
    callers: int
    pipelined_share: float          # of the callers
    operations: tuple[str, ...]
    sizes: tuple[int, int, int]     # small, medium and large
    large_share: float              # of the calls
    stream_share: float             # of the capacity, at most
    stream_rate: int                # calls per second, at most
    burst_seconds: float            # of the capacity, at most

    @property
    def members(self) -> int:
        return len(self.member_links)

    @property
    def ports(self) -> tuple[str, ...]:
        """The etcd port needs history."""
        return (NATIVE, HTTP) if self.history_prefix is None else PORTS

    @property
    def capacity(self) -> int:
        """Of the narrowest link, in bytes per second."""
        return worst(self.client_link, *self.member_links).bytes_per_second

    @property
    def tcp_window(self) -> int:
        """The simulation has no congestion control. A smaller window would leave links idle, and a larger one only queues."""
        product = self.capacity * worst(self.client_link, *self.member_links).round_trip_ms // 1000
        return min(max(product, MIN_WINDOW), MAX_WINDOW)

    @property
    def write_latency(self) -> float:
        """Of a write that a follower forwards over idle links."""
        return (self.client_link.round_trip_ms + 2 * worst(*self.member_links).round_trip_ms) / 1000

    @property
    def burst_bytes(self) -> int:
        return min(round(self.burst_seconds * self.capacity), MAX_BURST_BYTES)

    @property
    def deadline(self) -> int:
        """The default, plus three times what the links need for a burst and for the stream's largest value before it."""
        transfer = (self.burst_bytes + max(self.sizes)) / self.capacity
        return DEFAULT_DEADLINE + math.ceil(3 * (transfer + self.write_latency))

    @property
    def ttl(self) -> int:
        """Of the leases and locks."""
        return min(self.deadline, DEFAULT_LOCK_TTL)

    @property
    def election_timeout_ms(self) -> int:
        return max(DEFAULT_ELECTION_TIMEOUT_MS, ELECTION_ROUND_TRIPS * worst(*self.member_links).round_trip_ms)

    def describe(self) -> list[str]:
        links = self.member_links if len(set(self.member_links)) > 1 else self.member_links[:1]
        history = "off" if self.history_prefix is None else f"on for {self.history_prefix or 'all keys'}"
        return [f"{self.members} members at {', '.join(map(str, links))}; clients at {self.client_link}; history {history}",
                f"{self.callers} callers, {self.pipelined_share:.0%} pipelined: {', '.join(self.operations)}; "
                f"values of {self.sizes[0]}, {self.sizes[1]} and ({self.large_share:.0%}) {self.sizes[2]} bytes",
                f"a stream of up to {self.stream_rate} calls a second and {self.stream_share:.0%} of the narrowest link; "
                f"bursts of up to {self.burst_bytes:,} bytes; deadlines of {self.deadline} s; TTLs of {self.ttl} s"]


def of_seed(seed: int) -> Scenario:
    chance = random.Random(f"{seed}/everyday")
    links = [Link(chance.choice(MEMBER_MBITS), chance.choice(ROUND_TRIPS_MS)) for _ in range(chance.choice((3, 3, 5)))]
    others = [name for name in OPERATIONS if name != "put"]
    return Scenario(
        seed,
        member_links=tuple(links if chance.random() < 0.25 else links[:1] * len(links)),
        client_link=Link(chance.choice(CLIENT_MBITS), chance.choice(ROUND_TRIPS_MS)),
        history_prefix=chance.choice((None, "etcd/", "", "")),
        callers=chance.choice((6, 12, 30, 30, 100, 300)),
        pipelined_share=chance.choice((0, 0.2, 0.5)),
        operations=("put", *chance.sample(others, chance.randint(0, 5))),
        sizes=(chance.choice(SMALL_SIZES), chance.choice(MEDIUM_SIZES), chance.choice(LARGE_SIZES)),
        large_share=chance.choice((0.03, 0.2, 0.9)),
        stream_share=chance.choice((0.1, 1 / 3, 1 / 3)),
        stream_rate=chance.choice((20, 100, 1000)),
        burst_seconds=chance.choice((1, 2, 3, 3)))
