"""A corrupt member whose disk has no room for a second database."""

import shutil
import subprocess
import unittest

from cluster import wait_until
from repair_support import FLAGS, SET_ASIDE, VALUES, CorruptionTest
from disk_test import can_mount
from support import OK, Cluster


@unittest.skipUnless(can_mount(), "SKIPPED: small file systems need root and mount()")
class NoRoom(CorruptionTest):
    def test_the_database_is_set_aside_only_after_an_entry_has_failed(self):
        cluster = Cluster(3, flags=(*FLAGS, "--min-free-bytes", "1MiB"))
        victim = cluster[1]
        victim.data_dir.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=96M", "tmpfs", victim.data_dir], check=True)
        try:
            self.load(cluster)
        finally:
            self.addCleanup(subprocess.run, ["umount", "-l", victim.data_dir])
        self.expect(OK, *"bench --workload get --keys 200 --value-size 100KiB --duration 500ms --warmup 0s".split())
        self.corrupt(victim)
        wait_until(lambda: 0 < (victim.says("log_bytes") or 0) < 8 << 20, 30, cluster.logs)
        (victim.data_dir / "filler").write_bytes(bytes(shutil.disk_usage(victim.data_dir).free - (8 << 20)))

        self.quorate("--node", 1, "get", "k0")
        wait_until(lambda: "not enough disk space" in victim.log_text(), 60, cluster.logs)
        self.expect_serving(victim)
        self.assertEqual(self.append(0), OK)
        wait_until(lambda: SET_ASIDE in victim.log_text(), 60, cluster.logs)
        cluster.wait_ready()
        self.assertEqual(self.expect(OK, "--node", 1, "get", "k0"), VALUES[0] + b"!")


if __name__ == "__main__":
    unittest.main()
