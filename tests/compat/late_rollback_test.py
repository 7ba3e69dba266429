"""A member returns to an older release after the feature version has risen, and is then upgraded again.

`./run platform upgrade` runs this test.
"""

import unittest

from cluster import BIN, Cluster, wait_until
from kept import check_identical
from nemesis.logs import SMALL_LOGS
from release_support import old_server

RELEASE = "40d7a68"
# That release opens a database of up to this feature version. It takes a later one for corrupt, and discards it.
READABLE_DATABASE = ("--hold-feature-version", "19")


def write_until_compacted(cluster, node):
    """The values are short, because the old release cannot open a database with separate values."""

    def write():
        cluster.administer("put", "filler", "v" * 1_500)
        return node.says("log_first_index") > 1

    wait_until(write, 60, "a compaction of the log")


class LateRollback(unittest.TestCase):
    def test_a_member_with_a_compacted_log_installs_a_snapshot(self):
        node = self.roll_back_and_upgrade(compacted=True, hold=READABLE_DATABASE)
        self.assertIn("must be rebuilt", node.log_text())
        self.assertGreater(node.says("snapshots_installed"), 0)

    def test_a_member_whose_database_the_old_release_discarded_installs_a_snapshot(self):
        node = self.roll_back_and_upgrade(compacted=True)
        node.wait_logged(r"(?s)corrupt database set aside.* serving version=0\.6\.0 ")
        self.assertGreater(node.says("snapshots_installed"), 0)

    def test_a_member_with_its_whole_log_replays_it_into_an_empty_database(self):
        node = self.roll_back_and_upgrade(compacted=False)
        self.assertIn("must be rebuilt", node.log_text())
        node.wait_logged(r'(?s)state_comes_from="the log".* recovered first_index=1 [^\n]* applied_index=0 ')

    def roll_back_and_upgrade(self, compacted, hold=()):
        old_binary = old_server(RELEASE)
        log_flags = SMALL_LOGS if compacted else ()
        cluster = self.enterContext(Cluster(3, log_flags + hold))
        cluster.wait_ready()
        cluster.enable_history("")
        cluster.administer("put", "key", "before")
        node = next(node for node in cluster if node is not cluster.leader())
        others = [other.id for other in cluster if other is not node]
        if compacted:
            write_until_compacted(cluster, node)
        self.assertEqual(node.terminate(), 0)
        node.binary, node.flags = old_binary, list(log_flags)  # The old release has no holds.
        node.start()
        wait_until(
            lambda: f"RELEASE TOO OLD node {node.id}" in " ".join(cluster.quorate("doctor")[1].decode().split()),
            30,
            lambda: cluster.quorate("doctor")[1].decode() + cluster.logs(),
        )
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
        self.assertEqual(cluster.quorate("--node", node.id, "get", "key", "--read", "strong")[1].strip(), b"after")
        check_identical(self, cluster)
        return node


if __name__ == "__main__":
    unittest.main()
