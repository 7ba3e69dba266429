"""A read gives the same result on the port's thread as through the client library, also if it uses both in turn."""

import itertools
import os
import random
import unittest

from cluster import wait_until
from etcd_client import b64
from etcd_support import EtcdTest, keys_under
from metrics_support import total

DENIED = 7
DIRECT_READS = "quorate_direct_reads_total"


def put(key, value):
    return {"request_put": {"key": key, "value": value}}


def write(client, records):
    """Returns the last revision."""
    puts = [put(*record) for record in records.items()]
    return max(client.call("Txn", success=puts[at : at + 128]).header.revision for at in range(0, len(puts), 128))


def pairs(response):
    return [(kv.key, kv.value) for kv in response.kvs]


def reads_of(key, name, **fields):
    """One request of each kind that reads `key`, which is the only key under `name`."""
    get, scan = {"key": key, **fields}, {**keys_under(name), **fields}
    yield from (("Range", get), ("Range", scan), ("RangeStream", scan))
    yield from (("Txn", {"success": [{"request_range": request}] * 2}) for request in (get, scan))


def value_in(reply):
    response = reply.responses[-1].response_range if hasattr(reply, "responses") else reply
    return getattr(response, "range_response", response).kvs[0].value


class Ranges(EtcdTest):
    flags = ("--cache-bytes", "0")

    def evict(self):
        """Moves all records to the tables, and those out of the page cache."""
        node = self.cluster[1]
        self.assertEqual(node.terminate(), 0)
        node.start()
        self.cluster.wait_ready()
        for table in node.files.glob("db-*/*.sst"):
            with open(table, "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def check_lists(self, records, revision):
        client, ordered = self.grpc(), sorted(records.items())
        request = {**keys_under("long"), "revision": revision}
        for order, limit, keys_only in itertools.product(("ASCEND", "DESCEND"), (0, 1, 1300), (False, True)):
            reply = client.call("Range", **request, sort_order=order, limit=limit, keys_only=keys_only)
            wanted = ordered[:: 1 if order == "ASCEND" else -1][: limit or None]
            self.assertTrue(pairs(reply) == [(key, b"" if keys_only else value) for key, value in wanted])
            self.assertEqual((reply.count, reply.more), (len(ordered), limit != 0))
        reply = client.call("Range", **request, sort_target="VALUE", sort_order="ASCEND", limit=3)
        self.assertTrue(pairs(reply) == sorted(ordered, key=lambda record: record[1])[:3])
        chunks = client.start("RangeStream", **request)
        self.assertTrue([pair for chunk in chunks for pair in pairs(chunk.range_response)] == ordered)
        for count in 1, 127, 128, 129, 1100:  # The port counts only short ranges itself.
            reply = client.call("Range", **request | {"range_end": ordered[count][0]}, count_only=True)
            self.assertEqual(reply.count, count)

    def test_long_ranges_in_memory_on_disk_and_in_both(self):
        rng, client = random.Random(1), self.grpc()
        old = {b"long/%04d" % n: rng.randbytes(300_000 if n % 500 == 7 else 100) for n in range(1500)}
        past = write(client, old)
        self.check_lists(old, 0)
        self.evict()
        client = self.grpc()
        changed = {key: rng.randbytes(50) for key in rng.sample(sorted(old), 100)}
        write(client, changed)
        client.call("DeleteRange", key="long/0600", range_end="long/0700")
        self.check_lists(old, past)
        self.check_lists({key: value for key, value in (old | changed).items() if key[:7] != b"long/06"}, 0)

    def test_a_transaction_reads_one_revision_during_writes(self):
        cold = {b"cold/%02d" % n: b"%03000d" % n for n in range(20)}
        write(self.grpc(), cold)
        self.evict()
        reader, writer = self.grpc(), self.grpc()
        puts = lambda number: [put("hot/a", str(number)), put("hot/b", str(number))]  # noqa: E731
        writer.call("Txn", success=puts(0))
        for number, key in enumerate(cold):
            parts = [{"key": "hot/a"}, {"key": key}, keys_under("hot"), keys_under("cold")] * 8 + [{"key": "hot/b"}]
            writes = [writer.start("Txn", success=puts(100 * number + n)) for n in range(10)]
            reply = reader.call("Txn", success=[{"request_range": {**p, "serializable": number % 2}} for p in parts])
            kvs = [kv for response in reply.responses for kv in response.response_range.kvs]
            ((_, revision),) = {(kv.value, kv.mod_revision) for kv in kvs if kv.key not in cold}
            self.assertLessEqual(revision, reply.header.revision)
            self.assertTrue({kv.key: kv.value for kv in kvs if kv.key in cold} == cold)
            for call in writes:
                call.result()

    def test_a_transaction_reads_uncached_keys_in_batches(self):
        records = {b"batch/%03d" % n: b"%02500d" % n for n in range(120)}
        write(self.grpc(), records)
        self.evict()
        reply = self.grpc().call("Txn", success=[{"request_range": {"key": key}} for key in records])
        self.assertTrue(dict(pair for one in reply.responses for pair in pairs(one.response_range)) == records)
        requests = total(self.cluster[1], "quorate_request_duration_seconds_count", operation="multi_get")
        self.assertIn(requests, range(1, 20))

    def test_a_long_value_keeps_all_fields(self):
        client = self.grpc()
        lease = client.call("LeaseGrant", TTL=600).ID
        for version, size in enumerate((4095, 4096, 1 << 20), 1):
            value = random.Random(size).randbytes(size)
            revision = client.call("Put", key="value", value=value, lease=lease).header.revision
            reply = client.call("Range", key="value")
            (kv,) = reply.kvs
            self.assertEqual((reply.count, kv.mod_revision, kv.version, kv.lease), (1, revision, version, lease))
            self.assertTrue((kv.key, kv.value) == (b"value", value))
            (pair,) = self.gateway().call("kv/range", key=b64("value"))["kvs"]
            self.assertTrue((pair["value"], pair["lease"]) == (b64(value), str(lease)))


class Followers(EtcdTest):
    size = 3
    network = "proxy"
    tls = True
    flags = ("--election-timeout", "5s")

    def setUp(self):
        self.leader = self.cluster.leader()
        self.follower = self.cluster[self.leader.id % 3 + 1]
        self.addCleanup(self.cluster.network.heal)
        self.writer, self.reader = self.grpc(self.leader), self.grpc(self.follower)

    def start_reads(self, name, **fields):
        return [self.reader.start(method, **request) for method, request in reads_of(f"{name}/k", name, **fields)]

    def assert_value(self, calls, value):
        self.assertEqual({value_in(call.receive()) for call in calls}, {value})

    def write_and_read(self, name):
        """Returns when the follower's port reads the key itself."""
        self.writer.call("Put", key=f"{name}/k", value="old")
        for serializable in False, True:
            for method, request in reads_of(f"{name}/k", name, serializable=serializable):

                def is_direct():
                    before = total(self.follower, DIRECT_READS)
                    self.assert_value([self.reader.start(method, **request)], b"old")
                    return total(self.follower, DIRECT_READS) > before

                # A busy machine may leave linearizable gets to the leader for a long time.
                if serializable or request.get("key") != f"{name}/k":
                    wait_until(is_direct, 30, f"{method} {request} uses the client library")

    def test_a_paused_follower_returns_no_stale_value(self):
        self.write_and_read("paused")
        self.follower.pause()
        try:
            self.writer.call("Put", key="paused/k", value="new")
            calls = self.start_reads("paused")
        finally:
            self.follower.resume()
        self.assert_value(calls, b"new")

    def test_a_lagging_follower_returns_no_stale_value(self):
        self.write_and_read("lag")
        self.cluster.network.slow(self.leader.id, self.follower.id, 200)
        self.writer.call("Put", key="lag/k", value="new")
        self.assert_value(self.start_reads("lag"), b"new")
        self.writer.call("Put", key="lag/k", value="newer")
        self.assertEqual(value_in(self.reader.call("Range", key="lag/k")), b"newer")
        self.assert_value(self.start_reads("lag", serializable=True), b"newer")

    def test_a_distant_follower_shares_no_confirmation_that_might_time_out(self):
        self.write_and_read("far")
        self.cluster.network.slow(self.leader.id, self.follower.id, 400)

        def uses_the_library():
            before = total(self.follower, DIRECT_READS)
            self.assert_value([self.reader.start("Txn", success=[{"request_range": {"key": "far/k"}}])], b"old")
            return total(self.follower, DIRECT_READS) == before

        wait_until(uses_the_library, 30, "the follower still shares confirmations")

    def test_a_revoked_permission_ends_all_reads_of_a_lagging_follower(self):
        self.cluster.restrict()
        self.addCleanup(self.cluster.administer, "role", "set", "clients", "--grant-all-keys", "read,write,watch")
        self.write_and_read("secret")
        self.cluster.network.slow(self.leader.id, self.follower.id, 200)
        words = "role set clients --grant read,write:public/".split()
        code, _, error = self.cluster.quorate(*words, ids=(self.leader.id,), env=os.environ | self.cluster.operator)
        self.assertEqual(code, 0, error)
        for fields in {}, {"serializable": True}, {"serializable": True, "count_only": True}:
            for call in self.start_reads("secret", **fields):
                self.grpc_error(DENIED, call.receive)
        self.cluster.network.heal()
        self.write_and_read("public")
        gets = [{"request_range": {"key": key}} for key in ("public/k", "secret/k")]
        self.grpc_error(DENIED, self.reader.call, "Txn", success=gets)
        self.grpc_error(DENIED, self.reader.call, "Range", key="public/", range_end="t", limit=1)


if __name__ == "__main__":
    unittest.main()
