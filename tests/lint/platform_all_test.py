#!/usr/bin/env python3
"""`./run platform all`, with two small scripts in place of the checks."""

import runpy
import tempfile
import unittest
from pathlib import Path

run_all = runpy.run_path(str(Path(__file__).resolve().parents[1] / "platforms/all.py"))["run_all"]


class PlatformAll(unittest.TestCase):
    def test_it_continues_after_a_failure_and_repeats_only_that_check(self):
        with tempfile.TemporaryDirectory() as name:
            first, second, results = (Path(name, part) for part in ("first.py", "second.py", "results"))
            first.write_text("raise SystemExit('broken')")
            second.write_text("")
            self.assertEqual(run_all([first, second], results), ["first"])
            self.assertEqual((results / "first.log").read_text(), "broken\n")
            first.write_text("")
            second.write_text("raise SystemExit('repeated')")
            self.assertEqual(run_all([first, second], results), [])


if __name__ == "__main__":
    unittest.main()
