"""The number of digits that revisions have after a restore or a forced recovery."""

import subprocess
import time
import unittest

from etcd_client import GrpcClient
from support import Cluster

SHORT = "--short-revisions"
BLOCK = 1 << 27


class Revisions(unittest.TestCase):
    def start(self, *flags, size=1):
        cluster = Cluster(size, flags=flags)
        self.addCleanup(cluster.stop)
        cluster.serve_etcd()
        cluster.__enter__()
        cluster.wait_ready()
        if "--restore" not in flags:
            cluster.enable_history("")
        return cluster

    def restore(self, cluster, *flags, size=1):
        backup = cluster.directory / "backup"
        if not backup.exists():
            cluster.administer("backup", backup)
        return self.start("--restore", str(backup), *flags, size=size)

    def write(self, cluster):
        client = GrpcClient(cluster[1].etcd_address)
        self.addCleanup(client.close)
        return client.call("Put", key="k").header.revision

    def test_the_default_is_long_and_stays_long(self):
        restored = self.restore(self.start())
        first = self.write(restored)
        self.assertEqual(len(str(first)), 15)
        self.assertIn(f"with {SHORT} before any client connects", restored[1].log_text())
        again = self.restore(restored, SHORT)
        self.assertGreater(self.write(again) // BLOCK, first // BLOCK)
        self.assertIn(f"{SHORT} has no effect", again[1].log_text())

    def test_short_revisions_rise_with_each_restore(self):
        original = self.start(SHORT)
        self.assertLess(self.write(original), 1000)
        restored = self.restore(original, SHORT, size=3)
        revisions = [self.write(restored)]
        self.assertIn("fencing tokens can go back", restored[1].log_text())
        for _ in range(2):  # Both use the same backup.
            again = self.restore(restored, SHORT)
            revisions.append(self.write(again))
            self.assertGreater(revisions[-1] // BLOCK, revisions[0] // BLOCK)
            self.assertGreater(revisions[-1], revisions[-2] + 100)
            self.assertIn("ahead of the clock", again[1].log_text())
            time.sleep(1)  # The first index follows the clock in whole seconds.
        self.assertEqual({len(str(revision)) for revision in revisions}, {14})

    def test_a_forced_recovery_names_the_flag_and_obeys_it(self):
        cluster = self.start()
        before = self.write(cluster)
        node = cluster[1]
        node.kill()
        dry_run = subprocess.run(node.command("--recover-alone", "?"), capture_output=True, text=True, timeout=30)
        self.assertIn(SHORT, dry_run.stderr)
        node.flags += ["--recover-alone", dry_run.stderr.split()[-1], SHORT]
        node.start(excused=True)
        cluster.wait_ready()
        after = self.write(cluster)
        self.assertEqual(len(str(after)), 14)
        self.assertGreater(after // BLOCK, before // BLOCK)
        self.assertIn("fencing tokens can go back", node.log_text())


if __name__ == "__main__":
    unittest.main()
