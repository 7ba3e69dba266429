"""The causes that may lead the report of each injected bug. `jepsen/run controls` fails on any other headline."""

from collections.abc import Collection

# These controls only make a rare path common. A test with one is judged like a test of the real server.
HARMLESS = ("small-allowances", "separate-values", "random-rejections")

EXPECTED = {
    "unconfirmed-read": ("stale-read", "certificates"),
    "last-contact": ("bounded", "certificates"),
    "ack-before-sync": ("lost-write", "log-diverged"),
    "no-dedupe": ("duplicate",),
    "ignored-idempotency-keys": ("wrong-sum",),
    "deferred-twice": ("duplicate",),
    "run-not-stopped": ("library-writes",),
    "steps-hold-nothing": ("library-writes",),
    "never-resent": ("library-writes",),
    "release-ignores-token": ("library-holds",),
    "waiter-key-stays": ("library-ends",),
    "waits-for-itself": ("library-ends",),
    "no-wait-after-notice": ("stale-read",),
    "ignored-notice": ("stale-read",),
    "local-at-any-age": ("stale-read",),
    "unannounced-ranges": ("stale-read",),
    "local-expiring-keys": ("stale-read",),
    "wrong-error-class": ("not-failed", "duplicate"),  # a client that believes the error sends the write again
    "session-expires-early": ("expired-early",),
    "keys-never-expire": ("expired-late",),
    "watch-gap": ("watch-gap",),
    "watch-twice": ("watch-repeat",),
    "snapshot-skips-changes": ("etcd-quiet-events",),
    "ignored-summary": ("etcd-quiet-ends",),
    "no-last-position": ("etcd-quiet-stops",),
    "unchanged-misses-inserts": ("phantom",),
    "used-ttl-ignored": ("library-writes",),
    "blind-put-under-prefix": ("answers", "states"),
    "lease-ends-early": ("leases",),
    "ready-without-quorum": ("ready-but-failing",),
    "unwatched-threads": ("ready-but-failing", "availability"),
    "stalled-leader-stays": ("failover", "ready-but-failing"),  # the followers stay ready
    "never-gives-way": ("failover",),
    "endless-transfer": ("failover", "ready-but-failing"),
    "snapshot-offered-once": ("no-read", "no-write"),
    "joined-confirmation": ("stale-read",),
    "port-never-races": ("slow-reads",),
    "no-races": ("slow-reads",),
    "expired-view": ("answers", "states", "replicas", "verify"),
    "early-sweep": ("nodes", "corruption", "verify"),
    "no-directory-sync": ("nodes", "corruption", "lost-write", "log-diverged"),
    "snapshot-keeps-old-members": ("nodes",),
    "trusted-hello": ("nodes", "lost-write", "log-diverged", "wrong-value", "stale-read"),
    "resend-on-silence": ("copies",),
    "no-carry-over": ("entries",),
    "dropped-reply": ("answered", "served"),
    "lost-wake-up": ("served", "answered"),  # an executed write may wait for the memory of its result
    "ignored-token": ("read-your-writes", "monotonic-reads", "session"),
    "shared-read-floor": ("eventual-service",),
    "reads-before-replay": ("eventual",),
    "partial-transaction": ("bank",),
    "partial-range-delete": ("library-writes",),
    "disk-stays-full": ("no-write",),
    "follower-stops-applying": ("no-read", "no-write"),
    "expiry-stops": ("no-expiry", "no-handover"),
    "watcher-stays": ("liveness",),
    "stream-restarts": ("watch-repeat",),
    "stream-stalls": ("liveness",),
    "lock-barging": ("fairness",),
    "lock-unguarded": ("fencing",),
    "leader-ignores-loss": ("fencing",),
    "leader-usurps": ("election",),
    "leader-stays": ("handover",),
    "observer-goes-back": ("observers",),
    "etcd-stale-read": ("stale-read",),
    "etcd-unguarded-txn": ("phantom", "lost update", "G-single", "G2"),
    "etcd-early-progress": ("watch-gap",),
    "etcd-lost-keep-alive": ("leases",),
    "etcd-split-lease": ("leases",),
    "lock-unfenced": ("lock",),
    "slow-clock": ("bounded", "certificates"),
}


def outcome(control: str, found: Collection[str]) -> tuple[bool, str] | None:
    """Whether the causes that were found show the injected bug, and that in words. None without a bug."""
    if not control or control in HARMLESS:
        return None
    if not found:
        return False, f"Not found: the injected bug {control}"
    if any(cause in found for cause in EXPECTED.get(control, ())):
        return True, f"Found: the injected bug {control}"
    return False, f"The injected bug {control} may not be the cause"
