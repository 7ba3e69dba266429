"""Replication over links that are narrow, drop large packets or fall silent."""

import itertools
import os
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import net
from cluster import BIN, wait_until
from metrics_support import total
from nemesis import _hook
from support import OK, Cluster

RESUME_SECONDS = 15
MEGABIT = 125_000  # bytes per second


class Links(unittest.TestCase):
    def start(self, size=3, secure=False):
        self.network = net.make("proxy")
        self.cluster = Cluster(size, network=self.network)
        self.cluster.serve_etcd()
        _hook.prepare(self.cluster)
        if secure:
            self.cluster.secure()
        self.enterContext(self.cluster).wait_ready()
        self.cluster.enable_history("")
        self.leader = self.cluster.leader()
        self.followers = [node for node in self.cluster if node is not self.leader]
        self.term = self.leader.says("term")

    def put(self, size=1, deadline="1s"):
        command = [
            BIN / "quorate",
            "--endpoints",
            self.cluster.endpoints(),
            "--deadline",
            deadline,
            "put",
            "key",
            "--stdin",
        ]
        value = self.cluster.directory / "value"  # The simulation cannot feed stdin from a pipe.
        value.write_bytes(os.urandom(size))
        with value.open("rb") as stdin:
            done = subprocess.run(command, stdin=stdin, capture_output=True, env=os.environ | self.cluster.environment)
        return done.returncode == OK

    def elections(self):
        return max(node.says("term") for node in self.cluster.running()) - self.term

    def drop_large_packets(self, senders, receivers):
        if os.geteuid() != 0:
            self.skipTest("dropping packets needs root or a simulation")
        for sender, receiver in itertools.product(senders, receivers):
            if sender is not receiver:
                self.network.mtu(sender.id, receiver.id)

    def await_writes(self):
        wait_until(self.put, RESUME_SECONDS, self.cluster.logs)

    def assert_unready_but_alive(self, reason):
        wait_until(lambda: not any(node.ready() for node in self.cluster.running()), RESUME_SECONDS, self.cluster.logs)
        self.assertIn(reason, self.leader.http("/readyz")[1])
        self.assertEqual(self.leader.http("/healthz")[0], 200)
        with self.leader.poller(5, etcd=True) as etcd:
            self.assertEqual([etcd.http(path)[0] for path in ("/readyz", "/health", "/livez")], [503, 503, 200])
        self.assertEqual(self.cluster.quorate("get", "key", "--node", str(self.leader.id))[0], OK)

    def check_slow_entry(self):
        for a, b in itertools.permutations(self.cluster, 2):
            self.network.narrow(a.id, b.id, MEGABIT)
        with ThreadPoolExecutor(1) as pool:
            written = pool.submit(self.put, 1_000_000, "60s")
            while not written.done():
                self.assertEqual([node.http("/readyz")[1] for node in self.cluster], ["ready\n"] * 3)
                time.sleep(0.3)
        self.assertTrue(written.result())
        self.assertTrue(self.put())
        self.assertEqual(self.elections(), 0)
        for node in self.followers:
            self.assertAlmostEqual(
                total(node, "quorate_peer_entry_bytes_total", direction="received"), 1_000_000, delta=20_000
            )

    def test_an_entry_that_takes_eight_seconds_is_sent_once_and_is_no_stall(self):
        self.start()
        self.check_slow_entry()

    def test_the_same_holds_with_tls(self):
        self.start(secure=True)
        self.check_slow_entry()

    def test_the_backlog_of_a_former_leader_does_not_delay_the_election(self):
        self.start()
        for node in self.followers:
            self.network.narrow(self.leader.id, node.id, MEGABIT)
        for _ in range(6):
            self.assertFalse(self.put(1_000_000, "300ms"))
        for node in self.followers:
            self.network.cut(node.id, self.leader.id)
        self.cluster.wait_another_leader(self.leader, RESUME_SECONDS)

    def test_a_leader_whose_large_packets_are_dropped_gives_way(self):
        self.start()
        self.drop_large_packets([self.leader], self.followers)
        self.assertFalse(self.put(3000))
        self.await_writes()
        self.assertTrue(self.put(3000))
        self.assertEqual(self.elections(), 1)
        self.assertEqual(total(self.leader, "quorate_leader_transfers_total", because="replication"), 1)
        self.assertIn(b"REPLICATION STALLED", self.cluster.quorate("doctor")[1])

    def test_leadership_moves_to_the_larger_site(self):
        self.start(5)
        near, far = [self.leader, self.followers[0]], self.followers[1:]
        self.drop_large_packets(near, far)
        self.drop_large_packets(far, near)
        self.assertFalse(self.put(3000))
        self.await_writes()
        self.assertIn(self.cluster.leader(), far)
        self.assertEqual(self.elections(), 1)

    def test_a_fault_on_every_link_causes_no_chain_of_elections(self):
        self.start()
        self.drop_large_packets(self.cluster, self.cluster)
        for _ in range(40):
            self.assertFalse(self.put(3000))
        self.assertEqual(self.elections(), 2, "each member leads once")
        self.network.heal()
        self.await_writes()

    def test_the_only_electable_member_keeps_serving_reads(self):
        self.start()
        self.assertTrue(self.put())
        self.followers[0].kill()
        self.drop_large_packets([self.leader], self.followers)
        self.assertFalse(self.put(3000, "10s"))
        self.assert_unready_but_alive(f"link to node {self.followers[1].id}")
        self.network.heal()
        self.await_writes()
        wait_until(lambda: all(node.ready() for node in self.cluster.running()), RESUME_SECONDS, self.cluster.logs)
        self.assertEqual(self.elections(), 0)

    def test_stalled_disks_of_all_followers_cause_no_election(self):
        self.start()
        self.assertTrue(self.put())
        for node in self.followers:
            node.hook.slow_syncs(20)
        self.assertFalse(self.put(deadline="10s"))
        self.assert_unready_but_alive("not written to disk")
        for node in self.followers:
            node.hook.slow_syncs(0)
        self.cluster.wait_ready()
        self.assertEqual(self.elections(), 0)

    def test_members_replace_connections_that_only_a_proxy_acknowledges(self):
        self.start()
        for a, b in itertools.permutations(self.cluster, 2):
            self.network.silence(a.id, b.id, acknowledged=True)
        self.assertFalse(self.put())
        self.await_writes()
        self.cluster.wait_ready()


if __name__ == "__main__":
    unittest.main()
