"""One short run of the workload all-features. all_features_checkers_test.py sees each of its checkers fail."""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from processes import ROOT


class AllFeatures(unittest.TestCase):
    def test_it_is_valid_and_ends_with_a_verification(self):
        out = Path(self.enterContext(tempfile.TemporaryDirectory())) / "result"
        done = subprocess.run([sys.executable, ROOT / "jepsen" / "run", "test", "-w", "all-features",
                               "-n", "kill-staggered,isolate-leader,apply-pauses", "--time", "12", "--seed", "1", "--out", out],
                              capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        rows = {row["name"]: row for row in json.loads((out / "results.json").read_text())["checkers"]}
        for name in ("strong", "answers", "states", "sessions", "locks", "intruder", "users", "restart", "verify", "lock-recipe",
                     "election-recipe", "past", "leases", "health"):
            self.assertGreater(rows[name]["checked"], 0, name)
        self.assertIn("all-features", (out / "report.html").read_text())


if __name__ == "__main__":
    unittest.main()
