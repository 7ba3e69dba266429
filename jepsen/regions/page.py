"""Renders the results as one HTML page without scripts or external files."""

import html
from pathlib import Path

from regions import chart, tables
from regions.results import Region, Report, Round

INTRODUCTION = """A read pays for one round trip to the nearest majority, either in latency or in staleness.
The dashed line is that physical limit. No store can prove a point below it without trusting clocks."""


def figure(scale: chart.Scale, region: Region, result: Round) -> str:
    return (
        f"<figure><figcaption><b>From {region.name}</b> nearest majority {tables.milliseconds(region.to_majority_ms)} ms, "
        f"leader {tables.milliseconds(result.to_leader_ms[region.name])} ms</figcaption>"
        f"{chart.draw(scale, region, result)}</figure>"
    )


def table(regions: list[Region], result: Round) -> str:
    names = "".join(f'<th colspan="{len(tables.COLUMNS)}">From {region.name}</th>' for region in regions)
    columns = "".join(f"<td>{column}</td>" for column in tables.COLUMNS) * len(regions)
    body = "".join(
        f"<tr><th>{title}</th>"
        + "".join(f'<td class="failed">{cell}</td>' if cell.startswith("!") else f"<td>{cell}</td>" for cell in cells)
        + "</tr>"
        for title, cells in tables.rows(regions, result)
    )
    return (
        f'<div class="scroll"><table><thead><tr><th></th>{names}</tr><tr><th>ms</th>{columns}</tr></thead>'
        f"<tbody>{body}</tbody></table></div>"
    )


def section(scale: chart.Scale, regions: list[Region], result: Round) -> str:
    problems = "".join(f'<p class="failed">{html.escape(problem)}</p>' for problem in result.problems)
    figures = "".join(figure(scale, region, result) for region in regions)
    return f'<h2>{result.title}</h2>{problems}<div class="charts">{figures}</div>{table(regions, result)}'


def render(report: Report) -> str:
    """Region names need no escaping, because a profile allows only letters, digits and underscores."""
    scale = chart.Scale(report.regions, report.rounds)
    style = Path(__file__).with_name("page.css").read_text(encoding="utf-8")
    return f"""<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Quorate: latency and staleness across regions</title>
<style>{style}</style>
<h1>Latency and staleness across regions</h1>
<p class="lead">{INTRODUCTION}</p>
<p>Round trips: {report.round_trips}. {". ".join(map(tables.members, report.regions))}.</p>
{"".join(section(scale, report.regions, result) for result in report.rounds)}
<h2>Method</h2>
<p>Each latency is the median of {report.samples} calls by the C++ client, which is given all endpoints. The age is the median
proven age in the freshness certificates. The limit is the lowest latency that the operation's guarantee allows.
Writes go through the leader, so they take the round trip to the leader plus the leader's round trip to a majority.
Strong-local reads of global keys trust clock rates, and the writes of those keys wait for them.
All processes ran on one machine, and <code>quorate-proxy</code> added the delays.</p>
</html>
"""
