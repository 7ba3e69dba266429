"""Finds the members that never catch up. Only a simulation can tell them from members on a slow machine."""

import os
import time
from typing import Any

from cluster import Cluster, Node

CAUSE = "never-converged"
OBSERVATION = 30  # virtual seconds without progress: twice the longest recovery that any nemesis allows
REASONS = {"disk_full": "a full disk", "disk_stuck": "a stuck disk"}  # by the field of /status


def stated_reasons(cluster: Cluster) -> dict[int, str]:
    """By member, a condition that tells an operator what to repair. Lag and a missing leader are only symptoms."""
    reasons: dict[int, str] = {}
    for node in cluster:
        status = node.status() or {}
        reasons |= {node.id: f"member {node.id} reports {text}" for field, text in REASONS.items() if status.get(field)}
        if os.path.exists(node.files / "QUARANTINED"):
            reasons[node.id] = f"member {node.id} is quarantined"
    return reasons


def stuck_members(cluster: Cluster) -> list[str]:
    """Describes each member that stays behind, leaderless or silent without applying an entry or stating a reason."""
    before = {node.id: node.status() or {} for node in cluster}
    committed = max(int(status.get("commit", 0)) for status in before.values())
    time.sleep(OBSERVATION)
    excused, voters = stated_reasons(cluster), {node.id for node in cluster} - set(cluster.learners)
    if 2 * len(voters - set(excused)) <= len(voters):  # the others cannot advance without a majority
        return []
    return [
        f"member {node.id} {problem}"
        for node in cluster
        if node.id not in excused and (problem := _problem(node, before[node.id], committed))
    ]


def _problem(node: Node, before: dict[str, Any], committed: int) -> str:
    status = node.status() or {}
    applied = int(status.get("applied", 0))
    if applied != int(before.get("applied", 0)):
        return ""
    if not status:
        return "does not answer" if node.running else f"has exited with {node.last_exit()}"
    if applied < committed:
        return f"stays at index {applied} of {committed}"
    return "" if status.get("leader") else "knows no leader"
