"""The command line and /v1/ beside a follower that is paused or gets the log late. It runs on virtual time."""

import time
import unittest
import urllib.request

import simulated
from net import Condition
from support import Cluster

LAG_MS = 400


@unittest.skipUnless(simulated.ACTIVE, "the latencies are exact only in a simulation")
class SickFollower(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3, network="virtual").__enter__()
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.addCleanup(self.cluster.network.heal)  # The links outlive the cluster.
        self.cluster.wait_ready()
        self.leader = self.cluster.leader()
        self.sick, self.other = (node for node in self.cluster if node is not self.leader)
        self.put()
        time.sleep(0.1)  # until the followers have it

    def put(self):
        self.call(self.leader, "keys/k", b"v")

    def call(self, node, path, body=None):
        """Returns the node that answered, and its index."""
        request = urllib.request.Request(
            f"http://{node.host}:{node.http_port}/v1/{path}", body, method="PUT" if body else "GET"
        )
        with urllib.request.urlopen(request, timeout=10) as reply:
            return int(reply.headers["Quorate-Node"]), int(reply.headers["Quorate-Applied-Index"])

    def set_lag(self, condition):
        self.cluster.network.set({(self.leader.id, self.sick.id): condition})

    def test_v1_leaves_its_lagging_node_only_for_levels_that_it_cannot_meet_and_returns(self):
        self.assertEqual(self.call(self.sick, "keys/k?read=eventual")[0], self.sick.id)
        self.set_lag(Condition("slow", ms=LAG_MS))
        bounded = "keys/k?read=bounded:200ms"
        answered_by = {bounded: set(), "keys/k?read=eventual": set(), "keys?prefix=k&read=eventual": set()}
        for _ in range(60):
            self.put()
            # A get and a scan use different clients of the node.
            for path in answered_by:
                began = time.monotonic()
                answered_by[path].add(self.call(self.sick, path)[0])
                self.assertLess(time.monotonic() - began, LAG_MS / 2000, path)
            time.sleep(0.15)
        self.assertIn(self.other.id, answered_by.pop(bounded))
        self.assertEqual(list(answered_by.values()), [{self.sick.id}] * 2)
        self.assertEqual(self.call(self.sick, f"keys/k?read=eventual&node={self.sick.id}")[0], self.sick.id)
        self.set_lag(Condition("ok"))
        for _ in range(12):
            time.sleep(0.5)
            node, _ = self.call(self.sick, bounded)
        self.assertEqual(node, self.sick.id)

    def test_the_command_line_explains_both_attempts(self):
        self.set_lag(Condition("slow", ms=LAG_MS))
        time.sleep(1)
        self.cluster.endpoints = lambda: self.sick.endpoint
        code, out, err = self.cluster.quorate("get", "k", "--read", "bounded:100ms", "--explain")
        self.assertEqual((code, out), (0, b"v"), err)
        self.assertRegex(err.decode(), rf"(?s)node {self.sick.id} .*no answer after .*answered first.*served")

    def test_endpoints_by_name_do_not_wait_for_a_paused_follower(self):
        names = self.cluster.endpoints().replace("127.0.0.1", "localhost")
        self.cluster.endpoints = lambda: names
        self.sick.pause()
        self.addCleanup(self.sick.resume)
        began = time.monotonic()
        self.assertEqual(self.cluster.quorate("put", "k", "w")[0], 0)
        self.assertLess(time.monotonic() - began, 0.2)


if __name__ == "__main__":
    unittest.main()
