"""The summary of a search as text and as an HTML page without scripts."""

import textwrap
from collections.abc import Iterable
from html import escape
from pathlib import Path

import situations
from harness.timed_search.summary import Json
from report import coverage, serve
from report.properties import DURABILITY, HOLDS, NOT_CHECKED, UNKNOWN, VIOLATED
from report.words import plural

WIDTH = 120
PRINTED_FAILURES = 5
REASONS = {"neighbours": "needs real time", "upgrade": "needs -n and --old", "upgrade-trial": "needs -n and --old"}
STYLE = """
h2 { margin: 32px 0 8px; font-size: 20px; }
h3 { margin: 0 0 4px; font-size: 16px; }
p { margin-bottom: 8px; }
p b { color: var(--ink); }
table { width: 100%; border-collapse: collapse; }
td { padding: 4px 12px 4px 0; border-top: 1px solid var(--line); vertical-align: top; }
td:nth-child(2) { white-space: nowrap; }
.columns { columns: 380px; column-gap: 40px; }
section { break-inside: avoid; padding-bottom: 20px; }
section td + td { text-align: right; }
code { display: block; margin: 6px 0; font-size: 13px; user-select: all; }
.holds { color: var(--good); }
.violated, .error { color: var(--bad); }
"""


def progress(summary: Json) -> str:
    verdicts = ", ".join(f"{count:,} {word}" for word, count in summary["verdicts"].items() if count)
    reached = ", ".join(f"{sum(map(bool, summary[kind].values()))} of {len(summary[kind])} {kind}"
                        for kind in ("workloads", "faults", "situations"))
    return f"{plural(summary['tests'], 'test')}{verdicts and f' ({verdicts})'} reached {reached}"


def clock(seconds: float) -> str:
    return "{}:{:02}".format(*divmod(round(seconds), 60))


def failure(line: Json) -> str:
    checkers = f" ({', '.join(line['checkers'])})" if line["checkers"] else ""
    saved = f"\n  saved in {line['directory']}" if "directory" in line else ""
    return (f"{line['verdict'].upper()}: seed {line['seed']}, {line['workload']}{checkers}: "
            f"{textwrap.shorten(line['detail'], 3 * WIDTH)}\n  {line['command']}{saved}")


def _headline(summary: Json) -> str:
    minutes = summary["simulated_seconds"] / 60
    state = "was still running when it wrote this page" if summary["running"] else "was interrupted"
    return (f"{progress(summary)}. They simulated {minutes:,.1f} minutes in {summary['seconds']:,.0f} s."
            + (f" The search {state}." if summary["interrupted"] else ""))


def _overdue(summary: Json) -> list[tuple[str, str]]:
    """Returns a warning and a command for each test that may have hung."""
    return [(f"Seed {one['seed']} ({one['workload']}) was still running after {one['took']:,.0f} s and has no verdict. "
             "Run it alone to see whether it hangs:", one["command"]) for one in summary["unfinished"] if one["overdue"]]


def _amount(row: Json, summary: Json) -> str:
    tests = row["tests"]
    amounts = " and ".join(f"{count:,} {unit}" for unit, count in row["checked"].items())
    checked = [f"{amounts} in {plural(tests.get(HOLDS, 0) + tests.get(VIOLATED, 0), 'test')}"] if amounts else []
    if row["name"] == DURABILITY.name and summary["crashes"]:
        checked.append(coverage.tested_against(summary["crashes"]))
    return ", ".join([*checked, *(f"{word} in {tests[word]:,}" for word in (VIOLATED, UNKNOWN) if word in tests)]) or "-"


def _left_out(summary: Json) -> dict[str, str]:
    def name_of(kind: str, name: str) -> str:
        if kind == "situations":
            return situations.CATALOGUE[name].text
        return f"{name} ({REASONS[name]})" if name in REASONS else name
    unchecked = [row["name"] for row in summary["properties"] if row["result"] == NOT_CHECKED]
    return {kind.capitalize(): "; ".join(name_of(kind, name) for name in names)
            for kind, names in (summary["not_exercised"] | {"properties": unchecked}).items() if names}


def _wrapped(title: str, items: str) -> str:
    return textwrap.fill(f"{title}: {items}", WIDTH, initial_indent="  ", subsequent_indent="    ", break_on_hyphens=False)


def text(summary: Json) -> str:
    overdue = [f"UNFINISHED: {warning}\n  {command}" for warning, command in _overdue(summary)]
    if not summary["tests"]:
        return "\n".join([*overdue, "No test finished, so no property was checked. Give the search more time."])
    rows = [("property", "result", "checked")]
    rows += [(row["name"], HOLDS if row["result"] == HOLDS else row["result"].upper(), _amount(row, summary))
             for row in summary["properties"]]
    width = max(len(name) for name, _, _ in rows)
    lines = ["", *(f"  {name:<{width}}  {result:<11}  {amount}" for name, result, amount in rows), "", "Situations:"]
    for area, names in situations.AREAS.items():
        counts = ", ".join(f"{name}×{count:,}" for name in names if (count := summary["situations"][name]))
        lines.append(_wrapped(area, counts or "none").replace("×", " ×"))
    lines += ["", "Not exercised:", *(_wrapped(kind, names) for kind, names in _left_out(summary).items()), ""]
    lines += map(failure, summary["failures"][:PRINTED_FAILURES])
    return "\n".join([*lines, *overdue, *summary["notes"], _headline(summary)])


def _counts(title: str, counts: Iterable[tuple[str, int]]) -> str:
    rows = "".join(f'<tr class="{"" if count else "unknown"}"><td>{escape(name)}<td>{count:,}' for name, count in counts)
    return f"<section><h3>{escape(title)}</h3><table>{rows}</table></section>"


def _failure_item(line: Json) -> str:
    title = f"{line['workload']}, seed {line['seed']}"
    if "directory" in line:
        file = "harness.log" if line["verdict"] == "error" else "report.html"
        title = f'<a href="{Path(line["directory"]).name}/{file}">{title}</a>'
    return (f'<li><b class="{line["verdict"]}">{line["verdict"]}</b><div>{title}<small>{escape(line["detail"])}</small>'
            f"<code>{escape(line['command'])}</code></div>")


def page(summary: Json) -> str:
    failures = "".join(map(_failure_item, summary["failures"]))
    overdue = "".join(f"<p>{escape(warning)}<code>{escape(command)}</code></p>" for warning, command in _overdue(summary))
    notes = "".join(f"<p>{escape(note)}</p>" for note in summary["notes"])
    left_out = "".join(f"<p><b>{kind}:</b> {escape(names)}</p>" for kind, names in _left_out(summary).items())
    rows = "".join(f'<tr><td>{escape(row["name"])}<small>{escape(row["meaning"])}</small>'
                   f'<td class="{row["result"]}">{row["result"]}<td>{_amount(row, summary)}' for row in summary["properties"])
    areas = "".join(_counts(area, ((situations.CATALOGUE[name].text, summary["situations"][name]) for name in names))
                    for area, names in situations.AREAS.items())
    tested = "".join(_counts(title, summary[kind].items()) for kind, title in (
        ("workloads", "Tests by workload"), ("settings", "Tests by setting"), ("faults", "Injected faults")))
    return f"""<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,">
<title>Search: {summary["verdict"]} – Quorate</title>
<style>{serve.STYLE}{STYLE}</style>
<h1 class="{summary["verdict"]}">{summary["verdict"].capitalize()}</h1>
<p>{_headline(summary)}</p>{notes}
<p><a href="tests.jsonl">tests.jsonl</a> has the command of every test,
and <a href="summary.json">summary.json</a> has these figures.</p>
{failures and f"<h2>Failures</h2><ol>{failures}</ol>"}
{overdue and f"<h2>Unfinished tests</h2>{overdue}"}
<h2>Not exercised</h2>{left_out}
<h2>Properties</h2><table>{rows}</table>
<h2>Situations</h2><div class="columns">{areas}</div>
<h2>Tests</h2><div class="columns">{tested}</div>
</html>
"""
