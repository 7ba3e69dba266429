"""The rules for locks, elections, sessions and lease keepers."""

import itertools
import math
from typing import Any

from harness.library.ledger import ELECTION, Json, Ledger, PROCLAIMED, Problems
from harness.library.writes import applied_at
from harness.neighbours.health import Health

EXCLUSIVE = ("AcquireLock", "Campaign")
SAFE_TTL_MS = 2000  # Stalls and slow disks alone can outlast a shorter TTL.


def acquisition(hold: Json, ledger: Ledger) -> Problems:
    version = ledger.version(hold["key"], hold["index"])
    if (version.revision, version.value) != (hold["index"], hold["value"]):
        yield f"returned revision {hold['index']}, at which it did not write {hold['key']}"
    elif hold["call"] in EXCLUSIVE and version.previous is not None:
        yield f"took {hold['key']} from another holder at revision {hold['index']}"


def loss(hold: Json, ledger: Ledger) -> Problems:
    """`held` precedes any release or interference, so only expiry can have ended the hold by then."""
    if ends := ledger.changes([hold["key"]], hold["index"], ledger.committed.before(hold.get("held", 0))):
        yield (
            f"still had lost() false at {hold['held'] / 1e6:.3f} s, after {hold['key']} had expired at revision "
            f"{ends[0].revision}"
        )
    if hold["notices"] > 1:
        yield f"called on_lost {hold['notices']} times for {hold['key']}"
    if hold.get("lost_after_release") is False:
        yield f"had lost() false after it released {hold['key']}"


def stop_token(hold: Json, _: Ledger) -> Problems:
    if not hold["stopped_by_on_lost"]:
        yield f"called on_lost for {hold['key']} before it stopped the token"
    if not hold["stopped_by_release"]:
        yield f"had not stopped the token when it released {hold['key']}"
    if hold.get("stopped_early"):
        yield f"stopped the token of {hold['key']} while lost() was false"


def sharing(hold: Json, ledger: Ledger) -> Problems:
    """Until its holder releases or breaks it, a lock ends only with its session, and thus with the key `member`."""
    ends = ledger.changes([hold["key"]], hold["index"], hold.get("kept_through", 0))
    if "member" in hold and ends and ledger.version(hold["member"], ends[0].revision).value is not None:
        yield f"lost {hold['key']} at revision {ends[0].revision}, although its shared session continued"


def lifetime(hold: Json, _: Ledger) -> Problems:
    """No fault ends a session long before its first TTL has passed, and neither may the release of a lock."""
    if hold["call"] == "OpenSession" and hold.get("lost", math.inf) - hold["began"] < hold["ttl_ms"] * 1000 / 2:
        yield f"lost the session of {hold['key']} within half of its TTL"


def attachment(update: Json, _: Ledger) -> Problems:
    """An update keeps a key's session."""
    if not update["attached"]:
        yield f"removed the session of {update['key']} at revision {update['index']}"


def renewal(health: Health | None, hold: Json, _: Ledger) -> Problems:
    if health and "lost" in hold and hold["ttl_ms"] >= SAFE_TTL_MS and health.covers(hold["began"], hold["lost"]):
        yield f"lost {hold['key']} in a healthy cluster"


def guard(write: Json, ledger: Ledger) -> Problems:
    key, token = write["guard"]
    for revision in applied_at(write, ledger):
        if ledger.version(key, revision).revision != token:
            yield f"took effect at revision {revision}, when its session no longer held {key}"
        elif write["after_loss"]:
            yield f"took effect at revision {revision}, although it began after on_lost or the release"


def observations(observer: Json, ledger: Ledger) -> Problems:
    """An observer may skip leaders."""
    start = ledger.committed.before(observer["began"])
    indexes = [start, *(change.revision for change in ledger.changes([ELECTION, PROCLAIMED], start, math.inf))]
    remaining = (leader for leader, _ in itertools.groupby(_leader(ledger, index) for index in indexes))
    for previous, leader in itertools.pairwise([[], *observer["leaders"]]):
        if leader == previous or leader not in remaining:
            yield f"reported the leader {leader} (token, value), which did not follow {previous or f'index {start}'}"
            return


def _leader(ledger: Ledger, index: int) -> list[Any]:
    lock, proclaimed = ledger.version(ELECTION, index), ledger.version(PROCLAIMED, index)
    if lock.value is None:
        return [0, ""]
    return [lock.revision, proclaimed.value if proclaimed.value and proclaimed.revision > lock.revision else lock.value]
