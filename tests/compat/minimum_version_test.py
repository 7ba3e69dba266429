"""Directories below the minimum feature version open without a tool, and peers below it are rejected."""

import re
import shutil
import subprocess
import unittest
from collections.abc import Iterable
from pathlib import Path

import old_peer
from cluster import Cluster, Node, wait_until
from kept import check_identical, kept_cluster, output_of, unpack, wait_version
from previous_release import FEATURE_VERSION as MINIMUM

HELD = "data-0.21.0-held"  # See make_held_data.py.
TOO_OLD = f"the release of node {{}} is too old: it does not support feature version {MINIMUM}"


class OldDataTest(unittest.TestCase):
    def open(self, directory: Path, size: int = 3) -> Cluster:
        self.cluster = kept_cluster(directory, size)
        self.addCleanup(self.cluster.stop)
        return self.cluster

    def start(self, nodes: Iterable[Node]) -> None:
        """Waits until they are ready, and checks that the version has risen."""
        for node in nodes:
            node.start()
        for node in nodes:
            wait_until(node.ready, 30, self.cluster.logs)
            self.assertGreaterEqual(wait_until(node.status, 30, self.cluster.logs)["feature_version"], MINIMUM)

    def text(self, *words: object) -> str:
        return str(output_of(self.cluster, *words).decode().strip())


class OldLogs(OldDataTest):
    def test_a_sole_node_and_a_new_member_replay_the_log(self) -> None:
        cluster = self.open(unpack(self, HELD) / "sole", size=2)
        sole, new = cluster
        sole.members, new.joins = "1=first:7101", True
        self.start([sole])
        self.assertEqual(self.text("get", "n"), "5")
        new.start()
        self.text("member", "add", "2=second:7101", "--learner")
        cluster.wait_ready()
        check_identical(self, cluster)
        self.assertEqual(new.says("snapshots_installed"), 0)

    def test_members_that_replay_an_entry_equal_one_that_had_flushed_it(self) -> None:
        cluster = self.open(unpack(self, HELD) / "flushed-once")
        self.start(cluster)
        check_identical(self, cluster)

    def test_the_version_rises_on_top_of_an_uncommitted_joint_configuration(self) -> None:
        cluster = self.open(unpack(self, HELD) / "joint")
        self.start([cluster[1], cluster[2]])
        self.start([cluster[3]])
        wait_until(lambda: cluster[3].says("member") == "learner", 30, cluster.logs)
        check_identical(self, cluster)

    def test_a_forced_recovery(self) -> None:
        node = self.open(unpack(self, "data-0.5.0-history"))[1]
        asked = subprocess.run(node.command("--recover-alone", "?"), capture_output=True, text=True, timeout=30)
        node.flags += ["--recover-alone", re.findall(r"with --recover-alone (\w+)", asked.stdout + asked.stderr)[-1]]
        self.start([node])
        self.assertEqual(self.text("get", "h/counter"), "3")

    def test_a_cluster_whose_third_member_never_started(self) -> None:
        """Version 1 served with a majority of its initial members. The archive's logs begin with that state."""
        cluster = self.open(unpack(self, "data-2ad2723"))
        third_entry = 736  # its offset. That configuration is the first to record node 3
        for node in cluster[1], cluster[2]:
            log = node.data_dir / "log/00000001.log"
            log.write_bytes(log.read_bytes()[:third_entry].ljust(log.stat().st_size, b"\0"))
            for state in "snapshots", "db-00000001":
                shutil.rmtree(node.data_dir / state)
            node.start()
        wait_until(lambda: cluster.quorate("put", "key", "value", "--ttl", "1h")[0] == 0, 30, cluster.logs)
        wait_version([cluster[1], cluster[2]], MINIMUM)
        self.assertEqual(self.text("scan", "--keys-only"), "key")


class OldPeers(OldDataTest):
    """The directories have feature version 1."""

    def setUp(self) -> None:
        self.open(unpack(self, "data-2ad2723-killed"))

    def check_that_one_new_node_waits(self, disguise: old_peer.Disguise, reason: str) -> None:
        new, *others = self.cluster
        with old_peer.disguised(others[0], new, disguise), old_peer.disguised(others[1], new, disguise):
            new.start()
            before = wait_until(new.status, 30, self.cluster.logs)
            self.start(others)
            for node in others:
                for logger in new, node:
                    logger.wait_logged(reason.format(node.id))
            self.text("put", "key", "value")
            self.assertFalse(new.ready())
            self.assertEqual([new.says("feature_version"), new.says("last_index")], [1, before["last_index"]])

    def test_a_minority_waits_for_older_releases(self) -> None:
        self.check_that_one_new_node_waits(old_peer.release(MINIMUM - 1), TOO_OLD)

    def test_a_minority_waits_for_lower_holds(self) -> None:
        self.check_that_one_new_node_waits(old_peer.hold(19), "node {} holds feature version 19")

    def test_a_majority_serves_and_the_old_member_follows_after_its_upgrade(self) -> None:
        cluster, disguise = self.cluster, old_peer.release(1)
        *upgraded, old = cluster
        with old_peer.disguised(old, upgraded[0], disguise), old_peer.disguised(old, upgraded[1], disguise):
            old.start()
            before = wait_until(old.status, 30, cluster.logs)
            self.start(upgraded)
            self.assertEqual(self.text("incr", "number/up"), "43")
            wait_until(
                lambda: "RELEASE TOO OLD node 3" in " ".join(cluster.quorate("doctor")[1].decode().split()),
                30,
                lambda: cluster.quorate("doctor")[1].decode(),
            )
            self.assertEqual(old.says("last_index"), before["last_index"])
            for node in cluster:
                node.kill()
        self.start(cluster)
        check_identical(self, cluster)
        self.assertEqual([path.name for path in old.data_dir.glob("db-*")], ["db-00000001"])
        self.assertNotRegex(old.log_text(), "set aside|rebuil")


if __name__ == "__main__":
    unittest.main()
