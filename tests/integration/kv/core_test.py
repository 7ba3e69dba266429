"""Guarded writes, and running clients whose cluster has all of its members replaced."""

import contextlib
import subprocess
import unittest

import wire
from cluster import BIN, free_ports, wait_until
from session_support import open_session, read, write
from support import OK, ClusterTest
from wire import Code, delete_command, in_session, increment_command, put_command


class GuardedWrites(ClusterTest):
    def test_a_new_leader_keeps_results_and_checks_the_guard(self):
        session = open_session(self.cluster)
        self.assertTrue(write(self.cluster, in_session(put_command(b"lock", b"", attach=True), session, 1)).ok)
        held, lost = (in_session(increment_command(b"count", 1), session, seq, guard_key=b"lock") for seq in (2, 3))
        self.assertEqual(write(self.cluster, held).number, 1)
        self.assertTrue(write(self.cluster, delete_command(b"lock")).ok)
        self.cluster.leader().terminate()
        rejected = write(self.cluster, lost)
        self.assertEqual((rejected.code, rejected.because), (Code.SESSION_EXPIRED, Code.LOCK_LOST))
        again = write(self.cluster, held)
        self.assertEqual((again.repeated, again.number, read(self.cluster, b"count")), (True, 1, b"1"))


class ReplacedMembers(ClusterTest):
    def start_client(self, *arguments):
        """The client knows only member 1. Returns the process and the file with its output."""
        output = self.cluster.directory / f"{arguments[0]}.out"
        with open(output, "wb") as file:
            process = subprocess.Popen(
                [BIN / "quorate", "--endpoints", self.cluster.endpoints(1), *arguments],
                stdin=subprocess.PIPE,
                stdout=file,
            )
        self.addCleanup(process.wait)
        self.addCleanup(process.stdin.close)
        self.addCleanup(process.kill)
        return process, output

    def replace(self, old_id, new_id):
        cluster = self.cluster
        new = cluster.make_node(new_id, cluster.directory, free_ports(3), "", ())
        member = f"{new_id}={new.host}:{new.peer_port}"
        new.members = ",".join([*(f"{node.id}={node.host}:{node.peer_port}" for node in cluster), member])
        new.joins = True
        cluster.nodes[new_id] = new
        new.start()
        self.expect(OK, "member", "add", member)
        self.expect(OK, "member", "remove", old_id)
        cluster[old_id].process.wait(30)
        del cluster.nodes[old_id]

    def test_a_watcher_and_a_lock_holder_follow_the_cluster(self):
        self.expect(OK, "leader", "move", 1)
        _, changes = self.start_client("watch", "data/")
        holder, held = self.start_client("lock", "job", "--", "sh", "-c", "echo held; cat")
        wait_until(held.read_bytes, 20, "the lock was not acquired")
        wait_until(
            lambda: self.expect(OK, "put", "data/first", "1") is not None and changes.read_bytes(),
            20,
            "the watch has not started",
        )
        with contextlib.closing(wire.Connection(self.cluster[3].address)) as without_notices:
            self.replace(2, 4)
            # Connection.get() would skip other frames, so this looks at the first one.
            without_notices.socket.sendall(wire.frame(wire.GET, 7, wire.encode((2, wire.EVENTUAL.encode())), b"job"))
            self.assertEqual(wire.FRAME.unpack(without_notices.socket.recv(wire.FRAME.size))[4], 7)
        self.replace(3, 5)
        self.replace(1, 6)
        self.expect(OK, "put", "data/last", "2")
        wait_until(lambda: b"data/last" in changes.read_bytes(), 20, "the watcher is stranded")
        holder.stdin.close()
        self.assertEqual(holder.wait(20), OK)
        self.assertIsNone(read(self.cluster, b"job"), "the holder could not release the lock")


if __name__ == "__main__":
    unittest.main()
