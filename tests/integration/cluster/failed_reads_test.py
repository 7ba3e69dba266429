"""An unreadable sector is repaired, and a read that fails only once costs no rebuild."""

import random
import unittest

import wire
from cluster import Cluster, Node, wait_until
from harness.all_features.rebuilds import REPLACED, has_unexplained_rebuild
from nemesis import _damage
from support import NOT_FOUND, OK, ClusterTest

VALUE = random.Random(1).randbytes(1000)  # incompressible, so that it can be found in a table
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

    def wait_served(self, node: Node, value: bytes) -> None:
        """A read may fail meanwhile, but must not be wrong."""

        def is_served() -> bool:
            self.cluster.check_alive()
            code, out, _ = self.quorate("--node", node.id, "get", "k")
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
