"""The report's tables of properties, read levels, read ages and outages, as HTML with all text escaped."""

from collections import Counter
from html import escape
from typing import Iterable

from report import observed, properties, recovery, staleness, words
from report.causes import Json
from report.history import LEVELS, History

MARKS = {
    properties.HOLDS: ("valid", "✓"),
    properties.VIOLATED: ("invalid", "✕"),
    properties.UNKNOWN: ("unknown", "?"),
    properties.NOT_CHECKED: ("unchecked", "–"),
}
SHARES = (0.5, 0.99, 1)
APART = {
    staleness.NO_AGE: "The node had no recent proof of freshness, so its certificate stated no age. The level allows this.",
    staleness.ANY_REPLY: "The client accepted a reply below its read level, so the requested bound did not apply.",
    staleness.LAGGING: "The promised age excluded unapplied entries, which the measured age includes.",
}


def _table(head: Iterable[str], rows: Iterable[str]) -> str:
    cells = "".join(f'<th scope="col">{name}</th>' for name in head)
    return f'<div class="scroll"><table class="plain"><thead><tr>{cells}</tr></thead><tbody>{"".join(rows)}</tbody></table></div>'


def _cells(*texts: str) -> str:
    return "".join(f"<td>{escape(text)}</td>" for text in texts)


def property_table(results: Json) -> str:
    rows = []
    for one in properties.of(results):
        style, mark = MARKS[one.result]
        note = (
            f" <b>{'Found' if one.result == properties.VIOLATED else 'Note'}: {escape(one.note)}.</b>"
            if one.note
            else ""
        )
        rows.append(
            f'<tr class="{style}"><th scope="row">{one.name}</th>'
            f'<td><span class="{style}">{mark} {one.result}</span></td>'
            f'<td>{one.amount if one.checked else "–"}</td><td class="about">{one.meaning}.{note}</td></tr>'
        )
    return (
        '<section id="properties" aria-labelledby="properties-title"><h2 id="properties-title">Properties</h2>'
        f'{_table(("property", "result", "checked", "requirement"), rows)}</section>'
    )


def share(part: int, whole: int) -> str:
    """Only all is 100%, and only none is 0%."""
    tenths = 1000 * part // whole
    return "<0.1%" if part and not tenths else f"{tenths / 10:g}%"


def level_table(history: History) -> str:
    """The share of each read level's operations, and of writes, by outcome."""
    outcomes: dict[str, Counter[str]] = {level: Counter() for level in (*LEVELS, "writes")}
    for i, kind in enumerate(history.ops["type"]):
        if (level := observed.level_of(history, i)) in outcomes:
            outcomes[level]["ok" if observed.was_served(history, i) else history.tables["type"].texts[kind]] += 1
    if not any(outcomes[level] for level in LEVELS):
        return ""
    rows = [
        f'<tr><th scope="row"><span class="swatch {level.replace("writes", "write")}"></span> {level}</th>'
        + _cells(words.number(total), *(share(counts[kind], total) for kind in ("ok", "fail", "info")))
        + "</tr>"
        for level, counts in outcomes.items()
        if (total := counts.total())
    ]
    return (
        '<section id="levels" class="staleness" aria-labelledby="levels-title">'
        '<h2 id="levels-title">Operations by read level</h2><p class="lead">A node rejects a read when it cannot meet the '
        "level, which is not a violation. Reads that accept a weaker level are left out.</p>"
        f'{_table(("level", "operations", "served", "rejected or failed", "unknown outcome"), rows)}</section>'
    )


def age_tables(figures: dict[str, Json]) -> str:
    """Compares the ages of the reads that promised one, and lists the other reads separately."""

    def ages(ordered: list[int]) -> str:
        return _cells(*(words.duration(staleness.quantile(ordered, rank)) for rank in SHARES))

    compared, apart = [], []
    for level, row in figures.items():
        name = f'<th scope="row"><span class="swatch {level}"></span> {level}</th>'
        if row["promised"]:
            bounds = " / ".join(map(words.duration, row["bounds"])) or (
                "0" if level.startswith("strong") else "no bound"
            )
            broken = f'<span class="invalid">✕ {row["broken"]:,}</span>' if row["broken"] else "0"
            compared.append(
                f'<tr>{name}{_cells(words.number(len(row["promised"])), bounds)}{ages(row["promised"])}'
                f'{ages(row["measured"])}<td>{broken}</td></tr>'
            )
        apart += [
            f'<tr>{name}{_cells(words.number(len(measured)))}{ages(measured)}<td class="words">{APART[why]}</td></tr>'
            for why, measured in row["apart"].items()
        ]
    promised, measured = ([f"{kind} <br>{rank}" for rank in ("p50", "p99", "max")] for kind in ("promised", "measured"))
    shown = ""
    if compared:
        shown += (
            '<div id="promised"><h3>Reads that promised an age</h3>'
            f'{_table(("level", "reads", "requested", *promised, *measured, "older than <br>promised"), compared)}</div>'
        )
    if apart:
        shown += (
            '<div id="unpromised"><h3>Reads that made no comparable promise</h3>'
            f'{_table(("level", "reads", *measured, "reason"), apart)}</div>'
        )
    return shown


def outage_table(history: History, results: Json) -> str:
    rows = []
    for one in recovery.of(history, results):
        style = {"too late": "invalid", "not judged": "unknown"}.get(one.judgement, "")
        times = _cells(*map(words.duration, (one.at, one.outage, one.healthy)))
        rows.append(
            f'<tr><th scope="row">{escape(one.fault)}</th>{times}'
            f'<td><span class="{style}">{escape(one.judgement)}</span></td></tr>'
        )
        if one.explanation:
            rows.append(f'<tr class="why"><td colspan="5"><p>{escape(one.explanation)}</p></td></tr>')
    if not rows:
        return ""
    head = ("fault", "began at", "first strong <br>read after", "longest wait with <br>a healthy majority", "result")
    return (
        '<section id="outages" class="staleness" aria-labelledby="available-title">'
        '<h2 id="available-title">Strong reads after each fault</h2>'
        f'<p class="lead">A strong read must succeed within {words.duration(recovery.limit_of(history, results))} while a '
        f"majority of the nodes is free of faults. Time without such a majority does not count.</p>"
        f"{_table(head, rows)}</section>"
    )
