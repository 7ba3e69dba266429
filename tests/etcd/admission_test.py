"""The port follows the history prefix and the state of its node."""

import json
import shutil
import unittest

from cluster import wait_until
from etcd_client import GrpcError
from etcd_support import EtcdTest

FAILED_PRECONDITION, UNIMPLEMENTED, UNAVAILABLE = 9, 12, 14


class HistoryPrefix(EtcdTest):
    prefix = None

    def test_the_port_follows_the_prefix(self):
        client, http = self.grpc(), self.gateway()
        self.assertIn(
            "`quorate history on`", self.grpc_error(FAILED_PRECONDITION, client.call, "Range", key="a").message
        )
        self.assertEqual(http.request("/health", method="GET")[0], 503)
        self.assertTrue(client.call("MemberList").members)

        self.cluster.enable_history("one/")
        client.call("Put", key="a", value="1")
        self.assertEqual(self.cluster.quorate("get", "one/a")[1].strip(), b"1")
        self.assertEqual(http.request("/health", method="GET")[::2], (200, b'{"health":"true","reason":""}'))
        self.assertIn(client.call("/grpc.health.v1.Health/Check").status, (1, "SERVING"))

        keep_alive = client.stream("LeaseKeepAlive")
        keep_alive.send(ID=1)
        keep_alive.receive()
        self.cluster.administer("history", "off", "--yes")
        self.grpc_error(UNAVAILABLE, keep_alive.receive)
        self.grpc_error(FAILED_PRECONDITION, client.call, "Put", key="a", value="2")

        self.cluster.enable_history("two/")
        self.assertEqual(client.call("Range", key="a").count, 0)


class HistorySwitchedOff(EtcdTest):
    prefix = None

    def test_no_reply_has_a_record_without_its_version(self):
        """The port notices the change only at its next poll, so each call comes at once."""
        client = self.grpc()
        calls = (
            ("Range", {"key": "a"}),
            ("Range", {"key": "a", "range_end": "b", "sort_target": "CREATE"}),
            ("Txn", {"compare": [{"key": "a", "target": "VERSION", "version": 0}]}),
            ("Put", {"key": "a", "prev_kv": True}),
        )
        for method, request in calls:
            with self.subTest(method=method, request=request):
                self.cluster.enable_history("")
                client.call("Put", key="a", value="1")
                self.cluster.administer("history", "off", "--yes")
                with self.assertRaisesRegex(GrpcError, "history is off|which is off|switched off"):
                    client.call(method, **request)


class TwoNodes(EtcdTest):
    size = 2

    def test_a_request_has_an_id_and_a_certificate(self):
        call = self.grpc().start("Range", {"x-request-id": "my-read", "quorate-read": "bounded:10s"}, key="a")
        revision = call.result().header.revision
        self.assertEqual(call.metadata["x-request-id"], "my-read")
        self.assertEqual(call.metadata["quorate-applied-index"], str(revision))
        self.assertLessEqual(float(call.metadata["quorate-age-ms"]), 10_000)

    def test_probes_and_unserved_methods(self):
        status, _, body = self.gateway().request("/version", method="GET")
        self.assertEqual(
            (status, json.loads(body)), (200, {"etcdserver": "3.6.14", "etcdcluster": "3.6.0", "storage": "3.6.0"})
        )
        status, _, body = self.gateway().request("/v3/cluster/member/add", {})
        self.assertEqual((status, json.loads(body)["code"]), (501, UNIMPLEMENTED))
        self.assertIn("quorate member add", json.loads(body)["message"])
        error = self.grpc_error(FAILED_PRECONDITION, self.grpc().call, "Authenticate", name="anna", password="secret")
        self.assertEqual(error.message, "etcdserver: authentication is not enabled")

    def test_without_a_leader(self):
        client, http = self.grpc(), self.gateway()
        client.call("Put", key="kept", value="1")
        client.call("Range", {"quorate-read": "strong"}, key="kept")
        wait_until(lambda: client.call("Range", key="kept", serializable=True).count, 30, self.cluster.logs)
        self.cluster[2].kill()
        self.addCleanup(self.cluster.wait_ready)
        self.addCleanup(self.cluster[2].start)

        def needs_a_leader():
            try:
                client.call("Range", {"hasleader": "true"}, key="kept", serializable=True)
            except GrpcError as error:
                return (error.code, error.message) == (UNAVAILABLE, "etcdserver: no leader")

        wait_until(needs_a_leader, 30, self.cluster.logs)
        self.assertEqual(client.call("Range", key="kept", serializable=True).kvs[0].value, b"1")
        self.assertEqual(
            http.request("/health", method="GET")[::2], (503, b'{"health":"false","reason":"RAFT NO LEADER"}')
        )
        self.assertEqual(http.request("/health?serializable=true", method="GET")[0], 200)


class Restore(EtcdTest):
    size = 2

    def test_a_node_that_waits_for_the_others_lets_watches_retry(self):
        """Go clients end a watch on `no leader`, and retry it on any other UNAVAILABLE."""
        backup = self.cluster.directory / "backup"
        self.cluster.administer("backup", str(backup))
        for node in self.cluster:
            node.kill()
            shutil.rmtree(node.files)
        self.cluster[1].start(bootstrap=True, backup=backup)
        wait_until(self.cluster[1].status, 30, self.cluster.logs)
        watch = self.grpc().stream("Watch", {"hasleader": "true"})
        self.assertIn("has not joined", self.grpc_error(UNAVAILABLE, watch.receive).message)


if __name__ == "__main__":
    unittest.main()
