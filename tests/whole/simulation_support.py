"""Helpers for the tests of the simulation."""

import argparse
import json
import subprocess
import sys
import tempfile
import textwrap
import threading
import unittest
from collections.abc import Callable
from pathlib import Path

from harness import HarnessError, UNAVAILABLE, command_line
from harness.simulation import conditions, launcher, trial
from processes import ROOT

RUN = [sys.executable, str(ROOT / "jepsen/run")]


def slow(test: Callable[..., None]) -> Callable[..., None]:
    """Moves a test method to the slow tier. Its file must call main(), and CMakeLists.txt must list it as partly slow."""
    setattr(test, "is_slow", True)
    return test


def main() -> None:
    """Like unittest.main(), but `--slow only` and `--slow omit` select one tier."""
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("--slow", choices=("only", "omit"))
    options, others = parser.parse_known_args()

    class TierLoader(unittest.TestLoader):
        def getTestCaseNames(self, case):
            names = super().getTestCaseNames(case)
            return [name for name in names if hasattr(getattr(case, name), "is_slow") == (options.slow == "only")]

    unittest.main(argv=[sys.argv[0], *others], testLoader=TierLoader() if options.slow else unittest.TestLoader())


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
