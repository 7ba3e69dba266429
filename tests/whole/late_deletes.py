"""Range deletes that get their turn shortly before their deadline. allowances_test.py runs this inside a simulation."""

import json
import threading

from cluster import Cluster
from wire import Code, Connection, encode, parse_reply, put_command, write_in_run

KEYS = 12_000  # so many that the first attempt is deferred
LIMIT = 2 << 20  # bytes, which those keys do not exceed
DEADLINE_MS, LATE_MS = 200, 152


def delete_command(prefix, max_deleted_bytes):
    keys = encode((1, f"{prefix}/".encode()), (2, f"{prefix}0".encode()))
    return encode((21, encode((2, encode((2, encode((1, keys))))), (5, max_deleted_bytes))))


def first_reply_of_run(connection, command):
    """Sends a put behind the command."""
    later = write_in_run(put_command(b"later", b""))
    connection._send([write_in_run(command, starts=True, deadline_ms=DEADLINE_MS), later])
    return parse_reply(*connection._read_frame()[1:])


def attempt(cluster, prefix, max_deleted_bytes, late_ms, in_run=False):
    """The first attempt commits after `late_ms`. Returns the code of the reply, and the number of keys that remain."""
    lines = "".join(f"{prefix}/{number}\tv\n" for number in range(KEYS))
    assert cluster.quorate("import", "--format", "lines", "-", stdin=lines.encode())[0] == 0
    leader = cluster.leader()
    followers = [node for node in cluster if node is not leader]
    with Connection(leader.address, 10) as connection:
        for node in followers:
            node.pause()
            threading.Timer(late_ms / 1000, node.resume).start()
        command = delete_command(prefix, max_deleted_bytes)
        reply = first_reply_of_run(connection, command) if in_run else connection.write(command, DEADLINE_MS)
    return Code(reply.code).name, int(cluster.quorate("scan", "--prefix", f"{prefix}/", "--count")[1])


def report():
    with Cluster(3) as cluster:
        cluster.wait_ready()
        cases = {"early": (LIMIT, 20), "late": (LIMIT, LATE_MS), "unlimited": (0, LATE_MS)}
        cases["run"] = (LIMIT, LATE_MS, True)
        seen = {name: attempt(cluster, name, *case) for name, case in cases.items()}
        cluster.administer("global", "add", "global/", "--wait", f"{LATE_MS}ms")
        print(json.dumps(seen | {"global": attempt(cluster, "global", LIMIT, 0)}))
