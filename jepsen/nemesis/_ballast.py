"""Large writes that change nothing, for faults that the small values of most workloads would not trigger."""

import contextlib
import random

import wire
from cluster import Cluster, Node

KEY = b"nemesis-ballast"  # never exists, so a compare-and-set passes through the log and then fails
DEADLINE_MS = 200  # enough to enter the log. Other faults cannot start or end meanwhile
SOCKET_TIMEOUT = 1.0  # seconds


def send(cluster: Cluster, value_bytes: int, count: int = 1) -> bool:
    """Returns whether a leader received the writes. They need not have committed."""
    leader = cluster.nodes.get(cluster.leader_id())
    return leader is not None and send_to(leader, value_bytes, count)


def send_to(leader: Node, value_bytes: int, count: int) -> bool:
    command = wire.compare_command(KEY, random.Random(0).randbytes(value_bytes), mod_index=1)
    with contextlib.suppress(wire.NotSent, wire.Lost), wire.Connection(
        leader.address, SOCKET_TIMEOUT, tls=leader.tls
    ) as client:
        replies = client.call_many([(wire.WRITE, wire.encode((1, DEADLINE_MS)), command)] * count)
        return any(reply.code == wire.Code.COMPARE_FAILED or reply.code not in wire.NOT_EXECUTED for reply in replies)
    return False
