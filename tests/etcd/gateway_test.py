"""etcd's JSON API on a real node. tests/unit/etcd/json_api_test.cc covers the conversion of messages."""

import json
import socket
import unittest

from cluster import wait_until
from etcd_client import b64, prefix_end, unb64
from etcd_support import EtcdTest


class GatewayTest(EtcdTest):
    prefix = "etcd/"

    def setUp(self):
        self.http = self.gateway()

    def error(self, path, body, headers=None, method="POST"):
        status, _, text = self.http.request(path, body, headers, method)
        error = json.loads(text)
        self.assertEqual(error["error"], error["message"])
        return status, error["code"], error["message"]

    def test_every_version_prefix_and_content_type(self):
        for version in ("v3", "v3beta", "v3alpha"):
            body = {"key": b64("a"), "value": b64(version), "retry": None}
            status, headers, _ = self.http.request(f"/{version}/kv/put", body, {"Content-Type": "text/plain"})
            self.assertEqual((status, headers["Content-Type"]), (200, "application/json"))
        [record] = self.http.call("kv/range", key=b64("a"))["kvs"]
        self.assertEqual((unb64(record["value"]), record["version"]), (b"v3alpha", "3"))
        self.assertEqual(list(self.http.call("kv/range", key=b64("absent"))), ["header"])

    def test_a_transaction_with_a_large_value(self):
        value = b64(bytes(range(256)) * 5_000)
        reply = self.http.call(
            "kv/txn",
            compare=[{"key": b64("t"), "target": "CREATE", "create_revision": 0}],
            success=[{"request_put": {"key": b64("t"), "value": value}}, {"requestRange": {"key": b64("t")}}],
        )
        self.assertTrue(reply["responses"][1]["response_range"]["kvs"][0]["value"] == value)

    def test_errors(self):
        self.assertEqual(self.error("kv/put", ""), (400, 3, "etcdserver: key is not provided"))
        self.assertEqual(
            self.error("kv/put", {"key": b64("e"), "lease": 1}), (404, 5, "etcdserver: requested lease not found")
        )
        self.assertEqual(
            self.error("kv/put", {"key": b64("e"), "value": "A" * (3 << 20)}),
            (400, 3, "etcdserver: request is too large"),
        )
        self.assertEqual(self.error("kv/put", "{")[:2], (400, 3))
        self.assertEqual(self.error("kv/range", "", {"Grpc-Timeout": "soon"})[:2], (400, 3))
        self.assertEqual(self.error("kv/nothing", "")[0], 404)
        self.assertEqual(self.error("kv/range", None, method="GET")[0], 405)
        status, code, message = self.error("cluster/member/add", {"peerURLs": ["http://127.0.0.1:1"]})
        self.assertEqual((status, code), (501, 12))
        self.assertIn("quorate member", message)

    def test_a_read_level_and_its_certificate(self):
        for name in ("Quorate-Read", "Grpc-Metadata-Quorate-Read"):
            status, headers, _ = self.http.request("kv/range", {"key": b64("a")}, {name: "bounded:10s"})
            self.assertEqual(status, 200)
            self.assertIn("Quorate-Applied-Index", headers)

    def test_several_keep_alives_in_one_body(self):
        lease = self.http.call("lease/grant", TTL=600)["ID"]
        _, _, text = self.http.request("lease/keepalive", f'{{"ID":{lease}}}{{"ID":"7"}}\n' * 200)
        results = [json.loads(line)["result"] for line in text.splitlines()]
        self.assertEqual([(result["ID"], result.get("TTL")) for result in results], [(lease, "600"), ("7", None)] * 200)
        self.assertEqual(self.http.request("lease/keepalive", "")[::2], (200, b""))
        self.http.call("kv/lease/revoke", ID=int(lease))
        self.assertEqual(self.http.call("kv/lease/timetolive", ID=lease)["TTL"], "-1")

    def test_several_watches_in_one_body(self):
        stream = self.http.stream(
            "watch", "".join(json.dumps({"create_request": {"key": b64(key)}}) for key in ("w0", "w1"))
        )
        self.addCleanup(stream.close)
        self.assertTrue(stream.response.chunked)
        self.assertEqual([stream.receive()["result"]["created"] for _ in range(2)], [True, True])
        self.http.call("kv/put", key=b64("w1"))
        self.http.call("kv/deleterange", key=b64("w1"))
        events = []
        while len(events) < 2:
            result = stream.receive()["result"]
            self.assertEqual(result["watch_id"], "1")
            events += result["events"]
        self.assertEqual([event.get("type") for event in events], [None, "DELETE"])

    def test_a_deadline_ends_a_stream_with_an_error_line(self):
        _, _, text = self.http.request("election/observe", {"name": b64("none")}, {"Grpc-Timeout": "50m"})
        self.assertEqual(json.loads(text)["error"]["grpc_code"], 4)

    def test_a_waiter_that_disconnects_leaves_the_queue(self):
        def queued():
            return self.http.call("kv/range", key=b64("lock/"), range_end=b64(prefix_end("lock/")))["count"]

        self.http.call("lock/lock", name=b64("lock"))
        body = json.dumps({"name": b64("lock")})
        with socket.create_connection(self.http.address) as waiter:
            head = f"POST /v3/lock/lock HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n"
            waiter.sendall((head + body).encode())
            wait_until(lambda: queued() == "2", 30, "the waiter's key")
        wait_until(lambda: queued() == "1", 30, "the removal of the waiter's key")


if __name__ == "__main__":
    unittest.main()
