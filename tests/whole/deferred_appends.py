"""Pipelined appends, of which some are deferred. allowances_test.py runs this inside a simulation."""

import json
import re

import wire
from cluster import Cluster
from harness import verification
from harness.all_features import clients, messages


def report(control, count, ordered=False, expensive=False):
    """Appends the numbers below `count` to one key, and prints the outcome as JSON."""
    appends = [{"kind": "append", "key": "list", "value": f"{number} "} for number in range(count)]
    if expensive:
        appends[:1] = clients.over_allowance("large", appends[0])
    commands = [messages.encode_command(one) for one in appends]
    cluster = Cluster(3)
    for node in cluster:
        node.plant(control)
    with cluster:
        cluster.wait_ready()
        leader = cluster.leader()
        with wire.Connection(leader.address, 60) as connection:
            if ordered:
                session = connection.write(wire.open_session_command(60_000_000)).mod_index
                commands = [wire.in_session(one, session, seq, ordered=True) for seq, one in enumerate(commands, 1)]
            replies = connection.call_many([messages.write_request(one, 30_000) for one in commands])
            numbers = [int(word) for word in connection.get(b"list").value.split()]
        deferred = re.search(r"^quorate_deferred_writes_total\S* (\d+)", leader.http("/metrics")[1], re.MULTILINE)
        print(
            json.dumps(
                {
                    "errors": [reply.message for reply in replies if not reply.ok],
                    "numbers": numbers,
                    "deferred": int(deferred[1]),
                    "replicas": verification.run_once(cluster, 10).verdict,
                }
            )
        )
