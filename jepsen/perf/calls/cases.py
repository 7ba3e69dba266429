"""The measured cases. A case runs on each interface that offers its calls."""

import itertools
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any

from perf.calls.client import Call, Tally
from perf.calls.data import VALUE_BYTES, Data
from perf.calls.schedules import Schedule, fan_out, fleet, new_connections, one_caller, pipelined

NATIVE, HTTP, GRPC, JSON, CLI = "native", "http", "grpc", "json", "cli"
ETCD_API = (GRPC, JSON)
STREAMING = (HTTP, *ETCD_API)
APIS = (NATIVE, *STREAMING)
ALL = (*APIS, CLI)
MB = 1_000_000

Plan = Callable[[Data, int], list[Call]]  # Prepares the data, and returns about that many calls.


@dataclass(frozen=True)
class Case:
    title: str
    interfaces: Sequence[str]
    plan: Plan
    calls: int  # In each round.
    schedule: Schedule = one_caller
    at_follower: bool = False
    per_record: bool = False  # An operation is a key or an event, and not a call.


def records(count: int, size: int = VALUE_BYTES) -> Tally:
    return Tally(count, count * size)


def puts(size: int, keys: int = 1) -> Plan:
    return lambda data, count: [data.put(data.new_keys(keys), size) for _ in range(count)]


def replacing_puts(data: Data, count: int) -> list[Call]:
    keys = data.new_keys(count)
    data.write(keys)
    return [replace(data.put([key]), expected=records(1), options={"prev_kv": True}) for key in keys]


def sized_gets(size: int) -> Plan:
    def plan(data: Data, count: int) -> list[Call]:
        keys = data.new_keys(min(4, count))
        data.write(keys, size)
        return [Call("get", [keys[at % len(keys)]], records(1, size)) for at in range(count)]

    return plan


def gets(keys: int = 1, **options: Any) -> Plan:
    return lambda data, count: [
        Call("get", data.random.sample(data.table, keys), records(keys), options=options) for _ in range(count)
    ]


def past_gets(data: Data, count: int) -> list[Call]:
    keys = data.new_keys(count)
    data.write(keys)
    options = {"revision": data.write(keys, VALUE_BYTES // 2) - 1}
    return [Call("get", [key], records(1), options=options) for key in keys]


def short_ranges(ranges: int = 1, **options: Any) -> Plan:
    return lambda data, count: [
        Call(
            "range", [key[:-1] for key in data.random.sample(data.table, ranges)], records(10 * ranges), options=options
        )
        for _ in range(count)
    ]


def whole_table(**options: Any) -> Plan:
    def plan(data: Data, count: int) -> list[Call]:
        expected = records(min(len(data.table), options.get("limit", MB)), 0 if "keys_only" in options else VALUE_BYTES)
        return [Call("range", ["table/"], expected, options=options)] * count

    return plan


def deletes(data: Data, count: int) -> list[Call]:
    keys = data.new_keys(count)
    data.write(keys)
    return [Call("delete", [key]) for key in keys]


def range_deletes(keys: int) -> Plan:
    def plan(data: Data, count: int) -> list[Call]:
        size, prefixes = max(2, keys // data.shrink), [data.new_prefix() for _ in range(count)]
        data.write([key for prefix in prefixes for key in data.new_keys(size, prefix)])
        return [Call("delete-range", [prefix], Tally(size)) for prefix in prefixes]

    return plan


def repeated(call: Call) -> Plan:
    return lambda data, count: [call] * count


def on_leases(operation: str) -> Plan:
    return lambda data, count: [
        Call(operation, number=lease) for lease in itertools.islice(itertools.cycle(data.leases), count)
    ]


def revokes(data: Data, count: int) -> list[Call]:
    return [Call("revoke", number=lease) for lease in data.grant(count)]


def watches(data: Data, count: int) -> list[Call]:
    return [Call("watch", [data.new_prefix()], Tally(0)) for _ in range(count)]


def replays(data: Data, count: int) -> list[Call]:
    changes, first_revision = data.history
    return [Call("replay", ["history/"], records(len(changes)), number=first_revision)] * count


def watched_puts(data: Data, count: int) -> list[Call]:
    keys = data.new_keys(1)
    return [replace(data.put(keys), expected=records(200 // data.shrink)) for _ in range(count)]


SIZES = {"10 B": (10, 1000), "10 kB": (10_000, 300), "100 kB": (100_000, 60)}  # The bytes, and the puts in a round.
FLEET_RATES = (300, 1500)
CASES = [
    Case("Put", ALL, puts(VALUE_BYTES), 150),
    Case("Put at a follower", STREAMING, puts(VALUE_BYTES), 150, at_follower=True),
    Case("Put of 1 MB", ALL, puts(MB), 8),
    *(Case(f"Put of {name}, 8 in flight", [GRPC], puts(size), n, pipelined(8)) for name, (size, n) in SIZES.items()),
    Case("Put with prev_kv, 16 in flight", [GRPC], replacing_puts, 800, pipelined(16)),
    Case("Txn of 128 puts, per key", APIS, puts(VALUE_BYTES, 128), 20, per_record=True),
    Case("Get", ALL, gets(), 300),
    Case("Get at a follower", STREAMING, gets(), 200, at_follower=True),
    Case("Serializable get", ETCD_API, gets(serializable=True), 400, at_follower=True),
    Case("Get of 1 MB", ALL, sized_gets(MB), 24),
    *(
        Case(f"Get of {name}, 8 in flight", [GRPC], sized_gets(size), 2 * n, pipelined(8))
        for name, (size, n) in SIZES.items()
    ),
    Case("Get of 1 MB, 8 in flight", [GRPC], sized_gets(MB), 32, pipelined(8)),
    Case("Get at a past revision, 8 in flight", [GRPC], past_gets, 1000, pipelined(8)),
    Case("Get on a new connection", STREAMING, gets(), 100, new_connections),
    Case("Txn of 4 gets", APIS, gets(4), 200),
    Case("Txn of 128 gets", APIS, gets(128), 30),
    Case("Range of 10 keys", ALL, short_ranges(), 200),
    Case("Range of 10 keys, 8 in flight", [GRPC], short_ranges(), 600, pipelined(8)),
    Case("Serializable range of 10 keys", ETCD_API, short_ranges(serializable=True), 300),
    Case("Txn of 32 ranges of 10 keys", APIS, short_ranges(32), 20),
    Case("Range of 10,000 keys, per key", ALL, whole_table(), 2, per_record=True),
    Case("Range of 10,000 keys without values, per key", [GRPC], whole_table(keys_only=True), 2, per_record=True),
    Case("Newest of 10,000 keys", [GRPC], whole_table(limit=1, sort_order="DESCEND", sort_target="MOD"), 4),
    Case("Last of 10,000 keys", [GRPC], whole_table(limit=1, sort_order="DESCEND"), 4),
    Case("Delete", APIS, deletes, 150),
    Case("Delete, 16 in flight", [GRPC], deletes, 800, pipelined(16)),
    Case("Range delete of 10 keys", APIS, range_deletes(10), 100),
    Case("Lease grant", APIS, repeated(Call("grant")), 150),
    Case("Lease grant, 16 in flight", [GRPC], repeated(Call("grant")), 600, pipelined(16)),
    Case("Lease revoke", APIS, revokes, 150),
    Case("Lease revoke, 16 in flight", [GRPC], revokes, 600, pipelined(16)),
    Case("Reading a lease", APIS, on_leases("read-lease"), 300),
    Case("Keep-alives of one caller, in turn", APIS, on_leases("renew"), 200),
    Case("Keep-alives of one caller, in turn, at a follower", [GRPC], on_leases("renew"), 200, at_follower=True),
    Case("Keep-alives, 64 in flight", [GRPC], on_leases("renew"), 1200, pipelined(64)),
    Case("Keep-alives, 64 in flight, at a follower", [GRPC], on_leases("renew"), 1200, pipelined(64), at_follower=True),
    *(
        Case(f"Keep-alives of a fleet, {rate:,} per second", [GRPC], on_leases("renew"), rate, fleet(rate))
        for rate in FLEET_RATES
    ),
    Case("Watch, create and cancel", STREAMING, watches, 200),
    Case("Watch replay, per event", APIS, replays, 2, per_record=True),
    Case("Watch with 200 streams, per event", STREAMING, watched_puts, 20, fan_out, per_record=True),
    Case("Status", ETCD_API, repeated(Call("status")), 200),
    Case("Member list", ETCD_API, repeated(Call("members", expected=Tally(3))), 200),
    Case("/health", [JSON], repeated(Call("page", ["/health"], values=["true"])), 100),
    Case("/metrics", [JSON], repeated(Call("page", ["/metrics"], values=["etcd_server_has_leader 1"])), 15),
    # Seconds later, Quorate flushes to reclaim the space, which would count for any case after this one.
    Case("Range delete of 5,000 keys, per key", APIS, range_deletes(5000), 1, per_record=True),
]
