"""One short run of the workload all-features. all_features_checkers_test.py sees each of its checkers fail."""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from processes import ROOT

# The cluster hardly serves during these faults. The time before them lets writes succeed, without which the verdict is unknown.
FAULTS = (
    "apply-pauses@0-20,kill-staggered@6-7.5,isolate-leader@7-9,kill-staggered@8.5-10,isolate-leader@10.5-14,"
    "kill-staggered@11-12.5,kill-staggered@14-15"
)


class AllFeatures(unittest.TestCase):
    def test_it_is_valid_and_ends_with_a_verification(self):
        out = Path(self.enterContext(tempfile.TemporaryDirectory())) / "result"
        done = subprocess.run(
            [
                sys.executable,
                ROOT / "jepsen" / "run",
                "test",
                "-w",
                "all-features",
                "--faults",
                FAULTS,
                "--time",
                "20",
                "--seed",
                "1",
                "--out",
                out,
            ],
            capture_output=True,
            text=True,
            timeout=300,
            check=False,
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        rows = {row["name"]: row for row in json.loads((out / "results.json").read_text())["checkers"]}
        for name in (
            "strong",
            "answers",
            "states",
            "sessions",
            "locks",
            "intruder",
            "users",
            "restart",
            "verify",
            "lock-recipe",
            "election-recipe",
            "past",
            "leases",
            "health",
        ):
            self.assertGreater(rows[name]["checked"], 0, name)
        self.assertIn("all-features", (out / "report.html").read_text())


if __name__ == "__main__":
    unittest.main()
