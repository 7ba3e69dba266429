"""Zones and leader priorities in a running cluster."""

import json
import subprocess
import unittest

from cluster import BIN, wait_until
from support import Cluster


class PreferredLeader(unittest.TestCase):
    def setUp(self):
        self.cluster = cluster = Cluster(3)
        self.addCleanup(cluster.stop)
        config = cluster.directory / "node2.conf"
        config.write_text('zone = "west"\nleader-priority = 5\n')
        cluster[1].flags += ["--zone", "west"]
        cluster[2].flags += ["--config", str(config)]
        cluster[3].environment |= {"QUORATE_ZONE": "east", "QUORATE_LEADER_PRIORITY": "10"}
        cluster.__enter__()
        cluster.wait_ready()

    def findings(self):
        lines = self.cluster.quorate("--json", "doctor")[1].splitlines()
        return {finding["finding"]: finding["what"] for finding in map(json.loads, lines)}

    def all_keep_up(self):
        members = json.loads(self.cluster.quorate("--json", "member", "list")[1])["members"]
        return all(member.get("keeps_up") for member in members)

    def test_leadership_returns_and_a_shutdown_picks_the_next_priority(self):
        cluster = self.cluster
        wait_until(
            lambda: [peer.get("leader_priority") for peer in cluster[1].says("peers") or []] == [5, 10],
            20,
            cluster.logs,
        )
        code, _, warning = cluster.quorate("leader", "move", "1")
        self.assertEqual(code, 0, warning)
        self.assertIn("member 3 has a higher --leader-priority, so leadership will return", warning.decode())
        self.assertRegex(cluster.quorate("status")[1].decode(), r"ZONE PRIORITY ADDRESS\n.* west 0 +127.0.0.1")
        self.assertIn("zone west holds 2 of 3 voters", self.findings()["ZONE MAJORITY"])

        wait_until(lambda: cluster.leader_id() == 3, 90, cluster.logs, interval=0.2)
        cluster[1].wait_logged(r"voter with a higher priority.* to=3")
        self.assertRegex(cluster[1].http("/metrics")[1], r'quorate_leader_transfers_total\{because="priority"\} [1-9]')
        self.assertIn('quorate_zone_info{zone="east"} 1', cluster[3].http("/metrics")[1])
        self.assertNotIn("LEADER PRIORITY", self.findings())

        wait_until(self.all_keep_up, 20, cluster.logs)  # A priority counts only after the new leader has seen that.
        cluster[3].terminate()
        self.assertEqual(cluster.leader().id, 2)
        self.assertIn("node 3 has the highest priority (10), but node 2 leads", self.findings()["LEADER PRIORITY"])


class Flags(unittest.TestCase):
    def test_invalid_values_are_usage_errors(self):
        for flag, value in (
            ("--zone", "eu west"),
            ("--zone", "z" * 64),
            ("--leader-priority", "1001"),
            ("--leader-priority", "-1"),
        ):
            command = [BIN / "quorated", "--dev", "--print-config", flag, value]
            done = subprocess.run(command, capture_output=True, text=True, timeout=30)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn(flag, done.stderr)


if __name__ == "__main__":
    unittest.main()
