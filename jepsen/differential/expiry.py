"""A lease that expires in both stores, each by its own clock."""

import time
from collections.abc import Callable

from differential.calls import UNUSED_KEY, revision_of
from differential.comparison import Difference, Inconclusive
from differential.generator import Generator
from differential.pair import Pair
from differential.stores import attempts

LEASE = 99
TTL = 2  # seconds, the shortest that both stores grant


def attach_keys(pair: Pair, keys: list[bytes]) -> None:
    """The last key leaves the lease again, and must survive it."""
    pair.call("LeaseGrant", {"ID": LEASE, "TTL": TTL})
    pair.call(
        "Txn",
        {"success": [{"request_put": {"key": key, "value": b"leased", "lease": LEASE}} for key in keys], "failure": []},
    )
    pair.call("Put", {"key": keys[-1]})


def expire_lease(pair: Pair, generator: Generator, meanwhile: Callable[[], None]) -> None:
    """Nothing else is written until the lease has expired, so its keys are deleted at the same point in both histories."""
    stores, revisions = pair.stores, pair.revisions
    keys = [*dict.fromkeys(generator.key() for _ in range(5)), b"detached"]
    earliest = time.monotonic() + TTL
    try:
        attach_keys(pair, keys)
    finally:
        if time.monotonic() >= earliest:
            raise Inconclusive("a lease may have expired before its keys were written")
    meanwhile()
    for _ in attempts("a lease has not expired"):
        ours, theirs = stores.lease_ids()
        if LEASE not in ours and time.monotonic() < earliest:
            raise Difference("a lease expired before its TTL")
        if LEASE not in ours | theirs and revision_of(stores.ask_etcd("Range", UNUSED_KEY)) > revisions.current:
            break
    changes = pair.unrecorded_changes()
    if len(changes) != 1:
        raise Difference("the keys of an expired lease are not deleted at one revision", quorate=changes)
    revisions.indexes += changes
    pair.counts["expired leases"] += 1
    pair.call("LeaseTimeToLive", {"ID": LEASE, "keys": True})
    pair.call("LeaseKeepAlive", {"ID": LEASE})
    pair.call("Put", {"key": keys[0], "lease": LEASE})
