"""Failed comparisons in the metrics and the statistics, and doctor's finding of contention."""

import base64
import json
import unittest
from contextlib import closing

import wire
from cluster import wait_until
from metrics_support import total
from support import Cluster

DEADLINE_MS = 30_000
TIMEOUT = 90
METRIC = "quorate_failed_comparisons_total"


class Contention(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1)
        self.cluster.serve_etcd()
        self.enterContext(self.cluster).wait_ready()
        self.node = self.cluster[1]
        self.connection = self.enterContext(wire.Connection(self.node.address, 60))

    def race(self, key, revision, writers):
        """All writers expect the same revision. Returns that of the winner, or None."""
        request = wire.WRITE, wire.encode((1, DEADLINE_MS)), wire.compare_command(key, b"v", revision)
        return next((reply.mod_index for reply in self.connection.call_many([request] * writers) if reply.ok), None)

    def compete(self, key, writers, rounds):
        revision = self.connection.put(key, b"", DEADLINE_MS).mod_index
        for _ in range(rounds):
            revision = self.race(key, revision, writers)

    def samples(self):
        return json.loads(self.node.http("/history/600", timeout=30)[1])["seconds"]

    def wait_for_samples(self, failures):
        def counted():
            return sum(second.get("failed_comparisons", 0) for second in self.samples())

        wait_until(lambda: counted() == failures, TIMEOUT, lambda: f"{counted()} of {failures}", interval=0.2)

    def contention(self):
        findings = map(json.loads, self.cluster.quorate("--json", "doctor")[1].splitlines())
        return [json.dumps(finding) for finding in findings if finding.get("finding") == "CONTENTION"]

    def post(self, path, body, etcd=False):
        with closing(self.node.connection(30, etcd=etcd)) as connection:
            connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
            reply = connection.getresponse()
            self.assertEqual(reply.status, 200)
            self.assertFalse(json.loads(reply.read()).get("succeeded"))

    def test_every_port_counts(self):
        self.cluster.enable_history("")
        self.compete(b"k", writers=1, rounds=1)
        self.assertEqual(total(self.node, METRIC), 0)
        self.assertIsNone(self.race(b"k", 1, writers=1))
        self.post("/v1/txn", {"if": [{"key": "k", "value": "other"}], "then": [{"operation": "incr", "key": "n"}]})
        key = base64.b64encode(b"k").decode()
        compare = {"key": key, "target": "MOD", "mod_revision": 1}
        self.post("/v3/kv/txn", {"compare": [compare], "success": [{"request_put": {"key": key}}]}, etcd=True)
        self.assertEqual(total(self.node, METRIC), 3)
        self.wait_for_samples(3)
        conflicts = [second["conflicts"] for second in self.samples() if "conflicts" in second]
        self.assertEqual(({one["key"] for one in conflicts}, sum(one["count"] for one in conflicts)), ({"k"}, 2))

    def test_doctor_names_many_writers_but_no_lock_or_small_loop(self):
        self.compete(b"loop", writers=8, rounds=100)
        for _ in range(20):
            self.race(b"lock", 0, writers=50)
            self.assertTrue(self.connection.write(wire.delete_command(b"lock"), DEADLINE_MS).ok)
        self.wait_for_samples(7 * 100 + 49 * 20)
        self.assertEqual(self.contention(), [])

        def compete_and_ask():
            self.compete(b"hot\xff", writers=32, rounds=50)
            return self.contention()

        self.assertIn("hot", wait_until(compete_and_ask, TIMEOUT, "doctor reports no contention")[0])
        bundle = self.cluster.directory / "bundle.json"
        self.cluster.quorate("doctor", "--bundle", bundle)
        self.assertIn('"writers"', bundle.read_text())
        self.assertNotIn('"hot', bundle.read_text())


if __name__ == "__main__":
    unittest.main()
