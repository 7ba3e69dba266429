"""The summary of a search for the terminal, and the sentences that the page shares with it."""

import itertools
import textwrap
from collections import Counter
from collections.abc import Collection

import situations
from harness import workloads
from harness.timed_search.summary import Json
from report import causes, injected
from report.caveats import caveat_clause
from report.properties import HOLDS, NOT_CHECKED, UNKNOWN, VIOLATED
from report.words import plural

WIDTH = 120
BAR_WIDTH = 10
PRINTED_FAILURES = 3  # Each takes three of the summary's 25 or so lines.
REASONS = {"upgrade": "needs -n and --old", "upgrade-trial": "needs -n and --old"}
WITHOUT_VERDICT = {"error": "The harness could not complete a test", "unknown": "A check was inconclusive"}


def reached(counts: Collection[int]) -> str:
    return f"{sum(map(bool, counts))} of {len(counts)}"


def _tests(summary: Json) -> str:
    verdicts = ", ".join(f"{count:,} {word}" for word, count in summary["verdicts"].items() if count)
    return f"{plural(summary['tests'], 'test')}{verdicts and f' ({verdicts})'}"


def progress(summary: Json) -> str:
    kinds = ", ".join(f"{reached(summary[kind].values())} {kind}" for kind in ("workloads", "faults", "situations"))
    return f"{_tests(summary)} reached {kinds}"


def clock(seconds: float) -> str:
    return "{}:{:02}".format(*divmod(round(seconds), 60))


def failure(line: Json) -> str:
    checkers = f" ({', '.join(line['checkers'])})" if line["checkers"] else ""
    shrunk = f"\n  shrunk to: {line['shrunk']}" if "shrunk" in line else ""
    saved = f"\n  saved in {line['directory']}" if "directory" in line else ""
    return (
        f"{line['verdict'].upper()}: seed {line['seed']}, {line['workload']}{checkers}: "
        f"{textwrap.shorten(line['detail'], 3 * WIDTH)}\n  {line['command']}{shrunk}{saved}"
    )


def failure_count(summary: Json) -> int:
    return int(summary["tests"] - summary["verdicts"]["valid"])


def varied_failures(summary: Json) -> list[Json]:
    """Puts the first failure of each kind before all repetitions, so that a frequent bug does not hide a rare one."""
    firsts: dict[tuple[str, ...], Json] = {}
    for line in summary["failures"]:
        firsts.setdefault((line["verdict"], *line["checkers"]), line)
    return sorted(summary["failures"], key=lambda line: line not in firsts.values())


def is_simulated(summary: Json) -> bool:
    return bool(summary.get("simulated", True))


def headline(summary: Json) -> str:
    if not summary["tests"] and summary["running"]:
        return "No test had finished when the search wrote this page."
    if not summary["tests"]:
        return "No test finished, so no property was checked. Give the search more time."
    state = "was still running when it wrote this page" if summary["running"] else "was interrupted"
    work = (
        f"simulated {summary['simulated_seconds'] / 60:,.1f} minutes" if is_simulated(summary) else "ran on real time"
    )
    ending = f" The search {state}." if summary["interrupted"] else ""
    return f"{_tests(summary)} {work} in {summary['seconds']:,.0f} s.{ending}"


def bug(summary: Json) -> list[str]:
    """A sentence on the injected bug, if the search had one."""
    outcome = injected.outcome(summary.get("control", ""), summary["causes"])
    return [f"{outcome[1]}."] if outcome else []


def current_verdict(summary: Json) -> str:
    """Only a violation is certain before the search ends."""
    return "running" if summary["running"] and summary["verdict"] != "invalid" else str(summary["verdict"])


def qualified_verdict(summary: Json) -> str:
    if current_verdict(summary) == "running":
        return "Running"
    return f"{summary['verdict'].capitalize()}{caveat_clause(summary)}"


def overdue(summary: Json) -> list[tuple[str, str]]:
    """Returns a warning and a command for each test that may have hung."""
    return [
        (
            f"Seed {one['seed']} ({one['workload']}) was still running after {one['took']:,.0f} s and has no verdict. "
            "Run it alone to see whether it hangs:",
            one["command"],
        )
        for one in summary["unfinished"]
        if one["overdue"]
    ]


def properties_with(result: str, summary: Json) -> list[str]:
    return [row["name"] for row in summary["properties"] if row["result"] == result]


def property_counts(summary: Json) -> str:
    results = Counter(row["result"] for row in summary["properties"])
    words = {VIOLATED: VIOLATED, HOLDS: "held", UNKNOWN: UNKNOWN, NOT_CHECKED: NOT_CHECKED}
    return ", ".join(f"{results[result]} {word}" for result, word in words.items() if results[result]) or "none checked"


def reasons(summary: Json) -> list[str]:
    """Explains a verdict other than valid, with the most frequent cause first."""
    if summary["verdict"] == "valid":
        return []
    counts = {causes.headline(cause): tests for cause, tests in summary["causes"].items()}
    counts |= {text: summary["verdicts"][verdict] for verdict, text in WITHOUT_VERDICT.items()}
    return [f"{text} ({plural(tests, 'test')})" for text, tests in counts.items() if tests]


def with_reason(name: str) -> str:
    reason = "needs real time" if workloads.named(name).measures_load else REASONS.get(name)
    return f"{name} ({reason})" if reason else name


def _one_line(title: str, names: list[str]) -> str:
    """Lists as many names as fit, and counts the others."""
    lines = [
        f"{title}: {'; '.join(names[:count])}" + (f" and {len(names) - count} more" if count < len(names) else "")
        for count in range(len(names), 0, -1)
    ]
    return next((line for line in lines if len(line) <= WIDTH), lines[-1])


def _bar(counts: Collection[int]) -> str:
    """Only 0 gives an empty bar, and only all give a full one."""
    filled = max(any(counts), BAR_WIDTH * sum(map(bool, counts)) // (len(counts) or 1))
    return ("#" * filled).ljust(BAR_WIDTH, ".")


def _coverage(summary: Json) -> list[str]:
    areas = {area: [summary["situations"][name] for name in names] for area, names in situations.AREAS.items()}
    width = max(map(len, areas))
    cells = [f"  {area:<{width}} {_bar(counts)} {reached(counts):<8}" for area, counts in areas.items()]
    half = (len(cells) + 1) // 2
    kinds = ", ".join(
        f"{reached(summary[kind].values())} {kind}" for kind in ("workloads", "faults", "settings", "situations")
    )
    return [
        f"Coverage: {kinds}. Situations by area:",
        *("  ".join(pair).rstrip() for pair in itertools.zip_longest(cells[:half], cells[half:], fillvalue="")),
    ]


def _findings(summary: Json) -> list[str]:
    missing = summary["not_exercised"]
    left_out = [
        *(one.text for one in situations.missing(summary["situations"], main_only=True)),
        *map(with_reason, missing["workloads"] + missing["faults"] + missing["settings"]),
        *(situations.CATALOGUE[name].text for name in missing["situations"] if name not in situations.MAIN),
        *missing["properties"],
    ]
    violated = properties_with(VIOLATED, summary)
    return [
        *([_one_line("Not exercised", left_out)] if left_out else []),
        "",
        f"Properties: {property_counts(summary)}.",
        *([_one_line("Violated", violated)] if violated else []),
        *([_one_line("Found", found)] if (found := reasons(summary)) else []),
    ]


def text(summary: Json) -> str:
    lines = ["", *_coverage(summary), *_findings(summary)] if summary["tests"] else []
    lines += map(failure, varied_failures(summary)[:PRINTED_FAILURES])
    if (further := failure_count(summary) - PRINTED_FAILURES) > 0:
        lines.append(f"See the page or tests.jsonl for {plural(further, 'more failure')}.")
    lines += [f"UNFINISHED: {warning}\n  {command}" for warning, command in overdue(summary)]
    lines += [*summary["notes"], *bug(summary), headline(summary)]
    return "\n".join([*lines, f"{qualified_verdict(summary)}."] if summary["caveats"] else lines)
