"""The summary of a search as one HTML page without scripts."""

from html import escape
from pathlib import Path

import situations
from harness.timed_search import charts, views
from harness.timed_search.summary import Json
from report import coverage, serve
from report.properties import DURABILITY, HOLDS, NOT_CHECKED, UNKNOWN, VIOLATED
from report.render import PAGE
from report.words import plural


def _section(name: str, title: str, lead: str, content: str) -> str:
    return f'<section id="{name}"><h2>{title}</h2><p>{lead}</p>{content}</section>\n' if content else ""


def _folded(title: str, content: str) -> str:
    return f"<details><summary>{title}</summary>{content}</details>" if content else ""


def _link(line: Json, text: str) -> str:
    if "directory" not in line:
        return f"<span>{escape(text)}</span>"
    file = "harness.log" if line["verdict"] == "error" else "report.html"
    return f'<a href="{escape(Path(line["directory"]).name)}/{file}">{escape(text)}</a>'


def _left_out_link(summary: Json) -> str:
    counts = ", ".join(
        f"{len(names)} of {len(summary[kind])} {kind}" for kind, names in summary["not_exercised"].items() if names
    )
    return f'<p><a href="#left-out">Not exercised</a>: {counts}.</p>' if counts and summary["tests"] else ""


def _header(summary: Json) -> str:
    verdict, example = views.current_verdict(summary), summary["example"]
    style = "unknown" if summary["caveats"] or verdict == "running" else verdict
    violated = escape("; ".join(views.properties_with(VIOLATED, summary)))
    reasons = "".join(
        f"<p><b>{escape(sentence)}</b></p>"
        for sentence in (*views.bug(summary), *(f"{one}." for one in views.reasons(summary)))
    )
    notes = "".join(f"<p>{escape(note)}</p>" for note in (views.headline(summary), *summary["notes"]))
    report = _link(example, f"Full report of a valid test ({example['workload']})") if example else ""
    commands = '<a href="tests.jsonl">Every test’s command</a>' if summary["tests"] else ""
    return (
        f"<header><small>Quorate partition tests</small>"
        f'<h1 class="{style}">{escape(views.qualified_verdict(summary))}</h1>'
        f'{reasons}{violated and f"<p>Violated: {violated}.</p>"}{notes}{_left_out_link(summary)}<nav>{report}'
        f'{commands}<a href="summary.json">These figures as JSON</a></nav></header>'
    )


def _tiles(summary: Json) -> str:
    """Only a valid search leads with the properties that held, because that figure looks like a pass."""
    held = [row["result"] == HOLDS for row in summary["properties"] if row["result"] != NOT_CHECKED]
    failed = [number < views.failure_count(summary) for number in range(summary["tests"])]
    tiles = (
        ("properties", "checked properties held", held)
        if summary["verdict"] == "valid"
        else ("failures", "tests failed", failed),
        ("grid", "workloads ran", summary["workloads"].values()),
        ("grid", "faults were injected", summary["faults"].values()),
        ("situations", "situations occurred", summary["situations"].values()),
    )
    links = "".join(
        f'<a href="#{target}"><b>{views.reached(counts)}</b>{text}'
        f"{charts.bar(sum(map(bool, counts)) / len(counts))}</a>"
        for target, text, counts in tiles
        if counts
    )
    return f'<div class="tiles">{links}</div>'


def _shrunk(line: Json) -> str:
    return f"<p>It was shrunk to:</p><code>{escape(line['shrunk'])}</code>" if "shrunk" in line else ""


def _failure_list(lines: list[Json]) -> str:
    items = "".join(
        f'<li><b class="{line["verdict"]}">{line["verdict"]}</b>'
        f'<div>{_link(line, "{workload}, seed {seed}".format_map(line))}<p>{escape(line["detail"])}</p>'
        f"<code>{escape(line['command'])}</code>{_shrunk(line)}</div>"
        for line in lines
    )
    return items and f"<ol>{items}</ol>"


def _failures(summary: Json) -> str:
    lines, total = views.varied_failures(summary), views.failure_count(summary)
    if summary["verdict"] == "valid":
        return _folded(f"{plural(total, 'test')} exercised too little for a verdict", _failure_list(lines))
    first, rest = lines[: views.PRINTED_FAILURES], lines[views.PRINTED_FAILURES :]
    omitted = f" This page lists {len(lines)}, and tests.jsonl has all {total:,}." if total > len(lines) else ""
    return _section(
        "failures",
        "Failures",
        f"Each command {'replays' if views.is_simulated(summary) else 'repeats'} its test.{omitted}",
        _failure_list(first) + _folded(f"{len(rest)} more", _failure_list(rest)),
    )


def _unfinished(summary: Json) -> str:
    return _section(
        "unfinished",
        "Unfinished tests",
        "",
        "".join(
            f"<p>{escape(warning)}</p><code>{escape(command)}</code>" for warning, command in views.overdue(summary)
        ),
    )


def _levels(summary: Json) -> str:
    only_pinned = all(row["pinned"] for row in summary["service"] if row["operations"])
    lead = (
        "The share of operations that were served before their timeout during each kind of fault, "
        "their 99th percentile of latency, and the <mark>worst measured staleness</mark> of a read."
    )
    return _section(
        "levels",
        "What each read level buys",
        lead,
        f"""
<input type="radio" name="node" id="unpinned"{"" if only_pinned else " checked"}><label for="unpinned">Any node may answer</label>
<input type="radio" name="node" id="pinned"{" checked" if only_pinned else ""}><label for="pinned">Pinned to one node</label>
<input type="checkbox" id="single"><label for="single">Show each fault</label>
{charts.service(summary, pinned=False)}{charts.service(summary, pinned=True)}
<p class="note">Staleness is the time since a client first saw a write that the read missed.
✕ marks the stalest read that is known to have violated its level or its certificate, whether it was pinned or not.
A sick follower is paused, cut off or slowed while no other fault is active. Its operations also count in their fault’s row.
A pinned operation cannot avoid a node that is down. Some faults stop all nodes.
Workloads, timeouts and bounds vary between tests, and a waiting client sends fewer operations, so a share is not an uptime.
Faint bars have fewer than {charts.FEW_OPERATIONS} operations.</p>""",
    )


def _grid(summary: Json) -> str:
    totals = "".join(
        charts.counts(title, summary[kind], max(summary[kind].values(), default=0))
        for kind, title in (
            ("workloads", "Tests by workload"),
            ("faults", "Injections by fault"),
            ("settings", "Tests by setting"),
        )
    )
    return _section(
        "grid",
        "Workloads by faults",
        "A test marks every fault that it injected. Names in amber were not tested.",
        f'{charts.grid(summary)}<div class="columns">{totals}</div>',
    )


def _situations(summary: Json) -> str:
    lead = "The dangerous situations that occurred in each area. Open an area for their counts, on a logarithmic scale."
    return _section("situations", "Situations", lead, f'<div class="columns">{charts.situation_bars(summary)}</div>')


def _left_out(summary: Json) -> str:
    missing = summary["not_exercised"]
    named = missing | {"situations": [situations.CATALOGUE[name].text for name in missing["situations"]]}
    lists = {
        kind: "".join(f"<li>{escape(views.with_reason(name))}" for name in names)
        for kind, names in named.items()
        if names
    }
    return _section(
        "left-out",
        "Not exercised",
        "The verdict says nothing about these.",
        "".join(
            _folded(f"{kind.capitalize()}: {len(named[kind])}", f"<ul>{items}</ul>") for kind, items in lists.items()
        ),
    )


def _amount(row: Json, summary: Json) -> str:
    tests = row["tests"]
    amounts = " and ".join(f"{count:,} {unit}" for unit, count in row["checked"].items())
    checked = [f"{amounts} in {plural(tests.get(HOLDS, 0) + tests.get(VIOLATED, 0), 'test')}"] if amounts else []
    if row["name"] == DURABILITY.name and summary["crashes"]:
        checked.append(coverage.tested_against(summary["crashes"]))
    return (
        ", ".join([*checked, *(f"{word} in {tests[word]:,}" for word in (VIOLATED, UNKNOWN) if word in tests)]) or "–"
    )


def _property_table(summary: Json, *results: str) -> str:
    rows = "".join(
        f'<tr><th scope="row">{escape(row["name"])}<small>{escape(row["meaning"])}</small>'
        f'<td class="{result}">{result}<td>{escape(_amount(row, summary))}'
        for result in results
        for row in summary["properties"]
        if row["result"] == result
    )
    return rows and f'<table class="properties">{rows}</table>'


def _properties(summary: Json) -> str:
    doubtful, others = _property_table(summary, VIOLATED, UNKNOWN), _property_table(summary, HOLDS, NOT_CHECKED)
    return _section(
        "properties",
        "Properties",
        f"{views.property_counts(summary)}.",
        doubtful + _folded("The other properties" if doubtful else "All properties and their checks", others),
    )


def render(summary: Json) -> str:
    parts = (_tiles, _failures, _unfinished, _levels, _grid, _situations, _properties, _left_out)
    body = "".join(part(summary) for part in parts) if summary["tests"] else _unfinished(summary)
    return f"""<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,">
<title>Search: {views.current_verdict(summary)} – Quorate</title>
<style>{serve.STYLE}{(PAGE / "search.css").read_text(encoding="utf-8")}</style>
{_header(summary)}
{body}</html>
"""
