"""The conditions and server settings that suit a plan."""

from dataclasses import replace

from cluster import Cluster
from harness import Setting
from harness.all_features.settings import KIB, SIZES, storage_flags
from harness.plan import Plan
from harness.simulation import server_settings
from harness.simulation.conditions import Conditions, of_seed
from nemesis import REGISTRY

MAX_RATE_OF_SLOW_DISKS = 200
# A new segment costs several syncs. A node that needs one for every write cannot keep up with the load on a slow disk.
MIN_VALUES_PER_SEGMENT = 4
LARGEST_MEMTABLE = ("--memtable-bytes", f"{max(SIZES['--memtable-bytes']) // KIB}KiB")  # exceeds a small --memory


def conditions_of(plan: Plan) -> Conditions:
    """With the smallest segments and a slower disk, a node would fall ever further behind the large values of all-features."""
    chosen = of_seed(plan.seed)
    if scenario := plan.scenario:
        return replace(chosen.without_stalls() if scenario.counts else chosen, window=scenario.tcp_window)
    if plan.kind.judges_latency:
        return chosen.without_stalls()
    if not plan.kind.writes_heavily or plan.rate <= MAX_RATE_OF_SLOW_DISKS:
        return chosen
    return replace(chosen, sync_us=chosen.sync_us // 4, slow_one_in=4 * chosen.slow_one_in)


def flags_of(plan: Plan, node: int) -> list[str]:
    has_sizes = plan.kind.sets_sizes or any(REGISTRY[name].sets_sizes for name in plan.nemeses)
    min_segment = MIN_VALUES_PER_SEGMENT * (plan.shape.value_bytes or 0)
    defaults = (*server_settings.BUFFERS, *plan.kind.server_settings)
    sizes = [] if has_sizes else storage_flags(plan.seed, node, defaults=defaults, min_segment=min_segment)
    chosen = server_settings.choose(plan.seed, node, not plan.kind.sets_sizes, plan.shape.value_bytes)
    if plan.etcd or plan.kind.run:  # Only these use the gateways.
        chosen.update(server_settings.choose_gateway_threads(plan.seed, node))
    chosen.update(plan.kind.server_settings)
    if LARGEST_MEMTABLE in zip(sizes, sizes[1:]):
        chosen.pop("--memory", None)
    return [*sizes, *(word for setting in chosen.items() for word in setting)]


def choose_settings(plan: Plan, cluster: Cluster) -> list[str]:
    """Call this before the nodes start. Returns notes for the results."""
    if plan.scenario:
        return []
    notes: list[str] = []
    for node in cluster:
        if flags := flags_of(plan, node.id):
            node.flags += flags
            notes.append(Setting(f"node {node.id} runs with {' '.join(flags)}"))
    return notes
