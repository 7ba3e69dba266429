"""HTTP callers share a session, and none fails because of another's large result or long wait."""

import http.client
import json
import unittest
from concurrent.futures import ThreadPoolExecutor

import sanitizers
from cluster import wait_until
from metrics_support import samples_of
from support import OK, ClusterTest

JOB = b"v" * 500_000
CALLERS = 30
BULK_WRITES = 3 if sanitizers.ACTIVE else 12  # They share one deadline, and each takes seconds with ThreadSanitizer.


class SharedSession(ClusterTest):
    size = 1

    def call(self, method, path, body=None, headers=None):
        node = self.cluster[1]
        connection = http.client.HTTPConnection(node.host, node.http_port, timeout=60)
        self.addCleanup(connection.close)
        connection.request(method, f"/v1/{path}{'&' if '?' in path else '?'}deadline=30s", body, headers or {})
        reply = connection.getresponse()
        text = reply.read()
        self.assertEqual(reply.status, 200, text[:300])
        return text

    def take(self, key):
        self.assertGreater(len(self.call("DELETE", f"keys/{key}?return-previous")), len(JOB))

    def applied(self):
        return self.cluster[1].says("applied")

    def deferrals(self):
        return sum(value for name, _, value in samples_of(self.cluster[1]) if name == "quorate_deferred_writes_total")

    def compare_and_count(self):
        """Visits 60 MB, so the leader defers it and then runs it alone."""
        body = {
            "if": [{"key": "bulk/value", "is": "!=", "value": "other"}] * 120,
            "then": [{"operation": "incr", "key": "bulk/count"}],
        }
        reply = self.call("POST", "txn", json.dumps(body), {"Content-Type": "application/json"})
        return int(json.loads(reply)["results"][0]["value"])

    def test_large_results_behind_deferred_bulk_writes(self):
        keys = [f"bulk/{number}" for number in range(CALLERS)]
        for key in "bulk/value", *keys:
            self.call("PUT", f"keys/{key}", JOB)
        self.take(keys[0])  # opens the session
        before = self.deferrals()
        with ThreadPoolExecutor(CALLERS + BULK_WRITES) as pool:
            bulk = [pool.submit(self.compare_and_count) for _ in range(BULK_WRITES)]
            wait_until(lambda: self.deferrals() > before or bulk[0].done(), 30, "no write was deferred", interval=0.005)
            self.assertGreater(self.deferrals(), before)
            list(pool.map(self.take, keys[1:]))
        self.assertEqual(sorted(write.result() for write in bulk), list(range(1, BULK_WRITES + 1)))

    def test_large_results_behind_a_waiting_write(self):
        keys = ["first", "flags/job", *(f"jobs/{number}" for number in range(CALLERS))]
        for key in keys:
            self.call("PUT", f"keys/{key}", JOB)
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


if __name__ == "__main__":
    unittest.main()
