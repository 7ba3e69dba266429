"""Older directories and backups keep their history and leases. make_history_data.py recorded the expected output."""

import json
import unittest

from cluster import Cluster
from kept import HERE, check_identical, kept_cluster, stable_output, unpack


class HistoryData(unittest.TestCase):
    NAME = "data-0.5.0-history"

    def setUp(self):
        self.directory = unpack(self, self.NAME)
        self.recorded = json.loads((HERE / f"{self.NAME}.json").read_text("utf-8"))

    def check(self, cluster, part, *flags):
        self.assertTrue(self.recorded[part])
        for command, expected in self.recorded[part].items():
            self.assertEqual(stable_output(cluster, *flags, *command.split()), expected, f"{flags} {command}")

    def check_new_writes(self, cluster):
        """Versions continue from the stored ones, and the stored lease still knows its keys."""
        before = stable_output(cluster, "get", "h/counter")[0]
        stable_output(cluster, "incr", "h/counter")
        after = stable_output(cluster, "get", "h/counter")[0]
        self.assertEqual(
            (after["version"], after["create_revision"]), (before["version"] + 1, before["create_revision"])
        )
        self.assertEqual(stable_output(cluster, "lease", "revoke", "7")[0]["deleted"], 2)
        check_identical(self, cluster)

    def test_directories(self):
        cluster = kept_cluster(self.directory)
        self.addCleanup(cluster.stop)
        for node in cluster:
            node.start()
        cluster.wait_ready()
        self.check(cluster, "present")
        for node in cluster:
            self.check(cluster, "past", "--node", node.id)
        self.check_new_writes(cluster)

    def test_backup(self):
        """A restore keeps the settings and the leases, and raises the floor."""
        with Cluster(1, flags=["--restore", str(self.directory / "backup")]) as cluster:
            cluster.wait_ready()
            self.check(cluster, "present")
            scan = next(command for command in self.recorded["past"] if "as-of" in command)
            self.assertIn(b"COMPACTED", cluster.quorate("--deadline", "10s", *scan.split())[2])
            self.check_new_writes(cluster)


class DeferredWrites(HistoryData):
    NAME = "data-0.11.0-history"


class SeparateValues(HistoryData):
    NAME = "data-0.14.0-history"


class CarriedAllowances(HistoryData):
    NAME = "data-0.16.0-history"


class VisitPrices(HistoryData):
    NAME = "data-0.20.0-history"


if __name__ == "__main__":
    unittest.main()
