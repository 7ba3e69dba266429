"""Corruption that no client has read is reported at once, and is repaired only while a majority is intact."""

import json
import random
import time
import unittest

import wire
from cluster import Cluster, Node, wait_until
from harness.all_features.rebuilds import has_unexplained_rebuild
from support import OK, ClusterTest

VALUES = [random.Random(number).randbytes(8000) for number in range(200)]  # more than the log retains
FLAGS = ("--verify-interval", "0s", "--segment-bytes", "1MiB", "--log-retain", "0")
SET_ASIDE = "corrupt database set aside"
REPAIR_SECONDS = 15  # A repair that is allowed starts in half of this time.


class Corruption(ClusterTest):
    @classmethod
    def setUpClass(cls) -> None:
        """Each test starts its own cluster."""

    def start(self, size: int) -> None:
        self.cluster = self.enterContext(Cluster(size, flags=FLAGS))
        self.cluster.wait_ready()
        self.write(VALUES)
        self.expect(OK, "verify")

    def write(self, values: list[bytes]) -> None:
        with wire.Connection(self.cluster.leader().address, timeout=10) as client:
            for number, value in enumerate(values):
                self.assertTrue(client.write(wire.put_command(b"k%d" % number, value), 9000).ok)

    def corrupt(self, *nodes: Node) -> None:
        """Changes the stored value of k0."""
        part = VALUES[0][4000:4032]
        for node in nodes:
            self.assertEqual(node.terminate(), 0)
            (table,) = (path for path in node.data_dir.glob("db-*/*.sst") if part in path.read_bytes())
            table.write_bytes(table.read_bytes().replace(part, part[::-1]))
            node.start()
            self.cluster.wait_ready()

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
            self.assertNotIn(SET_ASIDE, node.log_text())
            self.assertIn(VALUES[-1], self.expect(OK, "--node", node.id, "get", f"k{len(VALUES) - 1}"))

    def expect_checker_to_notice_rebuild(self, victim: Node) -> None:
        """The all-features workload must reject a rebuild unless a fault has declared its corruption."""
        self.assertEqual([node.id for node in self.cluster if has_unexplained_rebuild(node)], [victim.id])
        victim.tables_corrupted = 1
        self.assertFalse(has_unexplained_rebuild(victim))

    def test_the_repair_waits_for_a_majority_even_across_a_restart(self) -> None:
        self.start(3)
        victim, absent = self.cluster[1], self.cluster[2]
        self.corrupt(victim)
        absent.terminate()
        self.expect(OK, "put", "elected", "v")
        self.quorate("verify", "--wait", "1s")
        self.wait_reported(victim)
        victim.kill()
        victim.start()
        self.expect_serving(victim)
        self.wait_reported(victim)
        absent.start()
        wait_until(lambda: SET_ASIDE in victim.log_text(), 60, self.cluster.logs)
        self.cluster.wait_ready()
        self.wait_reported()
        self.assertIn("\nquorate_database_rebuilt 1\n", victim.http("/metrics")[1])
        self.assertEqual(self.json("verify")["verdict"], "identical")
        self.expect_checker_to_notice_rebuild(victim)

    def test_two_corrupt_members_keep_their_data_and_the_third_leads(self) -> None:
        self.start(3)
        victims = self.cluster[1], self.cluster[2]
        self.corrupt(*victims)
        self.expect(OK, "leader", "move", "1")
        self.quorate("verify")
        self.wait_reported(*victims)
        self.expect_serving(*victims)
        self.assertEqual(self.cluster.leader().id, 3)
        self.assertNotEqual(self.quorate("--node", 1, "get", "k0")[0], OK)
        self.assertIn("NOT_CAUGHT_UP", str(self.quorate("--node", 1, "get", "k0")[2]))
        for level in ("strong", "eventual"):  # Reads move on to the intact member.
            self.assertIn(VALUES[0], self.expect(OK, "get", "k0", "--read", level))
            self.assertEqual(self.expect(OK, "scan", "k0", "--read", level), self.expect(OK, "--node", 3, "scan", "k0"))
        self.expect_serving(*victims)

    def test_peers_with_corrupt_garbage_do_not_count_as_intact(self) -> None:
        self.start(3)
        self.corrupt(*self.cluster)
        self.write([b"short"])
        self.assertNotEqual(self.quorate("--node", 1, "backup", self.cluster.directory / "backup")[0], OK)
        self.wait_reported(*self.cluster)
        self.expect_serving(*self.cluster)

    def test_a_dead_value_does_not_stop_a_sole_node(self) -> None:
        self.start(1)
        node = self.cluster[1]
        self.corrupt(node)
        self.write([b"short"] * (len(VALUES) - 1))
        self.wait_reported(node)  # by the sweep
        self.expect_serving(node)
        self.assertEqual(node.terminate(), 0)
        node.start()
        self.expect_serving(node)
        self.assertIn(b"short", self.expect(OK, "export"))


if __name__ == "__main__":
    unittest.main()
