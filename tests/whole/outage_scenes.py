"""Writes that cannot be repeated, over links that fail. links_test.py runs these scenes inside a simulation."""

import json
import threading
import time
from collections.abc import Callable

import net
from cluster import Cluster

Scene = Callable[[Cluster, "Gateway"], object]


class Gateway:
    """The etcd port of a follower, which forwards each put once and without a session."""

    def __init__(self, cluster: Cluster) -> None:
        self.leader = cluster.leader().id
        self.node = cluster[self.leader % 3 + 1]
        assert self.put()

    def put(self) -> bool:
        with self.node.poller(10, etcd=True) as etcd:
            return bool(etcd.http("/v3/kv/put", "POST", json.dumps({"key": "YQ=="}))[0] == 200)


def outages(cluster: Cluster, gateway: Gateway) -> list[bool]:
    """Loses requests, and then replies. Each outage ends long before TCP's next retransmission."""
    written = []
    for pair in (gateway.node.id, gateway.leader), (gateway.leader, gateway.node.id):
        for seconds in 1.6, 3.3:
            cluster.network.blackhole(*pair)
            threading.Timer(seconds, cluster.network.heal).start()
            written.append(gateway.put())
            time.sleep(2)
    return written


def forgotten(cluster: Cluster, gateway: Gateway) -> float:
    """Returns the seconds until a put on a dead connection fails."""
    cluster.network.silence(gateway.node.id, gateway.leader)
    began = time.monotonic()
    assert not gateway.put()
    return time.monotonic() - began


def forgotten_in_outage(cluster: Cluster, gateway: Gateway) -> float:
    """Returns the seconds that a put needs after the outage, while an earlier one waits on the dead connection."""
    cluster.network.silence(gateway.node.id, gateway.leader)
    cluster.network.blackhole(gateway.node.id, gateway.leader)
    threading.Thread(target=gateway.put).start()
    time.sleep(3.3)
    cluster.network.heal()
    began = time.monotonic()
    assert gateway.put()
    return time.monotonic() - began


def play(scene: Scene) -> None:
    cluster = Cluster(3, network=net.make("virtual"))
    cluster.serve_etcd()
    with cluster:
        cluster.wait_ready()
        cluster.enable_history("")
        print(json.dumps(scene(cluster, Gateway(cluster))))
