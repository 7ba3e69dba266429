"""Nodes and clients of the previous release beside nodes of this one. `./run platform upgrade` runs these tests."""

import os
import subprocess
import unittest
from pathlib import Path

import previous_release
from client_api_test import check_every_call
from cluster import BIN, Cluster, Node, wait_until
from kept import check_identical, output_of, unpack, wait_version
from previous_release import FEATURE_VERSION

HOLD = "--hold-feature-version"
LOW_HOLD = 19


class PreviousRelease(unittest.TestCase):
    def setUp(self) -> None:
        self.old, self.new = previous_release.program("quorated"), BIN / "quorated"

    def restart(self, node: Node, binary: Path, *flags: str) -> None:
        self.assertEqual(node.terminate(), 0)
        node.binary, node.flags = binary, list(flags)
        node.start()

    def test_a_program_that_was_linked_with_the_old_library(self) -> None:
        cluster = self.enterContext(Cluster(3))
        cluster.wait_ready()
        check_every_call(self, previous_release.program("compat_client_api"), cluster)

    def test_the_old_command_line(self) -> None:
        """Its locks open their sessions in a way that this release's library no longer uses."""
        cluster = self.enterContext(Cluster(3))
        cluster.wait_ready()
        command = [previous_release.program("quorate"), "--deadline", "10s", "--endpoints", cluster.endpoints()]
        for words, expected in (
            ("put dir/a 1 --ttl 1h", ""),
            ("incr dir/a --idempotency-key once", "2"),
            ("incr dir/a --idempotency-key once", "2"),
            ("scan dir/", "dir/a"),
            ("lock nightly -- echo held", "held"),
            ("lease grant 1h --id 42", "42"),
            ("status", "leader"),
            ("verify", ""),
            (f"backup {cluster.directory}/backup", ""),
        ):
            done = subprocess.run(
                [*command, *words.split()],
                capture_output=True,
                text=True,
                timeout=60,
                env=os.environ | cluster.environment,
            )
            self.assertEqual(done.returncode, 0, f"{words}: {done.stderr}")
            self.assertIn(expected, done.stdout, words)

    def test_a_hold_below_the_minimum_must_be_released_first(self) -> None:
        held = (HOLD, str(LOW_HOLD))
        cluster = Cluster(3, flags=held)
        for node in cluster:
            node.binary = self.old
        self.enterContext(cluster).wait_ready()
        output_of(cluster, "put", "key", "1")
        last = cluster[3]

        self.restart(last, self.new)
        last.wait_logged(rf"node [12] holds feature version {LOW_HOLD}")
        wait_until(lambda: cluster.quorate("put", "key", "2", ids=(1, 2))[0] == 0, 30, cluster.logs)
        self.assertFalse(last.ready())
        wait_version(cluster, LOW_HOLD)

        self.restart(last, self.old, *held)
        cluster.wait_ready()
        check_identical(self, cluster)

        for node in cluster:
            self.restart(node, self.old)
            cluster.wait_ready()
        wait_version(cluster, FEATURE_VERSION)
        self.restart(last, self.new, HOLD, str(FEATURE_VERSION))
        cluster.wait_ready()
        check_identical(self, cluster)

    def test_both_releases_restore_converted_etcd_data_to_the_same_state(self) -> None:
        directory = unpack(self, "etcd-3.6-3.7")
        backup = directory / "etcd.backup"
        converter = previous_release.program("quorate-convert")
        subprocess.run([converter, directory / "etcd-3.7.1.db", backup], check=True, capture_output=True)
        cluster = Cluster(3, flags=["--restore", str(backup)])
        cluster[3].binary = self.old
        self.enterContext(cluster).wait_ready()
        wait_version(cluster, FEATURE_VERSION)
        check_identical(self, cluster)


if __name__ == "__main__":
    unittest.main()
