"""Runs the guide's recipes for a read with a level, in etcd's clients for Python and Node."""

import os
import re
import subprocess
from pathlib import Path
from typing import NamedTuple

from cluster import Cluster, Node
from faults import TIMEOUT, Checks

GUIDE = Path(__file__).resolve().parents[3] / "docs/guides/moving-from-etcd.md"
GUIDE_PORT = "7302"


class Recipe(NamedTuple):
    language: str  # of its block in the guide
    interpreter: tuple[str, ...]
    read: str  # prints a read with the recipe's function, at the level LEVEL


RECIPES = (
    Recipe("python", ("/usr/bin/python3", "-c"), 'print(get("greeting", "LEVEL"))'),
    Recipe("js", ("node", "-e"), "get('greeting', 'LEVEL').then(console.log);"),
)


def run(recipe: Recipe, node: Node, level: str = "") -> str:
    """With a `level`, one read replaces the recipe's last paragraph. Returns the output, or else the error."""
    (source,) = re.findall(rf"(?ms)^```{recipe.language}\n(.*?)^```$", GUIDE.read_text(encoding="utf-8"))
    if level:
        source = source.rpartition("\n\n")[0] + "\n" + recipe.read.replace("LEVEL", level)
    command = [*recipe.interpreter, source.replace(GUIDE_PORT, str(node.etcd_port))]
    environment = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
    done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, env=environment, check=False)
    return done.stdout.strip() if done.returncode == 0 else done.stderr


def judge(cluster: Cluster, _directory: Path, checks: Checks) -> None:
    follower = cluster[cluster.leader().id % 3 + 1]
    for recipe in RECIPES:
        cluster.administer("put", "greeting", "old")
        checks.equal(f"the {recipe.language} recipe reads its own write", "hello", run(recipe, follower))
        error = run(recipe, follower, f"session:{1 << 60}")
        checks.empty(f"{recipe.language} fails at a future revision", [] if "future revision" in error else [error])
    for node in cluster:
        if node is not follower:
            node.pause()
    try:
        for recipe in RECIPES:
            checks.equal(f"{recipe.language} reads without a quorum", "hello", run(recipe, follower, "bounded:1h"))
    finally:
        for node in cluster:
            node.resume()
