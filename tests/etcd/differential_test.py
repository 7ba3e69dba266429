#!/usr/bin/env python3
"""Compares the etcd port with a real etcd for a few seeds, and checks that the comparison catches injected differences."""

import contextlib
import copy
import os
import random
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from differential.calls import UNAVAILABLE, Failure
from differential.comparison import Difference, Documented, Inconclusive, compare_events
from differential.pair import Counts, Pair
from differential.scenario import run_seed
from differential.stores import start_stores, why_unavailable
from differential.transcripts import compare_transcripts
from differential.watches import Watches
from differential.writers import Completed, call_with_outcome, serial_order
from etcd_client.chunks import ChunkError, check_range_chunks, check_snapshot_chunks
from processes import ROOT

SEEDS, STEPS = (1, 2, 3), 100
ATTEMPTS = 3


def run_until_conclusive(seed, bug=""):
    """A stalled machine can make one run inconclusive. If that persists, the server is the likely cause."""
    for _ in range(ATTEMPTS):
        counts = Counts()
        try:
            run_seed(seed, STEPS, counts, bug=bug)
            return counts
        except Inconclusive as reason:
            print(f"seed {seed} is inconclusive: {reason}")
    raise AssertionError(f"seed {seed} was inconclusive {ATTEMPTS} times")


class WithEtcd(unittest.TestCase):
    def setUp(self):
        if reason := why_unavailable():
            self.skipTest(f"SKIPPED: {reason}")

    def test_an_injected_bug_of_the_server_is_a_difference(self):
        with self.assertRaisesRegex(Difference, r"the (events of a watch|replies to \w+) differ"):
            run_until_conclusive(SEEDS[0], bug="blind-put-under-prefix")

    def test_only_a_node_with_a_fault_may_forget_a_compaction(self):
        chance, counts = random.Random(1), Counts()
        with start_stores("", chance, "", size=1) as stores:
            pair, node = Pair(stores, chance, counts), stores.cluster[1]
            for _ in range(2):
                pair.call("Put", {"key": b"other"})
            pair.call("Compact", {"revision": pair.revisions.current})
            stores.cluster.administer("snapshot")  # A restart would otherwise apply the compaction again.
            node.terminate()
            node.start()
            stores.cluster.wait_ready()
            with contextlib.closing(Watches(pair, "")) as watches:
                watches.add({"key": b"a/", "start_revision": pair.revisions.current - 1})
                self.assertRaisesRegex(Difference, "a watch ends differently", watches.compare)
                stores.forgetful.append(node.id)
                watches.compare()
        self.assertEqual(counts[Documented.FORGOTTEN_COMPACT], 1)

    def test_streams_send_the_same_messages(self):
        self.assertGreater(compare_transcripts(), 0)

    def test_random_calls_get_the_same_replies(self):
        for seed in SEEDS:
            with self.subTest(f"./run etcd-differential --seeds {seed} --steps {STEPS}"):
                counts = run_until_conclusive(seed)
                for what in ("calls", "events", "concurrent calls", "expired leases"):
                    self.assertGreater(counts[what], 0, what)


def record(key, revision, version=1):
    return {"key": key, "value": b"v", "create_revision": revision, "mod_revision": revision, "version": version}


def listing(revision, *records):
    return {"header": {"revision": revision}, "kvs": list(records), "count": len(records)}


class InjectedDifferences(unittest.TestCase):
    """The stores are scripted. etcd's revision 2 is Quorate's index 20."""

    def compare(self, ours, theirs, method="Range", **request):
        stores = mock.Mock(nodes={1: mock.Mock()}, faulty=None)
        stores.healthy_node.return_value = 1
        stores.ask_etcd.return_value = stores.etcd.call.return_value = {"header": {"revision": 2}}
        stores.ask_quorate.return_value = stores.nodes[1].call.return_value = {"header": {"revision": 20}}
        pair = Pair(stores, random.Random(1), Counts())
        stores.nodes[1].call.return_value, stores.etcd.call.return_value = ours, theirs
        pair.call(method, request)
        return pair.counts

    def test_any_changed_field_of_a_reply(self):
        ours, theirs = listing(25, record(b"a", 20), record(b"b", 20)), listing(2, record(b"a", 2), record(b"b", 2))
        self.compare(ours, theirs)
        injections = {
            "value": lambda reply: reply["kvs"][0].update(value=b"w"),
            "version": lambda reply: reply["kvs"][1].update(version=2),
            "revision in a gap": lambda reply: reply["kvs"][0].update(mod_revision=21),
            "lease": lambda reply: reply["kvs"][0].update(lease=1),
            "lost record": lambda reply: reply["kvs"].pop(),
            "order": lambda reply: reply["kvs"].reverse(),
            "count": lambda reply: reply.update(count=3),
            "more": lambda reply: reply.update(more=True),
            "old header": lambda reply: reply["header"].update(revision=19),
        }
        for name, inject in injections.items():
            with self.subTest(name), self.assertRaises(Difference):
                changed = copy.deepcopy(ours)
                inject(changed)
                self.compare(changed, theirs)

    def test_other_errors(self):
        missing_key, missing_lease = Failure(3, "etcdserver: key not found"), Failure(
            5, "etcdserver: requested lease not found"
        )
        self.compare(missing_key, missing_key, "Put")
        for ours, theirs in ((missing_key, missing_lease), (missing_key, listing(3)), (listing(21), missing_key)):
            self.assertRaises(Difference, self.compare, ours, theirs, "Put")

    def test_only_the_order_of_ties_is_tolerated(self):
        ours = listing(20, record(b"a", 20), record(b"b", 20))
        counts = self.compare(ours, listing(2, record(b"b", 2), record(b"a", 2)), sort_target="VERSION")
        self.assertEqual(counts[Documented.TIES], 1)
        self.assertRaises(
            Difference, self.compare, ours, listing(2, record(b"c", 2), record(b"a", 2)), sort_target="VERSION"
        )

    def test_lost_repeated_and_changed_events(self):
        first, second = {"kv": record(b"a", 2)}, {"kv": record(b"a", 3)}
        compare_events({}, [first, second], [first, second])
        for ours in ([first], [first, first, second], [second, first], [first, {**second, "prev_kv": first["kv"]}]):
            self.assertRaises(Difference, compare_events, {}, ours, [first, second])

    def test_chunks_that_are_right_only_after_merging(self):
        one, end = {"kvs": [record(b"a", 2)]}, {"header": {"revision": 2}, "count": 3, "more": True}
        check_range_chunks({"limit": 2}, [one, one | end])
        for chunks in ([one, one, end], [one | end, one], [one | end, one | end], [one, {}, one | end]):
            self.assertRaises(ChunkError, check_range_chunks, {"limit": 2}, chunks)
        page, digest = {"blob": bytes(4096)}, {"blob": bytes(32)}
        check_snapshot_chunks([page | {"remaining_bytes": 4096}, page, digest])
        for chunks in ([page, page, digest], [page | {"remaining_bytes": 32}, digest], [{"blob": bytes(4096 + 32)}]):
            self.assertRaises(ChunkError, check_snapshot_chunks, chunks)

    def test_concurrent_revisions_that_contradict_real_time(self):
        write, read = Completed("Put", {}, listing(21), 0, 2), Completed("Range", {}, listing(21), 0, 1)
        self.assertEqual(serial_order([read, write], 20), [write, read])
        self.assertRaises(Difference, serial_order, [write, Completed("Range", {}, listing(20), 3, 4)], 20)
        self.assertRaises(Difference, serial_order, [write], 22)


class Conditions(unittest.TestCase):
    def test_an_unavailable_concurrent_read_is_repeated_but_a_write_is_not(self):
        replies = [Failure(UNAVAILABLE, "the scan expired"), listing(20)]
        self.assertEqual(call_with_outcome(mock.Mock(call=mock.Mock(side_effect=replies)), "Range", {}), listing(20))
        self.assertRaises(Inconclusive, call_with_outcome, mock.Mock(call=mock.Mock(side_effect=replies)), "Put", {})

    def test_the_manual_documents_each_tolerated_difference(self):
        page = (ROOT / "docs/reference/etcd-api.md").read_text("utf-8")
        self.assertEqual([kind for kind in Documented if f"\n| {kind.value}" not in page], [])

    def test_a_missing_or_old_etcd_is_a_reason_to_skip(self):
        with tempfile.TemporaryDirectory() as directory, mock.patch.dict(os.environ, PATH=directory):
            self.assertIn("needs etcd 3.5", why_unavailable())
            for version, suitable in (("3.4.23", False), ("3.5.16", True), ("3.10.0", True)):
                Path(directory, "etcd").write_text(f"#!/bin/sh\necho 'etcd Version: {version}'\n")
                Path(directory, "etcd").chmod(0o755)
                self.assertEqual(why_unavailable() is None, suitable, version)


if __name__ == "__main__":
    unittest.main()
