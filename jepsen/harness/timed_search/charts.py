"""The charts of a search's page, as HTML tables with all text escaped."""

import math
from collections import defaultdict
from html import escape

import situations
from harness.timed_search import families
from harness.timed_search.service import NO_FAULT, RECOVERY, SEVERAL, SICK_FOLLOWER, Tally
from harness.timed_search.summary import Json
from report.words import duration, plural

LEVELS = {
    "writes": "linearizable",
    "strong": "linearizable",
    "strong-local": "linearizable, nearby",
    "bounded": "limited staleness",
    "session": "read-your-writes",
    "eventual": "consistent prefix",
}
FEW_OPERATIONS = 30  # A share of fewer operations is mostly chance, and is drawn faintly.
SHADES = 3  # of the grid, as in search.css
MARKS = {"invalid": "✕", "unknown": "?"}  # in the order of their precedence


def bar(share: float) -> str:
    return f'<span class="bar"><i style="width:{share:.1%}"></i></span>'


def _scrolling(style: str, head: str, body: str) -> str:
    return f'<div class="scroll {style}" tabindex="0"><table><thead>{head}<tbody>{body}</table></div>'


def _service_cell(level: str, tally: Tally) -> str:
    violation = f'<mark class="violation">✕ {duration(tally.violation_us)} stale</mark>' if tally.violation_us else ""
    if not tally.operations:
        return f'<td data-level="{level}" class="{"" if violation else "absent"}">{violation or "–"}'
    percent = 1000 * tally.served // tally.operations / 10  # rounded down, so that 100% means all
    age = tally.worst_staleness_us
    stale = "" if age is None else f"<mark>{duration(age)} stale</mark>" if age else "<small>none stale</small>"
    if violation:
        stale = f"{stale} {violation}" if (age or 0) > tally.violation_us else violation
    return (
        f'<td data-level="{level}" class="{"few" if tally.operations < FEW_OPERATIONS else ""}"><b>{percent:g}%</b> '
        f"<small>of {tally.operations:,}</small>{bar(percent / 100)}"
        f"<small>p99 {duration(tally.p99_us)}</small><br>{stale}"
    )


def _service_row(title: str, rows: list[Json], pinned: bool, style: str = "") -> str:
    """A violation shows in both tables, because the reader sees only one at a time."""
    tallies: dict[str, Tally] = defaultdict(Tally)
    for row in rows:
        tally = tallies[row["level"]]
        tally.add_violation(row["violation_us"])
        if row["pinned"] == pinned:
            tally.add(row["operations"], row["served"], row["worst_staleness_us"], dict(row["latencies_us"]))
    cells = "".join(_service_cell(level, tallies[level]) for level in LEVELS)
    return f'<tr class="{style}"><th scope="row" title="{escape(families.description(title))}">{escape(title)}{cells}'


def service(summary: Json, pinned: bool) -> str:
    """Each family's row is the sum of the rows of its faults, which follow it."""
    by_fault: dict[str, list[Json]] = defaultdict(list)
    for row in summary["service"] + summary["sick_follower"]:
        if row["pinned"] == pinned or row["violation_us"]:
            by_fault[row["fault"]].append(row)
    style = "service pinned" if pinned else "service unpinned"
    if not by_fault:
        return f'<p class="{style}">The tests recorded no such operations.</p>'
    body = _service_row("No fault", by_fault.pop(NO_FAULT, []), pinned)
    body += _service_row("One sick follower", by_fault.pop(SICK_FOLLOWER, []), pinned)
    last = "".join(
        _service_row(title, by_fault.pop(name), pinned)
        for name, title in ((SEVERAL, "Several at once"), (RECOVERY, "Just after a fault"))
        if name in by_fault
    )
    for family, faults in families.grouped(by_fault).items():
        body += _service_row(family, [row for fault in faults for row in by_fault[fault]], pinned)
        body += "".join(_service_row(fault, by_fault[fault], pinned, "single") for fault in faults)
    head = "".join(f'<th scope="col">{level}<small>{guarantee}</small>' for level, guarantee in LEVELS.items())
    return _scrolling(style, f"<tr><th>{head}", body + last)


def _grid_cell(workload: str, fault: str, verdicts: dict[str, int]) -> str:
    if not verdicts:
        return "<td>"
    title = escape(f"{workload}, {fault}: " + ", ".join(f"{count:,} {word}" for word, count in verdicts.items()))
    style = next((word for word in MARKS if word in verdicts), None) or f"shade{min(verdicts['valid'], SHADES)}"
    return f'<td class="{style}" title="{title}" aria-label="{title}">{MARKS.get(style, "")}'


def _grid_label(scope: str, name: str, is_tested: bool, title: str) -> str:
    return f'<th scope="{scope}" class="{"" if is_tested else "unknown"}" title="{escape(title)}"><span>{escape(name)}</span>'


def grid(summary: Json) -> str:
    groups, gap = {"": [NO_FAULT], **families.grouped(summary["faults"])}, '<td class="gap">'
    titles = gap.join(f'<th colspan="{len(faults)}"><span>{family}</span>' for family, faults in groups.items())
    labels = gap.join(
        "".join(
            _grid_label("col", fault, summary["faults"].get(fault) != 0, families.description(fault))
            for fault in faults
        )
        for faults in groups.values()
    )
    body = ""
    for workload, tests in summary["workloads"].items():
        tested = summary["grid"].get(workload, {})
        body += (
            "<tr>"
            + _grid_label("row", workload, tests > 0, plural(tests, "test"))
            + gap.join(
                "".join(_grid_cell(workload, fault, tested.get(fault, {})) for fault in faults)
                for faults in groups.values()
            )
        )
    keys = {
        "": "not tested",
        "shade1": "1 valid test",
        "shade2": "2",
        "shade3": "3 or more",
        **{word: word for word in MARKS},
    }
    legend = "".join(
        f'<span><i class="{style}">{MARKS.get(style, "")}</i>{text}</span>' for style, text in keys.items()
    )
    return f'<p class="legend">{legend}</p>' + _scrolling(
        "grid", f'<tr class="families"><th>{titles}<tr><th>{labels}', body
    )


def counts(title: str, named: dict[str, int], largest: int) -> str:
    """A bar for the share of the names that occurred. It unfolds into a logarithmic bar for each count."""
    reached = sum(map(bool, named.values()))
    rows = "".join(
        f'<tr class="{"" if count else "unknown"}"><th scope="row">{escape(name)}'
        f"<td>{bar(math.log1p(count) / math.log1p(largest or 1))}<td>{count:,}"
        for name, count in sorted(named.items(), key=lambda item: -item[1])
    )
    return (
        f'<details class="counts"><summary><b>{escape(title)}</b>{bar(reached / (len(named) or 1))}'
        f"<span>{reached} of {len(named)}</span></summary><table>{rows}</table></details>"
    )


def situation_bars(summary: Json) -> str:
    occurred = summary["situations"]
    return "".join(
        counts(area, {situations.CATALOGUE[name].text: occurred[name] for name in names}, max(occurred.values()))
        for area, names in situations.AREAS.items()
    )
