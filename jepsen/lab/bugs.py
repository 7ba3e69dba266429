"""Runs the lab's nodes with an injected bug."""

from cluster import BIN, Cluster
from harness import plan
from installation import PACKAGED, REBUILD

NOT_BUILT = ("Injected bugs need a second server, quorated-controls. To get it, stop the lab and "
             + (REBUILD if PACKAGED else "run ./run lab --bug last-contact"))


def available() -> list[str]:
    """The names of the bugs. The list is empty until their server is built."""
    return list(plan.controls()) if (BIN / "quorated-controls").exists() else []


def restart_with_bug(cluster: Cluster, bug: str) -> None:
    """Restarts all running nodes at once with `bug` ("" for none). They keep their data."""
    running = cluster.running()
    for node in cluster:
        node.kill()
        node.plant(bug)
    for node in running:
        node.start(excused=True)
