"""Draws the whole run as one small timeline: faults, leaders, throughput and violations.

The picture is plain SVG with widths in percent, so it fills the available width and needs no script.
"""

import html
from typing import Any, Iterable, Iterator

from report import words
from report.history import MAX_NODES, STALL, History

BINS = 120
MAX_FAULTS = 400
MAX_LANES = 14


def fault_lanes(history: History, most: int) -> list[tuple[str, list[int]]]:
    """Returns (name, positions in history.faults) for each lane. Faults share a lane if they have one name and do not overlap.

    If that takes more than `most` lanes, the last one holds the remaining faults.
    """
    lanes: dict[str, list[list[int]]] = {}
    for i, fault in enumerate(history.faults):
        named = lanes.setdefault(
            fault["fault"] + ("" if fault["injected"] or fault["fault"] == STALL else " (missed)"), []
        )
        free = next((lane for lane in named if (history.faults[lane[-1]]["until"] or history.end) <= fault["at"]), None)
        if free is None and len(named) < most:
            named.append([i])
        else:
            (free or named[-1]).append(i)
    flat = [(name, lane) for name, named in lanes.items() for lane in named]
    if len(flat) <= most:
        return flat
    return [*flat[: most - 1], ("other faults", sorted(i for _, lane in flat[most - 1 :] for i in lane))]


def leaders(history: History) -> list[tuple[int, int, int]]:
    """Returns (node, from, until) for each period in which a node reported itself leader of the highest term."""
    samples, roles = history.samples, history.tables["role"].texts
    stretches: list[list[int]] = []
    newest, leading = 0, None
    for node, at, role, term in zip(samples["node"], samples["at"], samples["role"], samples["term"]):
        if roles[role] == "leader" and (term or 0) >= newest:  # a leader of an older term is stale
            newest = term or 0
            if leading != node:
                stretches.append([node, at, at])
            leading, stretches[-1][2] = node, at
        elif node == leading:
            leading = None
    return [(node, since, until) for node, since, until in stretches]


def draw(history: History, violations: Iterable[dict[str, Any]]) -> str:
    """Returns the SVG with its row labels, or "" if there is nothing to draw."""
    if not history.end or not (history.total or history.faults):
        return ""
    places = [(i, one) for i, one in enumerate(violations) if one["at"] is not None]
    rows = [(name, "", _faults(history, lane)) for name, lane in fault_lanes(history, MAX_LANES)]
    rows += [
        ("leader", "tall", _leaders(history)),
        ("throughput", "chart", _throughput(history)),
        ("violations", "tall", _violation_marks(history, places)),
    ]
    shown = "".join(
        f'<span>{html.escape(name)}</span><svg class="{style}">{drawn}</svg>'
        for name, style, parts in rows
        if (drawn := "".join(parts))
    )
    faults = words.plural(len(history.attempted_faults), "fault")
    label = f"The whole run: {faults} and {words.plural(len(places), 'violation')} listed"
    return (
        f'<div class="strip" role="img" aria-label="{label}">{shown}'
        f"<p><span>0</span><span>{words.length(history, history.end)}</span></p></div>"
    )


def _percent(history: History, at: int) -> float:
    return 100 * min(1.0, max(0.0, at / history.end))


def _span(history: History, since: int, until: int | None, least: float = 0.25) -> tuple[float, float]:
    """x and width in percent."""
    x = _percent(history, since)
    return x, max(least, _percent(history, history.end if until is None else until) - x)


def _faults(history: History, lane: list[int]) -> Iterator[str]:
    for fault in (history.faults[i] for i in lane[:MAX_FAULTS]):
        x, width = _span(history, fault["at"], fault["until"])
        title = html.escape(f"{fault['fault']}: {fault['detail']}" if fault["detail"] else fault["fault"])
        yield f'<rect class="fault" x="{x:.2f}%" width="{width:.2f}%" height="100%"><title>{title}</title></rect>'


def _leaders(history: History) -> Iterator[str]:
    """A box for each leader, with the node's number if that fits on a phone."""
    for node, since, until in leaders(history):
        if not 0 < node <= MAX_NODES:
            continue
        x, width = _span(history, since, until)
        yield f'<rect class="leader" x="{x:.2f}%" width="{width:.2f}%" height="100%"><title>node {node} led</title></rect>'
        if width > 3:
            yield f'<text x="{x + width / 2:.2f}%" y="12">{"node " if width > 20 else ""}{node}</text>'


def _throughput(history: History) -> Iterator[str]:
    """A line of the successful operations per time bin."""
    bins, ops = [0] * BINS, history.ops
    for kind, returned in zip(ops["type"], ops["returned"]):
        if kind == 0 and returned is not None:
            bins[min(BINS - 1, returned * BINS // history.end)] += 1
    if most := max(bins):
        points = " ".join(f"{i + .5},{100 - 100 * number // most}" for i, number in enumerate(bins))
        yield f'<svg viewBox="0 0 {BINS} 100" preserveAspectRatio="none"><polyline points="{points}"/></svg>'


def _violation_marks(history: History, places: list[tuple[int, dict[str, Any]]]) -> Iterator[str]:
    """One mark per violation, linked to its details. The most severe one is drawn last, on top."""
    for i, one in reversed(places):
        x, kind, width = min(99.4, _percent(history, one["at"])), "first" if i == 0 else "bad", 6 if i == 0 else 3
        yield (
            f'<a href="#violation-{i + 1}" tabindex="-1"><rect class="{kind}" x="{x:.2f}%" width="{width}" height="100%">'
            f'<title>{html.escape(one["sentence"])}</title></rect></a>'
        )
