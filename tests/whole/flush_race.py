"""Range deletes during the flushes of overfilled memtables. controls_test.py runs this inside a simulation."""

from cluster import Cluster
from harness.all_features import messages
from harness.all_features.caller import Connections

KEYS = ("a", "b")
LARGE = {"kind": "put", "key": "large", "value": "v<300000>"}
PUTS = [{"kind": "put", "key": key, "value": "item"} for key in KEYS]
FILL = {
    "kind": "transaction",
    "if": [{"key": key, "is": "=", "mod_index": 0} for key in KEYS],
    "then": PUTS,
    "else": [{"kind": "increment", "key": "missed", "by": 1}],
}
DRAIN = [{"kind": "delete_range", "first": key, "last": key + "~", "max_keys": 1} for key in KEYS]


def first_missed_delete(bug, rounds):
    """Returns the first round in which a key survived its delete, or None."""
    requests = [messages.write_request(messages.encode_command(one), 10_000) for one in (LARGE, *[FILL, *DRAIN] * 10)]
    cluster, connections = Cluster(1, ["--memtable-bytes", "64KiB"]), Connections(None)
    cluster[1].plant(bug)
    with cluster:
        cluster.wait_ready()
        for number in range(1, rounds + 1):
            assert all(reply.ok for reply in connections.call(cluster[1], requests))
            if cluster[1].http("/v1/keys/missed")[0] == 200:
                return number
    return None
