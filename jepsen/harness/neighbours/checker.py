"""Checks the journal: in a healthy cluster, the bystanders lose nothing and are served promptly, and memory stays in budget."""

import collections
import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from harness import outcome
from harness.neighbours.health import Health, SECOND
from harness.neighbours.settings import MIB, NATIVE_KINDS

Json = dict[str, Any]
BYSTANDERS = ("native", "etcd")
LISTED = 20  # violations of each row
# Once these bursts are prepared, they send only requests that need a few rows each.
CHEAP_BURSTS = {f"native-{kind}" for kind in NATIVE_KINDS}
CHEAP_ROWS = 1000  # per log entry, on average


@dataclass(frozen=True)
class Limits:
    """Times are in microseconds."""

    ttl: int
    call: int | None  # None: latency is not checked
    memory_bytes: int


class Violation(NamedTuple):
    start: int
    end: int
    sentence: str
    kind: str        # Only the worst violation of one kind is listed for each burst.
    size: float = 0


def bursts_of(journal: list[Json]) -> list[Json]:
    """Joins the entries of each burst. One that was still running lasts until the end of the journal."""
    end = max((entry["at"] for entry in journal), default=0)
    bursts: dict[int, Json] = {entry["number"]: {"since": end, "until": end, "detail": "", "sent": {}, "replies": {}, **entry}
                               for entry in journal if entry["f"] == "burst"}
    for entry in journal:
        if entry["f"] == "burst-detail":
            bursts[entry["number"]].update(since=entry["at"], detail=entry["detail"])
        elif entry["f"] == "burst-end":
            bursts[entry["number"]].update(until=entry["at"], sent=entry["sent"], replies=entry["replies"])
    return list(bursts.values())


class Checker:
    def __init__(self, journal: list[Json], health: Health, limits: Limits) -> None:
        self._health, self._limits = health, limits
        self._bursts = bursts_of(journal)
        self._entries: dict[tuple[str, str], list[Json]] = collections.defaultdict(list)
        for entry in sorted(journal, key=lambda entry: entry["at"]):
            self._entries[entry["f"], entry["who"]].append(entry)

    def rows(self) -> list[Json]:
        """Returns rows of results.json."""
        calls = [call for call in self._all("call") if self._health.covers(call["invoked"], call["at"])]
        losses = [violation for who in BYSTANDERS for find in (self._lost_holds, self._lost_writes, self._lost_events)
                  for violation in find(who)]
        peak = max((entry["bytes"] for entry in self._all("memory", ("harness",))), default=0)
        rows = [self._row("losses", losses, self._checked_holdings(), "the bystanders lost nothing"),
                self._row("calls", self._failures(calls), len(calls), "no call failed while the cluster was healthy"),
                self._row("memory", self._excesses(), len(self._entries["memory", "harness"]),
                          f"resident memory peaked at {peak // MIB} of {self._limits.memory_bytes // MIB} MiB")]
        if self._limits.call:
            waits = [*self._call_waits(calls), *(wait for who in BYSTANDERS for wait in self._event_waits(who))]
            slowest = max((wait.size for wait in waits), default=0)
            rows.append(self._row("latency", [wait for wait in waits if wait.size > self._limits.call], len(waits),
                                  f"the slowest call or event took {slowest / 1000:.0f} ms"))
        if work := list(self._cheap_work()):
            rows.append(self._row("work", [one for one in work if one.size > CHEAP_ROWS], len(work),
                                  f"cheap requests visited at most {max(one.size for one in work):.0f} rows per log entry"))
        return [*rows, self._bursts_row()]

    def _all(self, kind: str, sources: Iterable[str] = BYSTANDERS) -> list[Json]:
        return [entry for who in sources for entry in self._entries[kind, who]]

    def _checked_holdings(self) -> int:
        """Returns 0 unless both bystanders held something, wrote, and listed their writes at the end."""
        complete = all(self._entries[kind, who] for who in BYSTANDERS for kind in ("hold", "write", "listing"))
        return len(self._all("hold") + self._all("write")) if complete else 0

    def _lost_holds(self, who: str) -> Iterator[Violation]:
        """A fault excuses a loss if it could have prevented the renewals, which began one TTL before the last sighting."""
        last_held: dict[str, int] = {}
        for entry in self._entries["hold", who]:
            what, at = entry["what"], entry["at"]
            if entry["held"]:
                last_held[what] = at
            elif (since := last_held.pop(what, None)) is not None and self._health.covers(since - self._limits.ttl, at):
                yield Violation(since, at, f"the {who} bystander lost its {what}", f"{who} {what}")

    def _lost_writes(self, who: str) -> Iterator[Violation]:
        """No fault excuses these."""
        for listing in self._entries["listing", who]:
            present = set(listing["numbers"])
            for write in self._entries["write", who]:
                if write["at"] < listing["invoked"] and write["number"] not in present:
                    yield Violation(write["invoked"], write["at"],
                                    f"the {who} bystander's acknowledged write {write['number']} was lost", f"{who} write")

    def _lost_events(self, who: str) -> Iterator[Violation]:
        """A fault excuses a gap only if the watch ended, and had to start again."""
        events = self._entries["event", who]
        seen = {event["number"] for event in events}
        for write in self._entries["write", who]:
            if write["number"] in seen:
                continue
            restart = next((entry["at"] for entry in self._entries["watch", who] if entry["at"] > write["invoked"]), math.inf)
            skipped = any(event["number"] > write["number"] and event["at"] < restart for event in events)
            if skipped or restart == math.inf or self._health.covers(write["invoked"], restart):
                yield Violation(write["invoked"], write["at"],
                                f"the {who} bystander's watch missed write {write['number']}", f"{who} event")

    @staticmethod
    def _failures(calls: list[Json]) -> list[Violation]:
        return [Violation(call["invoked"], call["at"],
                          f"the {call['who']} bystander's {call['call']} failed with {call['error']}", call["who"])
                for call in calls if call["error"]]

    @staticmethod
    def _call_waits(calls: list[Json]) -> Iterator[Violation]:
        for call in calls:
            if not call["error"]:
                yield _wait(call["invoked"], call["at"], call["who"], call["call"])

    def _event_waits(self, who: str) -> Iterator[Violation]:
        writes = {write["number"]: write for write in self._entries["write", who]}
        for event in self._entries["event", who]:
            if (write := writes.get(event["number"])) and self._health.covers(write["invoked"], event["at"]):
                yield _wait(write["at"], event["at"], who, "watch event")

    def _excesses(self) -> list[Violation]:
        """No fault excuses these."""
        return [Violation(entry["at"], entry["at"], f"node {entry['node']} grew to {entry['bytes'] // MIB} MiB, above its budget "
                          f"of {self._limits.memory_bytes // MIB} MiB", "memory", entry["bytes"])
                for entry in self._entries["memory", "harness"] if entry["bytes"] > self._limits.memory_bytes]

    def _cheap_work(self) -> Iterator[Violation]:
        """Returns the work of each node in each such burst that ran alone. It does not depend on the machine's speed."""
        for burst in self._bursts:
            if burst["name"] not in CHEAP_BURSTS or len(self._bursts_during(burst["since"], burst["until"])) > 1:
                continue
            samples = [entry for entry in self._entries["work", "harness"] if burst["since"] < entry["at"] < burst["until"]]
            for node, last in {entry["node"]: entry for entry in samples}.items():
                first = next(entry for entry in samples if entry["node"] == node)
                if last["applied"] > first["applied"] and last["rows"] > first["rows"]:
                    rows = (last["rows"] - first["rows"]) / (last["applied"] - first["applied"])
                    yield Violation(first["at"], last["at"], f"node {node} visited {rows:.0f} rows per log entry", "work", rows)

    def _bursts_during(self, start: int, end: int) -> list[str]:
        return [burst["name"] for burst in self._bursts if burst["at"] <= end and start <= burst["until"]]

    def _cause(self, violation: Violation) -> str:
        started = [burst for burst in self._bursts if burst["at"] <= violation.end]
        if during := self._bursts_during(violation.start, violation.end):
            return f"during {' and '.join(during[:2])}"
        return f"after {started[-1]['name']}" if started else "before any burst"

    def _row(self, name: str, violations: list[Violation], checked: int, success: str) -> Json:
        if not violations:
            return dict(outcome.row(name, True if checked else "unknown", success if checked else "nothing was checked", checked))
        worst: dict[tuple[str, str], Violation] = {}
        for violation in sorted(violations, key=lambda violation: -violation.size):
            worst.setdefault((self._cause(violation), violation.kind), violation)
        listed = [{"checker": name, "sentence": f"{cause}, {violation.sentence}", "at": violation.end, "ops": []}
                  for (cause, _), violation in sorted(worst.items(), key=lambda item: item[1].end)][:LISTED]
        return {**outcome.row(name, False, listed[0]["sentence"], checked), "violations": len(violations), "listed": listed}

    def _bursts_row(self) -> Json:
        """A neighbour that sent nothing proves nothing."""
        sent = sum(sum(burst["sent"].values()) for burst in self._bursts)
        answered = sum(sum(burst["replies"].values()) for burst in self._bursts)
        detail = f"{len(self._bursts)} bursts sent {sent} requests and read {answered} replies"
        return dict(outcome.row("bursts", "unknown" if not sent + answered else True, detail, len(self._bursts)))


def _wait(start: int, end: int, who: str, what: str) -> Violation:
    return Violation(start, end, f"the {who} bystander's {what} took {(end - start) / SECOND:.2f} s", who, end - start)
