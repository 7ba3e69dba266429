"""Compares each fault's outage with the availability limit, and explains the outages that were longer.

An outage is timed from the start of its fault, but the limit applies only while a majority of the nodes is free of faults.
"""

from dataclasses import dataclass

from report import causes, words
from report.causes import Json
from report.history import History, as_text, count

DEFAULT_LIMIT = 5_000_000  # us; as in quorate-check
MAX_ROWS = 200


@dataclass(frozen=True)
class Recovery:
    fault: str
    at: int | None
    outage: int | None  # us until a strong read was served. None: none was
    healthy: int | None  # the longest part of the outage with a fault-free majority. None: unknown
    judgement: str
    explanation: str  # empty if the whole outage was within the limit


def limit_of(history: History, results: Json) -> int:
    return count(results.get("availability_limit_us")) or count(history.header.get("recovery_us")) or DEFAULT_LIMIT


def of(history: History, results: Json) -> list[Recovery]:
    """Ordered by time. Beyond MAX_ROWS, faults that were in time are left out first."""
    rows = sorted(causes.objects(results, "availability"), key=lambda row: row.get("judgement") == "in time")[:MAX_ROWS]
    limit, nodes = limit_of(history, results), words.node_count(history)
    return sorted((_recovery(history, row, limit, nodes) for row in rows), key=lambda one: one.at or 0)


def _recovery(history: History, row: Json, limit: int, nodes: int) -> Recovery:
    name, at, outage = as_text(row.get("fault", "?")), count(row.get("at")), count(row.get("served_after_us"))
    judgement = as_text(row.get("judgement", "")).split(":")[0]
    own = next((fault for fault in history.faults if fault["at"] == at and fault["fault"] == name), None)
    if own is None:
        return Recovery(name, at, outage, None, judgement, "")
    begin = max(own["at"], own["since"] or 0)
    end = history.end if outage is None else begin + outage
    active = [fault for fault in history.faults if fault["nodes"] and fault["at"] < end and _until(fault, end) > begin]
    healthy = _longest_healthy(active, nodes, begin, end)
    if outage is not None and outage <= limit:
        return Recovery(name, at, outage, healthy, judgement, "")
    names = ", ".join(dict.fromkeys(fault["fault"] for fault in active)) or name
    return Recovery(name, at, outage, healthy, judgement, _explain(judgement, outage, healthy, limit, names))


def _until(fault: Json, end: int) -> int:
    return end if fault["until"] is None else min(end, fault["until"])


def _longest_healthy(faults: list[Json], nodes: int, begin: int, end: int) -> int:
    edges = sorted(
        {begin, end, *(max(begin, fault["at"]) for fault in faults), *(_until(fault, end) for fault in faults)}
    )
    longest = current = 0
    for since, until in zip(edges, edges[1:]):
        touched = {node for fault in faults if fault["at"] <= since < _until(fault, end) for node in fault["nodes"]}
        current = current + until - since if 2 * len(touched) < nodes else 0
        longest = max(longest, current)
    return longest


def _explain(judgement: str, outage: int | None, healthy: int, limit: int, faults: str) -> str:
    allowed, had = words.duration(limit), words.duration(healthy)
    if judgement == "too late":
        return f"A majority was free of faults for more than the limit of {allowed}, and served no strong read."
    if healthy > limit:
        return (
            f"The limit of {allowed} could not be applied. A majority was free of faults for {had}, but it received too few "
            f"strong reads, or the faults ({faults}) overlapped on one node or moved between nodes."
        )
    if outage is None:
        return (
            f"No strong read succeeded before the test ended. A majority was free of faults for only {had} until then."
        )
    during = f"for at most {had} at a time" if healthy else "at no time"
    return (
        f"This is not a violation. The limit of {allowed} applies only while a majority is free of faults. "
        f"Because of {faults}, that was the case {during} during this outage."
    )
