"""A cluster with a member of an older release rejects history and leases, and names that member.

`./run platform upgrade` runs these tests. data_test.py covers a member whose release is unknown.
"""

import unittest

from cluster import BIN, Cluster, wait_until
from kept import check_identical
from release_support import old_server

RELEASE = "21fcfb9"


class MixedCluster(unittest.TestCase):
    def setUp(self):
        self.old_binary = old_server(RELEASE)

    def test_the_old_member_is_named_until_it_is_upgraded(self):
        cluster = Cluster(3)
        old = cluster[3]
        old.binary = self.old_binary
        self.enterContext(cluster).wait_ready()
        for leader in (old, cluster[1]):
            wait_until(
                lambda: cluster.quorate("leader", "move", leader.id)[0] == 0 and cluster.leader_id() == leader.id,
                30,
                f"node {leader.id} does not lead",
            )
            self.assertEqual(cluster.quorate("--deadline", "10s", "put", "key", "value")[0], 0)
            for command in ("history on --yes", "lease grant 1h"):
                with self.subTest(leader=leader.id, command=command):
                    code, _, err = cluster.quorate("--deadline", "10s", *command.split())
                    self.assertEqual(code, 1, err)
                    self.assertRegex(err.decode(), r"(?s)UNSUPPORTED.*node 3\b")
        self.assertEqual(old.terminate(), 0)
        old.binary = BIN / "quorated"
        old.start()
        cluster.enable_history("")
        check_identical(self, cluster)

    def test_an_old_node_cannot_list_sessions(self):
        cluster = Cluster(1)
        cluster[1].binary = self.old_binary
        self.enterContext(cluster).wait_ready()
        for command in ("session list", "session list --lock a"):
            code, _, err = cluster.quorate(*command.split())
            self.assertEqual(code, 1, err)
            self.assertIn(b"node 1 cannot list sessions", err)


if __name__ == "__main__":
    unittest.main()
