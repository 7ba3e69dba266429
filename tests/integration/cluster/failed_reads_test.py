"""An unreadable sector is repaired, a read that fails only once costs no rebuild, and a disk may recover."""

import random
import unittest

import corruption_support
import wire
from cluster import Node, wait_until
from harness.all_features.rebuilds import REPLACED, has_unexplained_rebuild
from nemesis import _damage
from support import NOT_FOUND, OK, Cluster, ClusterTest

VALUE = random.Random(1).randbytes(1000)  # incompressible, so that it can be found in a table
CORRUPT = "\nquorate_database_corrupt %d\n"
PATIENCE = 60  # seconds


class FailedReads(ClusterTest):
    @classmethod
    def setUpClass(cls) -> None:
        """Each test starts its own cluster."""

    def start(self, size: int, once: bool) -> Node:
        """Returns a node that cannot read the value of k. It is a follower, if there is one."""
        self.cluster = Cluster(size, flags=("--verify-interval", "0s"))
        _damage.prepare(self.cluster)
        self.enterContext(self.cluster).wait_ready()
        leader = self.cluster.leader()
        node = next((one for one in self.cluster if one is not leader), leader)
        with wire.Connection(leader.address, timeout=10) as client:
            self.assertTrue(client.put(b"k", VALUE, 9000).ok)
        self.wait_served(node, VALUE)
        self.expect(OK, "snapshot", "--node", node.id)
        part = VALUE[500:532]
        (table,) = (path for path in node.files.glob("db-*/*.sst") if part in path.read_bytes())
        node.read_faults.fail_at(table, table.read_bytes().index(part), once=once)
        return node

    def wait_served(self, node: Node, value: bytes, key: str = "k") -> None:
        """A read may fail meanwhile, but must not be wrong."""

        def is_served() -> bool:
            self.cluster.check_alive()
            code, out, _ = self.quorate("--node", node.id, "get", key)
            self.assertNotEqual(code, NOT_FOUND)
            if code == OK:
                self.assertEqual(out.removesuffix(b"\n"), value)
            return code == OK

        wait_until(is_served, PATIENCE, self.cluster.logs, interval=0.2)

    def expect_recovery(self, node: Node, value: bytes) -> None:
        self.wait_served(node, value)
        wait_until(lambda: not _damage.knows_of_damage(node), PATIENCE, self.cluster.logs)
        self.cluster.wait_ready()
        self.assertEqual(self.json("verify")["verdict"], "identical")

    def expect_no_rebuild(self, size: int, in_write: bool) -> None:
        node = self.start(size, once=True)
        if in_write:  # The entry commits before it is applied, but a sole node may lose the reply.
            self.quorate("append", "k", "!")
        self.expect_recovery(node, VALUE + b"!" if in_write else VALUE)
        self.assertEqual(node.read_faults.failed, 1)
        self.assertEqual([path.name for path in node.files.glob("db-*")], ["db-00000001"])
        self.assertFalse(has_unexplained_rebuild(node))

    def expect_end_of_outage(self, size: int, in_write: bool) -> None:
        """No node has a source for a repair, so each must notice that its disk has recovered."""
        key = corruption_support.DAMAGED
        value = corruption_support.RECORDS[key]
        part = value[500:532]
        self.cluster = Cluster(size, flags=corruption_support.FLAGS)
        _damage.prepare(self.cluster)
        self.enterContext(self.cluster).wait_ready()
        corruption_support.load(self.cluster)
        for node in self.cluster:
            (table,) = (path for path in node.files.glob("db-*/*.sst") if part in path.read_bytes())
            node.read_faults.fail_at(table, table.read_bytes().index(part))
        self.quorate("--deadline", "5s", *(("append", key, "!") if in_write else ("get", key)))
        for node in self.cluster:
            wait_until(lambda: CORRUPT % 1 in node.http("/metrics")[1], PATIENCE, self.cluster.logs)
        for node in self.cluster:
            node.read_faults.heal()
        for node in self.cluster:
            wait_until(lambda: CORRUPT % 0 in node.http("/metrics")[1], PATIENCE, self.cluster.logs)
            self.wait_served(node, value + b"!" if in_write else value, key)
        self.cluster.wait_ready()
        self.expect(OK, "put", "later", "v")
        self.assertEqual(self.json("verify")["verdict"], "identical")

    def test_a_sole_node_withdraws_its_finding_when_its_disk_recovers(self) -> None:
        self.expect_end_of_outage(1, in_write=False)

    def test_a_sole_node_applies_again_when_its_disk_recovers(self) -> None:
        self.expect_end_of_outage(1, in_write=True)

    def test_a_cluster_applies_again_when_its_disks_recover(self) -> None:
        self.expect_end_of_outage(3, in_write=True)

    def test_a_bad_sector_of_a_follower_is_repaired(self) -> None:
        node = self.start(3, once=False)
        self.expect(OK, "append", "k", "!")
        self.expect_recovery(node, VALUE + b"!")
        node.wait_logged(REPLACED)
        self.assertTrue(has_unexplained_rebuild(node), "no nemesis has declared this damage")

    def test_one_error_in_a_read_of_a_sole_node(self) -> None:
        self.expect_no_rebuild(1, in_write=False)

    def test_one_error_in_a_write_of_a_sole_node(self) -> None:
        self.expect_no_rebuild(1, in_write=True)

    def test_one_error_in_a_read_of_a_follower(self) -> None:
        self.expect_no_rebuild(3, in_write=False)

    def test_one_error_in_a_write_of_a_follower(self) -> None:
        self.expect_no_rebuild(3, in_write=True)


if __name__ == "__main__":
    unittest.main()
