"""The partition test of Client::Transact is valid under faults, and catches a server that misses phantoms."""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from harness import INVALID, VALID, controls
from processes import ROOT


class TransactWorkload(unittest.TestCase):
    def run_test(self, *arguments):
        out = Path(self.enterContext(tempfile.TemporaryDirectory()))
        command = [
            sys.executable,
            ROOT / "jepsen" / "run",
            "test",
            "-w",
            "transact",
            "--timeout",
            "5s",
            "--out",
            out,
            *arguments,
        ]
        done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=200, check=False)
        return done.returncode, done.stdout + done.stderr, out

    def test_it_is_strictly_serializable_under_faults(self):
        code, said, out = self.run_test("-n", "isolate-leader,kill-leader", "--time", 4, "--rate", 100, "--seed", 1)
        self.assertEqual(code, VALID, said)
        self.assertIn("Strictly serializable: ", said)
        rows = {row["name"]: row for row in json.loads((out / "results.json").read_text())["checkers"]}
        self.assertEqual(rows["verify"]["checked"], 3)

    def test_a_missed_insert_is_reported_as_a_phantom(self):
        control = "unchanged-misses-inserts"
        for seed in range(1, 11):
            code, said, out = self.run_test(
                "--control", control, "--nodes", 1, "--time", 1, "--rate", 2000, "--seed", seed
            )
            if code != VALID:
                break
        self.assertEqual(code, INVALID, said)
        self.assertTrue(*controls.check_headline(control, out))


if __name__ == "__main__":
    unittest.main()
