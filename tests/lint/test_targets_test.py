"""Checks that ./run test builds only what the selected tests need."""

import subprocess
import sys
import unittest

from cmake_project import ROOT, ProjectTest


class Targets(ProjectTest):
    def setUp(self):
        self.create(
            "main.cc",
            """
            foreach(name one two undeclared script)
              add_executable(${name} main.cc)
              add_test(NAME ${name} COMMAND ${name})
            endforeach()
            quorate_test_needs(one two PROGRAMS one)
            quorate_test_needs(two PROGRAMS two)
            quorate_test_needs(script)
            quorate_quick_tests(one script)""",
        )

    def select(self, *arguments):
        return subprocess.run(
            [sys.executable, ROOT / "tools/scripts/test_targets.py", self.build, *arguments],
            capture_output=True,
            text=True,
        )

    def linked(self, *arguments):
        targets = self.select(*arguments).stdout.split()
        planned = subprocess.check_output(["ninja", "-n", "-C", self.build, *targets], text=True)
        return sorted(line.split()[-1] for line in planned.splitlines() if "Linking" in line)

    def test_a_selection_builds_its_programs(self):
        self.assertEqual(self.linked("-L", "quick"), ["one"])
        self.assertEqual(self.linked("-R", "two"), ["one", "two"])
        self.assertEqual(self.linked("-R", "script"), [])
        self.assertEqual(self.linked("-R", "undeclared"), ["one", "script", "two", "undeclared"])

    def test_an_empty_selection_is_an_error(self):
        done = self.select("-R", "three")
        self.assertEqual(done.returncode, 1)
        self.assertIn("no test matches -R three", done.stderr)


if __name__ == "__main__":
    unittest.main()
