"""Formats saved benchmark results as Markdown tables."""

from typing import Any

from perf.published import Metric, measured
from perf.rounds import Figures, Results, median
from perf.volume_row import GB, SIZES, Sizes, growth, seconds_per_gb
from perf.volume_steps import STEPS

SYSTEMS = {"quorate": "Quorate", "etcd": "etcd", "redis": "Redis"}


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


def advantage_cell(results: Results, metric: Metric) -> str:
    advantage = metric.advantage(results, "etcd")
    if advantage is None:
        return ""
    return f"**{rounded(advantage)}**" if advantage < 1 else rounded(advantage)


def comparison(saved: Any) -> str:
    lines = []
    for workload, results in measured(saved):
        for metric in workload.metrics:
            first = metric is workload.metrics[0]
            labels = [workload.api, workload.title] if first else ["", ""]
            quorate, etcd, redis = (cell(results, system, metric, spread=first) for system in SYSTEMS)
            if quorate:
                lines.append([*labels, metric.title, quorate, etcd, advantage_cell(results, metric), redis])
    return table(["API", "Workload", "Metric"], ["Quorate", "etcd", "Advantage", "Redis"], lines)


def headlines(saved: Any) -> str:
    lines = [
        [workload.title, workload.api, *(cell(results, system, workload.metrics[0]) for system in ("quorate", "etcd"))]
        for workload, results in measured(saved)
        if workload.headline
    ]
    return table(
        ["Operations per second", "Quorate's API"], ["Quorate", f"etcd {saved['setup']['versions']['etcd']}"], lines
    )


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
