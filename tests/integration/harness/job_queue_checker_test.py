"""The workload job-queue without a cluster: each rule of its checker can fail, and its schedule has the long outage."""

import unittest

import nemesis
from harness.job_queue import checker, settings, timed_checks
from harness.neighbours.health import Health, SECOND

HEALTHY = Health([], 0)
RUNNING = {
    "count/added": ["2", 6, 0],
    "count/completed": ["1", 7, 0],
    "done/a": ["1", 7, 0],
    "pending/b": ["new", 6, 0],
    "claim/b": ["running", 8, 99],
}
FINAL = {"count/added": ["2", 6, 0], "count/completed": ["2", 9, 0], "done/a": ["1", 7, 0], "done/b": ["1", 9, 0]}
JOURNAL = {
    "offer a": {"f": "offer", "job": "a", "token": 3, "result": "ok", "revision": 5},
    "offer b": {"f": "offer", "job": "b", "token": 2, "result": "info"},
    "offer c": {"f": "offer", "job": "c", "token": 3, "result": "info"},
    "complete": {"f": "complete", "job": "a"},
    **{by: {"f": "renewed", "key": "k", "by": by, "found": True, "expires": True} for by in ("Update", "Transact")},
    "audit": {"f": "audit", "revision": 8, "items": RUNNING, "final": False},
    "final": {"f": "audit", "revision": 9, "items": FINAL, "final": True},
    "copy": {"f": "mirror", "revision": 9, "items": FINAL, "stored": FINAL},
    "release": {"f": "release", "lock": "l", "holder": "a1"},
    "holder": {"f": "holder", "lock": "l", "holder": "a1", "invoked": 5 * SECOND},
    "password": {"f": "password", "started": 0},
    **{name: {"f": "report", "activity": name, "denied": True, "detail": ""} for name in timed_checks.ACTIVITIES},
    "login": {"f": "login", "accepted": True},
}
REMOVED = {"f": "removed"}
OVERFULL = RUNNING | {f"pending/{number}": ["new", 6, 0] for number in range(5)} | {"count/added": ["7", 6, 0]}
# The checker, a part of its sentence, and the entry with its changed fields.
BUGS = (
    ("jobs", "not completed", "offer c", {"result": "ok", "revision": 6}),
    ("jobs", "not completed", "complete", {"job": "c"}),
    ("jobs", "not completed", "final", {"items": RUNNING}),
    ("jobs", "2 times", "final", {"items": FINAL | {"done/b": ["2", 9, 0]}}),
    ("jobs", "2 times", "new", JOURNAL["complete"]),
    ("jobs", "never added", "offer b", {"result": "fail"}),
    ("jobs", "former leader", "offer b", {"result": "ok", "revision": 6}),
    ("renewals", "expired", "Update", {"found": False}),
    ("renewals", "permanent", "Transact", {"expires": False}),
    ("audits", "added jobs", "audit", {"items": RUNNING | {"count/added": ["1", 6, 0]}}),
    ("audits", "completed jobs", "audit", {"items": RUNNING | {"count/completed": ["2", 6, 0]}}),
    ("audits", "capacity", "audit", {"items": OVERFULL}),
    ("audits", "both", "audit", {"items": RUNNING | {"pending/a": ["new", 5, 0], "count/added": ["3", 6, 0]}}),
    ("audits", "not pending", "audit", {"items": RUNNING | {"claim/a": ["running", 6, 99]}}),
    ("audits", "no lease", "audit", {"items": RUNNING | {"claim/b": ["running", 8, 0]}}),
    ("mirror", "differs", "copy", {"items": RUNNING}),
    ("mirror", "went back", "new", JOURNAL["copy"] | {"revision": 8}),
    ("mirror", "never reached", "copy", {"revision": 8}),
    ("releases", "still held", "holder", {"invoked": 7 * SECOND}),
    *(("denials", "never reported", name, REMOVED) for name in timed_checks.ACTIVITIES),
    ("denials", "instead of", "lease keeper", {"denied": False}),
    ("denials", "took 10.0 s", "session", {"at": 11 * SECOND}),
    ("denials", "not accepted", "login", {"accepted": False}),
)


def failed_rows(name, fields, health=HEALTHY):
    entries = JOURNAL | {name: JOURNAL.get(name, {}) | fields}
    rows = checker.check([{"at": SECOND, **entry} for entry in entries.values()], health)
    return {row["name"]: row for row in rows if row["valid"] is not True}


class Checker(unittest.TestCase):
    def test_the_journal_is_valid(self):
        self.assertEqual(failed_rows("login", {}), {})

    def test_each_bug_is_found_by_its_checker(self):
        for expected, text, name, fields in BUGS:
            with self.subTest(text, entry=name):
                rows = failed_rows(name, fields)
                self.assertEqual({row["name"]: row["valid"] for row in rows.values()}, {expected: False})
                self.assertIn(text, rows[expected]["detail"])

    def test_a_check_without_evidence_is_unknown(self):
        self.assertEqual({row["valid"] for row in checker.check([], HEALTHY)}, {"unknown"})
        for expected, name in (
            ("jobs", "final"),
            ("renewals", "Update"),
            ("releases", "holder"),
            ("denials", "password"),
        ):
            self.assertEqual(failed_rows(name, REMOVED)[expected]["valid"], "unknown")

    def test_time_limits_count_from_recovery(self):
        outage = Health([{"fault": "kill-all", "nodes": [1], "at": 0, "until": 20 * SECOND}], SECOND, settle=0)
        self.assertFalse(failed_rows("holder", {"invoked": 25 * SECOND}, outage))
        self.assertIn("releases", failed_rows("holder", {"invoked": 27 * SECOND}, outage))
        for health in (outage, None):
            self.assertFalse(failed_rows("session", {"at": 28 * SECOND}, health))
            self.assertFalse(failed_rows("lease keeper", {"denied": False}, health))
            self.assertIn("denials", failed_rows("watch", {"denied": False}, health))


class Schedule(unittest.TestCase):
    def test_an_outage_outlasts_the_ttl_and_leaves_time_to_check_the_locks(self):
        outage, *others = settings.schedule(["halves", "kill-all"], 1, 60, 0)
        self.assertGreater(outage.until - outage.at, settings.LOCK_TTL)
        self.assertGreater(others[0].at - outage.until, settings.RELEASE_LIMIT)
        self.assertEqual({event.name for event in others}, {"halves", "kill-all"})
        self.assertLess(max(event.until for event in others), 60)

    def test_there_is_no_outage_without_kill_all(self):
        self.assertEqual(settings.schedule(["halves"], 1, 60, 0), nemesis.schedule(["halves"], 1, 60))


if __name__ == "__main__":
    unittest.main()
