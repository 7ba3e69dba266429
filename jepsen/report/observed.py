"""Finds the elections and outages in the history of a running cluster, whose faults were not recorded."""

import bisect
import statistics
from typing import Iterator, NamedTuple

from report.causes import Json
from report.history import DECLINED, History

WRITES = (
    "write",
    "delete",
    "cas",
    "append",
    "add",
    "transfer",
    "transaction",
)  # those that do not wait in a lock's queue
ANSWERS = ("CONFLICT", "CONTENDED", "NOT_OPEN")  # the workloads' codes for requests that the cluster served
SHORTEST_OUTAGE = 250_000  # us: half the default election timeout
SLOWDOWN = 5  # an outage also exceeds this many median latencies, so that distance alone is none


class Request(NamedTuple):
    invoked: int
    returned: int
    served: bool
    flexible: bool  # any node could serve it, and it waited for its level


def of(history: History) -> Json:
    """The field `observed` of results.json."""
    return {
        "elections": _elections(history),
        "unreachable": _unreachable(history),
        "unavailable": {level: list(_outages(requests)) for level, requests in _requests(history).items() if requests},
    }


def _elections(history: History) -> list[Json]:
    """Each leader of a later term than the first sample's. `at` is when a sample first showed it."""
    samples, found = history.samples, []
    known = [
        (at, term, leader)
        for at, term, leader in zip(samples["at"], samples["term"], samples["leader"])
        if term and leader
    ]
    newest = max((term for at, term, _ in known if at == samples["at"][0]), default=0)
    for at, term, leader in known:
        if term > newest:
            found.append({"at": at, "term": term, "leader": leader})
            newest = term
    return found


def _unreachable(history: History) -> list[Json]:
    samples, roles, found = history.samples, history.tables["role"].texts, []
    ongoing: dict[int, Json] = {}
    for node, at, role in zip(samples["node"], samples["at"], samples["role"]):
        answered = roles[role] != "unreachable"
        if not answered and node not in ongoing:
            ongoing[node] = {"node": node, "at": at}
            found.append(ongoing[node])
        if node in ongoing:
            ongoing[node].update(until=at, recovered=answered)
        if answered:
            ongoing.pop(node, None)
    return found


def _text(history: History, column: str, i: int) -> str:
    number = history.ops[column][i]
    return "" if number is None else str(history.tables[column].texts[number])


def level_of(history: History, i: int) -> str:
    """The read level that a node had to meet for operation `i`, "writes", or an empty string."""
    level = "writes" if _text(history, "f", i) in WRITES else _text(history, "level", i)
    from_mirror = level == "eventual" and _text(history, "type", i) == "ok" and not history.ops["c_node"][i]
    return "" if from_mirror or _text(history, "on_unmet", i) == "serve" else level


def waited(history: History, i: int) -> bool:
    return _text(history, "on_unmet", i) != "refuse"


def was_served(history: History, i: int) -> bool:
    return _text(history, "type", i) in ("ok", DECLINED) or _text(history, "code", i) in ANSWERS


def _requests(history: History) -> dict[str, list[Request]]:
    """By read level or "writes", in the order of invocation."""
    ops = history.ops
    found: dict[str, list[Request]] = {level: [] for level in (*history.tables["level"].texts, "writes")}
    for i, (invoked, returned) in enumerate(zip(ops["invoked"], ops["returned"])):
        if (level := level_of(history, i)) and returned is not None:
            found[level].append(
                Request(invoked, returned, was_served(history, i), not ops["node"][i] and waited(history, i))
            )
    return found


def _outages(requests: list[Request]) -> Iterator[Json]:
    """An outage spans the failed and slow requests between two successes on any node. A flexible request must confirm it,
    because the failure of any other says little about the remaining nodes."""
    successes = sorted(one.returned for one in requests if one.served)
    usual = statistics.median([one.returned - one.invoked for one in requests if one.served] or [0])
    shortest = max(SHORTEST_OUTAGE, SLOWDOWN * usual)
    gaps: dict[int, list[Request]] = {}  # by the position of the next success
    for one in requests:
        if not one.served or one.returned - one.invoked >= shortest:
            gaps.setdefault(bisect.bisect_left(successes, one.invoked), []).append(one)
    for position, waiting in gaps.items():
        recovered = position < len(successes)
        until = min([max(one.returned for one in waiting), *successes[position : position + 1]])
        if any(one.flexible and until - one.invoked >= shortest for one in waiting):
            yield {"at": waiting[0].invoked, "until": until, "recovered": recovered}
