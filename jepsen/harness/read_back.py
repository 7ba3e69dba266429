"""The final reads: after the clients finish, every key that was written is read strongly through each node.

The results are added to the history, where the checkers compare them with all acknowledged writes. This module speaks the wire
protocol itself, so it does not depend on the client library.
"""

import itertools
import json
from pathlib import Path
from typing import Any, Callable, Iterable, Iterator

from cluster import Cluster, ClusterError, Node
from harness import outcome
from harness.recording import Recording
from wire import Connection, Reply, delete_command

TIMEOUT = 90  # seconds, for nodes that need a snapshot first
BATCH = 200
Operation = dict[str, Any]


def operations(history: Path) -> Iterator[Operation]:
    with open(history, encoding="utf-8") as lines:
        yield from (line for line in map(json.loads, lines) if "op" in line)


def read_back(cluster: Cluster, recording: Recording, control: str = "") -> Operation:
    """Returns a row for results.json. `control` names a violation to inject first, which the checkers must report."""
    try:
        cluster.wait_ready(TIMEOUT)
    except ClusterError as error:
        return outcome.row("read-back", False, str(error))
    known = list(operations(recording.path))
    written = [operation for operation in known if operation["f"] != "read"]
    keys = sorted({operation["key"] for operation in written})
    # Each read gets a new client id, because a client may have only one operation at a time.
    numbers = zip(itertools.count(max_field(known, "op") + 1), itertools.count(max_field(known, "client") + 1))

    def record(answer: Operation) -> None:
        number, client = next(numbers)
        recording.emit({**answer, "op": number, "client": client, "returned": recording.now_us()})

    if control == "lose-write":
        lose_write(cluster, first_ok(written)["key"])
    if control == "stale-read":
        record(
            {**first_ok(operation for operation in known if operation["f"] == "read"), "invoked": recording.now_us()}
        )
    refused = []
    for node in cluster:
        for key, invoked, reply in read_all(node, keys, recording.now_us):
            if reply.ok:
                record(
                    {
                        "f": "read",
                        "key": key,
                        "level": "strong",
                        "node": node.id,
                        "invoked": invoked,
                        **history_fields(reply),
                    }
                )
            else:
                refused.append(f"{key} through node {node.id}: {reply.code.name}: {reply.message}")
    return outcome.row(
        "read-back", not refused, "; ".join(refused[:5]) or f"{len(keys)} keys through each node", len(keys)
    )


def max_field(known: list[Operation], number: str) -> int:
    return max((operation[number] for operation in known), default=0)


def first_ok(known: Iterable[Operation]) -> Operation:
    return next(operation for operation in known if operation["type"] == "ok")


def read_all(node: Node, keys: list[str], now_us: Callable[[], int]) -> Iterator[tuple[str, int, Reply]]:
    """Yields each key with its invocation time and its reply."""
    with Connection(node.address, timeout=TIMEOUT, tls=node.tls) as connection:
        for at in range(0, len(keys), BATCH):
            batch, invoked = keys[at : at + BATCH], now_us()
            for key, reply in zip(
                batch, connection.get_many([key.encode() for key in batch], "strong", deadline_ms=20_000)
            ):
                yield key, invoked, reply


def history_fields(reply: Reply) -> Operation:
    """Converts a reply to the fields of a history line."""
    seen = reply.certificate
    return {
        "type": "ok",
        "result": reply.value.decode() if reply.found else None,
        "revision": reply.mod_index,
        "certificate": {
            "node": seen.node,
            "term": seen.term,
            "index": seen.applied_index,
            "entry_term": seen.entry_term,
            "incarnation": f"{seen.incarnation:016x}",
            "age_us": seen.age_us,
            "basis": seen.basis,
        },
    }


def lose_write(cluster: Cluster, key: str) -> None:
    """Deletes a key without recording that in the history."""
    leader = cluster.leader()
    with Connection(leader.address, tls=leader.tls) as connection:
        reply = connection.write(delete_command(key.encode()))
        assert reply.ok and reply.found, reply
