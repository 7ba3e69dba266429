"""Translates the checkers' rows into the usual names of the properties, each with a result and the amount checked."""

import re
from dataclasses import dataclass, replace

from report import causes, coverage
from report.causes import Json
from report.history import as_sentence, as_text, count

HOLDS, VIOLATED, UNKNOWN, NOT_CHECKED = "holds", "violated", "unknown", "not checked"
# After one of these, a log index no longer identifies one state, and the checks that compare indexes prove little.
WRONG_STATE = ("lost-write", "log-diverged", "wrong-value", "answers", "states")
WRONG_EFFECT = ("not-failed", "duplicate", "missing-append", "wrong-sum", "exactly-once", "bank")
TRANSACTIONAL = ("bank", "multi-register", "ranges")
# Quorate's models whose results are not checked for linearizability, each with its own main property.
WITHOUT_SEARCH = {
    "lock": "Mutual exclusion",
    "election": "Election safety",
    "expiry": "TTL expiry",
    "watch": "Ordered, exactly-once watches",
}
# By model: the checkers with a time limit, apart from availability.
TIMED_CHECKERS = {"lock": ("handover",), "election": ("handover", "liveness"), "watch": ("liveness",)}


@dataclass(frozen=True)
class Property:
    name: str
    checker: str
    unit: str  # of the checker's count
    meaning: str
    violated_by: tuple[str, ...] = ()  # causes that violate it, whichever checker found them
    excused: tuple[str, ...] = ()  # causes of its own checker that belong to another property
    doubted_by: tuple[str, ...] = ()  # causes that make it unknown
    needs: tuple[str, ...] = ()  # other checkers that must have been conclusive


@dataclass(frozen=True)
class Result:
    name: str
    meaning: str
    result: str
    checked: int
    unit: str
    note: str = ""

    @property
    def amount(self) -> str:
        singular = re.sub(r"(?<=ch|ss)es$|s$", "", re.sub(r"ies$", "y", self.unit))
        return f"{self.checked:,} {singular if self.checked == 1 else self.unit}"


LINEARIZABILITY = Property(
    "Linearizability",
    "strong",
    "operations",
    "Strong reads and writes take effect in one order that respects real time",
    doubted_by=WRONG_STATE + WRONG_EFFECT,
    needs=("values", "operations"),
)
SERIALIZABILITY = replace(
    LINEARIZABILITY,
    name="Strict serializability",
    meaning="Transactions and strong reads take effect in one order that respects real time",
)
REAL_TIME = replace(
    LINEARIZABILITY, name="Real-time order", meaning="Log indexes of writes and strong reads respect real time"
)
DURABILITY = Property(
    "Durability",
    "index",
    "writes",
    "No acknowledged write is missing from a later state",
    ("lost-write",),
    doubted_by=WRONG_STATE + ("missing-append", "wrong-sum", "exactly-once", "bank", "write-order", "linearizable"),
    needs=("values",),
)
RECOVERY = Property(
    "Availability after faults",
    "availability",
    "faults",
    "Strong reads resume once a majority is healthy",
    excused=("errors-without-fault",),
)
NO_ERRORS = Property(
    "Availability without faults",
    "availability",
    "operations",
    "Errors are rare while no fault is active",
    excused=("availability",),
)
LOCAL_READS = Property(
    "Strong-local reads that were local", "local-reads", "reads", "Enough reads were local to test that level"
)
OTHERS = (
    Property("The program's own checks", "program", "runs", "Your program exits with 0"),
    Property(
        "The program's history",
        "program-history",
        "operations",
        "The calls that your program recorded pass the checker",
    ),
    LOCAL_READS,
    Property(
        "Bounded staleness",
        "bounded",
        "reads",
        "Bounded reads are no older than their bound",
        (),
        WRONG_STATE,
        WRONG_STATE,
    ),
    Property(
        "Read-your-writes and monotonic reads",
        "session",
        "reads",
        "Session reads include all that their client has seen",
        (),
        WRONG_STATE,
        WRONG_STATE,
    ),
    Property(
        "Monotonic reads per node",
        "eventual",
        "reads",
        "Eventual reads on one node never go back in time",
        (),
        WRONG_STATE,
        WRONG_STATE,
    ),
    Property(
        "Consistent prefix",
        "values",
        "reads",
        "Every read returns the state after a prefix of the log",
        ("wrong-value", "log-diverged"),
        doubted_by=("lost-write", "strong") + WRONG_EFFECT,
    ),
    DURABILITY,
    Property(
        "Exactly-once writes",
        "exactly-once",
        "writes",
        "No write takes effect twice, or after a definite failure",
        (),
        WRONG_STATE,
        WRONG_STATE,
        ("values",),
    ),
    Property("Bank invariants", "bank", "reads", "The total is constant, and balances match the transfers"),
    Property("Mutual exclusion", "lock", "operations", "A lock has one holder at a time, with increasing tokens"),
    Property(
        "Election safety", "election", "operations", "An election has one leader at a time, with increasing tokens"
    ),
    Property("Fencing", "fencing", "writes", "No write of a former holder takes effect"),
    Property("Fairness", "fairness", "waits", "Waiting clients are served in order"),
    Property("Handover", "handover", "releases", "A waiting client takes over after a release"),
    Property("Leader observation", "observers", "observations", "Observers see only real leaders, in order"),
    Property("TTL expiry", "expiry", "reads", "A key exists until its TTL ends, and then disappears"),
    Property("Ordered, exactly-once watches", "watch", "pages", "A watch delivers each change once and in order"),
    Property("Watch liveness", "liveness", "reports", "Watchers catch up within 10 s while a majority is healthy"),
    Property("Freshness certificates", "certificates", "replies", "The age and the log position in a reply are true"),
    Property(
        "Justified rejections", "refusals", "rejections", "No rejection contradicts its own figures or the history"
    ),
    RECOVERY,
    NO_ERRORS,
    Property(
        "Availability beside a sick follower",
        "sick-follower",
        "operations",
        "Errors are rare while one follower's fault is the only one",
    ),
    Property("Read latency beside a sick follower", "slow-reads", "reads", "A slow read soon asks another node"),
    Property("Failover time", "failover", "faults", "Writes resume in time after a crash, a hung file or a wrong MTU"),
    Property(
        "Eventual reads during partitions",
        "eventual-service",
        "reads",
        "A running node that has caught up serves eventual reads on every port",
    ),
    Property(
        "Service after the last fault",
        "service",
        "calls",
        "Every member and port serves writes, reads and watches again, and keys and locks expire",
    ),
    Property(
        "Accurate health checks",
        "health",
        "answers",
        "No node is ready while its writes fail, or unready while it serves",
    ),
    Property("Replica convergence", "verify", "members", "All members hold the same state at the end"),
    Property(
        "Node integrity", "nodes", "nodes", "No node exits or finds corruption on its own, or shares a leader's term"
    ),
    Property("Final reads", "read-back", "keys", "Every node serves the keys after the last fault"),
    Property("Separation of clusters", "identity", "members", "No member accepts a foreign node or an old copy"),
    # The workload all-features.
    Property(
        "Sequential write results", "answers", "writes", "Writes and transactions return the results of the log's order"
    ),
    Property("Consistent reads and scans", "states", "reads", "Reads of several keys show the state at one log index"),
    Property("Ordered, exactly-once watches", "watches", "pages", "A watch delivers each change once and in order"),
    Property(
        "Complete history", "past", "reads", "Every version stays readable until it is compacted or its retention ends"
    ),
    Property("Leases", "leases", "replies", "A lease lasts for its TTL after each renewal, and lists exactly its keys"),
    Property("Session expiry", "sessions", "sessions", "Sessions expire when required, and not earlier"),
    Property("Mutual exclusion", "locks", "commands", "Locks are exclusive and guard their writes"),
    Property("Fair locks", "lock-recipe", "operations", "The lock workload passes all its checks"),
    Property("Leader elections", "election-recipe", "operations", "The election workload passes all its checks"),
    Property("Access control", "intruder", "requests", "No unauthorized request succeeds"),
    Property("Authorized access", "users", "requests", "No authorized request is denied"),
    Property(
        "Replica agreement during faults", "replicas", "comparisons", "Members hold the same state at the same index"
    ),
    Property("Recovery after a restart", "restart", "nodes", "Every node serves all data after the final restart"),
    # The workloads of the etcd port.
    Property(
        "Monotonic etcd revisions",
        "etcd-order",
        "responses",
        "Reads and watches include all that their node has reported",
    ),
    Property("Results of etcd calls", "etcd-model", "calls", "Ranges, writes and transactions match a model of etcd"),
    Property(
        "Watches from any revision", "etcd-events", "responses", "Even a stalled watch gets exactly the selected events"
    ),
    Property(
        "Compaction", "etcd-compaction", "revisions", "Exactly the revisions below the reported floor are unreadable"
    ),
    Property(
        "Events of quiet watches",
        "etcd-quiet-events",
        "watches",
        "A watch that resumes from any revision skips no event",
    ),
    Property(
        "Continuity of quiet watches", "etcd-quiet-ends", "watches", "A watch is cancelled only for a documented reason"
    ),
    Property(
        "Watches at planned stops", "etcd-quiet-stops", "watches", "A stopping node leaves no watch below the floor"
    ),
    Property("Locks and elections of etcd", "etcd-locks", "grants", "Only the first live key of a queue holds it"),
    # The workload neighbours.
    Property(
        "Isolation from neighbours", "losses", "checks", "Bystanders keep their locks, leases, keys, events and writes"
    ),
    Property(
        "Service despite neighbours", "calls", "calls", "No call of a bystander fails while the cluster is healthy"
    ),
    Property(
        "Latency despite neighbours", "latency", "waits", "No call or watch event of a bystander exceeds the time limit"
    ),
    Property(
        "Throughput despite neighbours",
        "throughput",
        "checks",
        "Bystanders keep a third of their undisturbed throughput",
    ),
    Property("Bounded work", "work", "bursts", "Requests that should be cheap visit few database rows"),
    Property("Memory budget", "memory", "samples", "The resident memory of each node stays within --memory"),
    # The workload job-queue.
    Property("Exactly-once jobs", "jobs", "jobs", "Only the leader adds jobs, and each is completed exactly once"),
    Property(
        "Renewed keys", "renewals", "reads", "A read-modify-write neither shortens nor removes a key's TTL or lease"
    ),
    Property("Consistent snapshots", "audits", "snapshots", "Jobs, claims and counters agree in every snapshot"),
    Property("Consistent mirror", "mirror", "copies", "A mirror holds the state at its revision, and catches up"),
    Property("Reported denials", "denials", "activities", "Every background activity reports a rejected password"),
    Property("Released locks", "releases", "releases", "A released lock is free within 5 s of recovery"),
    # The workload library.
    Property(
        "Outcomes of the library's writes",
        "library-writes",
        "calls",
        "Writes, Update and Transact take effect as reported, in order and at most once",
    ),
    Property(
        "Tokens of the library",
        "library-tokens",
        "calls",
        "A token names the state that was read, and Seen() covers every reply",
    ),
    Property(
        "Reads and scans of the library",
        "library-reads",
        "reads",
        "Gets, scans and snapshots return exactly a state that their level allows",
    ),
    Property(
        "Watches of the library",
        "library-watches",
        "pages",
        "A watch delivers each change once and in order, and reports its age and trouble truly",
    ),
    Property(
        "Mirrors of the library",
        "library-mirrors",
        "reports",
        "A mirror's contents, position, age and callbacks are true",
    ),
    Property(
        "Locks and leases of the library",
        "library-holds",
        "reports",
        "A holder learns of its loss before expiry, and observers see real leaders",
    ),
    Property(
        "Completion of the library's work",
        "library-ends",
        "checks",
        "All waits end, all releases arrive, and no stopped callback runs",
    ),
    # A test has this row only if a client program failed.
    Property("No client crashes", "clients", "programs", "Every client program runs to its end"),
    # The workload everyday.
    Property("Service under load", "served", "calls", "Every call succeeds within its deadline"),
    Property(
        "Executed writes are answered", "answered", "writes", "A slow reader gets one complete reply for each execution"
    ),
    Property("Memory is freed", "drained", "members", "No request or reply holds memory after the load"),
    Property("Leases and locks under load", "held", "holders", "Renewed leases and locks stay"),
    Property("Stable leadership", "leader", "members", "The leader and its term do not change"),
    Property("Readiness under load", "ready", "probes", "No load makes the leader unready"),
    Property(
        "Entries are sent once", "copies", "followers", "A follower receives at most 1.3 times the log's payloads"
    ),
    Property(
        "Writes are logged once", "entries", "writes", "The log has at most 1.5 entries per write, apart from notices"
    ),
    Property("Small writes beside counts", "paced", "puts", "Counting transactions delay small writes only briefly"),
)
# These describe a user's program, or have a row only after a violation.
OCCASIONAL_CHECKERS = ("program", "program-history", "clients", "identity")
# The meaning of each property that some workload can show to hold.
CATALOGUE = {
    one.name: one.meaning
    for one in (LINEARIZABILITY, SERIALIZABILITY, REAL_TIME, *OTHERS)
    if one.checker not in OCCASIONAL_CHECKERS
}


def of(results: Json) -> list[Result]:
    """Linearizability or its transactional form, and then each property whose checker ran."""
    rows = {as_text(row.get("name", "?")): row for row in causes.objects(results, "checkers")}
    found = causes.found(results)
    others = [
        _judge(one, _checked(one, rows, results), rows, found)
        for one in OTHERS
        if one.checker in rows and (one is not NO_ERRORS or "operations_without_fault" in results)
    ]
    if results.get("external"):
        others = _of_running_cluster(others, as_text(results.get("model")), bool(found))
    else:
        others = [_against_crashes(one, results) if one.name == DURABILITY.name else one for one in others]
    return _ordering(results, rows, found) + others


def _against_crashes(durability: Result, results: Json) -> Result:
    """A lost write is a violation in any test, but only a crash can show that writes are durable."""
    crashes = coverage.counted(results, "crashes")
    if durability.result != HOLDS:
        return durability
    if crashes:
        return replace(durability, note=coverage.tested_against(crashes))
    note = "crashes are unknown" if crashes is None else "no node restarted after a crash"
    return replace(durability, result=NOT_CHECKED, checked=0, note=note)


def _of_running_cluster(judged: list[Result], model: str, invalid: bool) -> list[Result]:
    """Adds the properties that cannot be checked beside unknown faults and other users, with the reasons."""
    timed = "unknown faults and other traffic may cause delays"
    reasons = dict.fromkeys(("availability", "sick-follower", "service", *TIMED_CHECKERS.get(model, ())), timed)
    reasons["verify"] = "it would read the keys of other users"
    skipped = [
        Result(one.name, one.meaning, NOT_CHECKED, 0, one.unit, reasons[one.checker])
        for one in OTHERS
        if one.checker in reasons
    ]
    return [*(_qualified(one, invalid) for one in judged), *skipped]


def _qualified(one: Result, invalid: bool) -> Result:
    """States the limits of a result in a running cluster."""
    if one.name == DURABILITY.name and one.result in (HOLDS, NOT_CHECKED):
        if invalid:
            return replace(one, result=UNKNOWN, note="lost writes may have caused the other violations")
        return replace(one, result=NOT_CHECKED, checked=0, note="no lost write was found, but crashes are unknown")
    if one.name == WITHOUT_SEARCH["expiry"] and one.result == HOLDS:
        return replace(one, note="late expiry was not checked")
    if one.name == LOCAL_READS.name and one.result == NOT_CHECKED:
        return replace(one, note="pass a global prefix as --prefix")
    return one


def _ordering(results: Json, rows: dict[str, Json], found: dict[str, dict[str, int]]) -> list[Result]:
    main = SERIALIZABILITY if results.get("model") in TRANSACTIONAL else LINEARIZABILITY
    by_index = tuple(cause for cause, checkers in found.items() if "strong" in checkers)
    if "serializable" in rows:
        main = replace(main, checker="serializable", violated_by=by_index, meaning=f"{main.meaning}, without phantoms")
        return [_judge(main, _checked(main, rows, results), rows, found)]
    if "linearizable" in rows:  # the search decides, unless the check by index has already found a violation
        main = replace(main, checker="linearizable", violated_by=by_index, doubted_by=(), needs=("operations",))
        return [_judge(main, _checked(main, rows, results), rows, found)]
    if as_text(results.get("model")) in WITHOUT_SEARCH:
        absent = Result(main.name, main.meaning, NOT_CHECKED, 0, main.unit, "this workload has its own checks")
        return [absent, _judge(REAL_TIME, _checked(REAL_TIME, rows, results), rows, found)]
    judged, levels = _judge(main, _checked(main, rows, results), rows, found), results.get("staleness")
    if judged.result == HOLDS and "total only" in as_text(rows.get("bank", {}).get("detail", "")):
        return [replace(judged, result=UNKNOWN, note="some reads could be checked only by their total")]
    if judged.result == HOLDS and isinstance(levels, dict) and not levels.keys() & {"strong", "strong-local"}:
        return [replace(judged, note="only writes were checked, because no strong read was served")]
    return [judged]


def _checked(one: Property, rows: dict[str, Json], results: Json) -> int:
    if one is RECOVERY:
        faults = causes.objects(results, "availability")
        return sum(not as_text(row.get("judgement", "")).startswith("not judged") for row in faults)
    if one is NO_ERRORS:
        return count(results.get("operations_without_fault")) or 0
    if one is DURABILITY and not any(count(rows.get(name, {}).get("checked")) for name in ("values", "bank")):
        return 0  # only reads can show that a write is still there
    return count(rows.get(one.checker, {}).get("checked")) or 0


def _judge(one: Property, checked: int, rows: dict[str, Json], found: dict[str, dict[str, int]]) -> Result:
    def result(word: str, note: str = "") -> Result:
        return Result(one.name, one.meaning, word, checked, one.unit, note)

    for cause, checkers in found.items():
        if cause in one.violated_by or (one.checker in checkers and cause not in one.excused):
            return result(VIOLATED, causes.headline(cause))
    for name in (one.checker, *one.needs):
        if name in rows and not isinstance(rows[name].get("valid"), bool):
            return result(UNKNOWN, as_sentence(rows[name].get("detail") or f"the check {name} was inconclusive"))
    if not checked:
        return result(NOT_CHECKED)
    doubt = next((cause for cause in found if cause in one.doubted_by), None)
    return result(UNKNOWN, f"its check is unreliable after another violation ({doubt})") if doubt else result(HOLDS)


def lead(judged: list[Result]) -> str:
    """The headline of a valid run."""
    first = judged[0]
    if first.result == HOLDS:
        word = "Strictly serializable" if first.name == SERIALIZABILITY.name else "Linearizable"
        return f"{word}: {first.amount} checked" + (f" ({first.note})" if first.note else "")
    own = next((one for one in judged if one.name in WITHOUT_SEARCH.values() and one.result == HOLDS), None)
    held = f"{own.name}: no violations in {own.amount}" if own else "No violations were found"
    return f"{held}. {first.name} {'was not checked' if first.result == NOT_CHECKED else 'is unknown'}"
