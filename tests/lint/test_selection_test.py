"""Checks which tests ./run test selects and what it builds for them, in a small project with the real presets and scripts."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# Each program NAME is an empty file, build/release/NAME.built.
PROJECT = f"""
cmake_minimum_required(VERSION 4.4)
project(sample NONE)
enable_testing()
set(Python3_EXECUTABLE "{sys.executable}")
include("{ROOT}/tests/registration.cmake")
foreach(name one two three four)
  add_custom_target(${{name}} ALL COMMAND touch ${{name}}.built)
endforeach()
quorate_test_needs(second PROGRAMS three)
quorate_test(first COMMAND true NEEDS one)
quorate_test(second COMMAND true NEEDS two)
quorate_test(third COMMAND true NEEDS four)
quorate_test(script COMMAND ${{Python3_EXECUTABLE}} -S ${{PROJECT_SOURCE_DIR}}/script.py)
quorate_quick_tests(first)
quorate_slow_tests(third)
"""
RUN = """
set -euo pipefail
source tools/scripts/progress.sh
source tools/scripts/test.sh
test_groups=()
prepare() { :; }
build() { ninja -C "build/$1" "${@:2}" >&2; }
run_tests "$@"
"""


class Selection(unittest.TestCase):
    def setUp(self) -> None:
        self.source = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.build = self.source / "build/release"
        shutil.copy(ROOT / "CMakePresets.json", self.source)
        (self.source / "tools").symlink_to(ROOT / "tools")
        (self.source / "script.py").write_text("import helper")
        (self.source / "helper.py").touch()
        self.assertEqual(self.configure(), "")

    def configure(self, commands: str = "") -> str:
        """Returns the errors."""
        (self.source / "CMakeLists.txt").write_text(PROJECT + commands)
        done = subprocess.run(["cmake", "--preset", "release"], cwd=self.source, capture_output=True, text=True)
        return done.stderr if done.returncode else ""

    def run_tests(self, arguments: str, code: int = 0) -> str:
        for file in self.build.glob("*.built"):
            file.unlink()
        done = subprocess.run(
            ["bash", "-c", RUN, "run", *arguments.split()],
            cwd=self.source,
            env=os.environ | {"PYTHONDONTWRITEBYTECODE": "1", "QUORATE_ALLOWED_SKIPS": ""},
            capture_output=True,
            text=True,
        )
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stderr if code else done.stdout

    def built(self) -> set[str]:
        return {file.stem for file in self.build.glob("*.built")}

    def test_a_selection_builds_and_runs_only_its_tests(self) -> None:
        for arguments, tests, programs in (
            ("", "first", "one"),
            ("--rest", "second script", "two three"),
            ("--all", "first second third script", "one two three four"),
            ("-L slow", "third", "four"),
            ("-R third", "third", "four"),
            ("-R script", "script", ""),
        ):
            with self.subTest(arguments):
                self.assertEqual(self.run_tests(f"{arguments} -N").split(), tests.split())
                self.assertEqual(self.built(), set())
                self.assertEqual(self.run_tests(arguments).splitlines()[-1], f"{len(tests.split())} passed, 0 failed")
                self.assertEqual(self.built(), set(programs.split()))

    def test_a_wrong_selection_is_an_error(self) -> None:
        self.assertIn("no test matches -R absent", self.run_tests("-R absent", 1))
        self.assertIn("ctest cannot list the tests", self.run_tests("--misspelt", 1))
        self.assertEqual(self.built(), set())

    def test_bytecode_is_cached_outside_the_sources(self) -> None:
        self.run_tests("-R script")
        (cached,) = self.source.rglob("helper.*.pyc")
        self.assertTrue(cached.is_relative_to(self.build / "bytecode"), cached)

    def test_needs_that_would_be_lost_are_rejected(self) -> None:
        self.assertIn(
            "must precede the registration of first", self.configure("quorate_test_needs(first PROGRAMS two)")
        )
        self.assertIn("absent", self.configure("quorate_test_needs(absent PROGRAMS two)"))


class Registration(unittest.TestCase):
    def test_no_folder_bypasses_quorate_test(self) -> None:
        for file in ROOT / "tests/CMakeLists.txt", *ROOT.glob("tests/*/CMakeLists.txt"):
            self.assertFalse("add_test(" in file.read_text(), f"{file} must use quorate_test()")


if __name__ == "__main__":
    unittest.main()
