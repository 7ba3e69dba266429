"""--hold-feature-version. `./run platform upgrade` tests it with the previous release."""

import json
import shutil
import subprocess
import unittest

import wire
from cluster import BIN, Node, wait_until
from harness.all_features.messages import SCHEMA
from nemesis import NemesisError
from nemesis.upgrade_trial import check_node
from support import Cluster

FLAG = "--hold-feature-version"
MINIMUM, NEWEST = 23, 24


class Hold(unittest.TestCase):
    def finding(self, cluster: Cluster) -> str:
        lines = cluster.quorate("--json", "doctor")[1].splitlines()
        return " ".join(one["what"] for one in map(json.loads, lines) if one.get("finding") == "VERSION HELD")

    def start_error(self, node: Node, *flags: str) -> str:
        done = subprocess.run(node.command(*flags), capture_output=True, text=True, timeout=30, check=False)
        self.assertIn(done.returncode, (1, 2), done.stderr)
        return done.stderr

    def usage_error(self, node: Node, hold: object) -> str:
        done = subprocess.run(node.command(FLAG, str(hold)), capture_output=True, text=True, timeout=30, check=False)
        self.assertEqual(done.returncode, 2, done.stderr)
        return done.stderr

    def restart(self, cluster: Cluster, node: Node, hold: object) -> None:
        node.kill()
        node.flags = [FLAG, str(hold)]
        node.start()
        wait_until(node.ready, 30, cluster.logs)

    def new_write(self, cluster: Cluster) -> wire.Reply:
        """Sends a command that needs the newest version."""
        command = {"range_transaction": {"compare": [{"range": {"first": "k"}, "digest": 1}]}}
        leader = cluster.leader()
        with wire.Connection(leader.address, 60, tls=leader.tls) as connection:
            reply: wire.Reply = connection.write(SCHEMA.encode("Command", command), 30_000)
        return reply

    def test_a_hold_postpones_new_writes_until_every_member_has_released_it(self) -> None:
        cluster = Cluster(3)
        cluster[2].flags = cluster[3].flags = [FLAG, str(MINIMUM)]
        self.enterContext(cluster).wait_ready()
        cluster.administer("leader", "move", "1")
        self.assertIn(f"{FLAG} {MINIMUM}: ", cluster.quorate("status")[1].decode())
        self.assertRegex(
            self.finding(cluster), f"is {MINIMUM} on node.* 2 and .*3, and the cluster has feature version {MINIMUM}"
        )
        self.assertRegex(
            self.new_write(cluster).message,
            f"feature version {NEWEST}.*held at {MINIMUM} by {FLAG} on node 2 and node 3",
        )

        # A member's hold applies while it is down.
        cluster[2].kill()
        self.restart(cluster, cluster[3], "off")
        cluster.administer("leader", "move", "1")
        self.assertEqual(self.new_write(cluster).code, wire.Code.UNSUPPORTED)

        self.restart(cluster, cluster[2], "off")
        wait_until(lambda: all(node.says("feature_version") == NEWEST for node in cluster), 30, cluster.logs)
        self.assertTrue(self.new_write(cluster).ok)
        self.assertEqual(self.finding(cluster), "")

    def test_a_hold_above_the_active_version_is_reported(self) -> None:
        cluster = Cluster(2)
        cluster[1].flags, cluster[2].flags = [FLAG, str(MINIMUM)], [FLAG, str(NEWEST)]
        self.enterContext(cluster).wait_ready()
        self.assertIn(f"{FLAG} {NEWEST} is above the active version", cluster.quorate("status")[1].decode())
        self.assertRegex(self.finding(cluster), f"is {MINIMUM} on node 1.*is {NEWEST} on node 2")

    def test_a_hold_never_lowers_the_version(self) -> None:
        cluster = self.enterContext(Cluster(1))
        node, backup = cluster[1], cluster.directory / "newest.backup"
        too_late = f"already has feature version {NEWEST}"
        cluster.wait_ready()
        cluster.administer("backup", str(backup))
        self.restart(cluster, node, MINIMUM)
        self.assertTrue(self.new_write(cluster).ok)
        self.assertIn(too_late, self.finding(cluster))

        node.kill()
        self.assertIn(too_late, self.start_error(node, "--recover-alone", "?"))
        shutil.rmtree(node.data_dir)
        self.assertIn(too_late, self.start_error(node, "--bootstrap", "--restore", str(backup)))

    def test_an_impossible_hold_is_a_usage_error_that_names_the_remedy(self) -> None:
        cluster = Cluster(1)
        self.addCleanup(cluster.stop)
        for hold in 7, MINIMUM - 1:
            self.assertRegex(self.usage_error(cluster[1], hold), f"at least {MINIMUM}. Remove the hold")
        for invalid in "1000", "0.9.0":
            self.assertIn("FEAT", self.usage_error(cluster[1], invalid))

    def test_the_upgrade_check_accepts_a_node_only_as_what_it_is(self) -> None:
        cluster = self.enterContext(Cluster(1, [FLAG, str(MINIMUM)]))
        cluster.wait_ready()
        node = cluster[1]
        status = wait_until(node.status, 30, cluster.logs)
        check_node(node, status, node.binary, MINIMUM, MINIMUM)
        for wrong in (BIN / "quorate", MINIMUM, MINIMUM), (node.binary, None, MINIMUM), (node.binary, MINIMUM, 7):
            self.assertRaises(NemesisError, check_node, node, status, *wrong)


if __name__ == "__main__":
    unittest.main()
