"""The checks that the etcd workloads make themselves accept correct observations, and reject each kind of wrong one."""

import json
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

from etcd_client import GrpcError
from etcd_client.calls import SCHEMA
from harness.etcd import locks
from harness.etcd.mvcc import checker
from harness.etcd.mvcc.compaction import Compaction
from harness.etcd.mvcc.model import Record, shortened
from harness.etcd.mvcc.streams import ALL_WATCHES, WatchStream
from harness.etcd.mvcc.timeline import Event, Timeline
from harness.etcd.quiet import checker as quiet_checker
from harness.etcd.quiet.changes import Change, Changes, Event as QuietEvent, KeyRange
from harness.etcd.quiet.faults import SECOND, Faults, read_lines
from harness.etcd.quiet.watches import Watch
from harness.etcd.reported import Reported
from harness.etcd.worker import OUT_OF_RANGE, Worker

ALL = {"key": b"a", "range_end": b"z"}
A, B, C = Record(b"a", b"1", 2, 2, 1, 7), Record(b"b", b"2", 3, 3, 1, 7), Record(b"c", b"3", 4, 4, 1)
PUT = Event("PUT", Record(b"a", b"new", 2, 11, 2), A)
PUT_REQUEST = {"key": b"a", "value": b"new"}


def deletion(record, revision):
    return Event("DELETE", Record(record.key, mod_revision=revision), record)


def message(kind, revision, **fields):
    return SCHEMA.decode(kind, SCHEMA.encode(kind, {"header": {"revision": revision}, **fields}))


def worker_with(*replies, reported=None, node=1):
    """Returns a worker whose calls receive these revisions or errors."""
    driver = mock.MagicMock(plan=SimpleNamespace(control="", seed=1, read="strong", nemeses=[]))
    worker = Worker(driver, [SimpleNamespace(id=node)], None, reported or Reported(), "test")
    worker.connect = worker.gateway = mock.Mock()
    worker.connect().start().result.side_effect = [
        message("RangeResponse", one) if isinstance(one, int) else one for one in replies
    ]
    return worker


class Order(unittest.TestCase):
    def valid(self, node, revision, metadata=None, **request):
        """Node 1 reports revision 10 to another client before this read."""
        reported = Reported()
        worker_with(10, reported=reported).call(None, "Put")
        worker_with(revision, reported=reported, node=node).call(None, "Range", metadata, **request)
        return reported.tally.row()["valid"]

    def test_a_read_includes_the_replies_of_its_node(self):
        self.assertTrue(self.valid(1, 10, serializable=True))
        self.assertFalse(self.valid(1, 9, serializable=True))

    def test_only_a_linearizable_read_includes_the_replies_of_other_nodes(self):
        self.assertTrue(self.valid(2, 9, serializable=True))
        self.assertFalse(self.valid(2, 9))

    def test_an_explicit_level_waives_the_guarantee(self):
        self.assertTrue(self.valid(1, 9, {"quorate-read": "eventual"}, serializable=True))


class Locks(unittest.TestCase):
    def test_only_the_oldest_key_holds_the_lock(self):
        self.assertIsNone(locks.holder_violation("Lock", b"b", 9, [C, B]))
        for queue in ([], [C], [B, A]):
            self.assertTrue(locks.holder_violation("Lock", b"b", 9, queue), queue)


class Model(unittest.TestCase):
    """Revision 11 detaches `a` from its lease, which ends at revision 13."""

    EVENTS = [PUT, deletion(B, 13)]

    def failed(self, events=EVENTS, unacknowledged=(("put", PUT_REQUEST),), **seen):
        timeline = Timeline(10, {one.key: one for one in (A, B, C)}, 0)
        timeline.extend(events, 20, 0)
        rows = checker.check(checker.Observations([timeline], unacknowledged=unacknowledged, **seen))
        return [row["name"] for row in rows if row["valid"] is not True]

    def test_reads(self):
        def failed(revision, result):
            return self.failed(calls=[checker.Call(0, "range", ALL | {"limit": 2}, revision, result, False)])

        self.assertEqual(failed(10, ([A, B], 3, True)), [])
        for result in (([A, B], 2, True), ([A, B], 3, False), ([A, C], 3, True), ([PUT.record, B], 3, True)):
            self.assertEqual(failed(10, result), ["etcd-model"], result)
        self.assertEqual(failed(21, ([], 0, False)), [], "the timeline ends before this read")

    def test_transactions(self):
        def failed(below, events):
            request = {
                "compare": [ALL | {"target": "MOD", "result": "LESS", "mod_revision": below}],
                "success": [{"request_put": PUT_REQUEST}],
                "failure": [],
            }
            return self.failed(events, calls=[checker.Call(0, "txn", request, 11, (True, [None]), True)])

        self.assertEqual(failed(5, [PUT]), [])
        for case in (
            (4, [PUT]),
            (5, []),
            (5, [PUT, deletion(C, 11)]),
            (5, [Event("PUT", PUT.record._replace(version=1))]),
        ):
            self.assertEqual(failed(*case), ["etcd-model"], case)

    def test_every_change_needs_a_cause(self):
        self.assertEqual(self.failed(), [])
        self.assertEqual(self.failed(unacknowledged=[]), ["etcd-model"])
        for events in ([deletion(B, 13)], [*self.EVENTS, deletion(PUT.record, 13)], [deletion(C, 13)]):
            self.assertEqual(self.failed(events), ["etcd-model"], events)

    def test_a_revoked_lease_has_no_keys(self):
        calls = [checker.Call(0, "range", {"key": b"c"}, 12, ([C], 1, False), False)]
        self.assertEqual(self.failed(calls=calls, revoked={7: 13}), [])
        self.assertEqual(self.failed(calls=calls, revoked={7: 12}), ["etcd-model"])

    def test_watch_responses(self):
        def failed(events, after=10, **options):
            return self.failed(pages=[checker.Page(0, ALL | options, after, 15, events)])

        put, delete = self.EVENTS
        self.assertEqual(failed([put, delete]) + failed([delete], 11) + failed([put], filters=["NODELETE"]), [])
        for events in ([], [put], [delete], [delete, put], [put, put, delete], [put._replace(previous=B), delete]):
            self.assertEqual(failed(events), ["etcd-events"], events)
        for options in ({"after": 11}, {"filters": ["NOPUT"]}, {"range_end": b"b"}):
            self.assertEqual(failed([put, delete], **options), ["etcd-events"], options)

    def test_large_values_differ_by_their_last_byte(self):
        self.assertNotEqual(shortened(bytes(999) + b"a"), shortened(bytes(999) + b"b"))


class Streams(unittest.TestCase):
    OVERWRITE = {"kv": {"key": "m/1", "mod_revision": 1200, "version": 2}}
    CREATION = {"kv": {"key": "m/2", "mod_revision": 1200, "version": 1}}

    def failed(self, *responses, created=1000, read=GrpcError(OUT_OF_RANGE, "compacted", {})):
        """Watch 1 receives the responses after revision 1000 was reported. `read` answers a read below a claimed floor."""
        worker, compaction, self.pages = worker_with(read), Compaction(), []
        worker.reported.record(2, 1000)
        stream = WatchStream(worker, compaction, self.pages)
        stream.next_request()["create_request"].update(prev_kv=True, start_revision=900)
        while "progress_request" not in stream.next_request():
            pass
        for revision, fields in ((created, {"created": True}), *responses):
            stream.handle(message("WatchResponse", revision, **{"watch_id": 1, **fields}))
        return [
            row["name"] for row in (worker.reported.tally.row(), compaction.tally.row()) if row["valid"] is not True
        ]

    def test_fragments_form_one_page(self):
        self.assertEqual(
            self.failed(
                (1200, {"events": [self.OVERWRITE], "fragment": True}),
                (1200, {"events": [self.CREATION]}),
                (1300, {"watch_id": ALL_WATCHES}),
            ),
            [],
        )
        self.assertEqual(
            [(page.after, page.through, len(page.events)) for page in self.pages], [(899, 1200, 2), (1200, 1300, 0)]
        )

    def test_stale_responses(self):
        self.assertEqual(self.failed(created=999), ["etcd-order"])
        for responses in (
            [(999, {"watch_id": ALL_WATCHES})],
            [(898, {})],
            [(1200, {"events": [self.CREATION]}), (1199, {})],
            [(1000, {"canceled": True}), (1200, {"events": [self.CREATION]})],
        ):
            self.assertEqual(self.failed(*responses), ["etcd-order"], responses)

    def test_only_a_compaction_excuses_missing_events_or_previous_values(self):
        for fields in ({"canceled": True, "compact_revision": 950}, {"events": [self.OVERWRITE]}):
            self.assertEqual(self.failed((1200, fields)), [], fields)
            self.assertEqual(self.failed((1200, fields), read=1200), ["etcd-compaction"], fields)

    def test_an_acknowledged_compaction_takes_effect(self):
        compaction = Compaction()
        compaction.compact(worker_with(20, 20), 10)
        self.assertFalse(compaction.tally.row()["valid"])

    def test_only_the_retention_removes_the_floor(self):
        gone = GrpcError(OUT_OF_RANGE, "compacted", {})
        for floor, seconds, read, valid in (
            (25, 1, 30, True),
            (25, 1, gone, False),
            (25, 9, gone, True),
            (15, 1, gone, True),
        ):
            worker, compaction = worker_with(20, gone, 30, gone, read), Compaction()
            for now, revision in ((0, 10), (seconds * 1_000_000, floor)):
                worker.driver.now_us.return_value = now
                compaction.compact(worker, revision)
            self.assertIs(compaction.tally.row()["valid"], valid, (floor, seconds, read))


# The checker of etcd-quiet.
WRONG_EVENTS, WRONG_END, WRONG_STOP = ["etcd-quiet-events"], ["etcd-quiet-ends"], ["etcd-quiet-stops"]
QUIET_PUT, QUIET_DELETE = QuietEvent(105, "quiet/1/a"), QuietEvent(205, "quiet/1/b", True)
UNKNOWN = QuietEvent(0, "quiet/2/a")


def change(event):
    """Revision 100 is written at 10 s, and so on."""
    return Change(event, event.revision * SECOND // 10, event.revision * SECOND // 10 + 1000)


CHANGES = Changes(
    map(change, [QUIET_PUT, QUIET_DELETE, UNKNOWN, *(QuietEvent(number, "busy/1") for number in range(2, 400, 2))])
)


def fault(name, at, until, *nodes):
    return {"fault": name, "at": at * SECOND, "until": until * SECOND, "nodes": nodes}


def sigterm(at, node=1):
    return {"sample": node, "at": at * SECOND, "role": "stopping"}


SMALL_LOGS, RESTART = fault("small-logs", 0, 60), fault("rolling-restart", 24, 28, 1, 2, 3)


def quiet_failures(name, after, position, *lines, **fields):
    watch = Watch(KeyRange(name), after, position, **{"node": 1, "created": 20 * SECOND, **fields})
    rows = quiet_checker.check([watch], CHANGES, Faults(lines, (1, 2, 3), 5 * SECOND))
    return [row["name"] for row in rows if row["valid"] is not True]


def cancelled(*lines, name="quiet/3/", position=100, **fields):
    return quiet_failures(
        name, position, position, *lines, **{"cancelled": 30 * SECOND, "compact_revision": 298, **fields}
    )


def stopped(*lines, position=100, **fields):
    return quiet_failures("quiet/3/", 100, position, RESTART, *lines, disconnected=25.1 * SECOND, **fields)


class QuietEvents(unittest.TestCase):
    def test_exactly_the_changes_of_the_range_and_the_period(self):
        for name, after, position, events in (
            ("quiet/1/", 104, 205, [QUIET_PUT, QUIET_DELETE]),
            ("quiet/1/", 105, 204, []),
            ("quiet/1/a", 0, 300, [QUIET_PUT]),
            ("quiet/2/", 0, 300, []),
            ("quiet/2/", 0, 300, [UNKNOWN._replace(revision=7)]),
        ):
            self.assertEqual(quiet_failures(name, after, position, events=events), [], (name, events))

    def test_no_fault_excuses_wrong_events(self):
        for events in (
            [],
            [QUIET_PUT],
            [QUIET_DELETE],
            [QUIET_DELETE, QUIET_PUT],
            [QUIET_PUT, QUIET_PUT, QUIET_DELETE],
            [QUIET_PUT, QUIET_DELETE._replace(deleted=False)],
        ):
            self.assertEqual(
                quiet_failures("quiet/1/", 104, 205, fault("halves", 0, 60), events=events), WRONG_EVENTS, events
            )
        self.assertEqual(quiet_failures("quiet/1/", 105, 204, events=[QUIET_PUT]), WRONG_EVENTS)
        self.assertEqual(quiet_failures("quiet/3/", 0, 300, events=[QUIET_PUT]), WRONG_EVENTS)
        twice = [UNKNOWN._replace(revision=revision) for revision in (7, 9)]
        self.assertEqual(quiet_failures("quiet/2/", 0, 300, events=twice), WRONG_EVENTS)


class QuietCancellations(unittest.TestCase):
    def test_only_a_range_that_may_have_changed_or_has_busy_neighbours(self):
        for name in "quiet/1/", "quiet/2/a", "busy/2":
            self.assertEqual(cancelled(name=name), [], name)
        self.assertEqual(cancelled(), WRONG_END)
        self.assertEqual(cancelled(name="quiet/1/a", position=105), WRONG_END)

    def test_a_position_within_the_retention_or_above_the_floor(self):
        partition = fault("halves", 0, 60)
        self.assertEqual(cancelled(partition, name="busy/1", position=294), WRONG_END)
        self.assertEqual(cancelled(partition, name="busy/1", compact_revision=101), WRONG_END)
        self.assertEqual(cancelled(fault("boot-jump", 0, 60), name="busy/1", position=294), [])

    def test_another_reason(self):
        self.assertEqual(cancelled(compact_revision=0, cancel_reason="no memory", name="quiet/1/"), WRONG_END)

    def test_a_member_remembers(self):
        for lines in (
            [RESTART],
            [fault("halves", 0, 2, 1), fault("kill-all", 31, 32, 1, 2, 3)],
            [fault("kill-one", 29, 31, 2)],
            [fault("kill-one", 12, 15, 1), fault("kill-one", 16, 18, 2)],
            [SMALL_LOGS, fault("kill-one", 25, 28, 1)],
        ):
            self.assertEqual(cancelled(*lines), WRONG_END, lines)

    def test_no_member_may_remember_or_answer(self):
        for lines in (
            [fault("kill-all", 12, 13, 1, 2, 3)],
            [fault("halves", 5, 6, 1)],
            [fault("a-nemesis-of-a-user", 12, 13)],
            [fault("kill-one", 25, 29.5, 1)],
            [RESTART, {"crash": "kill", "node": 1, "at": 28 * SECOND}],
            [SMALL_LOGS, RESTART],
            [SMALL_LOGS, fault("kill-one", 12, 15, 1), fault("kill-one", 16, 18, 2)],
        ):
            self.assertEqual(cancelled(*lines), [], lines)


class PlannedStops(unittest.TestCase):
    def test_an_old_position_must_be_renewed(self):
        self.assertEqual(stopped(sigterm(25)), WRONG_STOP)
        self.assertEqual(stopped(sigterm(25), position=230), [])

    def test_other_ends_of_a_stream(self):
        self.assertEqual(stopped(sigterm(25, node=2)), [])
        self.assertEqual(stopped(sigterm(25), created=24.5 * SECOND), [])
        self.assertEqual(stopped(sigterm(25), fault("resets", 24, 26)), [])
        self.assertEqual(stopped(sigterm(25), {"crash": "kill", "node": 1, "at": 25.2 * SECOND}), [])

    def test_the_lines_of_a_history(self):
        wanted = [sigterm(1), {"crash": "kill", "node": 1, "at": 2}, {"fault": "halves"}]
        lines = [{"faults": ["halves"]}, {"sample": 1, "role": "leader"}, *wanted]
        with tempfile.TemporaryDirectory() as directory:
            path = Path(directory, "history.jsonl")
            path.write_text("".join(json.dumps(line, separators=(",", ":")) + "\n" for line in lines) + '{"fault":')
            self.assertEqual(read_lines(path), wanted)


if __name__ == "__main__":
    unittest.main()
