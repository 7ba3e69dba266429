"""Helpers for the tests of the simulation."""

import json
import subprocess
import sys
import tempfile
import textwrap
import threading
import unittest
from pathlib import Path

from harness import HarnessError, UNAVAILABLE, command_line
from harness.simulation import conditions, launcher, trial
from processes import ROOT

RUN = [sys.executable, str(ROOT / "jepsen/run")]


def attempt(words):
    return trial.attempt(command_line.test_plan(command_line.parse(words.split()))[0], threading.Event())


class SimulationTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        try:
            launcher.probe()
        except HarnessError as error:
            if error.code != UNAVAILABLE:
                raise
            raise unittest.SkipTest(str(error))

    def new_directory(self):
        directory = tempfile.TemporaryDirectory(prefix="quorate-whole-")
        self.addCleanup(directory.cleanup)
        return Path(directory.name)

    def harness(self, words, code, program=RUN, **options):
        """Returns the directory of the results, and the lines of JSON."""
        out = self.new_directory()
        done = subprocess.run(
            [*program, *words.split(), "--json", "--out", out], capture_output=True, text=True, **options
        )
        self.assertEqual(done.returncode, code, done.stderr)
        self.said = done.stderr
        return out, [json.loads(line) for line in done.stdout.splitlines()]

    def script(self, source, chosen=conditions.of_seed(1)):
        """Runs Python in a simulation, and returns its output."""
        out = self.new_directory()
        ended = launcher.run(["-c", textwrap.dedent(source)], chosen, out)
        output = (out / launcher.LOG).read_text()
        self.assertEqual(ended.code, 0, output)
        return output.strip()
