#!/usr/bin/env python3
"""search --for on a machine that cannot simulate, which is a pretended arm64."""

import contextlib
import io
import json
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import nemesis
from harness import INVALID, UNAVAILABLE, UNKNOWN, VALID, command_line, plan as plans, test
from harness.timed_search import rotation
from harness.timed_search.real_time import RealTime

SHORT = "--time 3 --rate 100 --nodes 3"


class RealTimeSearch(unittest.TestCase):
    def search(self, words, expected, tests=2):
        """Returns the summary, if there is one. The search ends after so many tests, unless its time ends first."""
        directory = tempfile.TemporaryDirectory(prefix="quorate-search-")
        self.addCleanup(directory.cleanup)
        self.out, said = Path(directory.name), io.StringIO()
        with mock.patch("platform.machine", return_value="aarch64"), mock.patch.object(
            rotation, "new_seeds", return_value=range(1, 1 + tests)
        ), contextlib.redirect_stdout(said), contextlib.redirect_stderr(said):
            code = command_line.main(["search", *words.split(), "--out", self.out])
        self.said = said.getvalue()
        self.assertEqual(code, expected, self.said)
        return json.loads(path.read_text()) if (path := self.out / "summary.json").exists() else None

    def test_it_runs_one_test_at_a_time_and_says_what_it_leaves_out(self):
        summary = self.search(f"--for 1h --jobs 4 -w register -n isolate-leader {SHORT} --time 6", VALID)
        self.assertEqual((summary["simulated"], summary["tests"]), (False, 2))
        self.assertGreater(summary["faults"]["isolate-leader"], 0)
        self.assertTrue(summary["service"])
        self.assertNotIn("--simulate", summary["example"]["args"])
        self.assertTrue((self.out / "example/report.html").exists())
        self.assertIn("with 1 job", self.said)
        for shown in self.said, (self.out / "summary.html").read_text():
            self.assertIn("on real time and one at a time, because a simulation needs Linux on x86-64", shown)
            self.assertRegex(shown, r"Left out \(it needs --simulate\): everyday, .*figure-eight")

    def test_a_violation_is_found_and_saved(self):
        summary = self.search(f"--for 1h --fail-fast -w watch --control watch-twice -n none {SHORT}", INVALID, 9)
        self.assertTrue(Path(summary["failures"][0]["directory"], "report.html").exists())
        self.assertIn(summary["failures"][0]["command"], self.said)

    def test_the_time_ends_a_running_test(self):
        summary = self.search("--for 2s -w register -n none --time 10h", UNKNOWN)
        self.assertEqual((summary["tests"], len(summary["unfinished"])), (0, 1))

    def test_a_named_fault_that_needs_a_simulation_is_an_error(self):
        self.search(f"--for 1h -w register -n figure-eight {SHORT} --time 16", UNAVAILABLE)
        self.assertIn("figure-eight: it needs --simulate", self.said)

    def test_every_planned_test_can_run_here(self):
        machine = RealTime.survey("it is a test", None)
        tests = command_line.real_time_rotation_of(command_line.parse(["search", "--for", "1"]), machine)
        planned = [tests.plan_of(seed) for seed in range(1, 300)]
        self.assertEqual(
            set(nemesis.REGISTRY) - {name for plan in planned for name in plan.nemeses},
            {*machine.unavailable, "boot-slow", "holders", "upgrade", "upgrade-trial"},
        )
        for plan in planned[:100]:
            test.check(plan, plan.nemeses)
            cluster = test._cluster(plan)
            try:
                if plan.secure:
                    cluster.secure()
                plans.leave_out(plan, cluster, plan.nemeses)
            finally:
                cluster.stop()


if __name__ == "__main__":
    unittest.main()
