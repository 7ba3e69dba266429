"""The wire fields of feature versions 20 to 24. They are encoded by number, so that a schema change cannot hide a break."""

import unittest

import wire
from cluster import Cluster
from harness.all_features.messages import access_basis, permanent_digest
from wire import Code

ACCESS = 13  # a type of frame
CHANGE_ACCESS, OPENING, RANGE_TRANSACTION, CHANGE_HISTORY, IDEMPOTENCY = 17, 20, 21, 22, 33  # fields of Command
RANGE_RESULT = 8  # a field of WriteResult
DEADLINE_MS = 30_000
FULL = range(2, 7)  # The results of these seqs fill a session.


class Fields(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = Cluster(1)
        cls.addClassCleanup(cluster.stop)
        cluster.secure()  # for changes of users
        cluster.__enter__()
        cluster.wait_ready()
        cls.connection = cls.enterClassContext(wire.Connection(cluster[1].address, 60, tls=cluster[1].tls))
        assert cls.connection.put(b"large", bytes(900_000), DEADLINE_MS).ok

    def setUp(self):
        self.session = self.write(wire.open_session_command(600_000_000)).mod_index
        self.counter = b"counter/%d" % self.session

    def write(self, command):
        return self.connection.write(command, DEADLINE_MS)

    def fetch(self, seq, key=b"large", **session):
        command = wire.transaction_command(
            then=[wire.operation("increment", self.counter, 1), wire.operation("get", key)]
        )
        return self.write(wire.in_session(command, self.session, seq, **session))

    def report(self, *received):
        """Each argument is a seq, or several as packed bytes."""
        return self.write(wire.encode((9, wire.encode((1, self.session), *((3, one) for one in received))))).code

    def fill_session(self):
        self.assertEqual({self.fetch(seq).code for seq in FULL}, {Code.OK})
        self.assertEqual(self.fetch(FULL.stop).code, Code.OVERLOADED)

    def test_a_reported_write_is_not_executed_again(self):
        self.assertTrue(all(reply.ok for reply in (self.fetch(1), self.fetch(2), self.fetch(3, b"absent"))))
        self.assertEqual(self.report(2, 3, 4), Code.OK)
        # The first result was not reported, the third is short, and the fourth write is new.
        self.assertEqual(
            [(reply.code, reply.repeated) for reply in map(self.fetch, (1, 2, 3, 4))],
            [
                (Code.OK, True),
                (Code.SESSION_SEQ_GONE, True),
                (Code.OK, True),
                (Code.OK, False),
            ],
        )
        self.assertEqual(self.connection.get(self.counter, deadline_ms=DEADLINE_MS).value, b"4")

    def test_a_guard_revision_must_be_that_of_the_guard_key(self):
        def put(seq, key, attach=False, **guard):
            return self.write(wire.in_session(wire.put_command(key, b"", attach), self.session, seq, **guard))

        token = put(1, b"lock", attach=True).mod_index
        self.assertEqual(put(2, b"k", guard_key=b"lock", guard_revision=token).code, Code.OK)
        self.assertEqual(put(3, b"k", guard_key=b"lock", guard_revision=token - 1).code, Code.SESSION_EXPIRED)
        self.assertEqual(put(4, b"k", guard_revision=token).code, Code.INVALID)

    def test_a_sent_backup_is_recorded(self):
        update_backups, sent_at_us, index = 29, 5, 3
        self.assertTrue(self.write(wire.encode((update_backups, wire.encode((sent_at_us, 1), (index, 7))))).ok)

    def test_a_report_names_at_most_64_results(self):
        self.assertEqual([self.report(*range(count)) for count in (64, 65)], [Code.OK, Code.INVALID])

    def test_a_packed_report_frees_a_full_session(self):
        self.fill_session()
        self.assertEqual(self.report(bytes(FULL)), Code.OK)
        self.assertEqual(self.fetch(FULL.stop).code, Code.OK)

    def test_a_write_that_a_full_session_rejects_stops_its_run(self):
        self.fill_session()
        rejected = wire.in_session(wire.put_command(b"run", b"old"), self.session, FULL.stop)
        replies = self.connection.call_many(
            [
                wire.write_in_run(rejected, starts=True),
                wire.write_in_run(wire.put_command(b"run", b"new")),
                wire.write_in_run(wire.put_command(b"other stream", b""), stream=31),
                wire.write_in_run(wire.put_command(b"next run", b""), starts=True),
            ]
        )
        self.assertEqual([reply.code for reply in replies], [Code.OVERLOADED, Code.OVERLOADED, Code.OK, Code.OK])
        self.assertFalse(self.connection.get(b"run", deadline_ms=DEADLINE_MS).found)

    def test_the_oldest_write_and_a_reporting_client_exceed_the_limit(self):
        self.fill_session()
        self.assertEqual(self.fetch(1).code, Code.OK)
        self.assertEqual(self.fetch(FULL.stop, reports_received=True).code, Code.OK)

    def test_result_limit(self):
        command = wire.transaction_command(
            then=[wire.operation("increment", self.counter, 1), wire.operation("get", b"large")]
        )
        size = len(b"large") + 900_000 + 128
        short, enough = self.connection.call_many(
            [(wire.WRITE, wire.encode((1, DEADLINE_MS), (6, limit)), command) for limit in (size - 1, size)]
        )
        self.assertEqual((short.code, short.have, short.want), (Code.TOO_LARGE, size, size - 1))
        self.assertEqual(enough.code, Code.OK)
        self.assertEqual(self.connection.get(self.counter, deadline_ms=DEADLINE_MS).value, b"1")

    def test_listing_with_a_repeated_cursor(self):
        def scan(*fields):
            return self.connection.call_many(
                [(wire.SCAN, wire.encode((1, wire.encode((1, DEADLINE_MS))), *fields), b"")]
            )[0]

        def after(page):
            return scan((7, wire.first(page.result, 3)))

        for key in (b"d/a", b"d/b/1", b"d/b/2", b"d/c/1", b"d/d"):
            self.assertTrue(self.connection.put(key, b"", DEADLINE_MS).ok)
        listing = (2, wire.STRONG.encode()), (3, b"d/"), (4, b"d0"), (5, 1), (11, b"/"), (12, 2)
        first = scan(*listing)
        second, repeated = after(first), after(first)
        items = [wire.decode(wire.first(page.result, 1)) for page in (first, second, repeated, after(repeated))]
        self.assertEqual(
            [(wire.first(item, 1), wire.first(item, 9)) for item in items],
            [(b"d/a", 0), (b"d/b/", 1), (b"d/b/", 1), (b"d/c/", 1)],
        )
        self.assertEqual(after(first).code, Code.CURSOR_EXPIRED)
        self.assertEqual(wire.first(scan(*listing, (10, 1)).result, 5), b"d/b/")  # single_page and resume
        last = wire.decode(wire.first(scan(*listing, (14, 1)).result, 1))  # descending
        self.assertEqual(wire.first(last, 1), b"d/d")
        for _ in range(20):  # more than a connection may keep open
            page = scan(*listing)
            self.assertEqual(scan((7, wire.first(page.result, 3)), (13, 1)).code, Code.OK)  # close
            self.assertEqual(after(page).code, Code.CURSOR_EXPIRED)

    def test_a_watch_with_index_only_shows_no_key_or_value(self):
        before, first, _ = (self.connection.put(key, b"v", DEADLINE_MS).mod_index for key in (b"v", b"w/1", b"w/2"))
        request = wire.encode((2, wire.Token(index=before).encode()), (3, b"w/"), (4, b"w0"), (12, 1))
        page = self.connection.call_many([(wire.WATCH, request, b"")])[0].result
        self.assertEqual(page[1], [wire.encode((2, first))])

    def test_range_opening(self):
        def acquire(token, or_open_only=0):
            key = b"lock/%d" % self.session
            missing = wire.encode((1, wire.encode((1, key), (2, key + b"~"))), (3, 0))
            put = wire.encode((1, wire.encode((1, key), (9, 1))))
            opening = wire.encode((1, 600_000_000), (2, b"%8d%8d" % (self.session, token)), (3, or_open_only))
            return self.write(wire.encode((RANGE_TRANSACTION, wire.encode((1, missing), (2, put))), (OPENING, opening)))

        replies = [acquire(1, or_open_only=1), acquire(1, or_open_only=1), acquire(2)]  # That field is ignored.
        self.assertEqual(
            [(reply.repeated, wire.first(wire.decode(wire.first(reply.result, RANGE_RESULT)), 1)) for reply in replies],
            [(False, 1), (True, 1), (False, 0)],
        )

    def test_a_put_says_whether_a_key_with_history_existed(self):
        self.assertTrue(self.write(wire.encode((CHANGE_HISTORY, wire.encode((1, b"history/"))))).ok)
        replies = [self.connection.put(key, b"", DEADLINE_MS) for key in (b"history/a", b"history/a", b"other")]
        self.assertEqual([reply.existed for reply in replies], [False, True, None])

    def test_a_false_comparison_names_its_key(self):
        false = wire.encode((1, wire.encode((1, wire.encode((1, b"large"))), (3, 1))))
        replies = [self.write(wire.encode((RANGE_TRANSACTION, transaction))) for transaction in (false, b"")]
        self.assertEqual([reply.failed_key for reply in replies], [b"large", b""])

    def test_a_digest_notices_a_touch(self):
        def holds():
            compare = wire.encode((1, wire.encode((1, self.counter)))) + wire.fixed64(12, digest)
            reply = self.write(wire.encode((RANGE_TRANSACTION, wire.encode((1, compare)))))
            return wire.first(wire.decode(wire.first(reply.result, RANGE_RESULT, b"")), 1)

        digest = permanent_digest(self.connection.put(self.counter, b"", DEADLINE_MS).mod_index)
        self.assertTrue(holds())
        self.assertTrue(self.write(wire.encode((12, wire.encode((1, self.counter), (2, 600_000_000))))).ok)
        self.assertFalse(holds())
        request = wire.encode((2, wire.STRONG.encode()), (3, self.counter))
        item = wire.decode(wire.first(self.connection.call_many([(wire.MULTI_GET, request, b"")])[0].result, 1))
        self.assertGreaterEqual(wire.first(item, 10), 600_000_000)  # deadline_us

    def test_only_a_commit_uses_a_commit_only_key(self):
        key = IDEMPOTENCY, wire.encode((1, self.counter), (5, 1))
        ask, put = b"", wire.encode((2, wire.encode((1, wire.encode((1, self.counter))))))
        replies = [self.write(wire.encode((RANGE_TRANSACTION, transaction), key)) for transaction in (ask, put, ask)]
        self.assertEqual(
            [(reply.ok, reply.repeated) for reply in replies], [(True, False), (True, False), (True, True)]
        )

    def test_the_handshake_names_the_feature_version_of_the_cluster(self):
        self.assertEqual(self.connection.cluster_feature_version, self.connection.feature_version)

    def test_basis(self):
        def set_quota(name, quota, condition=b""):
            return self.write(
                wire.encode((CHANGE_ACCESS, wire.encode((2, wire.encode((1, name), (6, quota)))) + condition))
            )

        access = self.connection.call_many([(ACCESS, wire.encode((1, DEADLINE_MS)), b"")])[0]
        self.assertEqual((access.code, wire.first(access.result, 8)), (Code.OK, True))  # accepts_basis
        after = wire.encode((1, set_quota(b"shop", 1).mod_index))
        basis = wire.fixed64(7, access_basis({"users": [{"name": "shop", "requests_per_second": 1}]}))
        self.assertTrue(set_quota(b"other", 1).ok)
        self.assertEqual(set_quota(b"shop", 2, after).code, Code.COMPARE_FAILED)
        self.assertEqual(
            [set_quota(b"shop", quota, after + basis).code for quota in (2, 3)],
            [Code.OK, Code.COMPARE_FAILED],
        )


if __name__ == "__main__":
    unittest.main()
