"""The rules for writes of one key that a client submits without waiting for replies."""

import collections

from harness.library.ledger import Json, Ledger, Problems
from harness.library.writes import applied_at

# These errors only say that an attempt's outcome is unknown, and leave a resend possible.
UNANSWERED = ("DEADLINE", "CONNECTION_LOST", "INTERNAL")
# A node gets at least half of a call's time, and its clock may run fast.
MIN_SHARE_OF_TIMEOUT = 0.25


def of(writes: list[Json]) -> list[Json]:
    """Returns one entry for each pipeline, with its `writes` in the order of their submission."""
    by_key = collections.defaultdict(list)
    for write in writes:
        if "pipeline" in write:
            by_key[write["pipeline"]].append(write)
    return [
        {
            "call": f"The pipeline of {key}",
            "at": own[-1]["at"],
            "writes": sorted(own, key=lambda write: write["position"]),
        }
        for key, own in by_key.items()
    ]


def order(pipeline: Json, ledger: Ledger) -> Problems:
    """Only a write whose outcome stayed unknown may take effect after a later one."""
    latest = None
    for write in pipeline["writes"]:
        revisions = applied_at(write, ledger)
        if revisions and latest and revisions[0] < latest["index"]:
            yield (
                f"executed write {latest['position']} at revision {latest['index']}, after a later write "
                f"of its key at revision {revisions[0]}"
            )
        if write["result"] == "ok" and (not latest or write["index"] > latest["index"]):
            latest = write


def persistence(write: Json, _: Ledger) -> Problems:
    """`write` has a session or an idempotency key."""
    took_ms = (write["at"] - write["began"]) / 1000
    if write["result"] == "info" and write["error"] in UNANSWERED:
        if took_ms < write["timeout_ms"] * MIN_SHARE_OF_TIMEOUT:
            yield f"gave up with {write['error']} after {took_ms:.0f} of {write['timeout_ms']} ms, instead of resending"


def refill(put: Json, _: Ledger) -> Problems:
    if put["index"] < put["last_step"]:
        yield f"took effect at revision {put['index']}, before the last step of an earlier delete at {put['last_step']}"
