"""Formats saved benchmark results as Markdown tables."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

from perf.published import CEILINGS, CPU, RATE, Measured, Metric, measured
from perf.rounds import Figures, Results, median, usual_name
from perf.volume_row import GB, SIZES, Sizes, growth, seconds_per_gb
from perf.volume_steps import STEPS

SYSTEMS = {"quorate": "Quorate", "etcd": "etcd", "redis": "Redis"}
USEFUL_ETCD_CORES = (4, 8)  # An assumption for a member with eight cores.
THREAD_SHARE = Metric("Share of its node (%)", "busiest_thread_share", 100)


def rounded(value: float) -> str:
    """Three significant digits, which is more than the runs agree on."""
    value = float(f"{value:.3g}")
    return f"{value:,.0f}" if value >= 100 else f"{value:g}"


def cell(results: Results, system: str, metric: Metric, spread: bool = False) -> str:
    if system not in results or metric.figure not in results[system][0]:
        return ""
    text = rounded(metric.scale * median(results, system, metric.figure))
    values = [metric.scale * figures[metric.figure] for figures in results[system]]
    return f"{text} ({rounded(min(values))}–{rounded(max(values))})" if spread and len(values) > 1 else text


def table(labels: list[str], columns: list[str], lines: list[list[str]]) -> str:
    rule = "|" + "---|" * len(labels) + "---:|" * len(columns)
    head, *body = ("| " + " | ".join(line) + " |" for line in [labels + columns, *lines])
    return "\n".join([head, rule, *body])


def advantage_cell(results: Results, system: str, metric: Metric) -> str:
    advantage = metric.advantage(results, system)
    if advantage is None:
        return ""
    return f"**{rounded(advantage)}**" if advantage < 1 else rounded(advantage)


@dataclass(frozen=True)
class Column:
    """Shows a system's figures, or Quorate's advantage over that system."""

    title: str
    system: str
    advantage: bool = False

    def cell(self, results: Results, metric: Metric, spread: bool) -> str:
        if self.advantage:
            return advantage_cell(results, self.system, metric)
        return cell(results, self.system, metric, spread)


COMPARISON_LABELS = ["API", "Workload", "Metric"]
COMPARISON = (
    Column("Quorate", "quorate"),
    Column("etcd", "etcd"),
    Column("Advantage", "etcd", advantage=True),
    Column("Redis", "redis"),
)


def comparison_lines(workloads: Measured, columns: Sequence[Column]) -> list[list[str]]:
    lines = []
    for workload, results in workloads:
        for metric in workload.metrics:
            first = metric is workload.metrics[0]
            labels = [workload.api, workload.title] if first else ["", ""]
            if cell(results, "quorate", metric):
                lines.append([*labels, metric.title, *(column.cell(results, metric, first) for column in columns)])
    return lines


def comparison(saved: Any) -> str:
    titles = [column.title for column in COMPARISON]
    return table(COMPARISON_LABELS, titles, comparison_lines(measured(saved), COMPARISON))


def failures(workloads: Measured, systems: dict[str, str]) -> str:
    counts = {
        f"{title} in `{workload.path[1]}`": sum(figures.get("errors", 0) for figures in results.get(system, []))
        for workload, results in workloads
        for system, title in systems.items()
    }
    failed = ", ".join(f"{count:,} for {where}" for where, count in counts.items() if count)
    return f"Failed requests, which do not count as throughput: {failed}." if failed else "No request failed."


def headlines(saved: Any) -> str:
    lines = [
        [
            workload.title,
            workload.api,
            *(cell(results, system, metric) for metric in (RATE, CPU) for system in ("quorate", "etcd")),
        ]
        for workload, results in measured(saved)
        if workload.headline
    ]
    columns = [
        "Quorate, ops/s",
        f"etcd {saved['setup']['versions']['etcd']}, ops/s",
        "Quorate, CPU µs/op",
        "etcd, CPU µs/op",
    ]
    return table(["Workload", "Quorate's API"], columns, lines)


def estimate(cores: int, microseconds: float) -> str:
    """The operations per second that saturate those cores, with two significant digits."""
    return rounded(float(f"{cores * 1e6 / microseconds:.2g}"))


def ceiling_cells(results: Results) -> list[str]:
    """The cells of etcd are empty if it was not measured."""
    thread = median(results, "quorate", "busiest_thread_us")
    cells = [
        f"`{usual_name(results, 'quorate', 'busiest_thread')}`",
        rounded(thread),
        cell(results, "quorate", THREAD_SHARE),
        cell(results, "quorate", CPU),
        estimate(1, thread),
    ]
    if "etcd" not in results:
        return [*cells, "", "", ""]
    node = median(results, "etcd", "busiest_node_us")
    ceiling = "–".join(estimate(cores, node) for cores in USEFUL_ETCD_CORES)
    return [*cells, rounded(node), cell(results, "etcd", CPU), ceiling]


CEILING_LABELS = ["API", "Workload", "Busiest thread"]
CEILING_COLUMNS = [
    "Its CPU (µs/op)",
    THREAD_SHARE.title,
    "All nodes (µs/op)",
    "Estimated ceiling (ops/s)",
    "etcd's busiest node (µs/op)",
    "All etcd nodes (µs/op)",
    "etcd's estimated ceiling (ops/s)",
]


def ceiling_lines(saved: Any) -> list[list[str]]:
    """Omits the workloads without figures of threads."""
    return [
        [workload.api, workload.title, *ceiling_cells(results)]
        for workload, results in measured(saved, CEILINGS)
        if "busiest_thread_us" in results["quorate"][0]
    ]


def losses(workloads: Measured) -> Measured:
    """Each metric in which etcd is better, as a workload of its own. The worst comes first."""
    lost = [
        (advantage, replace(workload, metrics=(metric,)), results)
        for workload, results in workloads
        for metric in workload.metrics
        if (advantage := metric.advantage(results, "etcd")) is not None and advantage < 1
    ]
    return [(workload, results) for _, workload, results in sorted(lost, key=lambda loss: loss[0])]


def lost_calls(calls: Measured) -> str:
    columns = COMPARISON[:3]
    lines = [
        [workload.api, workload.title, *(column.cell(results, CPU, spread=True) for column in columns)]
        for workload, results in losses(calls)
    ]
    return table(["Interface", "Call"], ["Quorate (µs/op)", "etcd (µs/op)", "Advantage"], lines)


def step_cells(step: Figures | None) -> list[str]:
    return [rounded(seconds_per_gb(step)), rounded(step["peak_resident_mib"])] if step else ["failed", ""]


def volume(sizes: Sizes) -> str:
    names = [f"{rounded(sizes[size]['load']['bytes'] / GB)} GB" if sizes[size] else size for size in SIZES]
    columns = [f"{name}: {metric}" for name in names for metric in ("time (s/GB)", "memory (MiB)")]
    lines = []
    for step in STEPS:
        cells, grown = [text for size in SIZES for text in step_cells(sizes[size].get(step))], growth(sizes, step)
        lines.append([step.capitalize(), *cells, f"{grown:.2f}" if grown else ""])
    return table(["Step"], [*columns, "Time per GB, large / small"], lines)
