"""The calls, fields and probes of etcd 3.6 and 3.7, and a raised limit for transactions."""

import itertools
import time
import unittest

from cluster import wait_until
from etcd_client.chunks import check_range_chunks
from etcd_support import EtcdTest

INVALID_ARGUMENT, OUT_OF_RANGE, UNIMPLEMENTED = 3, 11, 12
SERVING, NOT_SERVING, SERVICE_UNKNOWN = "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"
KEYS = {"key": "k/", "range_end": "k0"}


def chunks(stream):
    return [message.range_response for message in stream]


class RangeStream(EtcdTest):
    flags = ("--etcd-max-txn-ops", "2000", "--max-database-bytes", "1GiB")
    prefix = "etcd/"

    def fill(self, client, prefix, count, value):
        puts = [{"request_put": {"key": f"{prefix}{number:05}", "value": value}} for number in range(count)]
        return client.call("Txn", success=puts).header.revision

    def test_the_chunks_add_up_to_the_response_of_range(self):
        client = self.grpc()
        old = self.fill(client, "k/", 1200, "old")
        self.fill(client, "k/", 2000, "new")
        for fields in (
            KEYS,
            {**KEYS, "limit": 1},
            {**KEYS, "limit": 500},
            {**KEYS, "limit": 700},
            {**KEYS, "limit": 2000},
            {**KEYS, "revision": old},
            {**KEYS, "count_only": True},
            {**KEYS, "keys_only": True, "serializable": True},
            {**KEYS, "sort_order": "ASCEND"},
            {"key": "k/00007"},
            {"key": "absent"},
            {"key": "z", "range_end": "a"},
        ):
            with self.subTest(fields):
                expected, parts = client.call("Range", **fields), chunks(client.start("RangeStream", **fields))
                self.assertEqual([pair for part in parts for pair in part.kvs], expected.kvs)
                self.assertEqual((parts[-1].count, parts[-1].more), (expected.count, expected.more))
                self.assertGreaterEqual(parts[-1].header.revision, expected.header.revision)
                check_range_chunks(fields, parts)

    def test_the_chunk_that_reaches_the_limit_is_the_last(self):
        """Kubernetes reads no further. Chunks end after a number of records, or of bytes."""
        client = self.grpc()
        self.fill(client, "many/", 502, "v")
        for number in range(5):
            revision = client.call("Put", key=f"wide/{number}", value=bytes(600_000)).header.revision
        for prefix, count, limits in (("many", 502, (1, 499, 500, 501, 502, 503)), ("wide", 5, range(1, 7))):
            for limit, options in itertools.product(limits, ({}, {"revision": revision}, {"keys_only": True})):
                request = {"key": f"{prefix}/", "range_end": f"{prefix}0", "limit": limit, **options}
                with self.subTest(request):
                    parts = chunks(client.start("RangeStream", **request))
                    check_range_chunks(request, parts)
                    self.assertEqual(
                        (sum(len(part.kvs) for part in parts), parts[-1].count, parts[-1].more),
                        (min(limit, count), count, limit < count),
                    )

    def test_a_slow_reader_sees_one_revision(self):
        client, keys = self.grpc(), {"key": "big/", "range_end": "big0"}
        for number in range(24):
            client.call("Put", key=f"big/{number:02}", value=bytes(1 << 20))
        stream = self.grpc(window=1 << 16).start("RangeStream", **keys)
        first = stream.receive().range_response
        deleted = client.call("DeleteRange", **keys).header.revision
        parts = [first, *chunks(stream)]
        self.assertEqual((sum(len(part.kvs) for part in parts), parts[-1].count), (24, 24))
        self.assertLess(parts[-1].header.revision, deleted)
        self.assertLessEqual(max(len(part.kvs) for part in parts), 2)

    def test_a_compaction_ends_a_stream_that_has_not_been_read(self):
        """This also shows that the node has not read the range in advance."""
        client, keys = self.grpc(), {"key": "huge/", "range_end": "huge0"}
        for number in range(24):
            client.call("Put", key=f"huge/{number:02}", value=bytes(1 << 20))
        stream = self.grpc(window=1 << 16).start("RangeStream", **keys)
        stream.receive()
        client.call("Compact", revision=client.call("DeleteRange", **keys).header.revision)
        self.assertIn("compacted", self.grpc_error(OUT_OF_RANGE, chunks, stream).message)

    def test_errors(self):
        client = self.grpc()
        for code, fields in (
            (UNIMPLEMENTED, {"sort_order": "DESCEND"}),
            (UNIMPLEMENTED, {"min_mod_revision": 1}),
            (OUT_OF_RANGE, {"revision": 1 << 50}),
            (INVALID_ARGUMENT, {"key": ""}),
        ):
            self.grpc_error(code, client.call, "RangeStream", **KEYS | fields)
        self.grpc_error(INVALID_ARGUMENT, self.fill, client, "k/", 2001, "")

    def test_fields_of_status_and_snapshot(self):
        status = self.grpc().call("Status")
        self.assertEqual((status.storageVersion, status.dbSizeQuota, status["downgradeInfo"]), ("3.6.0", 1 << 30, {}))
        self.assertEqual(self.grpc().start("Snapshot").receive().version, "3.6.0")


class Probes(EtcdTest):
    size = 2

    def probe(self, path):
        status, _, body = self.gateway().request(path, method="GET")
        return status, body.decode()

    def test_named_checks_with_and_without_a_quorum(self):
        names = ("data_corruption", "serializable_read", "linearizable_read", "non_learner")
        self.assertEqual(self.probe("/readyz?verbose"), (200, "".join(f"[+]{name} ok\n" for name in names) + "ok\n"))
        self.assertEqual(self.probe("/livez?verbose=1"), (200, "[+]serializable_read ok\nok\n"))
        for path in ("/readyz", "/livez", "/livez/serializable_read", *(f"/readyz/{name}" for name in names)):
            self.assertEqual(self.probe(path), (200, "ok\n"))
        self.assertEqual(self.probe("/livez/linearizable_read")[0], 404)
        self.cluster[2].kill()
        wait_until(lambda: self.probe("/readyz")[0] == 503, 30, "the node stays ready without a quorum")
        self.assertRegex(self.probe("/readyz")[1], r"\[\+\]serializable_read ok\n\[-\]linearizable_read failed: .")
        for path in ("/livez", "/readyz?exclude=other&exclude=linearizable_read"):
            self.assertEqual(self.probe(path), (200, "ok\n"))


class IdleStore(EtcdTest):
    def test_the_revision_stays_until_a_lease_exists(self):
        client = self.grpc()

        def stays():
            before = client.call("Range", key="a").header.revision
            time.sleep(3)
            return client.call("Range", key="a").header.revision == before

        client.call("Put", key="a")
        wait_until(stays, 30, "the revision of an idle store rises")
        lease = client.call("LeaseGrant", TTL=600).ID
        wait_until(lambda: not stays(), 30, "the clock of a lease is not logged")
        client.call("LeaseRevoke", ID=lease)

    def test_the_health_watch_reports_changes(self):
        path = "/grpc.health.v1.Health/Watch"
        self.assertEqual(self.grpc().start(path, service="other").receive().status, SERVICE_UNKNOWN)
        watch = self.grpc().start(path)
        self.assertEqual(watch.receive().status, SERVING)
        self.cluster.administer("history", "off", "--yes")
        self.assertEqual(watch.receive().status, NOT_SERVING)
        self.cluster.enable_history("")
        self.assertEqual(watch.receive().status, SERVING)


if __name__ == "__main__":
    unittest.main()
