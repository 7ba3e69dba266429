"""The dangerous situations that the server and the client library count, and the file in which they count them."""

import json
import struct
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

VARIABLE = "QUORATE_SITUATIONS"
SLOT = struct.Struct("=56sQ")  # a name and its count, as in base/situation_file.cc
PROCESSES = "processes"  # the slot in which each counting process announces itself
COUNTERS = "situations.counters"  # in a cluster's directory, which no disk fault touches
SAVED = "situations.json"  # in a test's directory

# Each verdict names those of these that its test left out.
MAIN = {
    "leader-change",
    "leader-cut-off",
    "second-vote-refused",
    "commit-across-terms",
    "tail-replaced",
    "log-replayed",
    "log-corrupt",
    "snapshot-installed",
    "install-interrupted",
    "voters-changed",
    "read-at-deposed-leader",
    "write-repeated-after-restart",
}

# The first tests of a search must reach each situation of this area under faults.
SHARED_WORK = "Shared work"

AREAS = {
    "Elections": {
        "leader-change": "a leader change",
        "leader-inherits-tail": "a new leader with entries that it does not know to be committed",
        "second-vote-refused": "two candidates in one term",
        "outdated-candidate": "a candidate with an outdated log",
        "longer-log-outdated": "a candidate whose log is longer but ends in an older term",
        "vote-withheld": "a candidate during a voter's promise to its leader",
        "vote-remembered": "a vote request in a term in which the node voted before a restart",
        "late-vote": "a vote for an earlier campaign",
        "leader-cut-off": "a leader without a majority",
        "leader-disk-stalled": "a leader that steps down for its stalled disk",
        "deposed-leader-heard": "a message from a deposed leader",
        "leader-transfer": "a leader transfer",
        "transfer-abandoned": "an abandoned leader transfer",
    },
    "Replication": {
        "commit-across-terms": "a commit across terms",
        "old-term-on-majority": "an entry of an earlier term that a majority holds but that must not commit yet",
        "commit-without-leader": "a commit before the leader's own fsync",
        "follower-restarted": "a follower that restarts within a term",
        "late-rejection": "a rejected append that a later acknowledgement has overtaken",
        "entries-from-disk": "a follower that catches up from the leader's disk",
        "tail-replaced": "a replaced log tail",
        "unsynced-tail-replaced": "a log tail that is replaced during its fsync",
        "sync-outlives-term": "an fsync that completes in a later term",
        "verified-prefix-reset": "a new term at a follower with uncommitted entries",
        "append-conflicts": "an append whose predecessor has another term at the follower",
        "append-repeated": "an append of entries that the follower already holds",
        "commit-over-unverified-tail": "a commit index that covers a follower's unverified entries",
        "append-to-full-disk": "an append to a full disk",
        "write-superseded": "a waiting write whose entry another leader replaced",
        "write-outlives-leader": "a waiting write that commits after its leader stepped down",
    },
    "Log and recovery": {
        "log-replayed": "a restart that replays the log",
        "restart-from-flush": "a restart from a flushed database",
        "restart-from-compacted-log": "a restart with a compacted log",
        "database-corrupt": "a restart with a corrupt database",
        "torn-write": "a torn write with valid records after it",
        "log-corrupt": "a corrupt log",
        "dead-segments": "a crash that leaves obsolete log segments",
        "replaced-tail-recovered": "a restart with a replaced tail in the log",
        "segment-reused": "a reused log segment",
        "permissions-pending": "a restart with unapplied changes of permissions",
    },
    "Database": {
        "flush": "a flushed memtable",
        "read-from-table": "a read of a record that only a table holds",
        "cached-record-deleted": "a flush that must remove a key from the record cache",
        "separate-value-read": "a read of a separate value",
        "values-swept": "a sweep of separate values",
        "past-version-read": "a read of a replaced version",
        "history-trimmed": "a removal of old versions",
        "corruption-transient": "a read error that does not recur",
        "apply-stopped": "an entry that a corrupt database cannot apply",
        "repair-from-log": "a corrupt database that is replaced from the node's own log",
        "repair-from-snapshot": "a corrupt database that is kept until a snapshot replaces it",
    },
    "Raft snapshots": {
        "snapshot-installed": "a snapshot installation",
        "snapshot-keeps-log": "a snapshot whose position the log already holds",
        "snapshot-changes-members": "a membership change that a member learns from a snapshot",
        "snapshot-outdated": "an offer of a snapshot that is behind the commit index",
        "snapshot-repairs": "a snapshot that replaces a corrupt database",
        "install-interrupted": "an interrupted snapshot installation",
        "transfer-interrupted": "a restart during a snapshot transfer",
        "snapshot-files-reused": "a snapshot transfer that reuses local data",
        "snapshot-covers-write": "a snapshot that hides the outcome of a waiting write",
    },
    "Membership": {
        "voters-changed": "a change of the voters",
        "change-overlaps": "a membership change during another one, or before a leader's first commit",
        "lagging-promotion": "a promotion of a learner that lags",
        "change-without-majority": "a membership change that would leave no working majority",
        "leader-removed": "a leader that no longer votes",
        "joint-election": "an election in a joint configuration",
        "non-voter-campaigns": "a campaign of a member that does not vote",
        "even-voters-cut-off": "a leader without a majority of an even number of voters",
        "bootstrap-interrupted": "a leader change during bootstrap",
        "old-version-raised": "a leader change in a cluster below the minimum feature version",
        "configuration-replaced": "a membership entry that another leader replaced",
        "foreign-directory": "a reply from a data directory that is not the member's",
    },
    "Reads": {
        "read-before-first-commit": "a strong read before the leader's first commit",
        "read-during-round": "a strong read that must not use the round in flight",
        "pair-is-no-quorum": "a read from a member that forms no quorum with the leader",
        "read-at-deposed-leader": "a strong read at a deposed leader",
        "round-without-anchor": "a confirmed round that must yield no anchor",
        "read-request-repeated": "a follower's repeated ReadIndex request",
        "late-read-answer": "a ReadIndex reply for reads that have ended",
        "read-by-poll": "a read that a poll confirms",
        "poll-across-terms": "an answer to a poll from another term",
        "poll-after-restart": "a poll that a restarted member must not answer",
        "foreign-anchor": "an anchor for an earlier process or clock",
        "read-waits-for-apply": "a confirmed read whose index is committed but not applied",
        "read-too-stale": "a bounded read at a stale node",
        "token-ahead": "a session read at a node that is behind its token",
        "read-after-restart": "a read at a restarted node that has not caught up",
        "read-aged-on-disk": "a bounded read that exceeds its bound while it waits for the disk",
        "clock-went-back": "a clock that goes backwards",
    },
    "Leader leases": {
        "leader-lease-read": "a read under a leader lease",
        "leader-lease-expired": "a read after a leader lease has expired",
        "leader-lease-given-up": "a leader transfer under a leader lease",
        "leader-lease-at-change": "a membership change under a leader lease",
    },
    "Sessions and expiry": {
        "write-repeated": "a repeated session write",
        "write-repeated-after-restart": "a repeated session write after a restart or snapshot",
        "write-overtaken": "a session write that arrives after its successor",
        "write-after-acknowledgement": "a late copy of a session write whose reply was dropped",
        "write-in-ended-session": "a write in a session that has ended",
        "session-expired": "an expired session",
        "write-keeps-session": "an update of a key that stays attached to its session",
        "record-digest-differs": "a commit that meets a touch or a write of a key whose TTL it used",
        "idempotent-write-repeated": "a repeated write with an idempotency key",
        "idempotency-key-left-unused": "a commit of Transact that fails, and leaves its idempotency key unused",
        "write-deferred": "a write that exceeds its allowance and is deferred",
        "write-follows-rejection": "a write that is rejected because an earlier one of its client was",
        "key-expired": "an expired key",
        "deadline-outdated": "a due deadline of a key that was rewritten since",
        "lease-expired": "an expired lease",
        "renewal-held-at-handover": "a leader transfer or a shutdown while lease renewals wait to share an append",
        "expiry-deferred": "an expiry that waits for a repair, because it would read damaged data",
        "cluster-clock-inherited": "a new leader that continues the cluster clock",
        "cluster-clock-gap": "a pause or clock jump that the cluster clock must skip",
    },
    SHARED_WORK: {
        "reads-share-confirmation": "strong reads that share a confirmation",
        "read-during-confirmation": "a strong read that must not use its node's confirmation in flight",
        "port-reads-share-confirmation": "strong reads of the HTTP or etcd port that share a confirmation",
        "port-read-during-confirmation": "a strong read of such a port while another one waits for its confirmation",
        "port-confirmation-overdue": "a strong read of such a port that stops waiting for its confirmation",
        "writes-share-proposal": "writes that enter the log together",
        "renewal-awaits-batch": "a lease renewal that waits to share an append",
        "appends-share-fsync": "appends that share an fsync",
        "entries-share-apply": "entries that are applied together",
        "streams-share-page": "event streams that share a request for changes",
        "etcd-watches-share-feed": "etcd watches that share a feed",
        "etcd-watch-during-state-read": "an etcd watch that must not use the read of the state in flight",
    },
    "Watches": {
        "watch-behind": "a watch that is behind the changes in memory",
        "watch-from-history": "a watch that continues from the history",
        "watch-below-floor": "a watch below the history's floor",
        "changes-restored": "a restart that restores recent changes for watches",
    },
    "Global prefixes": {
        "local-read-old-anchor": "a strong-local read with an anchor that is too old",
        "local-read-under-notice": "a strong-local read of a key with an open notice",
        "local-read-withdrawn": "a strong-local read whose records need a strong read",
        "notice-outlives-term": "a leader change with open notices",
        "notice-restored": "a restart or snapshot with an open notice",
    },
    "The etcd port": {
        "etcd-reader-stalled": "an etcd watch whose client does not read",
        "etcd-watch-overtaken": "an etcd watch that falls behind its feed",
        "etcd-watch-catches-up": "an etcd watch that fetches past changes",
        "etcd-watch-compacted": "an etcd watch of a compacted revision",
        "etcd-lock-contended": "a contended etcd lock",
        "etcd-waiter-lost-key": "a waiter for an etcd lock whose lease has ended",
        "etcd-read-after-report": "a serializable read that must reach a revision which its node has reported",
    },
    "Client calls": {
        "client-write-resent": "a session write that is resent after a lost connection",
        "client-write-held": "a write that waits for an earlier one of its client",
        "client-write-parked": "a write that waits for an earlier one of the same key, while others pass",
        "client-write-unknown": "a write that must not be resent after a lost connection",
        "client-silent-node-left": "a call that leaves a silent node",
        "client-read-raced": "a slow read that also asks another node",
        "client-race-won": "a read that a node answers although it was asked later",
        "client-sla-fallback": "a read that falls back to a weaker level of its SLA",
        "client-retry-failed": "a failed retry of an unanswered write",
        "client-sent-write-cancelled": "a cancelled write that was already sent",
        "client-closed-during-write": "a client that closes during a write",
        "client-ordered-write-unknown": "an ordered session's write with an unknown outcome",
        "client-read-overtaken": "a read that a concurrent call of its client overtakes",
        "client-read-behind": "a read without session guarantees that is behind its client",
        "client-restore-found": "a client that finds its cluster restored from a backup",
        "client-update-conflict": "an Update that starts again after a conflict",
        "client-update-resent": "an Update that resends its write",
        "client-transact-conflict": "a Transact that starts again",
        "client-commit-resent": "a Transact that resends its commit",
    },
    "Client locks and leases": {
        "client-session-given-up": "a session that its client could not renew in time",
        "client-opening-cancelled": "a first attempt at a lock with an unknown outcome",
        "client-release-repeated": "a release that is repeated in the background",
        "client-waiter-rejoins": "a lock's waiter that replaces its session",
        "client-acquisition-unknown": "a waiter's attempt at a lock with an unknown outcome",
        "client-shared-write-repeated": "a lock's write in a shared session that is repeated to learn its outcome",
        "client-lock-deleted": "a holder that sees its lock's key deleted",
        "client-lock-overwritten": "a holder that sees its lock's key overwritten",
        "client-observer-rereads": "a holder or observer whose read fails",
        "client-lease-given-up": "a lease that its keeper could not renew in time",
        "client-lease-ended": "a keeper that finds its lease ended",
    },
    "Client scans and watches": {
        "client-page-repeated": "a repeated request for a scan's page",
        "client-scan-resumed": "a scan that resumes because the rest of its range is unchanged",
        "client-scan-restarted": "a ScanAll that starts again",
        "client-past-scan-resumed": "a scan that resumes through history",
        "client-scan-state-lost": "a scan that cannot resume in the state of its first page",
        "client-watch-part": "a write that a watch receives in parts",
        "client-watch-split-change": "a change that arrives apart from its previous value",
        "client-watch-stale-node": "a watch that leaves a stale node",
        "client-watch-lagging-node": "a watch that leaves a node which reads have found to lag",
        "client-watch-silent-node": "a watch that leaves a silent node",
        "client-watch-trouble": "a watch without any fresh node",
        "client-mirror-reloaded": "a mirror that reloads after missing changes",
        "client-mirror-probed": "a WaitFor that advances a mirror without a change",
    },
}


@dataclass(frozen=True)
class Situation:
    name: str
    area: str
    text: str  # a noun phrase
    main: bool


CATALOGUE = {
    name: Situation(name, area, text, name in MAIN) for area, texts in AREAS.items() for name, text in texts.items()
}


def missing(counts: Mapping[str, int], main_only: bool = False) -> list[Situation]:
    return [one for one in CATALOGUE.values() if not counts.get(one.name) and (one.main or not main_only)]


def total(tests: Iterable[Mapping[str, int] | None]) -> dict[str, int]:
    sums = Counter(dict.fromkeys(CATALOGUE, 0))
    for counts in tests:
        sums.update(counts or {})
    return dict(sums)


def create_counters(directory: Path) -> dict[str, str]:
    """Returns the variables that make a process count in this directory."""
    (directory / COUNTERS).write_bytes(
        b"".join(SLOT.pack(name.encode(), 0) for name in sorted([PROCESSES, *CATALOGUE]))
    )
    return {VARIABLE: str(directory / COUNTERS)}


def read_counters(directory: Path) -> dict[str, int] | None:
    """Returns None if no process has counted there."""
    if not (directory / COUNTERS).exists():
        return None
    counts = {
        name.rstrip(b"\0").decode(): count for name, count in SLOT.iter_unpack((directory / COUNTERS).read_bytes())
    }
    return {name: counts[name] for name in CATALOGUE} if counts[PROCESSES] else None


def of_cluster(cluster: Any) -> dict[str, int] | None:
    """Returns the counts of all nodes so far."""
    return read_counters(cluster.directory)


def collect(cluster: Any, test_directory: Path) -> None:
    """Makes the nodes and the harness's clients count from their next start, and saves the counts when the cluster stops."""

    def save() -> None:
        if counts := of_cluster(cluster):
            (test_directory / SAVED).write_text(json.dumps(counts) + "\n", encoding="utf-8")

    variables = create_counters(cluster.directory)
    for node in cluster.all_nodes:
        node.environment |= variables
    cluster.environment = cluster.environment | variables
    cluster.at_stop.insert(0, save)  # runs last, so that a full disk cannot prevent any cleanup


def load(test_directory: Path) -> dict[str, int] | None:
    """Returns None for a test without counters, such as one of another database."""
    try:
        return dict(json.loads((test_directory / SAVED).read_text(encoding="utf-8")))
    except (FileNotFoundError, ValueError):
        return None
