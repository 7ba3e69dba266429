"""The checks of the etcd port's partition tests and judges must fail on wrong observations. One short test runs for real."""

import subprocess
import sys
import tempfile
import unittest
from dataclasses import replace

from harness.etcd import lease_checker
from processes import ROOT

sys.path.append(str(ROOT / "tests/etcd/judges"))
import etcdctl_move  # noqa: E402
import kubeadm  # noqa: E402
import kubernetes_faults  # noqa: E402
import kubernetes_move  # noqa: E402
import patroni_faults  # noqa: E402


class LeaseChecker(unittest.TestCase):
    LEASE = lease_checker.Lease(
        1, 100, [0, 50], attached=5, ended=[160], reads=[(1, 4, 0), (149, 8, 3), (150, 9, 0)], deletes=[(151, 9, 3)]
    )

    def verdict(self, **changes):
        return lease_checker.check([replace(self.LEASE, **changes)])["valid"]

    def test_expiry_on_time_and_an_earlier_revoke_are_valid(self):
        self.assertIs(self.verdict(), True)
        self.assertIs(self.verdict(renewed=[0, 90], revoke_invoked=140, revoked=9), True)

    def test_each_violation_is_found(self):
        for changes in (
            {"ended": [149]},
            {"reads": [(149, 9, 0)]},
            {"deletes": [(149, 9, 3)]},
            {"renewed": [0, 200]},
            {"ended": [100], "revoke_invoked": 101},
            {"reads": [(20, 6, 2)]},
            {"reads": [(200, 9, 3)]},
            {"revoke_invoked": 60, "revoked": 8},
            {"deletes": [(151, 9, 2)]},
            {"revoke_invoked": 10, "ended": [20]},
        ):
            self.assertIs(self.verdict(**changes), False, changes)

    def test_no_observation_is_inconclusive(self):
        self.assertEqual(self.verdict(ended=[], reads=[], deletes=[]), "unknown")


class Judges(unittest.TestCase):
    def test_missed_repeated_and_reordered_events(self):
        added, deleted = (3, "ADDED", "a"), (7, "DELETED", "a")
        for events, problems in (
            ([added, deleted], 0),
            ([added], 1),
            ([deleted], 1),
            ([added, added, deleted], 1),
            ([deleted, added], 1),
        ):
            self.assertEqual(
                len(kubernetes_faults.watch_problems([added, (0, "DELETED", "a")], events)), problems, events
            )

    def test_lost_outdated_and_undeleted_objects(self):
        def item(name, version):
            return {"metadata": {"name": name, "resourceVersion": version}, "data": {}}

        for listed, problems in (([item("a", 2)], 0), ([], 1), ([item("a", 1)], 1), ([item("a", 2), item("b", 1)], 1)):
            self.assertEqual(len(kubernetes_faults.list_problems({"a": item("a", 2)}, {"b"}, listed)), problems, listed)

    def test_no_primary_or_two(self):
        self.assertEqual(
            len(patroni_faults.role_problems([(True, False), (True, True), (False, False), (False, True)])), 3
        )


class MoveJudges(unittest.TestCase):
    def test_a_watch_may_end_early_only_with_a_compaction_error(self):
        for lines, problems in (
            ("value0 value1", 0),
            ("value0 ERROR", 0),
            ("value0", 1),
            ("value0 EOF", 1),
            ("value1 ERROR", 1),
            ("value0 value0 value1", 1),
            ("value1 value0", 1),
        ):
            output = lines.replace(" ", "\n").replace("ERROR", etcdctl_move.COMPACTED)
            self.assertEqual(len(etcdctl_move.watch_problems(["value0", "value1"], output)), problems, lines)

    def test_a_new_cluster_id_a_lower_revision_and_a_repeated_term(self):
        before = {"cluster_id": 7, "revision": 9, "raft_term": 2}
        for change in ({}, {"cluster_id": 8}, {"revision": 8}, {"raft_term": 2}):
            self.assertEqual(
                len(etcdctl_move.header_problems(before, before | {"raft_term": 3} | change)), len(change), change
            )

    def test_an_error_excuses_only_the_changes_before_the_next_list(self):
        changes = [(3, "ADDED", "a"), (0, "DELETED", "b"), (7, "ADDED", "c"), (9, "ADDED", "d"), (0, "DELETED", "e")]
        for gaps, names in (
            ([], "abcde"),
            ([(3, 7)], "ade"),
            ([(1, 3)], "bcde"),
            ([(6, 9)], "abe"),
            ([(9, 10)], "abcd"),
            ([(9, 2)], "abcde"),
        ):
            self.assertEqual("".join(name for _, _, name in kubernetes_move.outside_gaps(changes, gaps)), names, gaps)

    def test_lost_changed_and_undeleted_keys(self):
        for after, problems in (({"a": 2, "new": 3}, 0), ({}, 1), ({"a": 5}, 1), ({"a": 2, "deleted": 1}, 1)):
            self.assertEqual(len(kubernetes_move.loss_problems({"a": 2, "deleted": None}, after)), problems, after)

    def test_a_failed_or_skipped_preflight_check(self):
        checked = "[WARNING Swap]: on\nvalidating the external etcd version\n"
        for output, problems in ((checked, 0), (checked + "[WARNING ExternalEtcdVersion]: too old", 1), ("", 1)):
            self.assertEqual(len(kubeadm.preflight_problems(output)), problems, output)


class PartitionTest(unittest.TestCase):
    def test_watches_survive_a_killed_leader(self):
        with tempfile.TemporaryDirectory() as out:
            arguments = (
                "test -w etcd-watch -n kill-leader --time 3 --rate 60 --clients 4 --timeout 5s --seed 1 --out".split()
            )
            done = subprocess.run(
                [sys.executable, ROOT / "jepsen/run", *arguments, out], capture_output=True, text=True
            )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, "Ordered, exactly-once watches +holds")


if __name__ == "__main__":
    unittest.main()
