"""A bounded read that ages behind a hung disk read. situations_test.py runs this inside a simulation."""

import subprocess
import time

import situations
from cluster import Cluster
from nemesis import hangs
from processes import BIN


def start_scan(node, level):
    scan = subprocess.Popen(
        [
            BIN / "quorate",
            "--endpoints",
            node.endpoint,
            "--node",
            str(node.id),
            "--deadline",
            "5s",
            "scan",
            "key",
            "--read",
            level,
            "--on-unmet",
            "refuse",
        ],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    )
    time.sleep(0.2)
    return scan


def count_situations():
    cluster = Cluster(2)
    node, other = cluster
    hangs.prepare(cluster)
    situations.collect(cluster, cluster.directory)
    with cluster:
        cluster.wait_ready()
        cluster.administer("put", "key", "value")
        time.sleep(0.5)
        node.terminate()  # The key is then in a table, and in no cache.
        node.start()
        cluster.wait_ready()
        node.hangs.begin("read", "tables")
        hung, queued = start_scan(node, "eventual"), start_scan(node, "bounded:500ms")
        other.kill()  # The node gets no further anchor.
        time.sleep(1)
        node.hangs.end()
        served, rejected = hung.communicate()[0], queued.communicate()[0]
        assert b"value" in served, served
        assert b"STALE" in rejected, rejected
        return situations.of_cluster(cluster)
