"""The conditions and storage sizes that suit a plan."""

from dataclasses import replace

from cluster import Cluster
from harness import Setting
from harness.all_features.settings import storage_flags
from harness.plan import Plan
from harness.simulation.conditions import Conditions, of_seed
from nemesis import REGISTRY

MAX_RATE_OF_SLOW_DISKS = 200


def conditions_of(plan: Plan) -> Conditions:
    """With the smallest segments and a slower disk, a node would fall ever further behind the large values of all-features."""
    chosen = of_seed(plan.seed)
    if plan.scenario:
        return replace(chosen, window=plan.scenario.tcp_window)
    if not plan.kind.writes_heavily or plan.rate <= MAX_RATE_OF_SLOW_DISKS:
        return chosen
    return replace(chosen, sync_us=chosen.sync_us // 4, slow_one_in=4 * chosen.slow_one_in)


def choose_sizes(plan: Plan, cluster: Cluster) -> list[str]:
    """Call this before the nodes start. Returns notes for the results."""
    if plan.kind.sets_sizes or plan.scenario or plan.old or any(REGISTRY[name].sets_sizes for name in plan.nemeses):
        return []
    notes: list[str] = []
    for node in cluster:
        # These workloads expect a watch to be able to resume.
        flags = storage_flags(plan.seed, node.id, defaults=("--watch-bytes",))
        node.flags += flags
        notes.append(Setting(f"node {node.id} runs with {' '.join(flags)}"))
    return notes
