"""A backup contains every acknowledged write, so it needs a quorum unless the operator waives that."""

import json
import unittest

from support import OK, Cluster


class BackupQuorum(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3))
        self.cluster.wait_ready()

    def back_up(self, node, *flags):
        file = self.cluster.directory / "backup"
        return self.cluster.quorate("--json", "backup", file, "--force", "--node", node.id, *flags, ids=(node.id,))

    def test_a_follower_that_was_paused_includes_the_last_write(self):
        leader = self.cluster.leader()
        follower = next(node for node in self.cluster if node is not leader)
        for _ in range(5):
            follower.pause()
            written = json.loads(self.cluster.quorate("--json", "put", "k", "v", ids=(leader.id,))[1])
            follower.resume()
            code, out, err = self.back_up(follower, "--deadline", "20s")
            self.assertEqual(code, OK, err)
            self.assertGreaterEqual(json.loads(out)["index"], written["index"])

    def test_a_follower_that_has_just_lost_the_others_needs_the_flag(self):
        leader = self.cluster.leader()
        follower = next(node for node in self.cluster if node is not leader)
        self.assertEqual(self.back_up(follower)[0], OK)
        for node in self.cluster:
            if node is not follower:
                node.pause()
        code, out, _ = self.back_up(follower, "--deadline", "1s")
        self.assertNotEqual(code, OK)
        self.assertIn("--behind-is-fine", json.loads(out)["error"]["message"])
        self.assertEqual(self.back_up(follower, "--behind-is-fine")[0], OK)


if __name__ == "__main__":
    unittest.main()
