"""A corrupt member whose disk has no room for a second database."""

import contextlib
import shutil
import subprocess
import time
import unittest

from cluster import wait_until
from corruption_support import WHOLE_LOG
from repair_support import FLAGS, SET_ASIDE, VALUES, CorruptionTest
from disk_test import can_mount
from support import OK, Cluster

SMALL_SEGMENTS = (*WHOLE_LOG, "--segment-bytes", "1MiB")


def fill(node, leave):
    """Takes all but `leave` bytes of the node's disk. The node may be writing too."""
    with open(node.data_dir / "filler", "ab", buffering=0) as filler, contextlib.suppress(OSError):
        filler.write(bytes(max(0, shutil.disk_usage(node.data_dir).free - leave)))


@unittest.skipUnless(can_mount(), "SKIPPED: small file systems need root and mount()")
class NoRoom(CorruptionTest):
    def start_on_small_disk(self, size, flags):
        """Returns the node that has the small disk."""
        cluster = Cluster(size, flags=(*flags, "--min-free-bytes", "1MiB"))
        victim = cluster[1]
        victim.data_dir.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=96M", "tmpfs", victim.data_dir], check=True)
        try:
            self.load(cluster)
        finally:
            self.addCleanup(subprocess.run, ["umount", "-l", victim.data_dir])
        return victim

    def wait_doctor_says(self, text):
        wait_until(lambda: text in self.quorate("doctor")[1].decode(), 60, self.cluster.logs)

    def corrupt_without_space(self, victim):
        """The victim knows of its corruption, and has too little space to replace its database."""
        self.corrupt(victim)
        fill(victim, leave=2 << 20)
        wait_until(lambda: victim.says("disk_free_bytes") <= 2 << 20, 30, self.cluster.logs)
        self.quorate("--node", victim.id, "get", "k0")
        self.wait_reported(victim)

    def expect_log_to_survive_a_full_disk(self, victim):
        def is_full():
            fill(victim, leave=512 << 10)  # A start frees some space.
            return victim.says("disk_full")

        wait_until(is_full, 30, self.cluster.logs)
        time.sleep(4)  # several disk checks
        self.assertEqual(victim.says("log_first_index"), 1)

    def test_a_sole_node_keeps_its_log_until_it_has_space_for_the_repair(self):
        victim = self.start_on_small_disk(1, SMALL_SEGMENTS)
        self.expect(
            OK, *"bench --workload get --keys 100 --value-size 100KiB --duration 500ms --warmup 0s --preload".split()
        )
        self.corrupt_without_space(victim)
        self.expect_log_to_survive_a_full_disk(victim)
        victim.kill()
        victim.start()
        self.expect_log_to_survive_a_full_disk(victim)
        self.wait_doctor_says("The repair is waiting for space: it needs about")
        (victim.data_dir / "filler").unlink()
        self.wait_repaired(victim)
        self.wait_doctor_says("node 1 had a corrupt database")

    def test_corruption_that_is_found_on_a_completely_full_disk_survives_a_restart(self):
        victim = self.start_on_small_disk(1, SMALL_SEGMENTS)
        self.corrupt(victim)
        victim.pause()
        fill(victim, leave=0)
        victim.resume()
        self.quorate("get", "k0", "--read", "eventual")
        wait_until(lambda: "found corruption" in victim.log_text(), 30, self.cluster.logs)
        victim.kill()
        self.assertTrue(any(victim.files.glob("db-*/corruption-found")))
        (victim.data_dir / "filler").unlink()
        victim.start()
        self.wait_repaired(victim)  # No read has met the damage again.

    def test_a_member_frees_its_log_only_once_a_peer_is_known_to_be_intact(self):
        victim = self.start_on_small_disk(3, SMALL_SEGMENTS)
        self.corrupt(victim)
        peers = self.cluster[2], self.cluster[3]
        for peer in peers:
            peer.terminate()
        fill(victim, leave=2 << 20)
        wait_until(lambda: victim.says("disk_free_bytes") <= 2 << 20, 30, self.cluster.logs)
        self.quorate("--node", 1, "get", "k0", "--read", "eventual")
        self.wait_doctor_says("DATABASE CORRUPT")
        self.expect_log_to_survive_a_full_disk(victim)
        for peer in peers:
            peer.start()
        wait_until(lambda: victim.says("log_first_index") > 1, 60, self.cluster.logs)

    def test_a_leader_frees_the_entries_that_an_intact_learner_has(self):
        victim = self.start_on_small_disk(2, FLAGS)
        self.expect(OK, "leader", "move", 1)
        self.expect(OK, "member", "demote", 2)
        self.corrupt(victim)
        self.quorate("--node", 1, "get", "k0")
        self.wait_reported(victim)
        fill(victim, leave=20 << 20)
        corrupt_at = victim.says("applied")

        def frees_log():
            self.quorate("put", "large", "--stdin", stdin=bytes(1 << 20))
            return victim.says("log_first_index") > corrupt_at

        wait_until(frees_log, 60, self.cluster.logs)

    def test_a_member_that_cannot_apply_keeps_voting_on_a_completely_full_disk(self):
        victim = self.start_on_small_disk(3, FLAGS)
        self.expect(OK, "leader", "move", 2)
        self.corrupt(victim)
        fill(victim, leave=0)
        self.assertEqual(self.append(0), OK)

        def names_the_disk():
            fill(victim, leave=0)
            return "cannot set the corrupt database aside, because the disk" in victim.log_text()

        wait_until(names_the_disk, 60, self.cluster.logs)
        self.wait_doctor_says("It has stopped applying entries")
        self.cluster[2].kill()
        wait_until(lambda: self.cluster[3].says("role") == "leader", 60, self.cluster.logs)
        (victim.data_dir / "filler").unlink()
        self.wait_repaired(victim)

    def test_the_database_is_set_aside_only_after_an_entry_has_failed(self):
        victim = self.start_on_small_disk(3, FLAGS)
        cluster = self.cluster
        self.expect(
            OK, *"bench --workload get --keys 200 --value-size 100KiB --duration 500ms --warmup 0s --preload".split()
        )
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
