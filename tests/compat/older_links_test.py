"""A leader judges its links to older followers, which report no progress, by TCP's acknowledgements.

`./run platform upgrade` runs these tests.
"""

import os
import unittest

import net
from cluster import Cluster, wait_until
from release_support import old_server

VALUE = os.urandom(1_000_000)


class OlderFollowers(unittest.TestCase):
    def setUp(self):
        old_binary = old_server("76c4b28")
        self.network = net.make("proxy")
        self.cluster = cluster = Cluster(3, ["--election-timeout", "1s"], network=self.network)
        cluster[2].binary = cluster[3].binary = old_binary
        self.enterContext(cluster).wait_ready()
        wait_until(
            lambda: cluster.quorate("leader", "move", 1)[0] == 0 and cluster.leader_id() == 1,
            30,
            "node 1 does not lead",
        )

    def put(self, deadline, value):
        return self.cluster.quorate("--deadline", deadline, "put", "key", "-", stdin=value, timeout=90)[0] == 0

    def test_a_slow_entry_is_sent_once(self):
        for follower in (2, 3):
            self.network.narrow(1, follower, 125_000)
        self.assertTrue(self.put("60s", VALUE))
        self.assertEqual(self.cluster.leader_id(), 1)
        self.assertLess(self.network.counters()["1>2"]["forward"]["bytes"], 1.3 * len(VALUE))

    @unittest.skipIf(os.geteuid() != 0, "dropping packets needs root")
    def test_an_older_follower_takes_over(self):
        for follower in (2, 3):
            self.network.mtu(1, follower)
        self.assertFalse(self.put("1s", VALUE))
        wait_until(lambda: self.put("1s", b"small"), 15, self.cluster.logs)
        self.assertIn(self.cluster.leader().id, (2, 3))


if __name__ == "__main__":
    unittest.main()
