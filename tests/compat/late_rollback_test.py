"""A member returns to an older release after the feature version has risen, and is then upgraded again.

`./run platform upgrade` runs this test.
"""

import unittest

from cluster import BIN, Cluster, wait_until
from kept import check_identical
from release_support import old_server

RELEASE = "40d7a68"


class LateRollback(unittest.TestCase):
    def test_the_member_is_rejected_and_then_rebuilds_its_database(self):
        old_binary = old_server(RELEASE)
        cluster = self.enterContext(Cluster(3))
        cluster.wait_ready()
        cluster.enable_history("")
        cluster.administer("put", "key", "before")
        node = next(node for node in cluster if node is not cluster.leader())
        others = [other.id for other in cluster if other is not node]
        self.assertEqual(node.terminate(), 0)
        node.binary = old_binary
        node.start()
        wait_until(lambda: f"RELEASE TOO OLD node {node.id}" in " ".join(cluster.quorate("doctor")[1].decode().split()), 30,
                   lambda: cluster.quorate("doctor")[1].decode() + cluster.logs())
        self.assertEqual(cluster.quorate("--deadline", "10s", "put", "key", "after", ids=others)[0], 0)
        self.assertFalse(node.ready())
        code, out, _ = cluster.quorate("--deadline", "2s", "--node", node.id, "get", "key", "--read", "strong")
        self.assertNotEqual(code, 0, out)

        # The other members remember it over a restart.
        for other in others:
            self.assertEqual(cluster[other].terminate(), 0)
            cluster[other].start()
        node.kill()
        node.binary = BIN / "quorated"
        node.start()
        cluster.wait_ready()
        self.assertIn("must be rebuilt", node.log_text())
        self.assertGreater(node.says("snapshots_installed"), 0)
        self.assertEqual(cluster.quorate("--node", node.id, "get", "key", "--read", "strong")[1].strip(), b"after")
        check_identical(self, cluster)


if __name__ == "__main__":
    unittest.main()
