"""Range deletes that get their turn shortly before their deadline. allowances_test.py runs this inside a simulation."""

import json
import threading

from cluster import Cluster
from wire import Code, Connection, encode

KEYS = 12_000  # so many that the first attempt is deferred
LIMIT = 2 << 20  # bytes, which those keys do not exceed
DEADLINE_MS, LATE_MS = 200, 152


def delete_command(prefix, max_deleted_bytes):
    keys = encode((1, f"{prefix}/".encode()), (2, f"{prefix}0".encode()))
    return encode((21, encode((2, encode((2, encode((1, keys))))), (5, max_deleted_bytes))))


def attempt(cluster, prefix, max_deleted_bytes, late_ms):
    """The first attempt commits after `late_ms`. Returns the code of the reply, and the number of keys that remain."""
    lines = "".join(f"{prefix}/{number}\tv\n" for number in range(KEYS))
    assert cluster.quorate("import", "--format", "lines", "-", stdin=lines.encode())[0] == 0
    leader = cluster.leader()
    followers = [node for node in cluster if node is not leader]
    with Connection(leader.address, 10) as connection:
        for node in followers:
            node.pause()
            threading.Timer(late_ms / 1000, node.resume).start()
        reply = connection.write(delete_command(prefix, max_deleted_bytes), DEADLINE_MS)
    return Code(reply.code).name, int(cluster.quorate("scan", "--prefix", f"{prefix}/", "--count")[1])


def report():
    with Cluster(3) as cluster:
        cluster.wait_ready()
        cases = {"early": (LIMIT, 20), "late": (LIMIT, LATE_MS), "unlimited": (0, LATE_MS)}
        seen = {name: attempt(cluster, name, *case) for name, case in cases.items()}
        cluster.administer("global", "add", "global/", "--wait", f"{LATE_MS}ms")
        print(json.dumps(seen | {"global": attempt(cluster, "global", LIMIT, 0)}))
