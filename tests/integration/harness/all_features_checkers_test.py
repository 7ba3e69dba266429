"""The checkers of the workload all-features: a small journal is valid, and each one finds the fault that it is for."""

import unittest

from harness.all_features import checkers, role_changes, settings
from harness.all_features.messages import DATA, END, EXPIRING, LOCKS, PREFIX

A, B, MORTAL, LOCK = DATA + "a", DATA + "b", EXPIRING + "0", LOCKS + "0"
HOUR = 3_600_000_000
PLAIN = {
    "code": "OK",
    "have": 0,
    "found": False,
    "value": "",
    "mod_index": 0,
    "succeeded": False,
    "results": [],
    "deleted": 0,
    "resume": "",
    "ranges": [],
}


def write(index, command, session=0, seq=0, **answer):
    """The command at `index` runs at about `index` seconds."""
    return {
        "f": "write",
        "user": "locker",
        "session": session,
        "seq": seq,
        "command": command,
        "index": index,
        "after": index - 1,
        "invoked": index * 10**6,
        "returned": index * 10**6 + 1,
        "uncertain": False,
        "answer": PLAIN | answer,
    }


def journal():
    acquire = {"kind": "cas", "key": LOCK, "value": "", "mod_index": 0, "attach": True}
    transaction = {
        "kind": "transaction",
        "if": [{"key": A, "is": "=", "mod_index": 4}],
        "else": [],
        "then": [{"kind": "increment", "key": B, "by": 2}, {"kind": "get", "key": A}],
    }
    return {
        **{f"open{index}": write(index, {"kind": "open", "ttl_us": HOUR}) for index in (1, 2, 3)},
        "put": write(4, {"kind": "put", "key": A, "value": "v<70>"}, 1, 1),
        "repeated": write(4, {"kind": "put", "key": A, "value": "v<70>"}, 1, 1),
        "reported": write(
            4, {"kind": "put", "key": A, "value": "v<70>", "reported": True}, 1, 1, code="SESSION_SEQ_GONE"
        ),
        "transaction": write(5, transaction, 1, 2, succeeded=True, results=[[False, "2", 0], [True, "v<70>", 4]]),
        "range": write(6, {"kind": "delete_range", "first": A, "last": END, "max_keys": 1}, 1, 3, deleted=1, resume=B),
        "mortal": write(7, {"kind": "put", "key": MORTAL, "value": "m", "ttl_us": 10**6}, 1, 4),
        "acquire": write(8, acquire, 2, 1),
        "busy": write(9, acquire, 3, 1, code="COMPARE_FAILED", have=8),
        "close": write(10, {"kind": "close", "id": 2}),
        "next": write(11, acquire, 3, 2),
        "revoke": write(12, {"kind": "revoke", "id": 3}),
        "keep": write(13, {"kind": "keep", "id": 3}, code="SESSION_EXPIRED"),
        "basis": write(15, {"kind": "set_user", "from_quota": 0, "requests_per_second": 1}),
        "old basis": write(16, {"kind": "set_user", "from_quota": 0, "requests_per_second": 2}, code="COMPARE_FAILED"),
        "scan": {
            "f": "read",
            "node": 2,
            "level": "strong",
            "first": PREFIX,
            "last": END,
            "after": 9,
            "index": 9,
            "returned": 9 * 10**6,
            "items": {B: ["2", 5, False], LOCK: ["", 8, False]},
        },
        "watch": {
            "f": "watch",
            "node": 1,
            "first": DATA,
            "last": LOCKS,
            "after": 4,
            "index": 9,
            "returned": 9 * 10**6,
            "changes": [[5, B, "2"], [6, A, None], [7, MORTAL, "m"], [9, MORTAL, None]],
        },
        "intruder": {"f": "intruder", "node": 1, "codes": {"DENIED": 5}},
        "verify": {"f": "verify", "verdict": "identical", "detail": ""},
        "restart": {"f": "restart", "node": 1, "problem": ""},
    }


def check(entries):
    return checkers.check(list(entries.values()))


def verdicts(entries):
    return {row["name"]: row["valid"] for row in check(entries) if row["valid"] is not True}


class Checkers(unittest.TestCase):
    def test_the_journal_is_valid(self):
        self.assertEqual(verdicts(journal()), {})

    def test_the_field_that_differs_is_named(self):
        entries = journal()
        entries["scan"]["items"][B][2] = True
        entries["transaction"]["answer"]["results"][1][2] = 3
        details = {row["name"]: row["detail"] for row in check(entries)}
        self.assertIn(f"key {B}: record.has_ttl is True instead of False", details["states"])
        self.assertIn("answer.results[1].mod_index is 3 instead of 4", details["answers"])

    def test_each_fault_is_found_by_its_checker(self):
        good = journal()
        changes, items = good["watch"]["changes"], good["scan"]["items"]
        for fault, checker, name, fields in (
            ("a range delete misses a key", "answers", "range", {"answer": PLAIN}),
            ("the wrong branch", "answers", "transaction", {"answer": PLAIN}),
            ("executed twice", "answers", "repeated", {"index": 14}),
            ("executed again after a report", "answers", "reported", {"index": 14, "answer": PLAIN}),
            ("a current basis is rejected", "answers", "basis", {"answer": good["old basis"]["answer"]}),
            ("an outdated basis is accepted", "answers", "old basis", {"answer": PLAIN}),
            ("ordered against real time", "answers", "mortal", {"after": 8}),
            ("a deleted key stays on one node", "states", "scan", {"items": items | {A: ["v<70>", 4, False]}}),
            ("a key is lost", "states", "scan", {"items": {}}),
            ("a key gains a TTL", "states", "scan", {"items": {B: ["2", 5, True]}}),
            ("a key expires early", "states", "scan", {"returned": 7_900_000}),
            ("a stale strong read", "states", "scan", {"after": 10}),
            ("a missing change", "watches", "watch", {"changes": changes[1:]}),
            ("a change twice", "watches", "watch", {"changes": changes[:1] + changes}),
            ("an expiry twice", "watches", "watch", {"changes": changes + changes[-1:]}),
            ("changes out of order", "watches", "watch", {"changes": changes[::-1]}),
            ("an early expiry", "watches", "watch", {"returned": 7_900_000}),
            ("a live session is called expired", "sessions", "busy", {"answer": PLAIN | {"code": "SESSION_EXPIRED"}}),
            ("a revoked session lives", "sessions", "keep", {"answer": PLAIN}),
            ("two holders", "locks", "busy", {"answer": PLAIN}),
            ("a lock outlives its session", "locks", "next", {"answer": good["busy"]["answer"]}),
            ("an intrusion", "intruder", "new", {"f": "intrusion", "node": 1, "request": "backup", "returned": 1}),
            ("a denial", "users", "new", {"f": "denied", "node": 1, "user": "writer", "message": "", "returned": 1}),
            ("replicas differ", "replicas", "verify", {"verdict": "different"}),
            ("a node does not come back", "restart", "restart", {"problem": "serves no strong read"}),
        ):
            with self.subTest(fault):
                found = verdicts(good | {name: good.get(name, {}) | fields})
                self.assertIs(found.get(checker), False, found)

    def test_users_name_only_roles_that_exist(self):
        def violations(codes):
            writes = [
                write(number + 1, {"name": "round", "role_step": step}, code=codes.get(number, "OK"))
                for number, step in enumerate(role_changes.STEPS)
            ]
            return len(list(role_changes.violations(writes)))

        self.assertEqual(violations({1: "INVALID"}), 0)
        self.assertEqual(violations({3: "COMPARE_FAILED", 6: "COMPARE_FAILED"}), 3)

    def test_a_listing_shows_exactly_the_groups_that_have_a_key(self):
        group = PREFIX + "history/"
        for groups, valid in (([group], True), ([], False), ([group, PREFIX + "absent/"], False), ([DATA], False)):
            with self.subTest(groups):
                entries = journal()
                entries["scan"] |= {"separator": "/", "items": dict.fromkeys(groups, ["", 0, False])}
                self.assertEqual(verdicts(entries), {} if valid else {"states": False})

    def test_a_listing_must_not_ignore_its_separator(self):
        entries = journal()
        entries["scan"]["separator"] = "/"
        self.assertEqual(verdicts(entries), {"states": False})

    def test_only_the_holder_may_write_under_a_lock(self):
        work = {"kind": "put", "key": LOCKS + "work", "value": "", "guard": LOCK}
        before = {name: entry for name, entry in journal().items() if name not in ("close", "next")}
        for session, code, valid in (
            (2, "OK", True),
            (2, "LOCK_LOST", False),
            (3, "OK", False),
            (3, "LOCK_LOST", True),
        ):
            with self.subTest(session=session, code=code):
                found = verdicts(before | {"work": write(10, work, session, 2, code=code)})
                self.assertEqual(found, {} if valid else {"locks": False})

    def test_a_guard_with_a_revision_admits_only_that_acquisition(self):
        entries = {name: entry for name, entry in journal().items() if name not in ("close", "next", "revoke", "keep")}
        entries["release"] = write(10, {"kind": "delete", "key": LOCK, "guard": LOCK, "guard_revision": 8}, 2, 2)
        entries["again"] = write(11, entries["acquire"]["command"], 2, 3)
        for revision, code, valid in (
            (11, "OK", True),
            (11, "LOCK_LOST", False),
            (8, "OK", False),
            (8, "LOCK_LOST", True),
        ):
            with self.subTest(revision=revision, code=code):
                work = {"kind": "put", "key": LOCKS + "work", "value": "", "guard": LOCK, "guard_revision": revision}
                found = verdicts(entries | {"work": write(12, work, 2, 4, code=code)})
                self.assertEqual(found, {} if valid else {"locks": False})

    def test_a_release_may_have_succeeded_if_its_reply_was_lost_and_its_session_ended(self):
        entries = journal() | {"close": write(14, {"kind": "revoke", "id": 2})}
        release = write(17, {"kind": "delete", "key": LOCK, "guard": LOCK}, 2, 2, code="SESSION_EXPIRED")
        release |= {"invoked": 10 * 10**6, "after": 9, "uncertain": True}
        self.assertEqual(verdicts(entries | {"release": release}), {})
        for difference in (
            {"uncertain": False},
            {"invoked": 12 * 10**6},
            {"session": 3},
            {"command": {"kind": "delete", "key": LOCKS + "1", "guard": LOCKS + "1"}},
        ):
            with self.subTest(difference=difference):
                self.assertEqual(verdicts(entries | {"release": release | difference}), {"locks": False})

    def test_an_unanswered_write_is_reported_and_later_states_are_not_judged(self):
        entries = journal()
        del entries["mortal"]["answer"], entries["mortal"]["index"]
        entries["mortal"]["last_error"] = "NO_LEADER"
        self.assertEqual(verdicts(entries), {"restart": False, "states": "unknown", "locks": "unknown"})

    def test_an_intruder_that_was_never_denied_proves_nothing(self):
        self.assertEqual(
            verdicts(journal() | {"intruder": {"f": "intruder", "node": 1, "codes": {}}}), {"intruder": "unknown"}
        )


def history_journal():
    """History is on from index 5, and compacted to index 7. Entries take a tenth of a second, well within the retention."""

    def quick(index, command, **answer):
        return write(index, command, 1, index, **answer) | {"invoked": index * 10**5, "returned": index * 10**5 + 1}

    ranges = {
        "kind": "range_transaction",
        "past": 5,
        "else": [],
        "if": [{"first": A, "last": B, "is": "=", "target": "unchanged_since", "operand": 5}],
        "then": [{"kind": "put", "first": A, "value": "new", "lease": 9, "previous": True}],
    }
    late = {"node": 1, "returned": 10**6}
    return {
        **{name: entry for name, entry in journal().items() if name in ("open1", "intruder", "restart")},
        "old": quick(4, {"kind": "put", "key": A, "value": "old"}),
        "on": quick(5, {"kind": "change_history", "enable": True}, floor=5),
        "grant": quick(6, {"kind": "grant_lease", "lease": 9, "ttl_us": 10**6}, lease=9, ttl_us=10**6),
        "ranges": quick(7, ranges, ranges=[True, [[[[A, "old", 4, 4, 1, 0, False]], 1, False, [], 0]]]),
        "compact": quick(8, {"kind": "compact", "past": 7}, floor=7),
        "keep": quick(9, {"kind": "keep_lease", "lease": 9}, ttl_us=10**6),
        "as-of": {
            "f": "read",
            **late,
            "level": "as-of",
            "as_of": 6,
            "index": 6,
            "applied": 7,
            "after": 7,
            "keys": [A],
            "items": {A: ["old", 4, False]},
            "metadata": {A: [4, 1, 0]},
        },
        "refused": {"f": "refused", **late, "request": "read", "wanted": 6, "code": "COMPACTED"},
        "versions": {
            "f": "versions",
            **late,
            "key": A,
            "index": 7,
            "floor": 5,
            "more": False,
            "versions": [[4, "old", 4, 1, 0], [7, "new", 4, 2, 9]],
        },
        "watch": {
            "f": "watch",
            **late,
            "first": DATA,
            "last": LOCKS,
            "after": 6,
            "index": 9,
            "changes": [[7, A, "new"]],
            "previous": ["old"],
        },
        "lease": {"f": "lease", **late, "id": 9, "index": 9, "leases": [[9, 10**6]], "keys": [A], "more": False},
    }


class HistoryCheckers(unittest.TestCase):
    def test_the_journal_is_valid(self):
        self.assertEqual(verdicts(history_journal()), {"locks": "unknown"})

    def test_a_key_has_no_version_after_history_is_switched_off(self):
        compare = {
            "kind": "range_transaction",
            "then": [],
            "else": [],
            "if": [{"first": A, "is": "=", "target": "version", "operand": 1}],
        }
        entries = history_journal() | {"off": write(10, {"kind": "change_history", "enable": False}, 1, 10, floor=10)}
        answers = {"holds": {"ranges": [True, []]}, "fails": {"ranges": [False, []]}, "rejected": {"code": "INVALID"}}
        for name, answer in answers.items():
            found = verdicts(entries | {"compare": write(11, compare, 1, 11, **answer)})
            self.assertEqual("answers" not in found, name == "rejected", name)

    def test_each_fault_is_found_by_its_checker(self):
        good = history_journal()
        for fault, checker, name, fields in (
            ("a false conflict", "answers", "ranges", {"answer": PLAIN | {"ranges": [False, []]}}),
            ("the present instead of the past", "states", "as-of", {"items": {A: ["new", 7, False]}}),
            ("a wrong version", "states", "as-of", {"metadata": {A: [4, 2, 0]}}),
            ("another index", "past", "as-of", {"index": 5}),
            ("a read below the floor", "past", "as-of", {"applied": 8}),
            ("a read is compacted early", "past", "refused", {"wanted": 7}),
            ("a comparison is compacted early", "past", "ranges", {"answer": PLAIN | {"code": "COMPACTED"}}),
            ("the floor rises early", "past", "versions", {"floor": 9, "versions": good["versions"]["versions"][1:]}),
            ("a missing version", "past", "versions", {"versions": good["versions"]["versions"][1:]}),
            ("no previous value", "past", "watch", {"previous": [None]}),
            ("a lease ends early", "leases", "keep", {"answer": PLAIN | {"code": "LEASE_NOT_FOUND"}}),
            ("a lease is not listed", "leases", "lease", {"leases": []}),
            ("a lease loses a key", "leases", "lease", {"keys": []}),
        ):
            with self.subTest(fault):
                found = verdicts(good | {name: good[name] | fields})
                self.assertIs(found.get(checker), False, found)


class RangeUpdates(unittest.TestCase):
    @staticmethod
    def verdicts(total=3, succeeded=True, a_has_ttl=True, b_has_ttl=True):
        ranges = {
            "kind": "range_transaction",
            "else": [],
            "if": [
                {"first": A, "is": "<", "target": "number", "operand": 2},
                {"first": B, "is": "=", "target": "value", "operand": "x", "or_absent": True},
            ],
            "then": [
                {"previous": False, **part}
                for part in (
                    {"kind": "increment", "first": A, "by": 2},
                    {"kind": "append", "first": B, "value": "x"},
                    {"kind": "touch", "first": B, "ttl_us": HOUR},
                    {"kind": "put", "first": B, "value": "b", "keep_expiry": True},
                )
            ],
        }
        results = [[[], count, False, [], number] for count, number in ((1, total), (0, 0), (1, 0), (1, 0))]
        found = verdicts(
            {
                "open": journal()["open1"],
                "put": write(4, {"kind": "put", "key": A, "value": "1", "ttl_us": HOUR}, 1, 1),
                "ranges": write(5, ranges, 1, 2, ranges=[succeeded, results]),
                "cas": write(
                    6, {"kind": "cas", "key": A, "value": "a", "mod_index": 5, "keep_ttl": True}, 1, 3, found=True
                ),
                "scan": journal()["scan"] | {"items": {A: ["a", 6, a_has_ttl], B: ["b", 5, b_has_ttl]}},
            }
        )
        return [name for name, valid in found.items() if valid is False]

    def test_the_model_checks_sums_comparisons_and_kept_ttls(self):
        self.assertEqual(self.verdicts(), [])
        self.assertEqual(self.verdicts(total=2), ["answers"])
        self.assertEqual(self.verdicts(succeeded=False), ["answers"])
        self.assertEqual(self.verdicts(a_has_ttl=False), ["states"])
        self.assertEqual(self.verdicts(b_has_ttl=False), ["states"])


class Sizes(unittest.TestCase):
    def test_twenty_seeds_reach_the_smallest_sizes(self):
        chosen = [settings.storage_flags(seed, node) for seed in range(1, 21) for node in (1, 2, 3)]
        pairs = {pair for flags in chosen for pair in zip(flags[::2], flags[1::2])}
        self.assertLessEqual(
            {
                ("--memtable-bytes", "64KiB"),
                ("--cache-bytes", "0KiB"),
                ("--segment-bytes", "4KiB"),
                ("--log-retain", "0KiB"),
                ("--log-max", "16KiB"),
                ("--watch-bytes", "0KiB"),
            },
            pairs,
        )
        self.assertEqual(chosen[0], settings.storage_flags(1, 1))


if __name__ == "__main__":
    unittest.main()
