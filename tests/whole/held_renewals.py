"""A leader transfer while lease renewals wait to share an append. situations_test.py runs this inside a simulation."""

import time

import situations
from cluster import Cluster
from etcd_client import GrpcClient
from wire import LEAD, Connection, encode

LEASES = range(1, 6)


def count_situations():
    cluster = Cluster(3)
    situations.collect(cluster, cluster.directory)
    cluster.serve_etcd()
    with cluster:
        cluster.wait_ready()
        cluster.enable_history("")
        leader = cluster.leader()
        operator = Connection(leader.address, timeout=10)
        for lease in LEASES:
            assert operator.write(encode((25, encode((1, lease), (2, 600_000_000))))).ok
        streams = {lease: GrpcClient(leader.etcd_address).stream("LeaseKeepAlive") for lease in LEASES}
        for lease, stream in streams.items():
            stream.send(ID=lease)
            stream.receive()
        time.sleep(1.1)  # The renewals of new streams never wait.
        for lease, stream in streams.items():
            stream.send(ID=lease)
        time.sleep(0.02)
        assert operator.call_many([(LEAD, encode((3, leader.id)), b"")])[0].ok
        replies = [stream.receive() for stream in streams.values()]
        assert all(reply.TTL == 600 for reply in replies), replies
        return situations.of_cluster(cluster)
