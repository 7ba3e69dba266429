"""A cluster whose log is too short to rebuild a database, and damage to the block of one key."""

import random
import re
from collections.abc import Iterable
from pathlib import Path

import wire
from cluster import Node, wait_until
from support import Cluster

WHOLE_LOG = ("--verify-interval", "0s")
SHORT_LOG = (*WHOLE_LOG, "--segment-bytes", "1MiB", "--log-retain", "0")
FLAGS = (*SHORT_LOG, "--cache-bytes", "0")
# The values are incompressible, so that they can be found in a table.
RECORDS = {f"k/{number:04}": random.Random(number).randbytes(1000) for number in range(2400)}
DAMAGED = "k/1250"  # not in the first page of a scan
PATIENCE = 60  # seconds


def load(cluster: Cluster) -> None:
    """Writes RECORDS to the tables of every node, and waits until its log is compacted."""
    puts = [wire.operation("put", key.encode(), value) for key, value in RECORDS.items()]
    leader = cluster.leader()
    with wire.Connection(leader.address, timeout=PATIENCE, tls=leader.tls) as client:
        for at in range(0, len(puts), 100):
            reply = client.write(wire.transaction_command(then=puts[at : at + 100]), PATIENCE * 1000)
            assert reply.ok, reply
    for node in cluster:
        cluster.administer("--node", node.id, "get", DAMAGED)
        assert node.terminate() == 0
        node.start()
        cluster.wait_ready()
    wait_until(lambda: all(node.says("log_first_index") > 1 for node in cluster), PATIENCE, cluster.logs)


def contains(table: Path, part: bytes) -> bool:
    try:
        return part in table.read_bytes()
    except FileNotFoundError:  # A running node removes obsolete tables.
        return False


def reverse_in_table(tables: Iterable[Path], part: bytes) -> None:
    """Reverses `part` in place, in the only table that contains it."""
    (table,) = (path for path in tables if contains(path, part))
    with open(table, "r+b") as file:
        for found in re.finditer(re.escape(part), file.read()):
            file.seek(found.start())
            file.write(part[::-1])


def damage(node: Node, key: str = DAMAGED) -> None:
    reverse_in_table(node.files.glob("db-*/*.sst"), RECORDS[key][500:532])


def stop_applying(cluster: Cluster) -> None:
    """Commits an entry that no node can apply. Each must have been damaged."""

    def stopped() -> bool:
        cluster.quorate("--deadline", "1s", "append", DAMAGED, "!")
        return all("corrupt" in node.http("/readyz")[1] for node in cluster)

    wait_until(stopped, PATIENCE, cluster.logs)
