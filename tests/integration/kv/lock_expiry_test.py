"""The command of `quorate lock` or `elect` ends before its lock can expire, but outlasts a failover."""

import subprocess
import sys
import unittest

from cluster import BIN, wait_until
from support import OK, REFUSED, ClusterTest
from tunnel import Tunnel

PATIENCE = 60
# Both processes keep the file locked until they are killed, or until the file is deleted.
STUBBORN = """
import fcntl, os, pathlib, signal, sys, time
path = pathlib.Path(sys.argv[1])
file = path.open("w")
fcntl.flock(file, fcntl.LOCK_EX)
signal.signal(signal.SIGTERM, lambda *_: path.with_suffix(".asked").touch())
if os.fork() == 0:
    path.with_suffix(".started").touch()
while path.exists():
    time.sleep(0.02)
"""
SUCCESSOR = "import fcntl, sys; fcntl.flock(open(sys.argv[1]), fcntl.LOCK_EX | fcntl.LOCK_NB)"


class Expiry(ClusterTest):
    def hold(self, command, ttl, flags=()):
        """Returns the holder and its file, whose name is also that of the lock."""
        file = self.cluster.directory / f"{self._testMethodName}-{command}-{ttl}"
        words = [*flags, command, file.name, "--ttl", ttl, "--", sys.executable, "-c", STUBBORN, file]
        holder = subprocess.Popen([BIN / "quorate", "--endpoints", self.cluster.endpoints(), *words])
        self.addCleanup(holder.wait)
        self.addCleanup(file.unlink, missing_ok=True)
        wait_until(file.with_suffix(".started").exists, PATIENCE, "the command did not start")
        return holder, file

    def test_a_holder_that_is_cut_off_has_no_process_left_when_its_successor_starts(self):
        for command, ttl in ("lock", "1s"), ("elect", "3s"), ("lock", "10s"):
            with self.subTest(command=command, ttl=ttl):
                tunnel = Tunnel(self.cluster, 10**9, 0)
                holder, file = self.hold(command, ttl, tunnel.flags)
                tunnel.close()
                self.expect(OK, command, file.name, "--", sys.executable, "-c", SUCCESSOR, file)
                self.assertEqual(holder.wait(PATIENCE), REFUSED)
        self.assertTrue(file.with_suffix(".asked").exists(), "SIGTERM comes first")

    def test_a_holder_survives_a_failover(self):
        holders = [self.hold("lock", ttl) for ttl in ("4s", "10s")]
        leader = self.cluster.leader()
        leader.kill()
        self.addCleanup(self.cluster.wait_ready)
        self.addCleanup(leader.start)
        with self.assertRaises(subprocess.TimeoutExpired):
            holders[-1][0].wait(11)
        for holder, file in holders:
            self.assertFalse(file.with_suffix(".asked").exists())
            file.unlink()
            self.assertEqual(holder.wait(PATIENCE), OK)


if __name__ == "__main__":
    unittest.main()
