"""Groups violations by their cause, the most specific first, and gives each cause a headline."""

from typing import Any, Iterable

from report.history import History, as_sentence, as_text, count

Json = dict[str, Any]

# The key is a violation's `cause`, or else its checker. The headline of a checker must be true of everything that it finds.
# A cause comes before those that it can explain: a lost write also makes reads stale, and a stale read has a false certificate.
CAUSES = {
    "lost-write": "Acknowledged writes were lost",
    "not-failed": "Writes reported as failed took effect",
    "duplicate": "Writes took effect twice",
    "missing-append": "A reply lacked appended text that another reply had shown",
    "wrong-sum": "Increments or appends did not add up",
    "exactly-once": "Writes did not take effect exactly once",
    "log-diverged": "Replies disagreed about a committed log entry",
    "verify": "Replicas held different data",
    "replicas": "Replicas held different data during the test",
    "intruder": "An unauthorized request succeeded",
    "bank": "Account balances were inconsistent",
    "wrong-value": "Reads returned wrong values",
    "wrong-comparison": "Compare-and-set gave wrong results",
    "answers": "Writes returned wrong results",
    "leases": "A lease ended too early or was reported wrongly",
    "states": "Reads or scans showed a wrong state",
    "past": "History was incomplete, or compacted at the wrong time",
    "phantom": "A transaction missed a concurrent insert (phantom)",
    "G1a": "A transaction read an aborted write",
    "G1b": "A transaction read an intermediate write",
    "lost update": "An update was lost",
    "G0": "Transactions formed a write cycle",
    "G1c": "Transactions had circular information flow",
    "G-single": "A transaction saw an inconsistent state (read skew)",
    "G2": "Transactions missed each other's writes (write skew)",
    "G0-realtime": "The order of writes contradicts real time",
    "G1c-realtime": "A transaction read a future write",
    "G-single-realtime": "A transaction missed a write committed before it began",
    "G2-realtime": "No order of the transactions respects real time",
    "stale-read": "Stale reads violated linearizability",
    "write-order": "The log order of writes contradicts real time",
    "strong": "Strong reads or writes were not linearizable",
    "linearizable": "The history is not linearizable",
    "serializable": "The transactions were not strictly serializable",
    "lock": "The lock violated mutual exclusion",
    "election": "An election had two leaders",
    "token-order": "Fencing tokens did not increase",
    "fencing": "A former holder's write took effect",
    "locks": "A lock was not exclusive or did not guard its writes",
    "observers": "Observers saw a false leader, or leaders out of order",
    "expired-early": "Keys disappeared before their TTL ended",
    "expired-late": "Keys outlived their TTL",
    "expiry": "A key expired too early or too late",
    "sessions": "A session expired too early or too late",
    "watch-gap": "Watches missed changes",
    "watch-repeat": "Watches delivered changes twice",
    "watch": "Watches missed, repeated or misreported changes",
    "watches": "Watch pages did not match the writes",
    "etcd-locks": "An etcd lock or election was granted to the wrong client",
    "etcd-model": "The results of etcd calls did not match the watched changes",
    "etcd-events": "An etcd watch missed, repeated or misreported events",
    "etcd-quiet-events": "An etcd watch of a quiet range missed, repeated or misreported events",
    "etcd-quiet-stops": "A node stopped without telling a quiet etcd watch its position",
    "etcd-quiet-ends": "An etcd watch was cancelled without a documented reason",
    "etcd-order": "Revisions of the etcd port went backwards",
    "etcd-compaction": "A compaction removed other revisions than were reported",
    "read-your-writes": "Session reads missed the client's own writes",
    "monotonic-reads": "Session reads were older than the client's earlier reads",
    "session": "Session reads were older than their session required",
    "eventual": "A node's state went back in time",
    "bounded": "Bounded reads exceeded their staleness bound",
    "certificates": "Freshness certificates were wrong",
    "lock-recipe": "The lock workload found a violation",
    "election-recipe": "The election workload found a violation",
    "jobs": "A job was lost, repeated or wrongly added",
    "renewals": "A renewed key expired or became permanent",
    "audits": "A snapshot of the job queue was inconsistent",
    "mirror": "A mirror did not match the cluster",
    "denials": "A client mishandled a password change",
    "releases": "A released lock stayed taken",
    "library-writes": "A write of the library did not take effect as reported",
    "library-tokens": "The library returned a wrong token",
    "library-reads": "A read or scan of the library returned a wrong or stale state",
    "library-watches": "A watch of the library misreported changes, their age or trouble",
    "library-mirrors": "A mirror misreported its contents, position or age",
    "library-holds": "The library misreported a lock, a leader, a session or a lease",
    "library-ends": "The library left a wait, a release or a callback unfinished",
    "losses": "A well-behaved user lost something that it held",
    "memory": "A node exceeded its memory budget",
    "work": "Cheap requests made a node visit many rows",
    "calls": "A well-behaved user's calls failed in a healthy cluster",
    "latency": "A well-behaved user had to wait too long",
    "throughput": "A well-behaved user lost too much throughput",
    "users": "An authorized request was denied",
    "identity": "A member accepted a foreign node or an old copy",
    "two-leaders": "Two nodes were leaders of the same term",
    "nodes": "A node exited unexpectedly",
    "corruption": "A node found corruption that no fault had caused",
    "program-history": "The history that the program recorded is invalid",
    "program": "The program failed",
    "clients": "A client program crashed",
    "answered": "The executed writes differ from the answered ones",
    "copies": "A follower received the same entries repeatedly",
    "leader": "The leader changed under an ordinary load",
    "entries": "Writes entered the log repeatedly",
    "held": "A renewed lease or lock was lost under an ordinary load",
    "served": "Calls of an ordinary load failed",
    "paced": "Small writes waited too long beside counts",
    "ready": "The leader was unready under an ordinary load",
    "drained": "A node kept memory after its callers had gone",
    "restart": "The cluster did not recover from the final restart",
    "no-write": "Writes failed although no fault was active",
    "no-read": "Reads never recovered after the last fault",
    "no-expiry": "A key never expired after the last fault",
    "no-delivery": "A watch never delivered a write after the last fault",
    "no-handover": "A lock was never handed over after the last fault",
    "service": "The cluster did not serve after the last fault",
    "never-converged": "A member never reported its state after the last fault",
    "ready-but-failing": "A node reported ready while writes through it failed",
    "serving-but-unready": "A node reported unready while it served requests",
    "health": "A node's health checks were wrong",
    "fairness": "A waiting client was overtaken",
    "handover": "A release did not hand over to a waiting client",
    "liveness": "A watcher fell behind despite a healthy majority",
    "future-token": "A node rejected a valid session token as being from the future",
    "refusals": "Operations were rejected without a valid reason",
    "errors-without-fault": "Operations failed while no fault was active",
    "availability": "The cluster was unavailable despite a healthy majority",
    "failover": "Writes paused for too long although only one node had a fault",
    "sick-follower": "Calls failed although only one follower had a fault",
    "slow-reads": "Reads waited for a sick follower instead of asking another node",
    "eventual-service": "Eventual reads failed at a node that was running and had caught up",
    "read-back": "The final reads were not served",
}
RANKS = {cause: rank for rank, cause in enumerate(CAUSES)}


def objects(results: Json, name: str) -> list[Json]:
    """The objects in one of the results' lists. A damaged file may hold anything else."""
    rows = results.get(name)
    return [row for row in rows if isinstance(row, dict)] if isinstance(rows, list) else []


def cause_of(checker: str, cause: str) -> str:
    """The cause if CAUSES lists it, and otherwise the checker."""
    return cause if cause in CAUSES else checker


def headline(cause: str) -> str:
    return CAUSES.get(cause, f"The check {cause} failed")


def found(results: Json) -> dict[str, dict[str, int]]:
    """Returns {cause: {checker: count}} of every failed check, with the cause for the headline first."""
    by_checker: dict[str, dict[str, int]] = {}
    for one in objects(results, "violations"):
        checker = as_text(one.get("checker", "?"))
        listed, cause = by_checker.setdefault(checker, {}), cause_of(checker, as_text(one.get("cause", "")))
        listed[cause] = listed.get(cause, 0) + 1
    for row in objects(results, "checkers"):
        if row.get("valid") is False:
            checker = as_text(row.get("name", "?"))
            by_checker[checker] = _totals(checker, row, by_checker.get(checker, {}))
    by_cause: dict[str, dict[str, int]] = {}
    for checker, totals in by_checker.items():
        for cause, total in totals.items():
            by_cause.setdefault(cause, {})[checker] = total
    return dict(sorted(by_cause.items(), key=lambda pair: RANKS.get(pair[0], len(RANKS))))


def _totals(checker: str, row: Json, listed: dict[str, int]) -> dict[str, int]:
    """A failed checker's violations by cause, including those that it counted but did not list."""
    totals: dict[str, int] = {}
    for name, total in row["causes"].items() if isinstance(row.get("causes"), dict) else ():
        cause = cause_of(checker, name)
        totals[cause] = totals.get(cause, 0) + (count(total) or 1)
    if totals or len(listed) > 1:
        return listed | totals
    cause = next(iter(listed), checker)
    return {cause: max(count(row.get("violations")) or 1, listed.get(cause, 0))}


def evidence(results: Json, violations: list[Json], cause: str) -> str:
    """The first violation with that cause, or else the details of the check that failed."""
    sentences = [one["sentence"] for one in violations if one["group"] == cause]
    details = [
        as_sentence(row.get("detail") or "")
        for row in objects(results, "checkers")
        if row.get("valid") != "unknown"
        and (row.get("name") == cause or isinstance(row.get("causes"), dict) and cause in row["causes"])
    ]
    return next(iter(sentences + details), "") or "no details were recorded"


def worst_first(violations: list[Json], history: History | None = None) -> list[Json]:
    """Sorts by cause. Within a cause, the stalest read comes first, and ties are ordered by time."""
    ages = _measured_ages(history, {one["ops"][0] for one in violations if one["ops"]}) if history else {}

    def place(one: Json) -> tuple[int, int, int]:
        age = ages.get(one["ops"][0], 0) if one["ops"] else 0
        return RANKS.get(one["group"], len(RANKS)), -age, one["at"] or 0

    return sorted(({**one, "group": cause_of(one["checker"], one["cause"])} for one in violations), key=place)


def _measured_ages(history: History, wanted: set[int]) -> dict[int, int]:
    """The measured staleness of those reads in `wanted` for which it is known."""
    ops = history.ops
    return {op: age for op, age in zip(ops["op"], ops["measured"]) if op in wanted and age is not None}


def groups(violations: Iterable[Json]) -> list[tuple[str, list[Json]]]:
    """Returns (cause, violations) pairs in the order of worst_first()."""
    grouped: dict[str, list[Json]] = {}
    for one in violations:
        grouped.setdefault(one["group"], []).append(one)
    return list(grouped.items())
