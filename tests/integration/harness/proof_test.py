"""The proof of service, against a real cluster that is made to lack one thing at a time."""

import unittest
from unittest import mock

from cluster import wait_until
from harness import test
from harness.health.checker import DECLINED, SECOND, Sample, WRITE
from harness.plan import Plan
from harness.proof import demands, rejections, run, watches
from report import causes
from support import Cluster

PORTS, MEMBERS = 3, 3


class Demands(unittest.TestCase):
    """Each test has its own keys, because a watch is satisfied by a key that exists."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(MEMBERS)
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.serve_etcd()
        cls.cluster.__enter__()
        cls.cluster.wait_ready()
        cls.cluster.enable_history(Plan("etcd-register").history_prefix)

    def prove(self, fault=lambda: None, simulate=True, healed=True, rejected=()):
        plan = Plan("etcd-register", ["kill-one"], simulate=simulate)
        with mock.patch.object(run, "FOLDER", f"{self._testMethodName}/"), run.Proof(plan, self.cluster) as proof:
            wait_until(lambda: all(watch._position for watch in proof._watches), 60, "a watch was not opened")
            fault()
            return proof.conclude(7, healed, rejected)

    def refute(self, demand, **options):
        """Only the demand that cannot be met gets a single attempt, so that a slow machine fails no other."""
        original = getattr(demands, demand)

        def hasty(attempts, *arguments, **named):
            original(run.Attempts(0, attempts._cancelled), *arguments, **named)

        with mock.patch.object(demands, demand, hasty):
            return self.prove(**options)

    def assert_violated(self, row, cause, count, pattern):
        self.assertEqual(causes.found({"checkers": [row]}), {cause: {"service": count}}, row)
        self.assertRegex(row["detail"], pattern)

    def restart_all(self):
        for node in self.cluster:
            node.kill()
        for node in self.cluster:
            node.start()

    def test_a_cluster_that_recovers_is_valid(self):
        row = self.prove(self.restart_all)
        self.assertIs(row["valid"], True, row)
        self.assertGreater(row["checked"], PORTS * MEMBERS * 7)  # a write and six read levels

    def test_a_frozen_cluster_is_no_excuse(self):
        self.cluster.administer("freeze", "on")
        self.addCleanup(self.cluster.administer, "freeze", "off")
        row = self.refute("write_and_read")
        self.assert_violated(row, "no-write", PORTS * MEMBERS, "a write through the client port of node 1 .*FROZEN")
        self.assertEqual(self.refute("write_and_read", simulate=False)["valid"], "unknown")
        self.assertEqual(self.refute("write_and_read", healed=False)["valid"], "unknown")

    def test_a_member_that_has_exited_is_named(self):
        self.addCleanup(self.cluster.wait_ready)
        self.addCleanup(self.cluster[3].start)
        self.assert_violated(self.prove(self.cluster[3].kill), "no-write", PORTS, "node 3 failed, because .* exited")

    def test_a_read_must_see_the_write(self):
        port = mock.Mock(get=lambda key, level: None if level == "eventual" else demands.VALUE)
        with self.assertRaisesRegex(run.Unmet, "level eventual .* lacks the write") as raised:
            demands.write_and_read(run.Attempts(0, mock.Mock()), port, "", has_history=False)
        self.assertEqual(raised.exception.cause, "no-read")

    def test_a_scan_must_see_the_write(self):
        with self.assertRaisesRegex(run.Unmet, "a scan .* lacks the write"):
            demands.scan(run.Attempts(0, mock.Mock()), mock.Mock(scan=lambda prefix: []), "key")

    def test_each_watch_must_deliver(self):
        with mock.patch.object(demands, "change_watched_key", lambda *_, **__: None), mock.patch.object(
            demands, "scan"
        ):
            row = self.refute("deliver")
        self.assert_violated(row, "no-delivery", 1 + 2 * MEMBERS, r"watch of the C\+\+ library")

    def test_a_key_must_expire(self):
        with mock.patch.object(demands, "KEY_TTL_US", 3600 * SECOND):
            row = self.refute("expire_key")
        self.assert_violated(row, "no-expiry", 1, "the key still exists")
        [attempts] = row["listed"][0]["attempts"]
        self.assertEqual((attempts["count"], attempts["until"]), (1, attempts["at"]))
        self.assertIn("the key still exists", attempts["error"])

    def test_a_lock_must_be_handed_over(self):
        with mock.patch.object(demands, "SESSION_TTL_US", 3600 * SECOND):
            self.assert_violated(self.refute("hand_over_lock"), "no-handover", 1, "quorate lock exited with 4")

    def test_an_etcd_lock_must_be_handed_over(self):
        with mock.patch.object(demands, "ETCD_TTL", 3600):
            self.assert_violated(self.refute("hand_over_etcd_lock"), "no-handover", MEMBERS, "etcd port of node 1")

    def test_an_unexplained_rejection_counts_after_a_recovery(self):
        self.assert_violated(self.prove(rejected=[(3, "it was frozen")]), "no-write", 1, "it was frozen")


class Interruption(unittest.TestCase):
    def test_an_interrupted_proof_is_unknown(self):
        plan, proof = Plan("register"), mock.Mock(**{"conclude.side_effect": KeyboardInterrupt})
        rows = test._prove(plan, proof, mock.Mock(), mock.MagicMock(faults=[]), None, mock.Mock())
        self.assertEqual([(row["name"], row["valid"]) for row in rows], [("service", "unknown")])
        self.assertTrue(plan.interrupted)


class Streams(unittest.TestCase):
    def test_only_an_injected_fault_replaces_a_silent_connection(self):
        for restarted, all_are_suspect in ((False, False), (True, False), (False, True)):
            node = mock.Mock()
            stream = watches.EventStream(node, "key")
            stream._process, stream.start = object() if restarted else node.process, mock.Mock()
            stream.replace_lost_connection(all_are_suspect)
            self.assertEqual(stream.start.called, restarted or all_are_suspect)


class Rejections(unittest.TestCase):
    def found(self, code, at, fault="disk-full"):
        sample = Sample(2, "HTTP", WRITE, at * SECOND, at * SECOND + 1, DECLINED, code)
        faults = [{"fault": fault, "at": 2 * SECOND, "until": 4 * SECOND}]
        return [sentence for _, sentence in rejections.unexplained([sample], faults, recovery=15)]

    def test_a_fault_explains_its_own_code_until_its_recovery_ends(self):
        self.assertEqual(self.found("DISK_FULL", 3) + self.found("DISK_FULL", 18), [])

    def test_nothing_else_explains_a_rejection(self):
        for case in (("DISK_FULL", 1), ("DISK_FULL", 20), ("FROZEN", 3), ("DISK_FULL", 3, "kill-one")):
            self.assertRegex("".join(self.found(*case)), f"HTTP port of node 2 .* {case[0]}", case)


if __name__ == "__main__":
    unittest.main()
