"""Directories and backups of earlier releases open whole: every key, value and revision, through each node."""

import base64
import json
import unittest

from cluster import Cluster, wait_until
from kept import HERE, check_history_can_be_enabled, check_identical, kept_cluster, output_of, unpack, wait_version
from previous_release import FEATURE_VERSION


def field(record, name):
    """Text, or what JSON cannot hold as text."""
    return record[name].encode() if name in record else base64.b64decode(record[f"{name}_base64"])


def contents(records):
    return {field(record, "key"): (field(record, "value"), record["index"]) for record in records}


class Data(unittest.TestCase):
    """Of nodes that ended in good order."""

    name = "data-2ad2723"

    def setUp(self):
        self.directory = unpack(self, self.name)
        self.records = json.loads((HERE / f"{self.name}.json").read_text("utf-8"))

    def quorate(self, cluster, *arguments):
        return output_of(cluster, *arguments).decode()

    def check_contents(self, cluster, records):
        expected = contents(records)
        self.assertGreater(len(expected), 500)
        for node in cluster:
            found = contents(map(json.loads, self.quorate(cluster, "--node", node.id, "--json", "scan").splitlines()))
            wrong = [key for key in expected.keys() | found.keys() if expected.get(key) != found.get(key)]
            self.assertEqual(sorted(wrong), [], f"through node {node.id}")

    def test_directories(self):
        cluster = kept_cluster(self.directory)
        self.addCleanup(cluster.stop)
        for node in cluster:
            node.start()
        cluster.wait_ready()
        self.check_contents(cluster, self.records)
        self.assertIn('"sessions":1,', self.quorate(cluster, "--json", "status"))  # whose owner had died
        check_identical(self, cluster)
        self.quorate(cluster, "put", "new/key", "value")
        check_history_can_be_enabled(self, cluster, "text/0001")
        self.assertEqual([node.terminate() for node in cluster], [0, 0, 0])

    def test_a_majority_serves_everything(self):
        cluster = kept_cluster(self.directory)
        self.addCleanup(cluster.stop)
        *majority, third = cluster
        for node in majority:
            node.start()
        wait_until(lambda: all(node.ready() for node in majority), 30, cluster.logs)
        text = self.directory / "transaction"
        text.write_text("if\n number new/count < 1\nthen\n incr new/count\n")
        for command in (
            ("put", "new/mortal", "value", "--ttl", "1h"),
            ("txn", text),
            ("touch", "new/count", "1h"),
            ("history", "on", "--yes"),
            ("lease", "grant", "1h"),
        ):
            self.quorate(cluster, *command)
        wait_version(majority, FEATURE_VERSION)
        third.start()
        cluster.wait_ready()
        check_identical(self, cluster)

    def test_backup(self):
        """It has no sessions, and none of the keys that were attached to them."""
        with Cluster(3, flags=["--restore", str(self.directory / "backup")]) as cluster:
            cluster.wait_ready()
            self.check_contents(cluster, [record for record in self.records if "attached" not in record])
            check_identical(self, cluster)
            self.quorate(cluster, "put", "new/key", "value")


class DataOfKilledNodes(Data):
    name = "data-2ad2723-killed"


if __name__ == "__main__":
    unittest.main()
