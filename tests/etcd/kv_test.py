#!/usr/bin/env python3
"""The KV service where random requests do not reach: long ranges, size limits, read levels and compaction."""

import re
import unittest

import sanitizers
from etcd_client import prefix_end
from etcd_support import EtcdTest


def put(key, value="v"):
    return {"request_put": {"key": key, "value": value}}


def under(prefix):
    return {"key": prefix, "range_end": prefix_end(prefix.decode())}


class Kv(EtcdTest):
    prefix = "etcd/"

    def setUp(self):
        self.client = self.grpc()
        self.call = self.client.call

    def rejects(self, text, method, code=3, **request):
        self.assertEqual(self.grpc_error(code, self.call, method, **request).message, f"etcdserver: {text}")

    def fill(self, prefix, count, value=lambda number: "v"):
        keys = [b"%s%04d" % (prefix, number) for number in range(count)]
        for start in range(0, count, 128):
            self.call("Txn", success=[put(key, value(start + n)) for n, key in enumerate(keys[start : start + 128])])
        return keys

    def test_a_paged_list_is_one_state_with_exact_counts(self):
        keys = self.fill(b"paged/", 1300)
        request = {**under(b"paged/"), "limit": 600}
        first = self.call("Range", **request)
        self.call("DeleteRange", key=keys[700], range_end=keys[800])
        self.call("Put", key=keys[900] + b"x")
        pages = [first]
        while pages[-1].more:
            pages.append(
                self.call("Range", **{**request, "key": pages[-1].kvs[-1].key + b"\0"}, revision=first.header.revision)
            )
        self.assertEqual([page.count for page in pages], [1300, 700, 100])
        self.assertEqual([kv.key for page in pages for kv in page.kvs], keys)
        self.assertEqual(self.call("Range", **request).count, 1201)

    def test_a_descending_list_has_exact_counts_in_each_page(self):
        keys = self.fill(b"down/", 1300)
        request = {**under(b"down/"), "limit": 600, "sort_order": "DESCEND"}
        pages = [self.call("Range", **request)]
        self.call("DeleteRange", key=keys[50], range_end=keys[800])
        while pages[-1].more:
            rest = {**request, "range_end": pages[-1].kvs[-1].key}
            pages.append(self.call("Range", **rest, revision=pages[0].header.revision))
        self.assertEqual([page.count for page in pages], [1300, 700, 100])
        self.assertEqual([kv.key for page in pages for kv in page.kvs], keys[::-1])
        self.assertEqual(self.call("Range", **request).count, 550)

    def test_a_large_descending_read_sees_only_the_earlier_writes_of_its_txn(self):
        keys = [b"deferred/%d" % number for number in range(6)]
        for key in keys:
            self.call("Put", key=key, value="v" * 700_000)
        read = {"request_range": {**under(b"deferred/"), "limit": 5, "sort_order": "DESCEND"}}
        result = self.call("Txn", success=[put(keys[3], "new"), read, put(keys[4], "new")]).responses[1].response_range
        self.assertEqual(([kv.key for kv in result.kvs], result.count, result.more), (keys[:0:-1], 6, True))
        self.assertEqual([kv.key for kv in result.kvs if kv.value == b"new"], [keys[3]])

    def test_a_page_may_start_anywhere_in_a_counted_range(self):
        keys = self.fill(b"counted/", 1300)
        request = {**under(b"counted/"), "limit": 3, "revision": self.call("Range", key="a").header.revision}
        for start in 200, 0, 203, 500, 701, 704, 1250, 1297, 200:
            self.assertEqual(self.call("Range", **{**request, "key": keys[start]}).count, 1300 - start)

    def test_many_lists_at_once_sort_across_pages(self):
        keys = self.fill(b"sorted/", 600, lambda number: f"{number * 7 % 600:03}")
        request = {**under(b"sorted/"), "limit": 2, "sort_target": "VALUE", "sort_order": "DESCEND"}
        for call in [self.client.start("Range", **request) for _ in range(40)]:
            page = call.result()
            self.assertEqual(([kv.key for kv in page.kvs], page.count, page.more), ([keys[257], keys[514]], 600, True))

    def test_large_lists_that_exceed_the_shared_memory_all_complete(self):
        keys = [b"memory/%d" % number for number in range(5)]
        for key in keys:
            self.call("Put", key=key, value=key * 130_000)
        request = {**under(b"memory/"), "keys_only": True, "sort_target": "VALUE", "sort_order": "DESCEND"}
        for call in [self.client.start("Range", **request) for _ in range(40)]:
            page = call.result()
            self.assertEqual(([kv.key for kv in page.kvs], page.count), (keys[::-1], 5))

    def test_a_transaction_without_writes_takes_no_index(self):
        nested = {"request_txn": {"success": [{"request_range": {"key": "a"}}]}}
        revisions = [self.call("Txn", compare=[{"key": "a"}], success=[nested]).header.revision for _ in range(20)]
        self.assertLess(len(set(revisions)), 10)

    def test_a_transaction_reads_single_keys_of_any_size(self):
        gets = [{"request_range": {"key": key}} for key in ("single/a", "single/absent", "single/b", "single/a")]
        for size in 1, 100_000, 900_000:
            value = b"v" * size
            written = [self.call("Put", key=key, value=value).header.revision for key in ("single/a", "single/b")]
            reply = self.call(
                "Txn", compare=[{"key": "single/a", "target": "MOD", "mod_revision": written[0]}], success=gets
            )
            found = [[(kv.mod_revision, kv.value == value) for kv in one.response_range.kvs] for one in reply.responses]
            self.assertEqual(found, [[(written[0], True)], [], [(written[1], True)], [(written[0], True)]])
            self.assertGreaterEqual(reply.header.revision, written[1])

    def test_a_transaction_reads_many_keys_with_few_requests(self):
        def requests():
            metrics = self.cluster.leader().http("/metrics")[1]
            counts = re.findall(r'(?m)^quorate_request_duration_seconds_count{.*"(?:multi_)?get".*} (.*)$', metrics)
            direct = re.search(r"(?m)^quorate_direct_reads_total (.*)$", metrics)[1]
            return sum(map(float, counts)), float(direct)

        keys = self.fill(b"many/", 120, lambda number: f"{number:02500}")
        past = self.call("Range", key=keys[0]).header.revision
        old = {key: [b"%02500d" % number] for number, key in enumerate(keys)}
        new = {**old, keys[50]: [], keys[115]: [b"v" * 100_000]}
        self.call("Txn", success=[{"request_delete_range": {"key": keys[50]}}, put(keys[115], new[keys[115]][0])])
        exist = [{"key": key, "target": "VERSION", "result": "GREATER"} for key in keys[:50]]
        for compare, revision, values in ([], 0, new), (exist, 0, new), ([], past, old):
            gets = [{"request_range": {"key": key, "revision": revision}} for key in keys]
            before = requests()
            reply = self.call("Txn", compare=compare, success=gets)
            self.assertTrue(
                [[kv.value for kv in one.response_range.kvs] for one in reply.responses] == list(values.values())
            )
            reads, direct = (now - then for now, then in zip(requests(), before))
            self.assertGreater(reads, 0)
            self.assertLess(reads - direct, 20)

    def test_failed_comparisons_return_the_largest_values(self):
        value = b"x" * ((1536 << 10) - 100)
        self.call("Put", key="large", value=value)
        self.rejects("request is too large", "Put", key="large", value=value + b"x" * 100)
        request = {
            "compare": [{"key": "large"}],
            "success": [put("large")],
            "failure": [{"request_range": {"key": "large"}}],
        }
        calls = 6 if sanitizers.ACTIVE else 24  # All must finish within the port's limit of 7 s.
        for call in [self.client.start("Txn", **request) for _ in range(calls)]:
            self.assertTrue(call.result().responses[0].response_range.kvs[0].value == value)

    def test_keys_and_bounds_beyond_the_native_length(self):
        longest = b"l" * (4096 - len(self.prefix))
        self.call("Put", key=longest)
        self.rejects("request is too large", "Put", key=longest + b"l")
        self.assertEqual(self.call("Range", key=longest + b"l").count, 0)
        self.assertEqual(self.call("Range", key=longest + b"\0", range_end="m").count, 0)
        self.assertEqual(self.call("DeleteRange", key=longest, range_end=longest + b"\0" * 9).deleted, 1)

    def test_nested_transactions_share_the_limit_of_operations(self):
        reads = [{"request_range": {"key": "a"}}] * 127
        self.call("Txn", success=[{"request_txn": {"failure": reads}}])
        self.rejects(
            "too many operations in txn request", "Txn", success=[{"request_txn": {"failure": reads}}, put("a")]
        )
        self.rejects("key not found", "Txn", failure=[{}])

    def test_errors_are_chosen_in_the_order_of_etcd(self):
        orphan = {"key": "order/absent", "ignore_value": True, "lease": 404}
        self.rejects("requested lease not found", "Put", code=5, **orphan)
        self.rejects("key not found", "Txn", success=[{"request_put": orphan}])
        future, valid = {"request_range": {"key": "a", "revision": 1 << 60}}, {"key": "order/new"}
        nested = {"request_txn": {"success": [future]}}
        self.rejects(
            "requested lease not found", "Txn", code=5, success=[nested, {"request_put": {**valid, "lease": 404}}]
        )
        valid["lease"] = self.call("LeaseGrant", TTL=600).ID
        self.rejects(
            "mvcc: required revision is a future revision", "Txn", code=11, success=[future, {"request_put": valid}]
        )
        self.assertEqual(self.call("Range", key="order/new", revision=-1).count, 0)
        for writes in [], [{"request_put": valid}]:
            self.rejects(
                "mvcc: required revision has been compacted",
                "Txn",
                code=11,
                success=[{"request_range": {"key": "a", "revision": -2}}, *writes],
            )
        self.assertEqual(self.call("Range", key="order/new").count, 0)
        self.assertTrue(self.call("Txn", success=[{"request_range": {"key": "a", "revision": -1}}]).succeeded)

    def test_a_requested_level_returns_a_certificate(self):
        old = self.call("Put", key="level/a", value="old").header.revision
        new = self.call("Put", key="level/a", value="new").header.revision
        for level, value in ("bounded:1s", b"new"), ("strong", b"new"), (f"as-of:{old}", b"old"):
            for keys in {"key": "level/a"}, under(b"level/"):
                call = self.client.start("Range", {"quorate-read": level}, **keys)
                page = call.result()
                self.assertEqual(page.kvs[0].value, value)
                self.assertGreaterEqual(page.header.revision, new)
                self.assertIn("quorate-token", call.metadata)


class Compaction(EtcdTest):
    def test_only_the_first_compaction_at_a_revision_succeeds(self):
        call = self.grpc().call
        current = call("Range", key="a").header.revision
        call("Compact", revision=0)
        for revision in 1, current:
            call("Compact", revision=revision, physical=True)
            for repeated in 0, revision:
                self.assertIn("compacted", self.grpc_error(11, call, "Compact", revision=repeated).message)
            self.assertEqual(call("Range", key="a", revision=revision).count, 0)


class Followers(EtcdTest):
    size = 3

    def test_a_serializable_read_sees_the_writes_that_its_node_acknowledged(self):
        for node in self.cluster:
            client = self.grpc(node)
            for i in range(20):
                written = client.call("Put", key="k", value=str(i)).header.revision
                self.assertEqual(client.call("Range", key="k", serializable=True).kvs[0].mod_revision, written)
                client.call("DeleteRange", key="k")
                self.assertEqual(client.call("Range", key="k", range_end="l", serializable=True).count, 0)


class LostQuorum(EtcdTest):
    size = 2
    flags = ("--etcd-serializable", "bounded:1us")

    def test_only_eventual_reads_are_served(self):
        client = self.grpc()
        client.call("Put", key="a")
        self.assertEqual(client.call("Range", **under(b"a")).count, 1)
        self.cluster[2].kill()
        requests = {"key": "a"}, under(b"a")
        for call in [client.start("Range", **keys, serializable=True) for keys in requests]:
            self.grpc_error(14, call.result)
        for keys in requests:
            self.assertEqual(client.start("Range", {"quorate-read": "eventual"}, **keys).result().count, 1)


if __name__ == "__main__":
    unittest.main()
