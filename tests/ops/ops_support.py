"""The location of the Prometheus rules, and a base class for tests that run promtool."""

import subprocess
import unittest
from pathlib import Path

ROOT = Path(__file__).parents[2]
RULES = ROOT / "ops/prometheus/quorate.rules.yml"


class PromtoolTest(unittest.TestCase):
    def promtool(self, *arguments: str | Path) -> None:
        found = subprocess.run(
            [ROOT / "tools/scripts/debian_prometheus.sh", "promtool"], capture_output=True, text=True, check=False
        )
        if found.returncode != 0:
            self.skipTest(f"SKIPPED: {found.stderr.strip()}")
        ran = subprocess.run([found.stdout.strip(), *arguments], capture_output=True, text=True, check=False)
        self.assertEqual(ran.returncode, 0, ran.stdout + ran.stderr)
