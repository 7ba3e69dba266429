"""Compares replies and watch responses with the timelines. Observations outside every timeline are not counted."""

import itertools
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from harness.differences import Comparison
from harness.etcd.mvcc import model
from harness.etcd.mvcc.timeline import Event, Timeline
from harness.etcd.tally import Tally
from harness.thread_driver import Json


class Call(NamedTuple):
    at_us: int
    kind: str
    request: Json
    revision: int
    result: Any
    writes: bool

    @property
    def input_revision(self) -> int:
        return self.revision - 1 if self.writes else self.revision


class Page(NamedTuple):
    """A watch response, which claims to have all events after `after` and up to `through`."""

    at_us: int
    request: Json
    after: int
    through: int
    events: list[Event]


@dataclass
class Observations:
    timelines: list[Timeline] = field(default_factory=list)
    calls: list[Call] = field(default_factory=list)
    unacknowledged: list[tuple[str, Json]] = field(default_factory=list)  # the kind and the request of writes
    revoked: dict[int, int] = field(default_factory=dict)  # the revision, by lease
    pages: list[Page] = field(default_factory=list)


def check(seen: Observations) -> list[Json]:
    calls = Tally("etcd-model", "replies and changes matched the model")
    pages = Tally("etcd-events", "watch responses had exactly the selected events")
    acknowledged = {call.revision for call in seen.calls if call.writes}
    for timeline in seen.timelines:
        for call in seen.calls:
            if timeline.covers(call.input_revision, call.revision):
                calls.add(
                    call.at_us, _call_violation(call, timeline) or _lease_violation(call.revision, timeline, seen)
                )
        for revision in timeline.revisions[1:]:
            if revision not in acknowledged:
                calls.add(timeline.seen_us[revision], _origin_violation(revision, timeline, seen))
        for page in seen.pages:
            if timeline.covers(min(page.after, page.through), max(page.after, page.through)):
                pages.add(page.at_us, _page_violation(page, timeline))
    return [calls.row(), pages.row()]


def _call_violation(call: Call, timeline: Timeline) -> str | None:
    result, state = model.execute(call.kind, call.request, timeline.state(call.input_revision), call.revision)
    watched = timeline.state(call.revision)
    subject = f"a {call.kind} at revision {call.revision}"
    if result != call.result:
        return f"{subject}: {Comparison().describe('reply', result, call.result)}. Request: {call.request}"
    for key in sorted(state | watched):
        if state.get(key) != watched.get(key):
            difference = Comparison().describe("record", state.get(key), watched.get(key))
            return f"after {subject}, a watch showed another state of {key!r}: {difference}. Request: {call.request}"
    return None


def _lease_violation(revision: int, timeline: Timeline, seen: Observations) -> str | None:
    for record in timeline.state(revision).values():
        if record.lease in seen.revoked and seen.revoked[record.lease] <= revision:
            return f"{record} existed at revision {revision}, but its lease was revoked at {seen.revoked[record.lease]}"
    return None


def _origin_violation(revision: int, timeline: Timeline, seen: Observations) -> str | None:
    """A change without a reply must be the end of leases, or the whole effect of an unacknowledged write."""
    old, new = timeline.state(revision - 1), timeline.state(revision)
    ended = {record.lease for key, record in old.items() if record.lease and key not in new}
    if ended and new == {key: record for key, record in old.items() if record.lease not in ended}:
        return None
    if any(model.execute(kind, request, old, revision)[1] == new for kind, request in seen.unacknowledged):
        return None
    return f"no write and no lease explains the changes of revision {revision}: {list(timeline.events(revision - 1, revision))}"


def _page_violation(page: Page, timeline: Timeline) -> str | None:
    subject = f"a watch response for the revisions {page.after + 1} to {page.through}"
    if any(one.revision > following.revision for one, following in itertools.pairwise(page.events)):
        return f"{subject} had its events out of order. Request: {page.request}"
    expected = [
        event
        for event in timeline.events(page.after, page.through)
        if model.selects(page.request, event.record.key) and f"NO{event.type}" not in page.request.get("filters", ())
    ]
    received = sorted(page.events, key=lambda event: (event.revision, event.record.key))
    for got, wanted in itertools.zip_longest(received, expected):
        # A compaction can remove the previous record, so streams.py checks its absence.
        if not wanted or got not in (wanted, Event(wanted.type, wanted.record)):
            return f"{subject}: {Comparison().describe('event', wanted, got)}. Request: {page.request}"
    return None
