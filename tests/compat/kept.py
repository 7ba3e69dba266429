"""The nodes whose directories data-*.tar.xz keep: what make_data.py starts to make them, and data_test.py to open them."""

import pathlib
import time

from cluster import Cluster
from harness import verification

HERE = pathlib.Path(__file__).parent
# Made into the cluster's identity by 2ad2723, so no real addresses: the directories open on any ports.
MEMBERS = "1=first:7101,2=second:7101,3=third:7101"


def kept_cluster(directories):
    """Three nodes that are not started yet, on directories/node1 to node3."""
    cluster = Cluster(3, flags=["--cluster-name", "kept", "--segment-bytes", "256KiB", "--log-retain", "256KiB",
                                "--log-max", "1MiB", "--cache-bytes", "8MiB"])
    for node in cluster:
        node.members = MEMBERS
        node.data_dir = directories / f"node{node.id}"
        node.flags += ["--peer-addr", f"127.0.0.1:{node.peer_port}"]
        node.routes = {other.id: f"127.0.0.1:{other.peer_port}" for other in cluster if other is not node}
    return cluster


def check_identical(test, cluster, patience=30):
    """`quorate verify`, which is refused until the members' new release is on record."""
    deadline = time.monotonic() + patience
    while (result := verification.run_once(cluster, wait=10)).verdict == "incomplete" and time.monotonic() < deadline:
        time.sleep(0.2)
    test.assertEqual((result.verdict, result.members), ("identical", len(cluster.nodes)), result.detail)
