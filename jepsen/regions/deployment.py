"""Starts a cluster whose nodes are spread over regions, and administers it with the CLI."""

import contextlib
from pathlib import Path
from typing import Iterator

import net
from cluster import Cluster, ClusterError, wait_until
from net.profile import Placement
from processes import undisturbed
from regions.operations import GLOBAL_PREFIX

TIMEOUT = 30  # seconds for each step


@contextlib.contextmanager
def deploy(placement: Placement, log_directory: Path) -> Iterator[Cluster]:
    """Yields the cluster once all voters and learners are ready."""
    cluster = None
    try:
        with undisturbed():  # a signal here could leak the cluster's directory
            cluster = Cluster(
                placement.voters, network=net.make("proxy", placement=placement), spares=placement.learners
            )
        for node in cluster:
            node.log_path = log_directory / f"node{node.id}.log"
        with cluster:
            cluster.wait_ready(TIMEOUT)
            if placement.learners:
                add_learners(cluster)
            cluster.administer("global", "add", GLOBAL_PREFIX, "--wait", f"{global_wait_ms(placement)}ms")
            yield cluster
    finally:
        if cluster:
            cluster.stop()


def global_wait_ms(placement: Placement) -> int:
    """The default wait, unless the longest round trip needs more."""
    return max(250, round(placement.profile.longest_ms) + 100)


def add_learners(cluster: Cluster) -> None:
    cluster.route_to_spares()
    for node in list(cluster.spares):
        node.start()
        administer(cluster, "member", "add", f"{node.id}={node.host}:{node.peer_port}", "--learner")
        cluster.spares.remove(node)
        cluster.nodes[node.id] = node
    cluster.wait_ready(TIMEOUT)


def move_leader(cluster: Cluster, leader: int) -> None:
    """Returns once every node knows the new leader."""
    administer(cluster, "leader", "move", str(leader))
    wait_until(
        lambda: all(node.says("leader") == leader for node in cluster),
        TIMEOUT,
        lambda: f"some nodes do not follow node {leader}\n{cluster.logs()}",
    )


def administer(cluster: Cluster, *words: str) -> None:
    code, _, errors = cluster.quorate("--deadline", f"{TIMEOUT}s", *words, timeout=2 * TIMEOUT)
    if code != 0:
        raise ClusterError(f"`quorate {' '.join(words)}` failed: {errors.decode(errors='replace').strip()}")
