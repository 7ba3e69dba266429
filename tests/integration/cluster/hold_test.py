"""--hold-feature-version. `./run platform upgrade` tests it with the previous release."""

import json
import subprocess
import unittest

from cluster import BIN, Node, wait_until
from nemesis import NemesisError
from nemesis.upgrade_trial import check_node
from support import Cluster

FLAG = "--hold-feature-version"
MINIMUM = 23


class Hold(unittest.TestCase):
    def finding(self, cluster: Cluster) -> str:
        lines = cluster.quorate("--json", "doctor")[1].splitlines()
        return " ".join(one["what"] for one in map(json.loads, lines) if one.get("finding") == "VERSION HELD")

    def usage_error(self, node: Node, hold: object) -> str:
        done = subprocess.run(node.command(FLAG, str(hold)), capture_output=True, text=True, timeout=30, check=False)
        self.assertEqual(done.returncode, 2, done.stderr)
        return done.stderr

    def test_a_hold_is_reported_until_it_is_released(self) -> None:
        cluster = Cluster(3)
        held = cluster[2]
        held.flags = [FLAG, str(MINIMUM)]
        self.enterContext(cluster).wait_ready()
        self.assertIn(f"{FLAG} {MINIMUM}: ", cluster.quorate("status")[1].decode())
        self.assertIn(f"is {MINIMUM} on node 2, and the cluster has feature version {MINIMUM}", self.finding(cluster))

        held.kill()
        held.flags = [FLAG, "off"]
        held.start()
        cluster.wait_ready()
        members = json.loads(cluster.quorate("--json", "member", "list")[1])["members"]
        supported = max(one["feature_version"] for one in members)
        wait_until(lambda: all(node.says("feature_version") == supported for node in cluster), 30, cluster.logs)
        self.assertEqual(self.finding(cluster), "")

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
