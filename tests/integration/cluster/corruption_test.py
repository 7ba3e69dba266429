"""A node keeps its corrupt database, and serves from it, until an intact one can replace it."""

import itertools
import time
import unittest

import wire
from cluster import Node, wait_until
from corruption_support import WHOLE_LOG
from repair_support import FLAGS, REPLACED, SET_ASIDE, VALUES, CorruptionTest
from harness.all_features.rebuilds import has_unexplained_rebuild
from support import OK


class Corruption(CorruptionTest):
    def expect_checker_to_notice_rebuild(self, victim: Node) -> None:
        """The all-features workload must reject a rebuild unless a fault has declared its corruption."""
        self.assertEqual([node.id for node in self.cluster if has_unexplained_rebuild(node)], [victim.id])
        victim.tables_corrupted = 1
        self.assertFalse(has_unexplained_rebuild(victim))

    def test_one_intact_voter_repairs_an_idle_leader(self) -> None:
        self.start(3)
        victim = self.cluster[1]
        self.corrupt(victim)
        self.expect(OK, "leader", "move", "1")
        self.cluster[2].terminate()
        self.assertNotEqual(self.quorate("--node", 1, "get", "k0")[0], OK)
        self.wait_repaired(victim)
        self.expect_checker_to_notice_rebuild(victim)

    def test_two_corrupt_members_wait_for_the_third_even_across_a_restart(self) -> None:
        self.start(3)
        victims = self.cluster[1], self.cluster[2]
        self.corrupt(victims[0])
        self.corrupt(victims[1], key=100)
        self.cluster[3].terminate()
        self.expect(OK, "put", "elected", "v")
        self.quorate("verify", "--wait", "1s")
        self.wait_reported(*victims)
        victims[0].kill()
        victims[0].start()
        self.expect_serving(*victims)
        self.wait_reported(*victims)
        self.assertIn("NOT_CAUGHT_UP", str(self.quorate("--node", 1, "get", "k0")[2]))
        for level in ("strong", "eventual"):  # Reads move on to a member whose copy of the key is intact.
            self.assertIn(VALUES[0], self.expect(OK, "get", "k0", "--read", level))
            self.assertEqual(self.expect(OK, "scan", "k0", "--read", level), self.expect(OK, "--node", 2, "scan", "k0"))
        for number in range(4):  # The third member needs these entries, although they are flushed.
            self.expect(
                OK,
                *f"bench --workload get --prefix {number} --keys 99 --value-size 8KiB --rate 9 --duration 1s".split(),
            )
        for victim in victims:
            self.quorate("--node", victim.id, "snapshot")
        time.sleep(3)
        self.cluster[3].start()
        self.wait_repaired(*victims)
        self.wait_reported()
        self.assertEqual(self.json("verify")["verdict"], "identical")

    def test_a_node_serves_and_applies_throughout_its_repair(self) -> None:
        for size, flags in (1, WHOLE_LOG), (3, FLAGS):
            self.start(size, flags)
            victim = self.cluster[1]
            self.corrupt(victim)
            self.quorate("--node", 1, "get", "k0")
            for count in itertools.takewhile(lambda _: REPLACED not in victim.log_text(), range(1, 400)):
                self.expect(OK, "incr", "counter")
                self.assertEqual(int(self.expect(OK, "--node", 1, "get", "counter")), count)
                self.assertEqual(victim.http("/readyz")[0], 200)
                time.sleep(0.05)
            self.wait_repaired(victim)
            self.expect(OK, "verify")

    def test_a_sole_node_executes_a_failed_write_once_after_rebuilding_from_its_log(self) -> None:
        self.start(1, WHOLE_LOG)
        self.corrupt(self.cluster[1])
        self.assertEqual(self.append(0), OK)
        self.wait_repaired(self.cluster[1])
        self.assertEqual(self.expect(OK, "get", "k0"), VALUES[0] + b"!")

    def test_two_members_that_cannot_apply_are_repaired_from_the_third(self) -> None:
        self.start(3)
        self.corrupt(self.cluster[1], self.cluster[2])
        self.expect(OK, "leader", "move", "1")
        self.append(0)
        self.wait_repaired(self.cluster[1], self.cluster[2])
        self.assertEqual(self.expect(OK, "get", "k0"), VALUES[0] + b"!")
        self.assertEqual(self.json("verify")["verdict"], "identical")

    def test_the_last_copies_stay_readable(self) -> None:
        self.start(3)
        for node in self.cluster:
            self.corrupt(node, key=node.id * 50)
        for node in self.cluster:
            self.expect(OK, "put", "possible", "while one member applies")
            self.append(node.id * 50)
            self.expect_stopped(node)
            self.wait_reported(*self.cluster)
        for node in self.cluster:
            self.expect_stopped(node)

    def test_a_sole_node_without_its_log_stays_readable_across_restarts(self) -> None:
        self.start(1)
        node = self.cluster[1]
        self.corrupt(node)
        self.assertNotEqual(self.append(0), OK)
        for stop in node.kill, node.terminate:
            self.expect_stopped(node)
            self.wait_reported(node)
            stop()
            node.start()
        self.expect_stopped(node)
        self.wait_reported(node)
        self.assertIn(b"export --skip-damaged", self.quorate("doctor")[1])
        self.assertIn(b"database is corrupt", self.quorate("--deadline", "2s", "put", "k", "v")[2])

    def test_a_repair_survives_a_kill_at_each_step(self) -> None:
        """Each run of the victim lasts longer than the previous one, until one completes the repair."""
        for size, flags in (1, WHOLE_LOG), (3, FLAGS):
            self.start(size, flags)
            victim = self.cluster[1]
            self.corrupt(victim)
            current = (victim.data_dir / "CURRENT").read_text()
            with wire.Connection(victim.address, timeout=10) as client:  # It does not retry, unlike the CLI.
                self.assertFalse(client.get(b"k0", "eventual").ok)
            kills = 0
            while (victim.data_dir / "CURRENT").read_text() == current:
                wait_until(lambda: (victim.data_dir / "db-00000002").exists(), 60, self.cluster.logs, 0.001)
                time.sleep(0.002 * 1.4**kills)
                victim.kill()
                kills += 1
                victim.start()
                wait_until(lambda: victim.http("/readyz")[0] == 200, 60, self.cluster.logs, 0.002)
            self.assertGreater(kills, 1)
            self.assertIn(VALUES[0], self.expect(OK, "--node", 1, "get", "k0"))
            self.expect(OK, "verify")
            self.assertNotIn(SET_ASIDE, victim.log_text())

    def test_a_manifest_that_ends_early_is_repaired(self) -> None:
        self.start(3)
        victim = self.cluster[1]
        self.expect(OK, "put", "flushed", "v")
        self.expect(OK, "--node", 1, "get", "flushed")
        manifest = max(victim.data_dir.glob("db-*/MANIFEST-*"))
        last_records = manifest.stat().st_size
        self.expect(OK, "--node", 1, "snapshot")
        with open(manifest, "r+b") as file:
            file.seek(last_records + 5)  # the upper byte of a record's length
            file.write(b"\x40")
        for _ in range(3):
            self.quorate("--node", 1, "snapshot")
        self.wait_repaired(victim)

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
