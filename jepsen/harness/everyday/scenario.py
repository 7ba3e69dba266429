"""The conditions that a seed chooses. Times are in seconds, and sizes in bytes."""

import math
import random
from dataclasses import dataclass, replace
from typing import NamedTuple

from harness.everyday import counts, hidden, recipes
from harness.everyday.counts import Counts
from harness.everyday.crowd import load
from net.profile import DEFAULT_ELECTION_TIMEOUT_MS, ELECTION_ROUND_TRIPS
from wire import MAX_VALUE_BYTES

NATIVE, HTTP, ETCD = PORTS = ("native", "http", "etcd")
GLOBAL_FOLDER = "global/"


class Operation(NamedTuple):
    sends: bool = False  # The request carries a value.
    returns: bool = False  # The reply carries the stored values.
    writes: bool = True
    max_size: int = MAX_VALUE_BYTES
    ports: tuple[str, ...] = PORTS


PLAIN_OPERATIONS = {
    "put": Operation(sends=True),
    "get": Operation(returns=True, writes=False),
    "eventual-get": Operation(returns=True, writes=False),
    "list": Operation(returns=True, writes=False),
    "delete": Operation(),
    "transaction": Operation(sends=True, max_size=MAX_VALUE_BYTES - 1024),  # Its limit includes the keys.
    "swap": Operation(sends=True, returns=True),
    "take": Operation(returns=True),
    "append": Operation(sends=True, max_size=4000, ports=(NATIVE, HTTP)),  # hidden.py has the appends to large values.
    "increment": Operation(ports=(NATIVE, HTTP)),
}
OPERATIONS = PLAIN_OPERATIONS | {
    "local-get": Operation(returns=True, writes=False, ports=(NATIVE, HTTP)),  # only for global keys
    "clear": Operation(),  # deletes a prefix
    # These transactions compare a key's value, get its value or count a prefix. They also put the key + ".seen".
    "compare": Operation(sends=True),
    "fetch": Operation(sends=True, returns=True),
    "count": Operation(sends=True),
}
# The other transactions of recipes.py. The etcd API can neither compare counts and numbers, nor increment.
RECIPE_OPERATIONS = {
    "enqueue": Operation(sends=True, ports=(NATIVE, HTTP)),  # adds a task and counts it, unless the queue is full
    "overflow": Operation(sends=True, returns=True, ports=(NATIVE, HTTP)),  # the same on a full queue
    "newest": Operation(sends=True, returns=True),  # selects the keys that were created last
    "guarded": Operation(sends=True),  # compares a key's index, as the holder of a lock does
    "sell": Operation(sends=True, ports=(NATIVE, HTTP)),  # compares a number, and lowers it
    "transfer": Operation(ports=(NATIVE,)),  # a serializable transaction
    "clean-up": Operation(sends=True),  # deletes a prefix atomically
}
ALL_OPERATIONS = OPERATIONS | RECIPE_OPERATIONS

# Narrow links are the most frequent, because few bytes fill them and bytes cost CPU time.
MEMBER_MBITS, CLIENT_MBITS = (10, 10, 10, 20, 30, 100, 1000), (10, 30, 100, 1000, 1000)
ROUND_TRIPS_MS = (0, 2, 10, 65, 140)
SMALL_SIZES, MEDIUM_SIZES = (1, 16, 100), (500, 2048, 4000)
LARGE_SIZES = (20_000, 100_000, 300_000, 600_000, MAX_VALUE_BYTES, MAX_VALUE_BYTES)
MAX_BURST_BYTES = 12_000_000  # bounds a seed's CPU time, and still exceeds a follower's window of 8 MiB
SMALL_BURST_BYTES = 1_200_000  # fits a burst of medium values, and keeps the deadline short
MIN_WINDOW, MAX_WINDOW = 64 << 10, 4 << 20  # of TCP, as on Linux
DEFAULT_DEADLINE, DEFAULT_LOCK_TTL = 2, 10  # of the client library
LOCAL_COMMIT_MS = 10  # bounds the simulated fsyncs and latencies of a commit
SEEDS_PER_CROWD = 4  # Every multiple of this seed has a crowd.
SEEDS_PER_RECIPE, FIRST_RECIPE_SEED = 10, 5  # These seeds are odd, so none has a crowd.
SEEDS_PER_COUNTS, FIRST_COUNTS_SEED = 10, 9
SMALL_DATABASE_BYTES = 32 << 20  # holds the data of a crowd without takes, but not its results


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
    client_link: Link  # from the callers' machine to each member
    history_prefix: str | None  # None if history is off
    callers: int
    pipelined_share: float  # of the callers
    operations: tuple[str, ...]
    sizes: tuple[int, int, int]  # small, medium and large
    large_share: float  # of the calls
    stream_share: float  # of the capacity, at most
    stream_rate: int  # calls per second, at most
    burst_seconds: float  # of the capacity, at most
    stream_calls: int = 200  # in a round, at most. This bounds the CPU time
    service_port: str | None = None  # of a busy service, which sends most calls through one node
    service_depth: int = 0  # its calls in flight
    hidden_kinds: tuple[str, ...] = ()  # of hidden.KINDS
    document_size: int = 0
    stream_hidden_share: float = 0  # of the calls, at most
    burst_hidden_share: float = 0
    ceiling_share: float = 1 / 3  # of the scheduler's ceiling, which the stream's hidden work stays below
    global_share: float = 0  # of the calls
    global_wait_ms: int = 0
    idempotent_share: float = 0  # of the native and HTTP writes
    keyed_renewals: bool = False  # Native and HTTP keep-alives repeat one idempotency key.
    memory: int = 0  # --memory, or 0 for the default
    max_database_bytes: int = 0  # 0 for no limit
    main_recipe: recipes.Recipe | None = None  # None if the seed has no recipes
    counts: Counts | None = None
    crowd: load.Crowd | None = None
    crowd_at_leader: bool = False  # A follower forwards only the writes of its gateways.

    @property
    def members(self) -> int:
        return len(self.member_links)

    @property
    def ports(self) -> tuple[str, ...]:
        """The etcd port needs history."""
        return (NATIVE, HTTP) if self.history_prefix is None else PORTS

    @property
    def root(self) -> str:
        """The prefix of the stock and the global keys, which all ports can use."""
        return self.history_prefix or ""

    @property
    def capacity(self) -> int:
        """Of the narrowest link, in bytes per second."""
        return worst(self.client_link, *self.member_links).bytes_per_second

    @property
    def tcp_window(self) -> int:
        """The simulation has no congestion control. A smaller window would leave links idle, and a larger one only queues."""
        if self.crowd:
            return load.TCP_WINDOW
        product = self.capacity * worst(self.client_link, *self.member_links).round_trip_ms // 1000
        return min(max(product, MIN_WINDOW), MAX_WINDOW)

    @property
    def write_latency(self) -> float:
        """Of a write that a follower forwards over idle links."""
        return (self.client_link.round_trip_ms + 2 * worst(*self.member_links).round_trip_ms) / 1000

    @property
    def commit_round_trip(self) -> float:
        return (worst(*self.member_links).round_trip_ms + LOCAL_COMMIT_MS) / 1000

    @property
    def global_delay(self) -> float:
        """What the notice and the wait add to a global write."""
        return self.commit_round_trip + self.global_wait_ms / 1000 if self.global_share else 0

    @property
    def largest_value(self) -> int:
        """That one call puts on a link."""
        returns = any(OPERATIONS[hidden.KINDS[name].operation].returns for name in self.hidden_kinds)
        return max(*self.sizes, returns * self.document_size)

    @property
    def burst_bytes(self) -> int:
        return min(round(self.burst_seconds * self.capacity), MAX_BURST_BYTES)

    @property
    def deadline(self) -> int:
        """The default, plus three times what the links need for a burst and for the stream's largest value before it.

        A global write's delay counts thrice too, because the largest range is deleted in up to three steps.
        So does the time in which a crowd reads its replies, or in which a count waits for the others."""
        transfer = (self.burst_bytes + self.largest_value) / self.capacity + (
            self.crowd.transfer_seconds if self.crowd else 0
        )
        queue = self.counts.queue_seconds if self.counts else 0
        return DEFAULT_DEADLINE + math.ceil(3 * (transfer + queue + self.write_latency + self.global_delay))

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
        return [
            f"{self.members} members at {', '.join(map(str, links))}; clients at {self.client_link}; history {history}",
            f"{self.callers} callers, {self.pipelined_share:.0%} pipelined: {', '.join(self.operations)}; "
            f"values of {self.sizes[0]}, {self.sizes[1]} and ({self.large_share:.0%}) {self.sizes[2]} bytes",
            f"a stream of up to {self.stream_rate} calls a second and {self.stream_share:.0%} of the narrowest link; "
            f"bursts of up to {self.burst_bytes:,} bytes; deadlines of {self.deadline} s; TTLs of {self.ttl} s",
            *self._describe_options(),
        ]

    def _describe_options(self) -> list[str]:
        parts = (
            (
                self.service_port,
                f"a busy service with {self.service_depth} calls in flight on the {self.service_port} port",
            ),
            (
                self.hidden_kinds,
                f"hidden work ({', '.join(self.hidden_kinds)}) in up to {self.stream_hidden_share:.0%} "
                f"of the stream and {self.burst_hidden_share:.0%} of a burst, "
                f"with documents of {self.document_size} bytes",
            ),
            (self.main_recipe, f"the manual's transactions, mostly {self.main_recipe and self.main_recipe.operation}"),
            (self.counts, str(self.counts)),
            (self.global_share, f"{self.global_share:.0%} global keys with a wait of {self.global_wait_ms} ms"),
            (self.idempotent_share, f"idempotency keys on {self.idempotent_share:.0%} of the writes"),
            (self.keyed_renewals, "idempotency keys on keep-alives"),
            (self.memory, f"--memory {self.memory >> 20}MiB"),
            (self.max_database_bytes, f"--max-database-bytes {self.max_database_bytes >> 20}MiB"),
            (self.crowd, f"at {'the leader' if self.crowd_at_leader else 'a follower'}, {self.crowd}"),
        )
        return [text for chosen, text in parts if chosen]


def of_seed(seed: int, above_ceiling: bool = False) -> Scenario:
    chance = random.Random(f"{seed}/writes")
    scenario = replace(
        _plain(seed),
        hidden_kinds=tuple(chance.sample(list(hidden.KINDS), chance.choice((1, 1, 2, 4)))),
        document_size=chance.choice(hidden.DOCUMENT_SIZES),
        stream_hidden_share=chance.choice((0.02, 0.02, 0.05)),
        burst_hidden_share=chance.choice((0, 0.04)),
        global_share=chance.choice((0, 0, 0, 0.02, 0.2)),
        global_wait_ms=chance.choice((250, 250, 1000)),
        idempotent_share=chance.choice((0, 0, 0.1, 1)),
    )
    if above_ceiling:
        return _above_ceiling(_with_service(scenario, chance), chance)
    limits = random.Random(f"{seed}/limits")
    scenario = replace(
        scenario, keyed_renewals=limits.random() < 0.2, memory=limits.choice((0, 0, load.SMALLEST_MEMORY))
    )
    if seed % SEEDS_PER_CROWD == 0:
        return _with_crowd(scenario, limits)
    if seed % SEEDS_PER_RECIPE == FIRST_RECIPE_SEED:
        return _with_recipes(scenario, limits)
    if seed % SEEDS_PER_COUNTS == FIRST_COUNTS_SEED:
        return _with_counts(scenario, limits)
    return _with_service(scenario, chance) if chance.random() < 0.5 else scenario


def crowds_http_port(seed: int) -> bool:
    """Whether whole replies of the HTTP port fill the pool. A pipelined connection has only one reply at a time."""
    crowd = of_seed(seed).crowd
    return crowd is not None and crowd.depth == 1 and set(crowd.cells) <= {(load.V1, load.GET), (load.V1, load.FETCH)}


def _with_crowd(scenario: Scenario, chance: random.Random) -> Scenario:
    """The links are fast, so that the readers are the bottleneck. A light stream of small calls lasts for the whole round."""
    crowd, link = load.choose(chance), Link(1000, chance.choice((0, 2)))
    takes = any(reply == load.TAKE for _, reply in crowd.cells)
    at_leader = chance.random() < 0.4 or any(transport == load.NATIVE for transport, _ in crowd.cells)
    return replace(
        _with_light_stream(scenario, link, rate=20),
        crowd=crowd,
        crowd_at_leader=at_leader,
        memory=load.SMALLEST_MEMORY,
        max_database_bytes=0 if takes else SMALL_DATABASE_BYTES,
        client_link=link,
        # Without users, all callers share the limit on stored results.
        idempotent_share=0 if crowd.keyed else scenario.idempotent_share,
    )


def _with_light_stream(scenario: Scenario, link: Link, rate: int) -> Scenario:
    """Reduces the ordinary callers to small, cheap calls, and connects all members through `link`."""
    return replace(
        scenario,
        member_links=(link,) * 3,
        history_prefix="",
        callers=6,
        stream_rate=rate,
        large_share=0,
        sizes=(*scenario.sizes[:2], scenario.sizes[1]),
        burst_seconds=SMALL_BURST_BYTES / link.bytes_per_second,
        hidden_kinds=(),
        stream_hidden_share=0,
        burst_hidden_share=0,
    )


def _with_recipes(scenario: Scenario, chance: random.Random) -> Scenario:
    """A service sends the manual's transactions to distant members, beside a light stream of small calls."""
    main = recipes.MAIN_RECIPES[scenario.seed // SEEDS_PER_RECIPE % len(recipes.MAIN_RECIPES)]
    return replace(
        _with_light_stream(scenario, Link(100, 65), rate=10),
        main_recipe=main,
        service_port=chance.choice(ALL_OPERATIONS[main.operation].ports),
        service_depth=32,
        client_link=Link(1000, 0),
        global_share=0,
    )


def _with_counts(scenario: Scenario, chance: random.Random) -> Scenario:
    """The links are fast and short, so that the applier is the bottleneck.

    With the smallest memory, simulated reads of the disk would add an unknown time to each count."""
    link = Link(1000, chance.choice((0, 2)))
    return replace(
        _with_light_stream(scenario, link, rate=10),
        counts=counts.choose(chance, PORTS),
        client_link=link,
        global_share=0,
        memory=0,
    )


def _with_service(scenario: Scenario, chance: random.Random) -> Scenario:
    """Many small calls replace the large values, so that one connection or session has many writes in flight."""
    scenario = replace(
        scenario,
        service_port=chance.choice(scenario.ports),
        callers=6,
        large_share=0,
        stream_rate=chance.choice((500, 1000)),
        stream_share=1 / 3,
        sizes=(*scenario.sizes[:2], scenario.sizes[1]),
    )
    return _mixed_stream(scenario, chance) if chance.random() < 0.65 else _large_results(scenario, chance)


def _mixed_stream(scenario: Scenario, chance: random.Random) -> Scenario:
    """The service only writes. One kind of its hidden work lasts, because it consumes neither the stock nor the links."""
    kinds = dict.fromkeys((chance.choice(("compare", "compare", "count")), *scenario.hidden_kinds[1:]))
    distance = chance.choice((0, 65, 65))  # Between nearby members, few writes are in flight behind a deferred one.
    links = tuple(link._replace(round_trip_ms=max(link.round_trip_ms, distance)) for link in scenario.member_links)
    return replace(
        scenario,
        member_links=links,
        stream_calls=800,
        service_depth=100 if scenario.service_port == HTTP else 256,
        operations=tuple(name for name in scenario.operations if OPERATIONS[name].writes),
        hidden_kinds=tuple(kinds),
        burst_hidden_share=0.04,
        burst_seconds=SMALL_BURST_BYTES / scenario.capacity,
    )


def _large_results(scenario: Scenario, chance: random.Random) -> Scenario:
    """The service's workers all ask for a document at once, and the links carry more results than a session stores."""
    return replace(
        scenario,
        hidden_kinds=(chance.choice(("take", "swap", "fetch", "fetch")),),
        service_depth=60 if scenario.service_port == HTTP else 128,
        stream_calls=200,
        burst_hidden_share=1,
        burst_seconds=3,
        document_size=max(scenario.document_size, 300_000),
        member_links=tuple(link._replace(mbit=max(link.mbit, 30)) for link in scenario.member_links),
        client_link=scenario.client_link._replace(mbit=max(scenario.client_link.mbit, 30)),
    )


def _above_ceiling(scenario: Scenario, chance: random.Random) -> Scenario:
    """A stream at several times the ceiling, which is a low rate only between distant members."""
    return replace(
        scenario,
        member_links=(Link(100, chance.choice((65, 140))),) * 3,
        client_link=Link(1000, 0),
        hidden_kinds=(chance.choice(("compare", "count")),),
        document_size=max(hidden.DOCUMENT_SIZES),
        operations=("put", "increment"),
        sizes=SMALL_SIZES,
        service_depth=256,
        burst_seconds=0,
        stream_rate=1000,
        stream_calls=1500,
        stream_hidden_share=0.9,
        ceiling_share=chance.choice((3, 16)),
        global_share=0,
    )


def _plain(seed: int) -> Scenario:
    chance = random.Random(f"{seed}/everyday")
    links = [Link(chance.choice(MEMBER_MBITS), chance.choice(ROUND_TRIPS_MS)) for _ in range(chance.choice((3, 3, 5)))]
    others = [name for name in PLAIN_OPERATIONS if name != "put"]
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
        burst_seconds=chance.choice((1, 2, 3, 3)),
    )
