"""A wrong clock or a renewal in progress neither keeps a node down nor hides an overdue backup."""

import json
import subprocess
import unittest

from cluster import wait_until
from nemesis import clocks
from security_support import issue_expiring, needs_faketime, shifted_clock
from support import OK, Cluster

FAILED, TRY_AGAIN = 1, 75


class ExitCodes(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(2)
        self.addCleanup(self.cluster.stop)
        self.certs = self.cluster.secure()

    def expect_exit(self, code, *prefix, flags=()):
        command = [*prefix, *self.cluster[1].command("--bootstrap", *flags)]
        done = subprocess.run(command, capture_output=True, timeout=30, check=False)
        self.assertEqual(done.returncode, code, done.stderr)

    @needs_faketime
    def test_certificates_outside_their_dates_are_retried(self):
        self.expect_exit(TRY_AGAIN, *shifted_clock(-30))
        self.expect_exit(TRY_AGAIN, *shifted_clock(400))
        issue_expiring(self.certs, 100, "--hosts", "1=127.0.0.1")
        self.expect_exit(TRY_AGAIN, *shifted_clock(-30))  # Only the CA is not valid yet.

    def test_files_that_are_being_replaced_are_retried(self):
        for name in ("authority.crt", "member1.crt", "member1.key"):
            with self.subTest(name):
                file = self.certs / name
                complete = file.read_bytes()
                file.unlink()
                self.expect_exit(TRY_AGAIN)
                file.write_bytes(complete[: len(complete) // 2])
                self.expect_exit(TRY_AGAIN)
                file.write_bytes(complete)
        (self.certs / "member2.key").replace(self.certs / "member1.key")
        self.expect_exit(TRY_AGAIN)

    def test_the_certificate_of_another_member_is_permanent(self):
        for suffix in ("crt", "key"):
            (self.certs / f"member2.{suffix}").replace(self.certs / f"member1.{suffix}")
        self.expect_exit(FAILED)

    def test_a_log_file_is_retried_only_on_a_full_disk(self):
        self.expect_exit(FAILED, flags=("--log-file", self.certs))
        mount = 'mount -t tmpfs -o nr_inodes=1 none "$0" && exec "$@"'
        full = ["unshare", "--map-root-user", "--mount", "sh", "-c", mount, self.certs]
        if subprocess.run([*full, "true"], check=False).returncode != 0:
            self.skipTest("SKIPPED: this user cannot create a mount namespace")
        self.expect_exit(TRY_AGAIN, *full, flags=("--log-file", self.certs / "log"))


@needs_faketime
class Backups(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1)
        clocks.ClockJump.prepare(self.cluster)
        self.enterContext(self.cluster).wait_ready()

    def restart(self, offset):
        node = self.cluster[1]
        node.kill()
        clocks.offset(node).write_text(offset + "\n")
        node.start()
        self.cluster.wait_ready()

    def back_up(self):
        """A backup is recorded only if its node knows the age of its data, which takes a heartbeat after a start."""
        wait_until(lambda: self.cluster[1].says("age_us") is not None, 30, self.cluster.logs)
        code, out, error = self.cluster.quorate("--json", "backup", "--dir", self.cluster.directory / "b", "--keep", 1)
        self.assertEqual(code, OK, error)
        self.assertTrue(json.loads(out)["recorded"], error)
        return json.loads(out)

    def expect_overdue(self, overdue):
        metric = f"\nquorate_backup_overdue {int(overdue)}\n"
        wait_until(lambda: metric in self.cluster[1].http("/metrics")[1], 30, self.cluster.logs)
        self.assertEqual(b"BACKUP OVERDUE" in self.cluster.quorate("doctor")[1], overdue)

    def test_a_backup_from_the_future_does_not_count(self):
        self.cluster.administer("expect-backups", "26h")
        self.restart("+30d")
        ahead = self.back_up()
        self.restart("+1h")
        self.expect_overdue(False)
        self.restart("+2d")
        self.expect_overdue(True)
        self.assertIn(b"in the future", self.cluster.quorate("status")[1])
        self.assertEqual(self.back_up()["removed"], [ahead["file"]])
        self.expect_overdue(False)
        self.restart("+4d")
        self.expect_overdue(True)

    def test_a_setting_from_the_future_does_not_postpone_the_warning(self):
        self.back_up()
        self.restart("+30d")
        self.cluster.administer("expect-backups", "26h")
        self.restart("+1h")
        self.expect_overdue(False)
        self.restart("+2d")
        self.expect_overdue(True)


if __name__ == "__main__":
    unittest.main(verbosity=2)
