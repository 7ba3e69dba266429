"""A node crashes before it can flush a change of permissions. situations_test.py runs this inside a simulation."""

import situations
from cluster import Cluster
from nemesis import hangs


def count_situations():
    cluster = Cluster(1)
    node = cluster[1]
    cluster.secure()
    hangs.prepare(cluster)
    situations.collect(cluster, cluster.directory)
    with cluster:
        cluster.wait_ready()
        node.hangs.begin("sync", "tables")
        cluster.administer("role", "set", "reader", "--grant", "read:app/")
        node.kill()
        node.hangs.end()
        node.start()
        cluster.wait_ready()
        return situations.of_cluster(cluster)
