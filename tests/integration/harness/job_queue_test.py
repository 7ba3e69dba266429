"""A short run of the workload job-queue, without time limits. Each role continues until it has succeeded once."""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from processes import ROOT


class ShortRun(unittest.TestCase):
    def test_every_check_has_something_to_examine_and_passes(self):
        with tempfile.TemporaryDirectory() as out:
            done = subprocess.run(
                [
                    sys.executable,
                    ROOT / "jepsen" / "run",
                    "test",
                    "-w",
                    "job-queue",
                    "--nodes",
                    "1",
                    "--network",
                    "proxy",
                    "--untimed",
                    "--time",
                    "4",
                    "--seed",
                    "1",
                    "--out",
                    out,
                ],
                capture_output=True,
                text=True,
                timeout=550,
                check=False,
            )
            output, results = done.stdout + done.stderr, Path(out, "results.json")
            self.assertTrue(results.exists(), output)
            rows = {row["name"]: row for row in json.loads(results.read_text())["checkers"]}
        # The other rows belong to the register workload, which may complete nothing in so short a time.
        for name in ("jobs", "renewals", "audits", "mirror", "denials", "nodes"):
            self.assertIs(rows.get(name, {}).get("valid"), True, output)
        self.assertNotIn("releases", rows)


if __name__ == "__main__":
    unittest.main()
