"""Keeps the restarts of an upgrade, which lasts for the whole test, apart from faults that must control their nodes."""

from collections.abc import Generator

from cluster import Cluster

POLL = 0.05  # seconds


def in_turn(cluster: Cluster, steps: Generator[float, None, None]) -> Generator[float, None, None]:
    """Runs `steps` once all that were requested earlier have finished. Both yield the seconds to wait."""
    cluster.turns.append(steps)
    try:
        while cluster.turns[0] is not steps:
            yield POLL
        yield from steps
    finally:
        cluster.turns.remove(steps)


def advance_turn(cluster: Cluster) -> None:
    """For a fault that blocks the runner while it waits for the cluster. A node in the middle of its restart then returns."""
    if cluster.turns:
        next(cluster.turns[0], None)
