"""Rounds of kill -9 under load (jepsen/harness/kill_rounds.py), and the controls that the checkers must report."""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from processes import ROOT


def kill_rounds(*arguments):
    """Returns the exit code and the JSON summary, with the terminal's text added as "said"."""
    with tempfile.TemporaryDirectory() as directory:
        command = [sys.executable, ROOT / "jepsen" / "run", "kill_rounds", "--small-logs", "--seconds", "0.7", "--json",
                   "--out", Path(directory) / "result", *arguments]
        done = subprocess.run(command, capture_output=True, text=True, timeout=200, check=False)
    print(done.stderr)
    return done.returncode, {**json.loads(done.stdout), "said": done.stderr}


class KillRounds(unittest.TestCase):
    def test_no_acknowledged_write_lost_and_no_wrong_read(self):
        code, result = kill_rounds("--rounds", "5", "--kinds", "install,leader,all,pause,any", "--limit", "3")
        self.assertEqual((code, result["violations"]), (0, []))
        self.assertGreater(result["acknowledged"], 200)
        self.assertGreater(result["strong_reads"], 100)
        self.assertGreaterEqual(len(result["failover_seconds"]), 1)

    def test_a_lost_write_is_reported(self):
        code, result = kill_rounds("--rounds", "0", "--control", "lose-write")
        self.assertEqual(code, 0)
        self.assertEqual(len([text for text in result["violations"] if "returned nothing" in text]), 3, "through each node")
        self.assertIn("\nAcknowledged writes were lost (", result["said"])

    def test_a_stale_read_is_reported(self):
        code, result = kill_rounds("--rounds", "0", "--control", "stale-read")
        self.assertEqual((code, result["violations"][0].split(":")[0]), (0, "strong"))
        self.assertIn("\nStale reads violated linearizability (", result["said"])

    def test_a_slow_failover_is_reported(self):
        # Many clients, or it may happen that none of them tries to read shortly before the limit.
        code, result = kill_rounds("--rounds", "1", "--kinds", "leader", "--control", "slow-failover", "--writers", "24")
        self.assertEqual((code, [text.split(":")[0] for text in result["violations"]]), (0, ["availability"]))
        self.assertIn("\nThe cluster was unavailable despite a healthy majority (", result["said"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
