"""`quorate test` on the etcd port: every form of call gets faults, and a fault affects only its own message."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from processes import BIN

PROGRAMS = Path(__file__).with_name("etcd_relay_programs.py")


class EtcdRelay(unittest.TestCase):
    def effects(self, program, faults, *flags):
        """Returns what the program saw in any run. Its own assertions must hold in all of them."""
        with tempfile.NamedTemporaryFile("r") as file:
            command = [
                BIN / "quorate",
                "test",
                "--ci=false",
                "--faults",
                faults,
                *flags,
                "--",
                sys.executable,
                PROGRAMS,
                program,
                file.name,
            ]
            done = subprocess.run(command, capture_output=True, text=True, timeout=400)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            return set(file.read().splitlines())

    def test_no_form_of_call_escapes_an_outage(self):
        self.assertEqual(self.effects("every_form", "outage", "--seeds", "1"), {"escaped: []"})

    def test_only_weak_reads_are_stale_and_their_headers_agree(self):
        self.assertEqual(
            self.effects("stale_reads", "stale", "--seeds", "4"), {"json", "compare", "stream", "eventual"}
        )

    def test_a_slow_call_is_overtaken_on_its_connection(self):
        self.assertEqual(self.effects("two_calls", "slow", "--seeds", "2"), {"overtaken"})

    def test_a_lost_write_leaves_other_streams_open(self):
        for fault in ("lost-reply", "late"):
            self.assertEqual(self.effects("write_beside_a_watch", fault, "--seeds", "1"), {"lost"})

    def test_a_delayed_watch_is_overtaken_by_another_but_not_by_a_progress_report(self):
        self.assertEqual(self.effects("two_watches", "delayed-watch", "--seeds", "2"), {"x1 first", "y1 first"})

    def test_a_pause_ends_one_lease_of_a_stream(self):
        self.assertLessEqual(
            {"holder and waiter", "holder", "waiter"}, self.effects("two_leases", "pause", "--budget", "40s")
        )


if __name__ == "__main__":
    unittest.main()
