"""A leader transfer while lease renewals wait to share an append. situations_test.py runs this inside a simulation."""

import time
from concurrent.futures import ThreadPoolExecutor

import situations
from cluster import Cluster
from wire import LEAD, Connection, encode

LEASES = range(1, 6)


def count_situations():
    cluster = Cluster(3)
    situations.collect(cluster, cluster.directory)
    with cluster, ThreadPoolExecutor(len(LEASES)) as pool:
        cluster.wait_ready()
        leader = cluster.leader()
        operator, *clients = (Connection(leader.address, timeout=10) for _ in (0, *LEASES))
        for lease in LEASES:
            assert operator.write(encode((25, encode((1, lease), (2, 600_000_000))))).ok
        time.sleep(1.1)  # The renewals of new connections never wait.
        renewals = [
            pool.submit(client.write, encode((26, encode((1, lease)))), 10_000)
            for client, lease in zip(clients, LEASES)
        ]
        time.sleep(0.02)
        assert operator.call_many([(LEAD, encode((3, leader.id)), b"")])[0].ok
        replies = [renewal.result() for renewal in renewals]
        assert all(reply.ok for reply in replies), replies
        return situations.of_cluster(cluster)
