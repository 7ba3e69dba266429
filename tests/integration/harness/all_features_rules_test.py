"""The checkers of the workload all-features apply exactly the rules for `found`, order, versions and sessions."""

import unittest
from typing import Any

from all_features_checkers_test import A, B, check, write
from harness.all_features.history_clients import PLAIN_READ
from harness.all_features.messages import DATA, Json, LOCKS

PUT_A = {"kind": "put", "key": A, "value": "1"}
PUT_B = PUT_A | {"key": B}


def accepts(*entries: Json) -> bool:
    """Whether the entries are right. The write at index 3 has attached A to a session."""
    opening = write(1, {"kind": "open", "ttl_us": 10**9})
    journal = dict(enumerate([opening, write(3, PUT_A | {"attach": True}, 1, 1, found=None), *entries]))
    return all(row["valid"] is not False for row in check(journal))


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
                self.assertEqual(accepts(write(4, put, 1, 4, found=found)), found is not wrong)

    def test_a_repeated_put_may_forget_found_but_not_change_it(self) -> None:
        first = write(4, PUT_A, 1, 4, found=True)
        self.assertTrue(accepts(first, write(4, PUT_A, 1, 4, found=None)))
        self.assertFalse(accepts(first, write(4, PUT_A, 1, 4, found=False)))

    def test_the_http_port_never_misses_that_a_key_existed(self) -> None:
        self.assertTrue(accepts(over_http([PUT_B, PUT_B], False, True)))
        self.assertFalse(accepts(over_http([PUT_B, PUT_B], False, False)))
        self.assertFalse(accepts(over_http([PUT_B, PUT_B], True, True)))

    def test_a_retry_on_the_http_port_is_neither_executed_nor_rejected(self) -> None:
        first = over_http([PUT_A], True)
        rejected = {"f": "rejected", "node": 1, "command": first["command"], "message": "status 422"}
        self.assertTrue(accepts(first, dict(first)))
        self.assertFalse(accepts(first, first | {"index": 5}))
        self.assertFalse(accepts(first, rejected))

    def test_watches_see_each_key_once_in_the_order_of_its_last_write(self) -> None:
        puts = [{"kind": "put", "first": key, "value": "1", "previous": False} for key in (A, B, A)]
        native = ranges(4, [], puts, ranges=[True, [[[], count, False, [], 0] for count in (1, 0, 1)]])
        for writer in native, over_http([PUT_A, PUT_B, PUT_A], True, False, True):
            self.assertTrue(accepts(writer, watch((B, "1"), (A, "1"))))
            self.assertFalse(accepts(writer, watch((A, "1"), (B, "1"))))
            self.assertFalse(accepts(writer, watch((B, "1"), (A, "1"), (B, "1"))))

    def test_watches_do_not_see_the_delete_of_a_key_that_never_existed(self) -> None:
        transient = over_http([PUT_B, {"kind": "delete", "key": B}], False, True)
        self.assertTrue(accepts(transient, watch()))
        self.assertFalse(accepts(transient, watch((B, None))))

    def test_a_version_needs_history(self) -> None:
        compare = {"first": A, "is": "=", "target": "version", "operand": 1}
        item = [A, "1", 3, 0, 0, 0, True]
        for when, then, results in (
            ([compare], [], []),
            ([compare | {"target": "create_index", "operand": 3}], [], []),
            ([], [PLAIN_READ | {"first": A, "sort_by": "version"}], [[[item], 1, False, [], 0]]),
            ([], [PLAIN_READ | {"first": A, "max_create_index": 3}], [[[item], 1, False, [], 0]]),
        ):
            self.assertFalse(accepts(ranges(4, when, then, ranges=[True, results])))
            self.assertTrue(accepts(ranges(4, when, then, code="INVALID")))

    def test_tests_of_existence_and_absent_keys_need_no_history(self) -> None:
        for key, relation, operand, holds in (
            (A, "=", 0, False),
            (A, ">", 0, True),
            (A, "<", 1, False),
            (B, "<", 5, True),
        ):
            when = [{"first": key, "is": relation, "target": "version", "operand": operand}]
            self.assertTrue(accepts(ranges(4, when, [], ranges=[holds, []])))
            self.assertFalse(accepts(ranges(4, when, [], code="INVALID")))

    def test_an_update_keeps_the_session(self) -> None:
        append = write(4, {"kind": "append", "key": A, "value": "0"}, 1, 4, found=True)
        for attached in True, False:
            result = [[[A, "10", 4, 0, 0, 0, attached]], 1, False, [], 0]
            read = ranges(5, [], [PLAIN_READ | {"first": A}], ranges=[True, [result]])
            self.assertEqual(accepts(append, read), attached)


if __name__ == "__main__":
    unittest.main()
