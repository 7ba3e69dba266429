"""Writes, strong reads and sessions over the binary protocol, retried across leader changes."""

import time

from cluster import ClusterError, wait_until
from wire import STRONG, Code, Connection, Lost, NotSent, open_session_command

TTL = 60_000_000
NOT_NOW = {Code.NOT_LEADER, Code.NO_LEADER, Code.SHUTTING_DOWN, Code.SUPERSEDED, Code.DEADLINE, Code.OVERLOADED}


def write(cluster, command, timeout=20):
    """Repeats the command at the current leader until it is answered. That is safe for a command within a session."""
    deadline = time.monotonic() + timeout
    last = None
    while time.monotonic() < deadline:
        try:
            with Connection(cluster.leader().address, timeout=8) as connection:
                last = connection.write(command, deadline_ms=5000)
            if last.code not in NOT_NOW:
                return last
        except (Lost, NotSent, ClusterError) as error:
            last = error
        time.sleep(0.05)
    raise ClusterError(f"no answer within {timeout} s: {last}")


def open_session(cluster, ttl_us=TTL):
    reply = write(cluster, open_session_command(ttl_us))
    assert reply.ok and reply.mod_index, reply
    return reply.mod_index


def read(cluster, key):
    def ask():
        try:
            with Connection(cluster.leader().address) as connection:
                reply = connection.get(key, STRONG, deadline_ms=5000)
        except (Lost, NotSent):
            return None
        return reply if reply.ok else None

    reply = wait_until(ask, 20, "no strong read")
    return reply.value if reply.found else None
