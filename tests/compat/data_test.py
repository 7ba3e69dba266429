"""Directories and backups of earlier releases open whole: every key, value and revision, through each node."""

import base64
import json
import pathlib
import shutil
import tarfile
import tempfile
import unittest

from cluster import Cluster, wait_until
from kept import HERE, check_history_can_be_enabled, check_identical, kept_cluster, output_of


def field(record, name):
    """Text, or what JSON cannot hold as text."""
    return record[name].encode() if name in record else base64.b64decode(record[f"{name}_base64"])


def contents(records):
    return {field(record, "key"): (field(record, "value"), record["index"]) for record in records}


class Data(unittest.TestCase):
    """Of nodes that ended in good order."""

    archive = HERE / "data-2ad2723.tar.xz"

    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="quorate-compat-"))
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)
        with tarfile.open(self.archive) as archive:
            archive.extractall(self.directory)
        self.records = json.loads(
            self.archive.with_name(self.archive.name.replace(".tar.xz", ".json")).read_text("utf-8")
        )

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

    def test_what_is_newer_waits_until_every_member_can(self):
        """The third may still be of a release whose state machine would read past comparisons of numbers, and times to live."""
        cluster = kept_cluster(self.directory)
        self.addCleanup(cluster.stop)
        first, second, third = cluster
        first.start()
        second.start()
        wait_until(lambda: cluster.quorate("put", "new/key", "value")[0] == 0, 30, "a majority")
        text = self.directory / "transaction"
        text.write_text("if\n number new/count < 1\nthen\n incr new/count\n")
        mortal = ("put", "new/mortal", "value", "--ttl", "1h")
        for command in (
            ("txn", text),
            mortal,
            ("touch", "new/key", "1h"),
            ("history", "on", "--yes"),
            ("lease", "grant", "1h"),
        ):
            code, _, err = cluster.quorate("--deadline", "10s", *command)
            self.assertEqual(code, 1, err)
            self.assertIn(b"node 3 runs an older one", err)
        third.start()
        wait_until(lambda: cluster.quorate("txn", text)[0] == 0, 30, "the third member's release to be on record")
        self.quorate(cluster, *mortal)

    def test_backup(self):
        """It has no sessions, and none of the keys that were attached to them."""
        with Cluster(3, flags=["--restore", str(self.directory / "backup")]) as cluster:
            cluster.wait_ready()
            self.check_contents(cluster, [record for record in self.records if "attached" not in record])
            check_identical(self, cluster)
            self.quorate(cluster, "put", "new/key", "value")


class DataOfKilledNodes(Data):
    archive = HERE / "data-2ad2723-killed.tar.xz"


if __name__ == "__main__":
    unittest.main()
