"""Finds the members that never catch up. Only a simulation can tell them from members on a slow machine."""

import os
import time
from typing import Any

from cluster import Cluster, Node

CAUSE = "never-converged"
OBSERVATION = 30  # virtual seconds without progress: twice the longest recovery that any nemesis allows
REASONS = {"disk_full": "a full disk", "disk_stuck": "a stuck disk"}  # by the field of /status


def stated_reasons(cluster: Cluster) -> list[str]:
    """Conditions that tell an operator what to repair. Lag and a missing leader are symptoms, and excuse nothing."""
    reasons = []
    for node in cluster:
        status = node.status() or {}
        reasons += [f"member {node.id} reports {text}" for field, text in REASONS.items() if status.get(field)]
        if os.path.exists(node.files / "QUARANTINED"):
            reasons.append(f"member {node.id} is quarantined")
    return reasons


def stuck_members(cluster: Cluster) -> list[str]:
    """Describes each member that stays behind, leaderless or silent, and applies no entry while it is observed."""
    before = {node.id: node.status() or {} for node in cluster}
    committed = max(int(status.get("commit", 0)) for status in before.values())
    time.sleep(OBSERVATION)
    return [f"member {node.id} {problem}" for node in cluster if (problem := _problem(node, before[node.id], committed))]


def _problem(node: Node, before: dict[str, Any], committed: int) -> str:
    status = node.status() or {}
    applied = int(status.get("applied", 0))
    if applied != int(before.get("applied", 0)):
        return ""
    if not status:
        return "does not answer" if node.running else "has exited"
    if applied < committed:
        return f"stays at index {applied} of {committed}"
    return "" if status.get("leader") else "knows no leader"
