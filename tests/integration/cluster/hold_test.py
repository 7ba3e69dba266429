"""--hold-feature-version. `./run platform upgrade` tests it with older releases."""

import json
import shutil
import subprocess
import unittest

from cluster import BIN, wait_until
from nemesis import NemesisError
from nemesis.upgrade_trial import check_node
from support import Cluster

FLAG = "--hold-feature-version"


class Hold(unittest.TestCase):
    def restart(self, node, hold):
        node.kill()
        node.flags = [FLAG, str(hold)]
        node.start()
        wait_until(node.ready, 30, self.cluster.logs)

    def await_version(self, version):
        wait_until(lambda: all(node.says("feature_version") == version for node in self.cluster), 30, self.cluster.logs)

    def finding(self):
        lines = self.cluster.quorate("--json", "doctor")[1].splitlines()
        return " ".join(one["what"] for one in map(json.loads, lines) if one.get("finding") == "VERSION HELD")

    def lease_error(self):
        return self.cluster.quorate("lease", "grant", "1h")[2].decode()

    def start_error(self, node, *flags):
        done = subprocess.run(node.command(*flags), capture_output=True, text=True, timeout=30, check=False)
        self.assertIn(done.returncode, (1, 2), done.stderr)
        return done.stderr

    def test_the_lowest_hold_counts_until_every_member_has_released_it(self):
        self.cluster = cluster = Cluster(3)
        cluster[2].flags, cluster[3].flags = [FLAG, "7"], [FLAG, "10"]
        self.enterContext(cluster).wait_ready()
        cluster.administer("leader", "move", "1")
        self.assertRegex(
            self.lease_error(), f"UNSUPPORTED.*feature version 11.*held at 7 by {FLAG} on node 2 and node 3"
        )
        self.assertIn(f"{FLAG} 7: ", cluster.quorate("status")[1].decode())
        self.assertIn(f"{FLAG} 10 is above the active version", cluster.quorate("status")[1].decode())
        self.assertRegex(self.finding(), "is 7 on node 2.*is 10 on node 3")
        (supported,) = {
            one["feature_version"] for one in json.loads(cluster.quorate("--json", "member", "list")[1])["members"]
        }

        self.restart(cluster[2], "off")
        self.await_version(10)

        # Node 1 last knew node 2 without a hold, and must not rely on that.
        cluster[2].kill()
        self.restart(cluster[3], "off")
        cluster.administer("leader", "move", "1")
        self.assertIn("UNSUPPORTED", self.lease_error())
        self.restart(cluster[2], 11)
        self.await_version(11)
        cluster.administer("lease", "grant", "1h")

        self.restart(cluster[2], "off")
        self.await_version(supported)
        self.assertEqual(self.finding(), "")

    def test_a_hold_never_lowers_the_version(self):
        self.cluster = cluster = self.enterContext(Cluster(1, [FLAG, "11"]))
        node, backup = cluster[1], cluster.directory / "held.backup"
        cluster.wait_ready()
        cluster.administer("backup", str(backup))
        self.restart(node, 7)
        cluster.administer("lease", "grant", "1h")
        self.assertIn("already has feature version 11", self.finding())

        node.kill()
        self.assertIn("already has feature version 11", self.start_error(node, "--recover-alone", "?"))
        shutil.rmtree(node.data_dir)
        self.assertIn("already has feature version 11", self.start_error(node, "--bootstrap", "--restore", str(backup)))
        for invalid in ("6", "1000", "0.9.0"):
            node.flags = [FLAG, invalid]
            self.assertIn("FEAT", self.start_error(node))
        node.flags = [FLAG, "11"]
        node.start(bootstrap=True, backup=backup)
        cluster.wait_ready()

        # The upgrade check accepts this node only as what it is.
        status = wait_until(node.status, 30, cluster.logs)
        check_node(node, status, node.binary, 11, 11)
        for wrong in ((BIN / "quorate", 11, 11), (node.binary, None, 11), (node.binary, 11, 7)):
            self.assertRaises(NemesisError, check_node, node, status, *wrong)


if __name__ == "__main__":
    unittest.main()
