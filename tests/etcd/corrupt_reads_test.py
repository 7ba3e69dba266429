"""On every port, a read that a corrupt database cannot serve moves to another node or fails without waiting."""

import unittest

from cluster import Node, wait_until
from corruption_support import DAMAGED, FLAGS, PATIENCE, RECORDS, damage, load, stop_applying
from etcd_client import Stream
from etcd_support import EtcdTest
from support import OK, REFUSED, Cluster

INTERNAL, UNAVAILABLE = 13, 14
ALL = {"key": "k/", "range_end": "k0"}
NO_DEADLINE = "--deadline", "1h"  # A command that waits for it exceeds the time limit of the test.
GAVE_UP = "while retrying"  # in the error of a call that waited for its deadline


class CorruptReads(EtcdTest):
    @classmethod
    def setUpClass(cls) -> None:
        """Each test starts its own cluster."""

    def start(self, size: int) -> None:
        self.cluster = Cluster(size, flags=(*FLAGS, "--watch-bytes", "1MiB"))
        self.cluster.serve_etcd()
        self.enterContext(self.cluster).wait_ready()
        self.cluster.enable_history("")
        self.first_revision = self.json("put", "first", "v")["index"]
        load(self.cluster)

    def watch(self, node: Node, **fields: object) -> Stream:
        stream: Stream = self.grpc(node).stream("Watch")
        stream.send(create_request=fields)
        self.assertTrue(stream.receive().created)
        return stream

    def expect_gateways_to_fail(self, key: str) -> None:
        client = self.grpc()
        for method, request in (
            ("Range", {"key": key}),
            ("Range", ALL),
            ("Range", {**ALL, "count_only": True}),
            ("Txn", {"success": [{"request_range": {"key": key}}, {"request_range": ALL}]}),
        ):
            error = self.grpc_error(UNAVAILABLE, client.call, method, **request)
            self.assertIn("database", error.message)
            self.assertNotIn(GAVE_UP, error.message)
        for path in (f"keys/{key}", f"keys?prefix={key}", f"keys?key={key}&key=first", f"history/keys/{key}"):
            status, body = self.cluster[1].http(f"/v1/{path}", timeout=PATIENCE)
            self.assertEqual(status, 503, body)
            self.assertNotIn(GAVE_UP, body)

    def test_all_members_are_damaged_at_the_same_key(self) -> None:
        self.start(3)
        for node in self.cluster:
            damage(node)
        for read in (
            f"get {DAMAGED}",
            f"get {DAMAGED} --read eventual",
            f"get {DAMAGED} --node 2",
            f"get first {DAMAGED}",
            f"scan {DAMAGED}",
            f"scan {DAMAGED} --count",
            f"history show {DAMAGED}",
        ):
            self.expect(REFUSED, *NO_DEADLINE, *read.split())
        self.expect(REFUSED, *NO_DEADLINE, "scan", "k/", "--keys-only")  # a later page also tries each node
        wait_until(
            lambda: all("\nquorate_database_corrupt 1\n" in node.http("/metrics")[1] for node in self.cluster),
            PATIENCE,
            self.cluster.logs,
        )
        self.expect_gateways_to_fail(DAMAGED)
        for method in ("Snapshot", "HashKV"):
            self.grpc_error(INTERNAL, list, self.grpc().start(method))
        self.grpc_error(UNAVAILABLE, list, self.watch(self.cluster[1], **ALL, start_revision=self.first_revision))
        self.assertEqual(self.grpc().call("Range", key="first").count, 1)
        self.cluster[3].terminate()
        self.expect(REFUSED, *NO_DEADLINE, "get", DAMAGED, "--read", "eventual")

    def test_all_members_have_stopped_applying(self) -> None:
        self.start(3)
        held = self.watch(self.cluster[1], key="first")
        for node in self.cluster:
            damage(node)
        stop_applying(self.cluster)
        self.grpc_error(UNAVAILABLE, list, held)
        self.grpc_error(UNAVAILABLE, self.watch, self.cluster[1], key="first")
        for read in ("get first", "scan first", "lease list", "session list"):
            self.expect(REFUSED, *NO_DEADLINE, *read.split())
        self.expect(OK, "get", "first", "--read", "eventual")
        self.expect_gateways_to_fail("first")
        with self.cluster[1].poller(PATIENCE, etcd=True) as port:
            for path in ("/health", "/readyz/data_corruption", "/readyz/serializable_read"):
                self.assertEqual(port.http(path)[0], 503, path)
            self.assertEqual(port.http("/livez")[0], 200)

    def test_reads_and_watches_move_when_no_repair_is_possible(self) -> None:
        self.start(3)
        keys = {1: DAMAGED, 2: "k/0450", 3: "k/2050"}
        for node in self.cluster:
            damage(node, keys[node.id])
        for node_id, key in keys.items():
            for level in ("strong", "eventual"):
                self.assertIn(RECORDS[key], self.expect(OK, "get", key, "--read", level, ids=(node_id,)))
        self.cluster.administer("leader", "move", "2")
        held = self.watch(self.cluster[1], key="first")
        self.expect(OK, "append", DAMAGED, "!")
        wait_until(lambda: not self.cluster[1].ready(), PATIENCE, self.cluster.logs)
        self.expect(OK, "put", "first", "again")
        self.assertEqual(held.receive().events[0].kv.value, b"again")
        self.assertEqual(self.cluster[1].http("/v1/keys/first", timeout=PATIENCE), (200, "again"))

    def test_a_watch_and_a_count_outlive_a_replacement_at_the_same_index(self) -> None:
        self.cluster = Cluster(1, flags=("--verify-interval", "0s", "--cache-bytes", "0"))
        self.cluster.serve_etcd()
        self.enterContext(self.cluster).wait_ready()
        self.cluster.enable_history("")
        node = self.cluster[1]
        self.grpc().call("Put", key=DAMAGED, value=RECORDS[DAMAGED])
        self.expect(OK, "snapshot")
        held = self.watch(node, **ALL)
        self.assertEqual(self.grpc().call("Range", **ALL, count_only=True).count, 1)
        damage(node)
        self.quorate("scan", "k/")
        node.wait_logged("replaced the corrupt database")
        self.expect(OK, "put", "k/new", "v")
        self.assertEqual([event.kv.key for event in held.receive().events], [b"k/new"])
        self.assertEqual(self.grpc().call("Range", **ALL, count_only=True).count, 2)
        self.grpc().call("HashKV")


if __name__ == "__main__":
    unittest.main()
