"""The checkers of the workload all-features apply exactly the rules of the cluster's feature version."""

import unittest
from typing import Any

from all_features_checkers_test import A, B, HELD, NEW, check, write
from harness.all_features.history_clients import PLAIN_READ
from harness.all_features.messages import DATA, Json, LOCKS
from harness.feature_rise import Rise, RiseObserver

RISING = Rise(old_through=2, new_from=100, upgraded=True)
UPGRADED = Rise(old_through=1, new_from=2, upgraded=True)
RISES = {"new": NEW, "held": HELD, "rising": RISING, "upgraded": UPGRADED}
ALL = set(RISES)
PUT_A = {"kind": "put", "key": A, "value": "1"}
PUT_B = PUT_A | {"key": B}


def accepting(*entries: Json) -> set[str]:
    """Returns the kinds of cluster in which the entries are right. The write at index 3 has attached A to a session."""
    opening = write(1, {"kind": "open", "ttl_us": 10**9})
    journal = dict(enumerate([opening, write(3, PUT_A | {"attach": True}, 1, 1, found=None), *entries]))
    return {name for name, rise in RISES.items() if all(row["valid"] is not False for row in check(journal, rise))}


def ranges(index: int, when: list[Json], then: list[Json], **answer: Any) -> Json:
    return dict(write(index, {"kind": "range_transaction", "if": when, "then": then, "else": []}, 1, index, **answer))


def over_http(then: list[Json], *found: bool | None) -> Json:
    command = {"kind": "transaction", "via": "http", "if": [], "then": then, "else": [], "idempotency_key": "once"}
    return dict(write(4, command, succeeded=True, results=[[one, "", 0] for one in found]))


def watch(*changes: tuple[str, str | None]) -> Json:
    page = {"f": "watch", "node": 1, "first": DATA, "last": LOCKS, "after": 3, "index": 4, "returned": 0}
    return page | {"changes": [[4, *change] for change in changes]}


class Rules(unittest.TestCase):
    def test_a_put_never_says_a_wrong_found(self) -> None:
        for put, wrong in ((PUT_A, False), (PUT_B, True)):
            for found in (True, False, None):
                self.assertEqual(accepting(write(4, put, 1, 4, found=found)), set() if found is wrong else ALL)

    def test_a_repeated_put_may_forget_found_but_not_change_it(self) -> None:
        first = write(4, PUT_A, 1, 4, found=True)
        self.assertEqual(accepting(first, write(4, PUT_A, 1, 4, found=None)), ALL)
        self.assertEqual(accepting(first, write(4, PUT_A, 1, 4, found=False)), set())

    def test_only_a_plain_transaction_may_miss_that_a_key_existed(self) -> None:
        self.assertEqual(accepting(over_http([PUT_B, PUT_B], False, True)), ALL)
        self.assertEqual(accepting(over_http([PUT_B, PUT_B], False, False)), ALL - {"new"})
        self.assertEqual(accepting(over_http([PUT_B, PUT_B], True, True)), set())

    def test_a_retry_on_the_http_port_is_neither_executed_nor_rejected(self) -> None:
        first = over_http([PUT_A], True)
        rejected = {"f": "rejected", "node": 1, "command": first["command"], "message": "status 422"}
        self.assertEqual(accepting(first, dict(first)), ALL)
        self.assertEqual(accepting(first, first | {"index": 5}), set())
        self.assertEqual(accepting(first, rejected), set())

    def test_watches_see_each_key_once_in_the_order_of_its_last_write(self) -> None:
        puts = [{"kind": "put", "first": key, "value": "1", "previous": False} for key in (A, B, A)]
        native = ranges(4, [], puts, ranges=[True, [[[], count, False, [], 0] for count in (1, 0, 1)]])
        for writer, in_key_order in (
            (native, {"held", "rising"}),
            (over_http([PUT_A, PUT_B, PUT_A], True, False, True), ALL - {"new"}),
        ):
            self.assertIn("new", accepting(writer, watch((B, "1"), (A, "1"))))
            self.assertEqual(accepting(writer, watch((A, "1"), (B, "1"))), in_key_order)
            self.assertEqual(accepting(writer, watch((B, "1"), (A, "1"), (B, "1"))), set())

    def test_only_a_plain_transaction_shows_the_delete_of_a_key_that_never_existed(self) -> None:
        transient = over_http([PUT_B, {"kind": "delete", "key": B}], False, True)
        self.assertEqual(accepting(transient, watch()), ALL - {"held"})
        self.assertEqual(accepting(transient, watch((B, None))), ALL - {"new"})

    def test_a_version_needs_history(self) -> None:
        compare = {"first": A, "is": "=", "target": "version", "operand": 1}
        item = [A, "1", 3, 0, 0, 0, True]
        for when, then, results in (
            ([compare], [], []),
            ([compare | {"target": "create_index", "operand": 3}], [], []),
            ([], [PLAIN_READ | {"first": A, "sort_by": "version"}], [[[item], 1, False, [], 0]]),
            ([], [PLAIN_READ | {"first": A, "max_create_index": 3}], [[[item], 1, False, [], 0]]),
        ):
            self.assertEqual(accepting(ranges(4, when, then, ranges=[True, results])), {"held", "rising"})
            self.assertEqual(accepting(ranges(4, when, then, code="INVALID")), ALL - {"held"})

    def test_tests_of_existence_and_absent_keys_need_no_history(self) -> None:
        for key, relation, operand, holds in (
            (A, "=", 0, False),
            (A, ">", 0, True),
            (A, "<", 1, False),
            (B, "<", 5, True),
        ):
            when = [{"first": key, "is": relation, "target": "version", "operand": operand}]
            self.assertEqual(accepting(ranges(4, when, [], ranges=[holds, []])), ALL)
            self.assertEqual(accepting(ranges(4, when, [], code="INVALID")), set())

    def test_an_update_keeps_the_session(self) -> None:
        append = write(4, {"kind": "append", "key": A, "value": "0"}, 1, 4, found=True)
        for attached, expected in ((True, ALL - {"held"}), (False, {"held", "rising"})):
            result = [[[A, "10", 4, 0, 0, 0, attached]], 1, False, [], 0]
            read = ranges(5, [], [PLAIN_READ | {"first": A}], ranges=[True, [result]])
            self.assertEqual(accepting(append, read), expected)


class Observer(unittest.TestCase):
    def test_the_rise_counts_once_its_leader_has_committed_it(self) -> None:
        observer = RiseObserver([])
        for version, role, term, commit, last_index in (
            (22, "follower", 1, 10, 12),
            (23, "leader", 1, 11, 13),  # This entry is lost.
            (22, "leader", 2, 20, 20),
            (23, "follower", 2, 21, 21),
            (23, "leader", 3, 21, 25),
        ):
            status = {"role": role, "term": term, "commit": commit, "last_index": last_index}
            observer.observe(status | {"feature_version": version})
        self.assertEqual(observer.rise, Rise(20, None, True))
        observer.observe(status | {"feature_version": 23, "commit": 25, "last_index": 30})
        self.assertEqual([observer.rise.is_new(index) for index in (20, 21, 24, 25)], [False, None, None, True])


if __name__ == "__main__":
    unittest.main()
