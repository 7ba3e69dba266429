"""The block of a key is damaged before the key expires. situations_test.py runs this inside a simulation."""

import random

import situations
import wire
from cluster import Cluster, wait_until

VALUE = random.Random(1).randbytes(1000)


def count_situations():
    # Without its complete log, the node cannot repair its database.
    cluster = Cluster(1, flags=("--segment-bytes", "1MiB", "--log-retain", "0"))
    node = cluster[1]
    situations.collect(cluster, cluster.directory)
    with cluster:
        cluster.wait_ready()
        with wire.Connection(node.address, timeout=10) as client:
            for _ in range(40):
                assert client.write(wire.put_command(b"filler", bytes(100_000)), 9000).ok
            assert client.write(wire.put_command(b"key", VALUE, ttl_us=30_000_000), 9000).ok
        cluster.administer("snapshot")
        wait_until(lambda: node.says("log_first_index") > 1, 10, cluster.logs)
        node.terminate()
        for table in node.files.glob("db-*/*.sst"):
            table.write_bytes(table.read_bytes().replace(VALUE[500:532], bytes(32)))
        node.start()
        cluster.wait_ready()
        cluster.quorate("get", "key")
        wait_until(lambda: situations.of_cluster(cluster)["expiry-deferred"] > 0, 60, cluster.logs)
        return situations.of_cluster(cluster)
