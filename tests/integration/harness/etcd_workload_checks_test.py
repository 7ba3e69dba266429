"""The checks that the etcd workloads make themselves accept correct observations, and reject each kind of wrong one."""

import unittest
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


if __name__ == "__main__":
    unittest.main()
