"""Judges the watches by the rules of docs/reference/semantics.md, "Recent changes" to "Watches of the etcd API"."""

import collections
from collections.abc import Iterable

import quantity
from harness.etcd import settings
from harness.etcd.quiet.changes import Changes
from harness.etcd.quiet.faults import SECOND, Faults
from harness.etcd.quiet.watches import Watch
from harness.etcd.tally import Tally
from harness.thread_driver import Json

QUIET = "quiet/"  # The keys under it are few, so a node's summary tells each from its neighbours.
RETENTION = round(quantity.seconds(settings.QUIET_RETENTION) * SECOND)
ABOVE_FLOOR = RETENTION // 2  # A younger position is in the history. The rest is a margin for the cluster clock.
BELOW_FLOOR = RETENTION + SECOND  # The floor rises in steps of a second.


def check(watches: Iterable[Watch], changes: Changes, faults: Faults) -> list[Json]:
    events = Tally("etcd-quiet-events", "watches received exactly their events")
    ends = Tally("etcd-quiet-ends", "watches continued, or were cancelled for a documented reason")
    stops = Tally("etcd-quiet-stops", "watches had a current position after a planned stop")
    for watch in watches:
        if (at := watch.cancelled or watch.created) is None:
            continue
        subject = f"a watch of {watch.keys.name:.40} from revision {watch.after + 1} at node {watch.node}"
        wrong = _wrong_events(watch, changes)
        events.add(at, wrong and f"{subject} {wrong}")
        wrong = _wrong_cancellation(watch, at, changes, faults) if watch.cancelled else None
        ends.add(at, wrong and f"{subject} {wrong}")
        if watch.disconnected and faults.is_planned_stop(watch.node, at, watch.disconnected):
            wrong = _old_position(watch, watch.disconnected, changes)
            stops.add(watch.disconnected, wrong and f"{subject} {wrong}")
    return [events.row(), ends.row(), stops.row()]


def _wrong_events(watch: Watch, changes: Changes) -> str | None:
    written = [change.event for change in changes.of(watch.keys)]
    expected = {event for event in written if watch.after < event.revision <= watch.position}
    if skipped := expected - set(watch.events):
        return f"skipped the change at revision {min(skipped).revision}, and reached revision {watch.position}"
    revisions = [watch.after + 1, *(event.revision for event in watch.events), max(watch.position, watch.after + 1)]
    if revisions != sorted(revisions) or len(set(watch.events)) < len(watch.events):
        return f"received events twice or out of order, at the revisions {revisions[1:-1]}"
    unknown = collections.Counter(event for event in written if not event.revision)
    if collections.Counter(event._replace(revision=0) for event in set(watch.events) - expected) - unknown:
        return f"received events that no write explains, among {sorted(set(watch.events) - expected)}"
    return None


def _wrong_cancellation(watch: Watch, at: int, changes: Changes, faults: Faults) -> str | None:
    since = changes.written_after(watch.position)
    if not watch.compact_revision:
        return None if faults.disturb(at, at) else f"was cancelled: {watch.cancel_reason}"
    cancelled = f"was cancelled at position {watch.position} with compact_revision {watch.compact_revision}"
    if watch.compact_revision <= watch.position + 1:
        return f"{cancelled}, which is not above its next revision"
    if at - since < ABOVE_FLOOR and not faults.distort_durations:
        return f"{cancelled}, although that position was within the retention"
    may_have_changed = any(
        change.invoked <= at and not 0 < change.event.revision <= watch.position for change in changes.of(watch.keys)
    )
    if may_have_changed or not watch.keys.name.startswith(QUIET) or faults.may_hide_the_past(watch.node, since, at):
        return None
    return f"{cancelled}, although its range was unchanged and a member had seen all changes since"


def _old_position(watch: Watch, at: int, changes: Changes) -> str | None:
    age = at - changes.overtaken_by(watch.position + 1)
    if age <= BELOW_FLOOR:
        return None
    return (
        f"got no last response at a planned stop. Its position {watch.position} was {age / SECOND:.1f} s old, "
        f"and the retention is {settings.QUIET_RETENTION}"
    )
