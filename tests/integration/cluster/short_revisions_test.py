"""The first index and term after a restore or a forced recovery: both rise, and the index has few digits."""

import json
import subprocess
import unittest

from support import OK, Cluster

SHORT, LONG = "--short-revisions", "--short-revisions=false"
ETCD = "etcd"  # stands for --etcd-addr among a node's flags


class Revisions(unittest.TestCase):
    def start(self, *members, backup=None):
        """Each argument holds the flags of one member."""
        cluster = Cluster(len(members))
        self.addCleanup(cluster.stop)
        cluster.serve_etcd()
        for node, flags in zip(cluster, members):
            node.flags += [flag for flag in flags if flag != ETCD]
            node.etcd_port = node.etcd_port if ETCD in flags else None
            node.start(bootstrap=True, backup=backup)
        cluster.wait_ready()
        return cluster

    def back_up(self, cluster):
        cluster.administer("backup", cluster.directory / "backup")
        return cluster.directory / "backup"

    def write(self, cluster):
        code, out, err = cluster.quorate("--json", "put", "k", "v")
        self.assertEqual(code, OK, err)
        return json.loads(out)["index"]

    def recover_alone(self, cluster, *flags):
        for node in cluster:
            node.kill()
        survivor = cluster[1]
        survivor.flags = []
        dry_run = subprocess.run(survivor.command("--recover-alone", "?"), capture_output=True, text=True, timeout=30)
        survivor.flags = ["--recover-alone", dry_run.stderr.split()[-1], *flags]
        cluster.nodes = {1: survivor}
        survivor.start(excused=True)
        cluster.wait_ready()

    def test_a_member_that_does_not_lead_decides_the_rule(self):
        backup = self.back_up(self.start([]))
        for others, last, digits in (
            ([], [], 14),
            ([], [LONG], 15),
            ([SHORT], [LONG], 15),
        ):
            last_has_led = True
            while last_has_led:
                restored = self.start(others, others, last, backup=backup)
                self.assertEqual(len(str(self.write(restored))), digits, (others, last))
                last_has_led = "the new incarnation has" in restored[3].log_text()
                restored.stop()

    def test_long_revisions_stay_long(self):
        restored = self.start([LONG], backup=self.back_up(self.start([])))
        first = self.write(restored)
        again = self.start([], backup=self.back_up(restored))
        self.assertGreater(self.write(again), first)
        self.assertIn("revisions cannot be short", again[1].log_text())

    def test_each_restore_and_recovery_starts_higher_whichever_backup_it_uses(self):
        oldest = self.back_up(self.start([]))
        for flags, digits in (([], 14), ([LONG], 15)):
            first = self.start(flags, backup=oldest)
            indexes = [self.write(first)]
            newer = self.back_up(first)
            for backup, port in ((newer, []), (newer, [ETCD]), (oldest, [])):
                indexes.append(self.write(self.start(flags + port, backup=backup)))
            for _ in range(2):
                self.recover_alone(first, *flags)
                indexes.append(self.write(first))
            indexes.append(self.write(self.start([*flags, ETCD], backup=oldest)))
            self.assertEqual(indexes, sorted(set(indexes)))
            self.assertEqual({len(str(index)) for index in indexes}, {digits})

    def test_each_restore_and_recovery_has_a_higher_term_but_a_restart_only_holds_an_election(self):
        original = self.start([])
        backup = self.back_up(original)
        terms = [self.term_after_restart(original)]
        self.assertLess(terms[0], 100)
        for members in (3, 1):
            restored = self.start(*[[]] * members, backup=backup)
            terms.append(restored.leader().says("term"))
        terms.append(self.term_after_restart(restored))
        self.assertLess(terms[-1], terms[-2] + 100)
        self.recover_alone(original)
        terms.append(original.leader().says("term"))
        self.assertEqual(terms, sorted(set(terms)))

    def term_after_restart(self, cluster):
        cluster[1].kill()
        cluster[1].start()
        cluster.wait_ready()
        return cluster.leader().says("term")


if __name__ == "__main__":
    unittest.main()
