"""Concurrent writers. They run against Quorate first, and etcd then executes their calls in the order of Quorate's revisions."""

import contextlib
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

from differential.calls import (
    UNUSED_KEY,
    Address,
    Endpoint,
    Failure,
    Fields,
    Reply,
    is_unavailable,
    may_write,
    revision_of,
)
from differential.comparison import Difference, Inconclusive
from differential.generator import Generator
from differential.pair import MARKER, Pair
from differential.stores import attempts

WRITERS, CALLS_EACH = 4, 8
CONTENDED = b"contended"
# An error has no revision, so the calls omit the fields whose errors depend on the order. Reads are linearizable.
OMITTED = ("revision", "lease", "ignore_value", "ignore_lease", "serializable")


class Completed(NamedTuple):
    method: str
    request: Fields  # with etcd's revisions
    reply: Reply
    began: float
    ended: float


def serial_order(calls: list[Completed], earlier: int) -> list[Completed]:
    """Orders the calls by revision, with each write before the reads that see it. The order must agree with real time."""
    ordered = sorted(
        calls, key=lambda call: (revision_of(call.reply), not may_write(call.method, call.request), call.began)
    )
    last_began, last_revision = float("-inf"), earlier
    for call in ordered:
        if isinstance(call.reply, Failure):
            continue
        if call.ended < last_began or revision_of(call.reply) < last_revision:
            raise Difference(
                "the revisions of concurrent calls contradict their order in time",
                request=call.request,
                quorate=call.reply,
            )
        last_began, last_revision = max(last_began, call.began), revision_of(call.reply)
    return ordered


def without_omitted(value: Any) -> Any:
    if isinstance(value, list):
        return [without_omitted(item) for item in value]
    if isinstance(value, dict):
        return {name: without_omitted(item) for name, item in value.items() if name not in OMITTED}
    return value


def compare_and_swap(version: int) -> Fields:
    read = {"request_range": {"key": CONTENDED}}
    return {
        "compare": [{"key": CONTENDED, "target": "VERSION", "result": "EQUAL", "version": version}],
        "success": [{"request_put": {"key": CONTENDED, "value": b"%d" % version}}, read],
        "failure": [read],
    }


def call_with_outcome(endpoint: Endpoint, method: str, request: Fields) -> Reply:
    """Repeats an unavailable read, as etcd's client does. With small memtables, large writes can make a scan expire."""
    for _ in attempts(f"a concurrent {method} is still unavailable"):
        reply = endpoint.call(method, request)
        if not is_unavailable(reply):
            break
        if may_write(method, request):
            raise Inconclusive(f"a concurrent {method} has an unknown outcome: {reply}")
    return reply


def run_writer(address: Address, planned: list[tuple[str, Fields, Fields]]) -> list[Completed]:
    """Sends the planned calls, each followed by a compare-and-swap of the key for which all writers compete."""
    completed, version = [], 0
    with contextlib.closing(Endpoint(address)) as endpoint:

        def send(method: str, request: Fields, converted: Fields) -> Reply:
            began = time.monotonic()
            reply = call_with_outcome(endpoint, method, converted)
            completed.append(Completed(method, request, reply, began, time.monotonic()))
            return reply

        for call in planned:
            send(*call)
            swap = compare_and_swap(version)
            if not isinstance(reply := send("Txn", swap, swap), Failure):
                records = reply["responses"][-1]["response_range"].get("kvs")
                version = records[0]["version"] if records else 0
    return completed


def plan_writer(pair: Pair, generator: Generator) -> list[tuple[str, Fields, Fields]]:
    planned: list[tuple[str, Fields, Fields]] = []
    while len(planned) < CALLS_EACH:
        method, request = generator.call()
        if method in ("Put", "DeleteRange", "Txn", "Range"):
            request = without_omitted(request)
            planned.append((method, request, pair.revisions.to_quorate(request)))
    return planned


def write_concurrently(pair: Pair, generator: Generator) -> None:
    stores = pair.stores
    pair.call("Put", MARKER)
    for node in stores.nodes.keys() - {stores.faulty}:  # Each node must know the current leader.
        for _ in attempts(f"node {node} still cannot write"):
            if not is_unavailable(stores.nodes[node].call("DeleteRange", UNUSED_KEY)):
                break
    addresses = [stores.nodes[stores.healthy_node()].address for _ in range(WRITERS)]
    with ThreadPoolExecutor(WRITERS) as pool:
        results = list(pool.map(run_writer, addresses, [plan_writer(pair, generator) for _ in addresses]))
    for call in serial_order([call for result in results for call in result], pair.highest):
        pair.replay(call.method, call.request, call.reply)
        pair.counts["concurrent calls"] += 1
