"""The causes that may lead the report of each injected bug. `jepsen/run controls` fails on any other headline."""

# These controls only make a rare path common. A test with one is judged like a test of the real server.
HARMLESS = ("small-allowances", "separate-values")

EXPECTED = {
    "unconfirmed-read": ("stale-read", "certificates"),
    "last-contact": ("bounded", "certificates"),
    "ack-before-sync": ("lost-write", "log-diverged"),
    "no-dedupe": ("duplicate",),
    "ignored-idempotency-keys": ("wrong-sum",),
    "deferred-twice": ("duplicate",),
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
    "unchanged-misses-inserts": ("phantom",),
    "blind-put-under-prefix": ("answers", "states"),
    "lease-ends-early": ("leases",),
    "ready-without-quorum": ("ready-but-failing",),
    "unwatched-threads": ("ready-but-failing", "availability"),
    "expired-view": ("answers", "states", "replicas", "verify"),
    "early-sweep": ("nodes", "verify"),
    "no-directory-sync": ("nodes", "lost-write", "log-diverged"),
    "resend-on-silence": ("copies",),
    "no-carry-over": ("entries",),
    "dropped-reply": ("answered", "served"),
    "lost-wake-up": ("served", "answered"),  # an executed write may wait for the memory of its result
    "watcher-stays": ("liveness",),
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
