#!/usr/bin/env python3
"""A simulation without namespaces has virtual time, and leaves no process behind."""

import os
import select
import tempfile
import unittest
from pathlib import Path

from harness.simulation import launcher
from harness.simulation.conditions import of_seed
from pidfd import pidfd_open
from processes import ROOT

# Prints the ID of an orphan in a session of its own.
ORPHAN = """
import os, time
if os.fork() == 0:
    os.setsid()
    if os.fork() == 0:
        print(os.getpid(), flush=True)
        time.sleep(1e9)
    os._exit(0)
time.sleep(1)
"""


class Unprivileged(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        self.out = Path(scratch.name)
        self.log = self.out / launcher.LOG
        self.log.touch()

    def simulate(self, script, on_poll=lambda: None):
        (self.out / "root").mkdir()
        return launcher.run(["-c", script], of_seed(1), self.out, on_poll, source=ROOT, root=self.out / "root")

    def test_time_is_virtual_for_a_child_without_variables(self):
        ended = self.simulate(
            "import os, sys; os.waitpid(os.posix_spawn('/bin/sleep', ['sleep', '86400'], {}), 0); sys.exit(7)"
        )
        self.assertEqual((ended.code, round(ended.seconds)), (7, 86400))

    def test_an_orphan_ends_with_the_simulation(self):
        self.simulate(ORPHAN)
        self.assertRaises(ProcessLookupError, os.kill, int(self.log.read_text()), 0)

    def test_an_orphan_ends_if_the_launcher_is_killed(self):
        orphans = []

        def interrupt():
            if self.log.read_text().endswith("\n"):
                orphans.append(pidfd_open(int(self.log.read_text())))
                self.addCleanup(os.close, orphans[0])
                raise InterruptedError

        self.assertRaises(InterruptedError, self.simulate, ORPHAN + "while True: pass", interrupt)
        self.assertEqual(select.select(orphans, [], [], 60)[0], orphans)


if __name__ == "__main__":
    unittest.main()
