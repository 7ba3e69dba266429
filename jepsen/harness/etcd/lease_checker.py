"""Checks that a lease lasts for its TTL after each acknowledged renewal, and that its keys are deleted together."""

import math
from collections.abc import Iterator
from dataclasses import dataclass, field

from harness import outcome
from harness.thread_driver import Json

KEYS_PER_LEASE = 3
LISTED = 3  # violations


@dataclass
class Lease:
    """What the clients know about a lease. Times are in microseconds."""

    id: int
    ttl_us: int
    renewed: list[int]  # the invocations of the grant and of each acknowledged keep-alive
    attached: float = math.inf  # the revision at which its keys were written
    revoke_invoked: float = math.inf
    revoked: float = math.inf  # the revision of an acknowledged revoke
    ended: list[int] = field(default_factory=list)  # the times of replies that called it unknown, expired or revoked
    reads: list[tuple[int, int, int]] = field(default_factory=list)  # time of the reply, revision, number of keys
    deletes: list[tuple[int, int, int]] = field(default_factory=list)  # the same for each revision of a watch


def violations(lease: Lease) -> Iterator[str]:
    absent = [time for time, revision, keys in lease.reads if revision >= lease.attached and not keys]
    ended = min([*lease.ended, *absent, *(time for time, _, _ in lease.deletes)], default=math.inf)
    promised = max(lease.renewed) + lease.ttl_us
    if ended < min(promised, lease.revoke_invoked):
        yield f"lease {lease.id} had ended {(promised - ended) / 1000:.0f} ms before the TTL of its last renewal was over"
    elif ended < max(lease.renewed):
        yield f"lease {lease.id} was renewed after it had ended"
    for _, revision, keys in lease.reads:
        if 0 < keys < KEYS_PER_LEASE:
            yield f"lease {lease.id} had {keys} of its {KEYS_PER_LEASE} keys at revision {revision}"
        elif keys and revision >= min([lease.revoked, *(deleted for _, deleted, _ in lease.deletes)]):
            yield f"lease {lease.id} still had its keys at revision {revision}, after it had ended"
    for _, revision, keys in lease.deletes:
        if keys != KEYS_PER_LEASE:
            yield f"revision {revision} deleted {keys} of the {KEYS_PER_LEASE} keys of lease {lease.id}"


def check(leases: list[Lease]) -> Json:
    """Returns a row of results.json."""
    found = [text for lease in leases for text in violations(lease)]
    checked = sum(len(lease.ended) + len(lease.reads) + len(lease.deletes) for lease in leases)
    if found:
        return {**outcome.row("leases", False, "; ".join(found[:LISTED]), checked), "violations": len(found)}
    if not checked:
        return dict(outcome.row("leases", "unknown", "nothing was checked", 0))
    renewals, deletes = sum(len(lease.renewed) - 1 for lease in leases), sum(len(lease.deletes) for lease in leases)
    return dict(
        outcome.row(
            "leases",
            True,
            f"none of {len(leases)} leases with {renewals} renewals ended early, "
            f"and a watch saw {deletes} of them lose all keys at one revision",
            checked,
        )
    )
