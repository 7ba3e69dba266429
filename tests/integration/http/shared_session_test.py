"""HTTP callers share a session, and none fails because of another's large result or long wait."""

import http.client
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import wait_until
from harness.neighbours.channels import NativeChannel
from harness.neighbours.native_requests import write
from support import OK, ClusterTest

JOB = b"v" * 500_000
CALLERS = 30


class SharedSession(ClusterTest):
    size = 1
    frees_reported_results = True

    def call(self, method, path, body=None):
        node = self.cluster[1]
        connection = http.client.HTTPConnection(node.host, node.http_port, timeout=60)
        self.addCleanup(connection.close)
        connection.request(method, f"/v1/keys/{path}{'&' if '?' in path else '?'}deadline=30s", body)
        reply = connection.getresponse()
        text = reply.read()
        self.assertEqual(reply.status, 200, text[:300])
        return text

    def take(self, key):
        self.assertGreater(len(self.call("DELETE", f"{key}?return-previous")), len(JOB))

    def applied(self):
        return self.cluster[1].says("applied")

    def test_large_results_behind_a_waiting_write(self):
        keys = ["first", "flags/job", *(f"jobs/{number}" for number in range(CALLERS))]
        for key in keys:
            self.call("PUT", key, JOB)
        self.take(keys[0])  # opens the session
        self.expect(OK, "global", "add", "flags/", "--wait", "1s")
        before = self.applied()
        with ThreadPoolExecutor(CALLERS + 1) as pool:
            waiting = pool.submit(self.take, keys[1])
            wait_until(lambda: self.applied() > before, 30, "the global write has no notice")
            list(pool.map(self.take, keys[2:]))
            waiting.result()
        # At worst, a write is deferred, rejected once, and executed.
        self.assertLess(self.applied() - before, 4 * CALLERS)

    def test_reports_on_the_wire(self):
        channel = NativeChannel(self.cluster[1].address, None)
        self.addCleanup(channel.socket.raw.close)

        def send(operation, arguments, **more):
            return channel.call(write(operation, arguments, **more), "WriteResult")[0]

        self.call("PUT", "report", bytes(100))
        session = send("open_session", {"ttl_us": 60_000_000}).mod_index
        fetch = {"then": [{"get": "report"}]}
        second = {"id": session, "seq": 2, "reports_received": True}
        self.assertNotIn("error", send("transaction", fetch, session=second))
        self.assertEqual(send("keep_session", {"id": session, "received": [2] * 65}).error.code, "INVALID")
        self.assertNotIn("error", send("keep_session", {"id": session, "received": [2]}))
        copy = send("transaction", fetch, session=second)
        self.assertTrue(copy.repeated)
        self.assertEqual("error" in copy, self.frees_reported_results)


class UnderAHold(SharedSession):
    flags = ("--hold-feature-version", "19")
    frees_reported_results = False


if __name__ == "__main__":
    unittest.main()
