"""The steps and checks of tests that repair a database. Its values are long, so each is stored in a block of its own."""

import json
import random
import time

import wire
from cluster import Node, wait_until
from corruption_support import SHORT_LOG, reverse_in_table
from support import OK, Cluster, ClusterTest

VALUES = [random.Random(number).randbytes(8000) for number in range(200)]  # more than the log retains
FLAGS = SHORT_LOG
SET_ASIDE = "corrupt database set aside"
REPLACED = "replaced the corrupt database"
REPAIR_SECONDS = 15  # A repair that is allowed starts in half of this time.


class CorruptionTest(ClusterTest):
    @classmethod
    def setUpClass(cls) -> None:
        """Each test starts its own cluster."""

    def start(self, size: int, flags: tuple[str, ...] = FLAGS) -> None:
        self.load(Cluster(size, flags=flags))

    def load(self, cluster: Cluster) -> None:
        self.cluster = self.enterContext(cluster)
        self.cluster.wait_ready()
        self.write(VALUES)
        self.expect(OK, "verify")
        for node in self.cluster:
            self.expect(OK, "--node", node.id, "snapshot")
        time.sleep(2)  # The next disk check compacts the log, if the flags allow it.

    def write(self, values: list[bytes]) -> None:
        with wire.Connection(self.cluster.leader().address, timeout=10) as client:
            for number, value in enumerate(values):
                self.assertTrue(client.write(wire.put_command(b"k%d" % number, value), 9000).ok)

    def corrupt(self, *nodes: Node, key: int = 0) -> None:
        """Changes the stored value of a key."""
        for node in nodes:
            self.assertEqual(node.terminate(), 0)
            reverse_in_table(max(node.data_dir.glob("db-*")).glob("*.sst"), VALUES[key][4000:4032])
            node.start()
            self.cluster.wait_ready()

    def append(self, key: int) -> int:
        """A write that needs the stored value. Returns its exit code."""
        return self.quorate("--deadline", "5s", "append", f"k{key}", "!")[0]

    def wait_repaired(self, *nodes: Node) -> None:
        for node in nodes:
            wait_until(lambda: "\nquorate_database_rebuilt 1\n" in node.http("/metrics")[1], 60, self.cluster.logs)
            self.assertNotIn(SET_ASIDE, node.log_text())
            self.assertIn(VALUES[0], self.expect(OK, "--node", node.id, "get", "k0"))
            wait_until(lambda: len(list(node.data_dir.glob("db-*"))) == 1, 30, self.cluster.logs)

    def expect_stopped(self, node: Node) -> None:
        wait_until(lambda: "stopped applying" in node.http("/readyz")[1], 30, self.cluster.logs)
        self.assertIn(VALUES[-1], self.expect(OK, "--node", node.id, "get", "k199", "--read", "eventual"))
        self.assertIn(b"database is corrupt", self.quorate("--node", node.id, "get", "k199")[2])

    def wait_reported(self, *nodes: Node) -> None:
        def reported() -> set[int]:
            findings = map(json.loads, self.quorate("--json", "doctor")[1].splitlines())
            return {one["nodes"][0] for one in findings if one.get("finding") == "DATABASE CORRUPT"}

        wait_until(lambda: reported() == {node.id for node in nodes}, 30, self.cluster.logs)
        for node in nodes:
            self.assertIn("\nquorate_database_corrupt 1\n", node.http("/metrics")[1])

    def expect_serving(self, *nodes: Node) -> None:
        time.sleep(REPAIR_SECONDS)
        self.expect(OK, "put", "later", "v")
        for node in nodes:
            self.assertNotRegex(node.log_text(), f"{SET_ASIDE}|{REPLACED}")
            self.assertIn(VALUES[-1], self.expect(OK, "--node", node.id, "get", f"k{len(VALUES) - 1}"))
