"""`quorate doctor` names the fault that there is, and nothing else: on one cluster, one fault after the other.

CMakeLists.txt registers each class by name, so that they run in parallel.
"""

import re
import subprocess
import time
import unittest

import nemesis
from cluster import BIN, wait_until
from nemesis.clocks import offset
from processes import DIE_WITH_PARENT, spawn
from support import OK, Cluster

PATIENCE = 30  # seconds until a fault must have been named


class DoctorTest(unittest.TestCase):
    """A cluster whose links, disks and clocks can be broken, with one client."""

    rate = ()  # flags that limit the client

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3, network="proxy")
        cls.addClassCleanup(cls.cluster.stop)
        cls.reasons = nemesis.unavailable(cls.cluster, ["slow-syncs", "clock-jump"])
        nemesis.prepare(cls.cluster, [name for name in ("slow-syncs", "clock-jump") if name not in cls.reasons])
        cls.cluster.__enter__()
        cls.cluster.wait_ready()
        cls.load("--clients", "4", "--workload", "ycsb-a", "--keys", "1000", *cls.rate)

    @classmethod
    def load(cls, *arguments, duration="600s"):
        """A client that goes on until the test has ended."""
        command = [
            str(BIN / "quorate"),
            "--endpoints",
            cls.cluster.endpoints(),
            "bench",
            "--duration",
            duration,
            *arguments,
        ]
        process = spawn(DIE_WITH_PARENT + command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        cls.addClassCleanup(process.wait)
        cls.addClassCleanup(process.kill)
        return process

    def findings(self):
        out = self.cluster.quorate("--json", "doctor", timeout=60)[1].decode()
        return {line.split('"')[3]: line for line in out.splitlines()}

    def healthy(self):
        deadline = time.monotonic() + 2 * PATIENCE
        while found := self.findings():
            self.assertLess(time.monotonic(), deadline, found)
            time.sleep(1)

    def names(self, finding):
        """Within PATIENCE, and then nothing beside it."""
        begun = time.monotonic()
        while finding not in (found := self.findings()):
            self.assertLess(time.monotonic(), begun + PATIENCE, found)
            time.sleep(1)
        print(f"{finding} after {time.monotonic() - begun:.0f} s: {found}", flush=True)
        self.assertEqual(list(found), [finding])
        return found[finding]


class Healthy(DoctorTest):
    def test_a_healthy_cluster(self):
        time.sleep(18)  # the rules for slow disks and links ignore a node's first 15 seconds
        self.assertEqual(self.findings(), {})
        self.assertEqual(self.cluster.quorate("doctor")[0], OK)


class Faults(DoctorTest):
    rate = ("--rate", "200")  # as in ./run practice

    def test_slow_disk(self):
        if "slow-syncs" in self.reasons:
            self.skipTest(f"SKIPPED: {self.reasons['slow-syncs']}")
        leader = self.cluster.leader()
        leader.hook.slow_syncs(0.06)
        try:
            self.assertIn(f"node {leader.id} (leader)", self.names("SLOW DISK"))
        finally:
            leader.hook.slow_syncs(0)
        self.healthy()

    def links(self, fault, finding):
        leader = self.cluster.leader().id
        follower = next(node.id for node in self.cluster if node.id != leader)
        fault(leader, follower)
        try:
            return self.names(finding)
        finally:
            self.cluster.network.heal()
            self.healthy()

    def test_slow_link(self):
        def both(a, b):
            self.cluster.network.slow(a, b, 30)
            self.cluster.network.slow(b, a, 30)

        self.links(both, "SLOW LINK")

    def test_one_way_link(self):
        self.links(self.cluster.network.blackhole, "ONE-WAY")

    def test_a_dead_direction_shows_in_the_metrics(self):
        """Node 1 hears node 2, which hears nothing and gets no answers."""

        def says(node, name, peer):
            found = re.search(rf'^{name}{{peer="{peer}"}} (\S+)$', self.cluster[node].http("/metrics")[1], re.MULTILINE)
            return float(found[1]) if found else None

        def trips():
            return all(says(a, "quorate_peer_round_trip_seconds", b) for a, b in self.cluster.network.state())

        wait_until(trips, PATIENCE, "a ping without an answer")
        self.addCleanup(self.healthy)
        self.addCleanup(self.cluster.network.heal)
        self.cluster.network.blackhole(1, 2)

        def shows():
            return (
                says(2, "quorate_peer_last_contact_seconds", 1) > 3
                and says(1, "quorate_peer_last_contact_seconds", 2) < 2
                and says(1, "quorate_peer_lost_pings_total", 2) > 0
                and says(2, "quorate_peer_lost_pings_total", 1) > 0
            )

        wait_until(shows, PATIENCE, lambda: [self.cluster[node].http("/metrics")[1] for node in (1, 2)])

    def test_lossy_link(self):
        self.links(lambda a, b: self.cluster.network.lossy(a, b, 0.2), "LOSSY LINK")

    def client(self, finding, *arguments):
        load = self.load(*arguments)
        try:
            return self.names(finding)
        finally:
            load.kill()
            self.healthy()

    def test_hot_client(self):
        self.assertIn(
            "numb000000000000", self.client("HOT CLIENT", "--workload", "incr", "--keys", "1", "--clients", "128")
        )

    def test_large_values(self):
        self.assertIn(
            "by put, 1.0M", self.client("LARGE VALUES", "--value-size", "1MiB", "--clients", "2", "--keys", "100")
        )

    def test_wrong_clock(self):
        if "clock-jump" in self.reasons:
            self.skipTest(f"SKIPPED: {self.reasons['clock-jump']}")
        node = self.cluster[1]
        offset(node).write_text("+37\n", encoding="ascii")
        try:
            self.assertIn("node 1 is 37.0 s ahead", self.names("CLOCK"))
        finally:
            offset(node).write_text("+0\n", encoding="ascii")
        self.healthy()

    def test_paused_node(self):
        leader = self.cluster.leader()
        node = next(node for node in self.cluster if node is not leader)
        node.pause()
        try:
            self.names("SILENT")
        finally:
            node.resume()
        self.names("STOOD STILL")
        self.healthy()


if __name__ == "__main__":
    unittest.main()
