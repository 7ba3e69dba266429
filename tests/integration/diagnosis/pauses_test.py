"""A request that waits at a paused node is traced and logged as slow, on every port. Later requests are not."""

import json
import socket
import time
import unittest
from contextlib import closing

import simulated
import wire
from cluster import wait_until
from collector import Collector
from etcd_client import b64
from support import Cluster

PAUSE = 0.8
# A node measures a stall from its next timer on, which is up to 50 ms after the start.
LEAST_US = (PAUSE - 0.06) * 1e6


def put(request_id):
    return wire.WRITE, wire.encode((1, 30_000), (2, request_id.encode())), wire.put_command(b"k", b"v")


@unittest.skipUnless(simulated.ACTIVE, "durations can be compared only on virtual time")
class Pauses(unittest.TestCase):
    def setUp(self):
        self.collector = self.enterContext(Collector())
        self.cluster = Cluster(1, flags=("--otlp-endpoint", self.collector.url))
        self.cluster.serve_etcd()
        self.enterContext(self.cluster).wait_ready()
        self.cluster.enable_history("")
        self.node = self.cluster[1]

    def during_a_pause(self, send):
        self.node.pause()
        time.sleep(0.02)
        sent = send()
        time.sleep(PAUSE)
        self.node.resume()
        return sent

    def records(self, request_id):
        return json.loads(self.node.http(f"/requests/{request_id}", timeout=30)[1])["requests"]

    def assert_stalled(self, request_id, span):
        record = max(self.records(request_id), key=lambda one: one["took_us"])
        self.assertEqual(record["because"], "stall", record)
        self.assertGreater(record["stages_us"]["stall"], LEAST_US)
        self.assertEqual(sum(record["stages_us"].values()), record["took_us"])
        self.assertIn("the node stood still", self.cluster.quorate("trace", request_id)[1].decode())
        self.node.wait_logged(f"slow request.* request_id={request_id} .* because=stall")

        def names():
            return {one.name for one in list(self.collector.spans) if one.trace == record["trace_id"]}

        wait_until(lambda: {span, "stall"} <= names(), 30, lambda: f"only the spans {names()}")

    def assert_not_stalled(self, request_id):
        self.assertEqual([one for one in self.records(request_id) if "stall" in one["stages_us"]], [])

    def test_the_native_port(self):
        with wire.Connection(self.node.address, 60) as connection:
            connection.call_many([put("before")])
            for _ in self.during_a_pause(lambda: connection._send([put("first"), put("second")])):
                connection._read_frame()
            connection.call_many([put("after")])
        for request_id in ("first", "second"):
            self.assert_stalled(request_id, "server.put")
        self.assert_not_stalled("before")
        self.assert_not_stalled("after")

    def test_a_connection_whose_handshake_ends_well_after_the_pause(self):
        sock = self.enterContext(self.during_a_pause(lambda: socket.create_connection(self.node.address, 60)))
        time.sleep(0.2)
        sock.sendall(wire.hello_frame())
        sock.recv(4096)
        kind, header, body = put("late")
        sock.sendall(wire.frame(kind, 1, header, body))
        sock.recv(4096)
        self.assert_stalled("late", "server.put")

    def test_pipelined_http_requests(self):
        request = "PUT /v1/keys/k HTTP/1.1\r\nHost: localhost\r\nX-Request-Id: {}\r\nContent-Length: 1\r\n\r\nv"
        with socket.create_connection((self.node.host, self.node.http_port), 60) as sock:
            self.during_a_pause(lambda: sock.sendall((request.format("first") + request.format("second")).encode()))
            replies = b""
            while replies.count(b"HTTP/1.1 2") < 2:
                replies += sock.recv(4096)
        self.assert_stalled("second", "gateway.put")

    def call_around_a_pause(self, etcd, method, path, body=None):
        with closing(self.node.connection(60, etcd=etcd)) as connection:

            def send(request_id):
                connection.request(method, path, body, {"X-Request-Id": request_id})

            def receive():
                reply = connection.getresponse()
                self.assertIn(reply.status, (200, 404), reply.read())

            for _ in range(3):  # later reads do not pass through the event loop
                send("before")
                receive()
            self.during_a_pause(lambda: send("during"))
            receive()
            send("after")
            receive()
        self.assert_stalled("during", "gateway.get")
        self.assert_not_stalled("after")

    def test_the_http_port(self):
        self.call_around_a_pause(False, "GET", "/v1/keys/k?read=eventual")

    def test_the_etcd_port(self):
        self.call_around_a_pause(True, "POST", "/v3/kv/range", json.dumps({"key": b64("k"), "serializable": True}))


if __name__ == "__main__":
    unittest.main()
