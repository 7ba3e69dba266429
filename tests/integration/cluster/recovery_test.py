"""Mistakes and restores: a mistyped `member move` can be undone, and watches of a lost history are rejected."""

import shutil
import unittest

from cluster import Node, free_ports, wait_until
from support import OK, REFUSED, ClusterTest


class MistypedMove(ClusterTest):
    """Member 2 joins later, so member 1 knows its address only from the log."""

    size = 1

    def wait_for_writes(self):
        wait_until(lambda: self.quorate("put", "k", "v")[0] == OK, 30, "writes do not resume")

    def test_it_is_refused_and_a_forced_one_can_be_undone(self):
        *ports, unused = free_ports(4)
        right, wrong = f"127.0.0.1:{ports[1]}", f"127.0.0.1:{unused}"
        first = self.cluster[1]
        second = Node(2, self.cluster.directory, ports, first.members, ["--peer-addr", right])
        second.joins = True
        self.cluster.nodes[2] = second
        second.start()
        self.expect(OK, "member", "add", f"2={right}")

        self.assertIn("--force", self.error_of(REFUSED, "member", "move", "2", wrong))
        self.expect(OK, "member", "move", "2", wrong, "--force")
        second.kill()
        second.start()
        self.wait_for_writes()  # over the address that last worked

        first.kill()
        first.flags += ["--peer-route", f"2={right}"]
        first.start()
        self.wait_for_writes()
        self.expect(OK, "member", "move", "2", right, "--force")


class WatchAfterRestore(ClusterTest):
    size = 1

    def assert_rejected(self, node, indexes):
        for index in indexes:
            code, out, err = self.quorate("watch", "--from", index, "--limit", "1")
            self.assertNotEqual(code, OK, out)
            self.assertIn(b"COMPACTED", err)
            self.assertEqual(node.http(f"/v1/watch?from={index}", timeout=10)[0], 410)

    def test_indexes_of_the_lost_history_are_rejected(self):
        node, backup = self.cluster[1], self.cluster.directory / "backup"
        self.expect(OK, "put", "k", "saved")
        saved = self.json("backup", backup)["index"]
        lost = self.json("put", "k", "lost")["index"]
        node.kill()
        shutil.rmtree(node.data_dir)
        node.flags += ["--restore", str(backup)]
        node.start(bootstrap=True)
        node.flags = node.flags[:-2]
        self.cluster.wait_ready()
        fresh = self.json("put", "k", "fresh")["index"]
        self.assert_rejected(node, (saved, lost))
        self.assertIn(b"fresh", self.expect(OK, "watch", "--from", fresh - 1, "--limit", "1"))

        node.kill()
        node.start()
        self.cluster.wait_ready()
        self.assert_rejected(node, (saved, lost))


if __name__ == "__main__":
    unittest.main()
