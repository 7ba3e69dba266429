"""The workload library without a cluster: a correct journal passes, and each rule of its checker can fail."""

import unittest

from harness.library import checker
from harness.library.ledger import DATA, ELECTION, PROCLAIMED
from harness.neighbours.health import Health

A, B1, B2, C = (DATA + name for name in ("a", "b/1", "b/2", "c"))
LOCK, MEMBER = "lib/shared/twice", "lib/shared"
ALL = [DATA, "lib/data0"]
VERSIONS = {
    A: [[2, "100"], [6, "200"]],
    B1: [[3, "300"]],
    B2: [[4, "400"], [7, None]],
    C: [[5, "500"], [6, "501"], [11, "700"]],
    ELECTION: [[10, "one"], [13, None], [14, "two"], [15, "usurper"]],
    PROCLAIMED: [[12, "new"], [13, None]],
    MEMBER: [[1, "member"], [13, None]],
    LOCK: [[8, "former"], [9, None], [10, "current"], [13, None]],
    "lib/large/twice": [[8, "800"], [9, "800"]],
}
AT_5 = [[A, "100", 2], [B1, "300", 3], [B2, "400", 4], [C, "500", 5]]
AFTER_5 = [[6, A, "200", "100"], [6, C, "501", "500"], [7, B2, None, "400"]]

# Client 1 learns of index N at N ms. The other entries are from client 0, and begin at 5.5 ms.
CLOCK = [{"f": "other", "client": 1, "index": index, "at": 1000 * index} for index in range(1, 16)]
COMMON = {"call": "Call", "client": 0, "began": 5500, "at": 20_000, "seen": 15}
PUT = {"f": "write", "call": "Put", "value": "300", "steps": [["put", B1]], "result": "ok", "index": 3, "token": 3}
UNKNOWN = PUT | {"value": "never", "result": "info"}
STEPS = [["get", A, "100"], ["put", A], ["increment", C], ["scan", ALL, 1, False, [[A, "200", 0]]]]
TRANSACT = PUT | {"value": "200", "steps": STEPS, "index": 6, "token": 6}
GUARDED = PUT | {
    "value": "700",
    "steps": [["put", C]],
    "index": 11,
    "token": 11,
    "guard": [ELECTION, 10],
    "after_loss": False,
}
CLEAR = {"f": "clear", "range": [B2, C], "filled": 1, "result": "ok", "index": 7, "deleted": 1}
NOT_CLEARED = {"f": "clear", "range": [A, B1], "filled": 1, "result": "fail"}
SCAN = {"f": "read", "range": ALL, "index": 5, "token": 5, "items": AT_5, "count": 4, "limit": 0}
LISTING = SCAN | {"listing": True, "limit": 2, "count": 2, "items": [AT_5[0], [DATA + "b/", "", 0]]}
MIXED = SCAN | {"items": [*AT_5[:3], [C, "501", 6]]}  # from two states
REWRITE = TRANSACT | {
    "call": "Execute",
    "rewrites": True,
    "steps": [["found", A, True], ["put", A], ["found", A, True], ["put", A], ["found", C, True], ["increment", C]],
}
BLIND_REWRITE = REWRITE | {"steps": [["found", A, False], *REWRITE["steps"][1:]]}
REVERSED_REWRITE = REWRITE | {"steps": [*REWRITE["steps"][2:], *REWRITE["steps"][:2]]}
REJECTED_REWRITE = REWRITE | {"value": "never", "result": "fail", "error": "UNSUPPORTED"}
AS_RANGE = {"call": "ExecuteRange"}
BLIND_PUT = {"f": "unversioned-put", "key": "plain", "puts": 0, "found": None}
NO_VERSION = {"f": "unversioned-compare", "key": "plain", "puts": 2, "greater_than": 1}
VERSION_1 = NO_VERSION | {"holds": False, "index": 5}
TOUCHED = {"f": "touched", "key": "plain", "expires": False, "committed": True}
KEPT = {"f": "kept", "key": ELECTION, "index": 10, "attached": True}
PAGE = {
    "f": "page",
    "range": ALL,
    "from": 5,
    "index": 7,
    "previous": True,
    "changes": AFTER_5,
    "age": 2000,
    "fresh_ms": 2,
    "trouble": "",
    "reasons": [],
}
COMPACTED = {"f": "watch-error", "range": ["lib", ALL[1]], "error": "COMPACTED"}
APPLIED = {"f": "applied", "index": 5, "items": AT_5, "mirrored": AT_5}
COPY = {"f": "copy", "range": ALL, "index": 5, "items": AT_5, "earlier": 5, "awaited": 5, "age": 0}
HOLD = {
    "f": "hold",
    "call": "Campaign",
    "key": ELECTION,
    "value": "one",
    "index": 10,
    "ttl_ms": 2000,
    "held": 13_000,
    "notices": 1,
    "lost_after_release": True,
    "stopped_by_on_lost": True,
    "stopped_by_release": True,
}
SESSION = HOLD | {"call": "OpenSession", "key": MEMBER, "value": "member", "index": 1}
SHARED = HOLD | {"call": "AcquireLock", "key": LOCK, "member": MEMBER, "held": 0}
FORMER = SHARED | {"value": "former", "index": 8, "kept_through": 8}
CURRENT = SHARED | {"value": "current", "index": 10, "kept_through": 15}
LEADERS = {"f": "leaders", "leaders": [[0, ""], [10, "one"], [10, "new"], [14, "two"]]}
END = {"f": "end", "stuck": [], "held": []}
LATER = {"began": 6500}


def ordered(*writes):
    return [write | {"session": 1, "order": order} for order, write in enumerate(writes)]


def pipelined(*writes):
    return [write | {"pipeline": A, "position": position} for position, write in enumerate(writes)]


RESENDABLE = UNKNOWN | {"resendable": True, "error": "DEADLINE", "timeout_ms": 15}
REFILL = {"f": "refill", "index": 8, "last_step": 7}

CORRECT = [
    *pipelined(TRANSACT | {"result": "info"}, PUT, UNKNOWN, GUARDED),
    RESENDABLE,
    RESENDABLE | {"error": "CANCELLED", "timeout_ms": 100},
    REFILL,
    *ordered(PUT, TRANSACT, UNKNOWN, UNKNOWN | {"result": "fail", "error": "OUT_OF_ORDER"}),
    GUARDED,
    CLEAR,
    NOT_CLEARED,
    NOT_CLEARED | {"result": "info"},
    CLEAR | {"result": "info"},
    LISTING,
    PUT | {"steps": [["found", B1, False], ["put", B1]]},
    PUT | {"steps": [["found", B1, None], ["put", B1]]},
    REWRITE,
    REWRITE | AS_RANGE,
    BLIND_PUT,
    BLIND_PUT | {"found": False},
    NO_VERSION,
    VERSION_1 | {"puts": 0},
    VERSION_1 | {"greater_than": 0, "holds": True},
    TOUCHED,
    TOUCHED | {"saw_ttl": False},
    TOUCHED | {"saw_ttl": True, "committed": False},
    KEPT,
    SCAN | {"max_age": 0, "guarantees": True},
    SCAN | LATER | {"max_age": 1000},
    SCAN | {"descending": True, "limit": 2, "count": 2, "items": [AT_5[3], AT_5[2]]},
    PAGE,
    PAGE | {"reasons": ["stale", "unreachable", "", "stale"], "trouble": "stale"},
    PAGE | {"reasons": ["unreachable", ""]},
    COMPACTED,
    APPLIED,
    COPY,
    HOLD,
    SESSION,
    SESSION | {"ttl_ms": 10, "lost": 13_000},
    FORMER,
    CURRENT,
    GUARDED | {"guard": [LOCK, 10]},
    LEADERS,
]

# For each row: a part of the violation's sentence, and the entries that cause it.
BROKEN = {
    "writes": [
        ("more than once", UNKNOWN | {"value": "800"}),
        ("failed definitely", PUT | {"result": "fail", "error": "DEADLINE"}),
        ("written nothing", TRANSACT | {"aborted": True}),
        ("written nothing", PUT | {"committed": False}),
        ("with a timeout", PUT | {"timeout_ms": 10}),
        ("cluster stored", PUT | {"value": "never"}),
        ("cluster stored", TRANSACT | {"steps": [*STEPS, ["delete", [B1, B2]]]}),
        ("its get", TRANSACT | {"result": "info", "steps": [["get", B1, None], *STEPS]}),
        ("its scan", TRANSACT | {"steps": [*STEPS, ["scan", ALL, 1, False, AT_5[:1]]]}),
        ("before an earlier write", *ordered(TRANSACT, PUT)),
        ("after a later write", *pipelined(TRANSACT, PUT)),
        ("after a later write", *pipelined(TRANSACT, UNKNOWN, PUT | {"result": "info"})),
        ("gave up", RESENDABLE | {"timeout_ms": 100}),
        ("before the last step", REFILL | {"last_step": 9}),
        ("was not executed", *ordered(UNKNOWN, PUT)),
        ("out of order", *ordered(PUT, UNKNOWN | {"result": "fail", "error": "OUT_OF_ORDER"})),
        ("at index 6", CLEAR | {"index": 6}),
        ("at index 8", CLEAR | {"index": 8}),
        ("reported 0 keys", CLEAR | {"deleted": 0}),
        ("but deleted 0", CLEAR | {"range": [A, B1]}),
        ("found 2 keys, and deleted 1", CLEAR | {"filled": 2, "result": "info"}),
        ("found 1 keys, and deleted 2", CLEAR | {"range": [ELECTION, "lib/i"], "index": 13, "deleted": 2}),
        ("revisions [7, 13]", CLEAR | {"range": [B2, "lib/i"], "filled": 3, "result": "info"}),
        ("failed definitely, but deleted", CLEAR | {"result": "fail"}),
        ("its found", PUT | {"steps": [["found", B1, True], ["put", B1]]}),
        ("its found", BLIND_REWRITE),
        ("writing a key twice", REJECTED_REWRITE),
        ("writing a key twice", REJECTED_REWRITE | AS_RANGE),
        ("before a touch", TOUCHED | {"saw_ttl": True}),
        ("not used the TTL", TOUCHED | {"committed": False}),
        ("found is True", BLIND_PUT | {"found": True}),
        ("found is False", BLIND_PUT | {"found": False, "puts": 1}),
        ("invented", VERSION_1),
        ("answered False", VERSION_1 | {"greater_than": 0}),
        ("was rejected", NO_VERSION | {"greater_than": 0}),
        ("was rejected", NO_VERSION | {"puts": 0}),
    ],
    "tokens": [
        ("Seen()", PUT | {"seen": 2}),
        ("Seen()", SCAN | {"included": 16}),
        ("a watch from it", SCAN | {"guarantees": True, "token": 6}),
        ("does not cover", PUT | {"token": 2}),
        ("does not cover", SCAN | LATER | {"client": 1}),
    ],
    "reads": [
        ("level's token", SCAN | {"at_least": 6}),
        ("session guarantee", SCAN | LATER | {"client": 1, "guarantees": True}),
        ("max_age", SCAN | LATER | {"max_age": 400}),
        ("client_age", SCAN | LATER | {"client_age": 400}),
        ("its snapshot", SCAN | {"as_of": 4}),
        ("nothing instead", SCAN | {"items": AT_5[:3]}),
        ("instead of nothing", SCAN | {"limit": 3}),
        ("instead", LISTING | {"items": AT_5[:2]}),
        ("instead", MIXED),
        ("instead", SCAN | {"descending": True}),
        ("instead", SCAN | {"descending": True, "limit": 2, "count": 2, "items": [AT_5[1], AT_5[0]]}),
        ("counted", SCAN | {"count_only": True, "items": [], "count": 5}),
    ],
    "watches": [
        ("went back", PAGE | {"index": 4, "changes": []}),
        ("written in the order", PAGE, REVERSED_REWRITE),
        ("out of order", PAGE | {"changes": AFTER_5[::-1]}),
        ("instead", PAGE | {"changes": AFTER_5[1:]}),
        ("instead", PAGE | {"from": 6}),
        ("instead", PAGE | {"changes": [[*change[:3], None] for change in AFTER_5]}),
        ("claimed an age", PAGE | {"began": 14_000}),
        ("no trouble", PAGE | {"fresh_ms": 1}),
        ("last had ''", PAGE | {"trouble": "stale"}),
        ("last had 'stale'", PAGE | {"reasons": ["stale"]}),
        ("last had 'stale'", PAGE | {"reasons": ["stale"], "trouble": "unreachable"}),
        ("had not changed", PAGE | {"reasons": ["stale", "stale", ""]}),
        ("had not changed", PAGE | {"reasons": [""]}),
        ("could have continued", COMPACTED | {"range": ALL}),
        ("could have continued", COMPACTED | {"error": "NO_LEADER"}),
    ],
    "mirrors": [
        ("instead", COPY | {"index": 7}),
        ("own copy", APPLIED | {"items": AT_5[1:]}),  # a lost put
        ("own copy", APPLIED | {"mirrored": AT_5[:3]}),  # a lost delete
        ("own copy", APPLIED | {"mirrored": [*AT_5[:3], [C, "501", 5]]}),  # another value at the same revision
        ("went back", COPY | {"earlier": 6}),
        ("WaitFor", COPY | {"awaited": 6}),
        ("claimed an age", COPY | LATER),
        ("instead", PAGE | {"f": "update", "from": 4}),
    ],
    "holds": [
        ("removed the session", KEPT | {"attached": False}),
        ("did not write", HOLD | {"index": 11}),
        ("another holder", HOLD | {"index": 15, "value": "usurper"}),
        ("lost() false", HOLD | {"held": 13_001}),
        ("2 times", HOLD | {"notices": 2}),
        ("after it released", HOLD | {"lost_after_release": False}),
        ("healthy", HOLD | {"lost": 13_000}),
        ("no longer held", GUARDED | {"guard": [A, 2]}),
        ("no longer held", GUARDED | {"guard": [LOCK, 8]}),
        ("shared session continued", FORMER | {"kept_through": 9}),
        ("lost() false", SESSION | {"held": 13_001}),
        ("half of its TTL", SESSION | {"lost": 13_000}),
        ("before it stopped the token", HOLD | {"stopped_by_on_lost": False}),
        ("had not stopped the token", HOLD | {"stopped_by_release": False}),
        ("while lost() was false", HOLD | {"stopped_early": True}),
        ("after on_lost", GUARDED | {"after_loss": True}),
        ("did not follow", LEADERS | {"leaders": [[14, "two"], [10, "one"]]}),
        ("did not follow", LEADERS | {"leaders": [[14, "new"]]}),
        ("did not follow", LEADERS | {"leaders": [[0, ""], [0, ""]]}),
        ("did not follow", LEADERS | {"began": 14_500}),
    ],
    "ends": [
        ("a mirror waiting", END | {"stuck": ["a mirror"]}),
        ("never released", END | {"held": [[ELECTION, "one", 10]]}),
        ("after its handle", {"f": "late"}),
    ],
}


def check(entries, faults=()):
    versions = [{"f": "versions", "key": key, "versions": listed} for key, listed in VERSIONS.items()]
    journal = [*CLOCK, *(COMMON | entry for entry in (*entries, END)), *versions]
    return {row["name"].removeprefix("library-"): row for row in checker.check(journal, 0, Health(list(faults), 0))}


class Rules(unittest.TestCase):
    def test_a_correct_journal_passes(self):
        self.assertEqual(
            {name: row["valid"] is True or row for name, row in check(CORRECT).items()}, dict.fromkeys(BROKEN, True)
        )

    def test_each_rule_can_fail(self):
        for name, cases in BROKEN.items():
            for words, *entries in cases:
                with self.subTest(name=name, entries=entries):
                    listed = check(entries)[name].get("listed", [])
                    self.assertIn(words, "\n".join(one["sentence"] for one in listed))

    def test_a_fault_excuses_a_lost_hold(self):
        fault = {"fault": "kill-all", "nodes": [1], "at": 11_000, "until": 12_000}
        self.assertIs(check([HOLD | {"lost": 13_000}], [fault])["holds"]["valid"], True)

    def test_a_row_without_entries_is_unknown(self):
        self.assertEqual(check([])["mirrors"]["valid"], "unknown")


if __name__ == "__main__":
    unittest.main()
