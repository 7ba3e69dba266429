"""Runs the lab's nodes with an injected bug."""

import subprocess
from collections.abc import Callable

from cluster import BIN, Cluster
from harness import plan
from installation import PACKAGED, REBUILD

NOT_BUILT = "Injected bugs need a second server, quorated-controls. To build or update it, stop the lab and " + (
    REBUILD if PACKAGED else "run ./run lab --bug last-contact, which starts with that bug"
)


def version_of(*command: str) -> bytes:
    return subprocess.run([BIN / command[0], *command[1:], "--version"], capture_output=True, check=False).stdout


def available() -> list[str]:
    """The names of the bugs. The list is empty if their server is missing, or is of a version that may not read the data."""
    if not (BIN / "quorated-controls").exists():
        return []
    names = list(plan.controls())
    return names if version_of("quorated-controls", "--control", names[0]) == version_of("quorated") else []


def restart_with_bug(cluster: Cluster, bug: str, while_down: Callable[[], object]) -> None:
    """Restarts all running nodes at once with `bug` ("" for none). They keep their data."""
    running = cluster.running()
    for node in cluster:
        node.kill()
        node.plant(bug)
    while_down()
    for node in running:
        node.start(excused=True)
