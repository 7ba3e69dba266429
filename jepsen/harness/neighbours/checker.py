"""Checks the journal: in a healthy cluster, the bystanders lose nothing and are served promptly, and memory stays in budget."""

import collections
import itertools
import math
import statistics
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from harness import outcome
from harness.neighbours.health import Health, SECOND
from harness.neighbours.settings import CONCURRENT_PUTS, MIB, NATIVE_KINDS

Json = dict[str, Any]
BYSTANDERS = ("native", "etcd")
LISTED = 20  # violations of each row
# Once these bursts are prepared, they send only requests that need a few rows each.
CHEAP_BURSTS = {f"native-{kind}" for kind in NATIVE_KINDS}
CHEAP_ROWS = 1000  # per log entry, on average
# Between members. The etcd bystander may use a follower, which forwards its calls.
ROUND_TRIPS = {"native": 1, "etcd": 2}
TWO_STEP_CALLS = {"connect", "lock", "Lock"}
MAX_THROUGHPUT_LOSS = 2 / 3
THROUGHPUT_PERIOD = 3 * SECOND  # the shortest one measured, so that one call within its limit cannot fail the check


@dataclass(frozen=True)
class Limits:
    """Times are in microseconds."""

    ttl: int
    call: int | None  # None: latency and throughput are not checked
    memory_bytes: int
    round_trip: int = 0

    def of_call(self, call: Json) -> float:
        round_trips = ROUND_TRIPS[call["who"]] * (2 if call["call"] in TWO_STEP_CALLS else 1)
        return float((self.call or math.inf) + round_trips * self.round_trip + call.get("bytes", 0) / MIB * SECOND)


class Violation(NamedTuple):
    start: int
    end: int
    sentence: str
    kind: str  # Only the worst violation of one kind is listed for each burst.
    size: float = 0


def bursts_of(journal: list[Json]) -> list[Json]:
    """Joins the entries of each burst. One that was still running lasts until the end of the journal."""
    end = max((entry["at"] for entry in journal), default=0)
    bursts: dict[int, Json] = {
        entry["number"]: {"since": end, "until": end, "detail": "", "sent": {}, "replies": {}, **entry}
        for entry in journal
        if entry["f"] == "burst"
    }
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
        losses = [
            violation
            for who in BYSTANDERS
            for find in (self._lost_holds, self._lost_writes, self._lost_events)
            for violation in find(who)
        ]
        peak = max((entry["bytes"] for entry in self._all("memory", ("harness",))), default=0)
        rows = [
            self._row("losses", losses, self._checked_holdings(), "the bystanders lost nothing"),
            self._row("calls", self._failures(calls), len(calls), "no call failed while the cluster was healthy"),
            self._row(
                "memory",
                self._excesses(),
                len(self._entries["memory", "harness"]),
                f"resident memory peaked at {peak // MIB} of {self._limits.memory_bytes // MIB} MiB",
            ),
        ]
        if self._limits.call:
            rows += [self._latency_row(calls), *self._throughput_rows(calls)]
        if work := list(self._cheap_work()):
            rows.append(
                self._row(
                    "work",
                    [one for one in work if one.size > CHEAP_ROWS],
                    len(work),
                    f"cheap requests visited at most {max(one.size for one in work):.0f} rows per log entry",
                )
            )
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
            what, at, ttl = entry["what"], entry["at"], entry.get("ttl", self._limits.ttl)
            if entry["held"]:
                last_held[what] = at
            elif (since := last_held.pop(what, None)) is not None and self._health.covers(since - ttl, at):
                yield Violation(since, at, f"the {who} bystander lost its {what}", f"{who} {what}")

    def _lost_writes(self, who: str) -> Iterator[Violation]:
        """No fault excuses these."""
        for listing in self._entries["listing", who]:
            present = set(listing["numbers"])
            for write in self._entries["write", who]:
                if write["at"] < listing["invoked"] and write["number"] not in present:
                    yield Violation(
                        write["invoked"],
                        write["at"],
                        f"the {who} bystander's acknowledged write {write['number']} was lost",
                        f"{who} write",
                    )

    def _lost_events(self, who: str) -> Iterator[Violation]:
        """A fault excuses a gap only if the watch ended, and had to start again."""
        events = self._entries["event", who]
        seen = {event["number"] for event in events}
        for write in self._entries["write", who]:
            if write["number"] in seen:
                continue
            restart = next(
                (entry["at"] for entry in self._entries["watch", who] if entry["at"] > write["invoked"]), math.inf
            )
            skipped = any(event["number"] > write["number"] and event["at"] < restart for event in events)
            if skipped or restart == math.inf or self._health.covers(write["invoked"], restart):
                yield Violation(
                    write["invoked"],
                    write["at"],
                    f"the {who} bystander's watch missed write {write['number']}",
                    f"{who} event",
                )

    @staticmethod
    def _failures(calls: list[Json]) -> list[Violation]:
        return [
            Violation(
                call["invoked"],
                call["at"],
                f"the {call['who']} bystander's {call['call']} failed with {call['error']}",
                call["who"],
            )
            for call in calls
            if call["error"]
        ]

    def _latency_row(self, calls: list[Json]) -> Json:
        waits = [
            *(call for call in calls if not call["error"]),
            *(wait for who in BYSTANDERS for wait in self._event_waits(who)),
        ]
        small, large = (
            max((_wait(one).size for one in waits if ("bytes" in one) == is_large), default=0) / 1000
            for is_large in (False, True)
        )
        return self._row(
            "latency",
            [_wait(one) for one in waits if _wait(one).size > self._limits.of_call(one)],
            len(waits),
            f"the slowest small call or event took {small:.0f} ms, and the slowest list {large:.0f} ms",
        )

    def _event_waits(self, who: str) -> Iterator[Json]:
        writes = {write["number"]: write for write in self._entries["write", who]}
        for event in self._entries["event", who]:
            if (write := writes.get(event["number"])) and self._health.covers(write["invoked"], event["at"]):
                yield {**event, "call": "watch event", "invoked": write["at"]}

    def _throughput_rows(self, calls: list[Json]) -> list[Json]:
        """There is no row if faults or the end of the run left nothing to compare."""
        if not (periods := list(self._burst_periods())):
            return []
        first_burst = self._bursts[0]["at"]
        losses = []
        for who in BYSTANDERS:
            puts = [
                call for call in calls if call["who"] == who and call["call"] == CONCURRENT_PUTS and not call["error"]
            ]
            if not (usual := _typical_rate([put for put in puts if put["at"] < first_burst])):
                return [self._row("throughput", [], 0, "")] if self._health.covers(0, first_burst) else []
            for start, end in periods:
                rate = sum(put["count"] for put in puts if start < put["at"] <= end) * SECOND / (end - start)
                sentence = f"the {who} bystander's throughput fell from {usual:.0f} to {rate:.0f} puts a second"
                losses.append(Violation(start, end, sentence, who, 1 - rate / usual))
        return [
            self._row(
                "throughput",
                [loss for loss in losses if loss.size > MAX_THROUGHPUT_LOSS],
                len(losses),
                f"the bystanders kept at least {1 - max(loss.size for loss in losses):.0%} of their throughput",
            )
        ]

    def _burst_periods(self) -> Iterator[tuple[int, int]]:
        stop = min((entry["at"] for entry in self._entries["stop", "harness"]), default=math.inf)
        for burst in self._bursts:
            start, end = burst["at"], min(max(burst["until"], burst["at"] + THROUGHPUT_PERIOD), stop)
            if end - start >= THROUGHPUT_PERIOD and self._health.covers(start, end):
                yield start, end

    def _excesses(self) -> list[Violation]:
        """No fault excuses these."""
        return [
            Violation(
                entry["at"],
                entry["at"],
                f"node {entry['node']} grew to {entry['bytes'] // MIB} MiB, above its budget "
                f"of {self._limits.memory_bytes // MIB} MiB",
                "memory",
                entry["bytes"],
            )
            for entry in self._entries["memory", "harness"]
            if entry["bytes"] > self._limits.memory_bytes
        ]

    def _cheap_work(self) -> Iterator[Violation]:
        """Returns the work of each node in each such burst that ran alone. It does not depend on the machine's speed."""
        for burst in self._bursts:
            if burst["name"] not in CHEAP_BURSTS or len(self._bursts_during(burst["since"], burst["until"])) > 1:
                continue
            samples = [
                entry for entry in self._entries["work", "harness"] if burst["since"] < entry["at"] < burst["until"]
            ]
            for node, last in {entry["node"]: entry for entry in samples}.items():
                first = next(entry for entry in samples if entry["node"] == node)
                if last["applied"] > first["applied"] and last["rows"] > first["rows"]:
                    rows = (last["rows"] - first["rows"]) / self._entries_between(first, last)
                    yield Violation(
                        first["at"], last["at"], f"node {node} visited {rows:.0f} rows per log entry", "work", rows
                    )

    def _entries_between(self, first: Json, last: Json) -> float:
        """Omits the bystanders' concurrent writes, which would dilute the average. A lagging node has not applied them all."""
        applied = last["applied"] - first["applied"]
        concurrent = sum(
            call.get("count", 0)
            for call in self._all("call")
            if not call["error"] and first["at"] < call["invoked"] and call["at"] < last["at"]
        )
        return float(max(applied - concurrent, applied / 10))

    def _bursts_during(self, start: int, end: int) -> list[str]:
        return [burst["name"] for burst in self._bursts if burst["at"] <= end and start <= burst["until"]]

    def _cause(self, violation: Violation) -> str:
        started = [burst for burst in self._bursts if burst["at"] <= violation.end]
        if during := self._bursts_during(violation.start, violation.end):
            return f"during {' and '.join(during[:2])}"
        return f"after {started[-1]['name']}" if started else "before any burst"

    def _row(self, name: str, violations: list[Violation], checked: int, success: str) -> Json:
        if not violations:
            return dict(
                outcome.row(
                    name, True if checked else "unknown", success if checked else "nothing was checked", checked
                )
            )
        worst: dict[tuple[str, str], Violation] = {}
        for violation in sorted(violations, key=lambda violation: -violation.size):
            worst.setdefault((self._cause(violation), violation.kind), violation)
        listed = [
            {"checker": name, "sentence": f"{cause}, {violation.sentence}", "at": violation.end, "ops": []}
            for (cause, _), violation in sorted(worst.items(), key=lambda item: item[1].end)
        ][:LISTED]
        return {
            **outcome.row(name, False, listed[0]["sentence"], checked),
            "violations": len(violations),
            "listed": listed,
        }

    def _bursts_row(self) -> Json:
        """A neighbour that sent nothing proves nothing."""
        sent = sum(sum(burst["sent"].values()) for burst in self._bursts)
        answered = sum(sum(burst["replies"].values()) for burst in self._bursts)
        detail = f"{len(self._bursts)} bursts sent {sent} requests and read {answered} replies"
        return dict(outcome.row("bursts", "unknown" if not sent + answered else True, detail, len(self._bursts)))


def _typical_rate(puts: list[Json]) -> float:
    """Returns puts per second, or 0 if unknown. It is a median, so that a slow start does not lower the requirement."""
    rates = [put["count"] * SECOND / (put["at"] - previous["at"]) for previous, put in itertools.pairwise(puts)]
    return statistics.median(rates) if rates else 0


def _wait(call: Json) -> Violation:
    start, end, who, what = call["invoked"], call["at"], call["who"], call["call"]
    return Violation(start, end, f"the {who} bystander's {what} took {(end - start) / SECOND:.2f} s", who, end - start)
