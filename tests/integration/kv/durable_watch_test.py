"""Watches under the history prefix resume after restarts and snapshot installs, but not below the floor or after a restore."""

import json
import pathlib
import tempfile
import unittest

from cluster import wait_until
from support import OK, REFUSED, ClusterTest


class DurableWatchTest(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.enable_history("h/")

    def put(self, key, value):
        return self.json("put", key, value)["index"]

    def write_three_changes(self, key):
        """Returns the index before them."""
        start = self.put("outside", "1")
        self.put(key, "1")
        self.put(key, "2")
        self.expect(OK, "del", key)
        return start

    def changes(self, node_id, start, count):
        out = self.expect(
            OK, "--json", "--node", node_id, "watch", "h/", "--from", start, "--previous", "--limit", count
        )
        return [
            (change["key"], change.get("previous"), change.get("value")) for change in map(json.loads, out.splitlines())
        ]

    def expect_three_changes(self, node_id, start, key):
        self.assertEqual(self.changes(node_id, start, 3), [(key, None, "1"), (key, "1", "2"), (key, "2", None)])

    def compacted(self, node_id, prefix, start):
        message = self.error_of(REFUSED, "--node", node_id, "watch", prefix, "--from", start, "--limit", 1)
        self.assertIn("compacted", message)
        return message

    def restart_without_recent_changes(self):
        for node in self.cluster:
            node.terminate()
            for path in node.data_dir.glob("db-*/recent-changes"):
                path.unlink()
        for node in self.cluster:
            node.start()
        self.cluster.wait_ready()


class ThreeNodes(DurableWatchTest):
    flags = ("--segment-bytes", "64KiB", "--log-retain", "128KiB", "--log-max", "1MiB")

    def test_a_watch_resumes_after_a_restart_of_all_nodes(self):
        start = self.write_three_changes("h/restart")
        # A follower that lags would apply the changes after its restart, and then have them in memory.
        wait_until(
            lambda: all((node.says("applied") or 0) >= start + 3 for node in self.cluster), 60, self.cluster.logs
        )
        self.restart_without_recent_changes()
        for node in self.cluster:
            self.compacted(node.id, "", start)
            self.expect_three_changes(node.id, start, "h/restart")

    def test_a_watch_resumes_at_a_node_that_installed_a_snapshot(self):
        leader = self.cluster.leader()
        away = next(node for node in self.cluster if node is not leader)
        away.kill()
        start = self.write_three_changes("h/snapshot")
        end = self.put("outside", "2")
        for _ in range(30):
            self.expect(OK, "put", "outside", "--stdin", stdin=b"x" * 60_000)
        wait_until(
            lambda: all((node.says("log_first_index") or 0) > end for node in self.cluster.running()),
            60,
            "the log is not compacted",
        )
        away.start()
        wait_until(lambda: (away.says("applied") or 0) > end and away.ready(), 60, "the node does not catch up")
        away.wait_logged("installed a snapshot")
        self.compacted(away.id, "", start)
        self.expect_three_changes(away.id, start, "h/snapshot")


class OneNode(DurableWatchTest):
    size = 1

    def test_a_watch_below_the_floor_works_only_from_memory(self):
        start = self.write_three_changes("h/floor")
        floor = self.put("h/floor", "3")
        self.expect(OK, "history", "compact", floor)
        self.expect_three_changes(1, start, "h/floor")
        self.restart_without_recent_changes()
        self.assertIn(f"the floor of the history is index {floor}", self.compacted(1, "h/", floor - 2))
        self.assertEqual(self.changes(1, floor - 1, 1), [("h/floor", None, "3")])

    def test_no_watch_continues_across_a_restore(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        backup = pathlib.Path(directory.name) / "all.qb"
        saved = self.put("h/a", "saved")
        self.expect(OK, "backup", backup)
        lost = self.put("h/a", "lost")
        node = self.cluster[1]
        node.terminate()
        node.files.rename(node.files.with_name("lost"))
        flags, node.flags = node.flags, [*node.flags, "--restore", str(backup)]
        node.start(bootstrap=True)
        node.flags = flags
        self.cluster.wait_ready()
        start = self.write_three_changes("h/restored")
        for restarted in (False, True):
            if restarted:
                self.restart_without_recent_changes()
            for index in (saved - 1, saved, lost):
                self.compacted(1, "h/", index)
            self.expect_three_changes(1, start, "h/restored")


if __name__ == "__main__":
    unittest.main()
