#!/usr/bin/env python3
"""Creates data-0.21.0-held.tar.xz: the directories of three clusters that were killed under a hold at feature version 11.

minimum_version_test.py opens them. Later releases reject that hold, so DIR must have the programs of 0.21.0.

    QUORATE_BIN=DIR PYTHONPATH=jepsen python3 tests/compat/make_held_data.py
"""

import subprocess
import tempfile
from collections.abc import Callable
from pathlib import Path

from cluster import Cluster, wait_until
from kept import HERE, kept_cluster, output_of


def sole(cluster: Cluster) -> None:
    """Five increments that are only in the log."""
    for _ in range(5):
        output_of(cluster, "incr", "n")


def flushed_once(cluster: Cluster) -> None:
    """A range delete of a key with a TTL, which later versions apply differently. Only node 1 has flushed it."""
    output_of(cluster, "put", "cache/a", "1", "--ttl", "87000h")
    output_of(cluster, "del", "--prefix", "cache/", "--yes")
    last = cluster.leader().says("last_index")
    wait_until(lambda: all(node.says("applied") == last for node in cluster), 30, cluster.logs)
    output_of(cluster, "snapshot", "--node", 1)


def joint(cluster: Cluster) -> None:
    """Only the log of node 1 has the joint configuration that demotes node 3."""
    cluster.administer("leader", "move", "1")
    output_of(cluster, "put", "key", "value")
    last = cluster[1].says("last_index")
    cluster[2].kill()
    cluster[3].kill()
    cluster.quorate("--deadline", "2s", "member", "demote", 3, "--force", ids=(1,))
    assert cluster[1].says("last_index") > last == cluster[1].says("commit")


def create(directory: Path, size: int, write: Callable[[Cluster], None]) -> None:
    directory.mkdir()
    cluster = kept_cluster(directory, size)
    for node in cluster:
        node.flags += ["--hold-feature-version", "11", "--election-timeout", "2s"]
    with cluster:
        cluster.wait_ready()
        write(cluster)


def main() -> None:
    clusters = {"sole": (1, sole), "flushed-once": (3, flushed_once), "joint": (3, joint)}
    with tempfile.TemporaryDirectory(prefix="quorate-compat-") as directory:
        for name, (size, write) in clusters.items():
            create(Path(directory, name), size, write)
        archive = HERE / "data-0.21.0-held.tar.xz"
        subprocess.run(["tar", "-C", directory, "-S", "--owner=0", "--group=0", "-cJf", archive, *clusters], check=True)


if __name__ == "__main__":
    main()
