"""The report's section on a running cluster: its elections and outages, as text and as HTML."""

from html import escape

from report import observed, words
from report.causes import Json
from report.history import History

MAX_LINES = 10  # of events in a terminal
MAX_ROWS = 500  # of events in a page


def lines(history: History) -> list[str]:
    if not history.header.get("external"):
        return []
    seen = observed.of(history)
    events = [f"  {words.duration(at):>8}  {what}" for at, what in _events(seen)]
    if len(events) > MAX_LINES:
        events[MAX_LINES:] = [f"  and {len(events) - MAX_LINES:,} more"]
    table = [f"  {level:<12}  {total:<15}  {number:<7}  {longest}" for level, total, number, longest in _levels(seen)]
    return ["", f"  {_summary(seen)}", *events, "", *table]


def section(history: History) -> str:
    if not history.header.get("external"):
        return ""
    seen = observed.of(history)
    head, *levels = _levels(seen)
    columns = "".join(f'<th scope="col">{name}</th>' for name in head)
    rows = "".join(
        f'<tr><th scope="row">{escape(level)}</th><td>{"</td><td>".join(cells)}</td></tr>' for level, *cells in levels
    )
    events = "".join(f"<li>At {words.duration(at)}, {escape(what)}.</li>" for at, what in _events(seen)[:MAX_ROWS])
    return (
        '<section id="observed" class="staleness" aria-labelledby="observed-title">'
        f'<h2 id="observed-title">Elections and outages</h2><p class="lead">{_summary(seen)} '
        'A level is unavailable while no node serves it.</p><div class="scroll"><table class="plain">'
        f"<thead><tr>{columns}</tr></thead><tbody>{rows}</tbody></table></div><ul>{events}</ul></section>"
    )


def _summary(seen: Json) -> str:
    ended_early = any(not one["recovered"] for one in seen["unavailable"].get("strong", ()))
    unread = " The test ended during an outage, so its last writes were not read back." if ended_early else ""
    return (
        f"The test saw {words.plural(len(seen['elections']), 'election')} and "
        f"{words.plural(len(seen['unreachable']), 'node outage')}. Only safety is judged.{unread}"
    )


def _length(period: Json) -> str:
    return f"for {words.duration(period['until'] - period['at'])}" if period["recovered"] else "from then on"


def _events(seen: Json) -> list[tuple[int, str]]:
    events = [(one["at"], f"node {one['leader']} was elected in term {one['term']}") for one in seen["elections"]]
    events += [(one["at"], f"node {one['node']} was unreachable {_length(one)}") for one in seen["unreachable"]]
    for level, outages in seen["unavailable"].items():
        name = level if level == "writes" else f"{level} reads"
        events += [(one["at"], f"{name} were unavailable {_length(one)}") for one in outages]
    return sorted(events)


def _levels(seen: Json) -> list[tuple[str, str, str, str]]:
    """A table, with its head."""
    rows = [("level", "unavailable for", "outages", "longest")]
    for level, outages in seen["unavailable"].items():
        lengths = [one["until"] - one["at"] for one in outages]
        total, longest = (words.duration(sum(lengths)), words.duration(max(lengths))) if lengths else ("0 s", "-")
        rows.append((level, total, str(len(lengths)), longest))
    return rows
