"""Checks the units in which cmake/Targets.cmake compiles a target, and the order in which it links libraries."""

import json
import re
import subprocess
import unittest
from pathlib import Path

from cmake_project import ProjectTest


class Units(ProjectTest):
    def setUp(self):
        self.create(
            "a/one.cc a/two.cc a/one.h ab/three.cc c/four.cc c/five.cc tests/x.cc tests/y.cc",
            """
            quorate_library(library a/one.cc a/two.cc a/one.h ab/three.cc c/four.cc c/five.cc)
            quorate_separate_unit(library second c/)
            if(BUILD_TESTING)
              add_subdirectory(tests)
            endif()
            quorate_split_chosen_files()""",
        )
        (self.source / "tests/CMakeLists.txt").write_text(
            "add_executable(program x.cc y.cc)\nquorate_compile_as_one(program)\n"
        )

    def units(self, target):
        """The names of the sources in each of the target's units."""
        commands = json.loads((self.build / "compile_commands.json").read_text())
        files = [Path(one["file"]) for one in commands if f"/{target}.dir/" in one["command"]]
        return sorted(" ".join(re.findall(r"(\w+)\.cc", file.name + file.read_text())) for file in files)

    def test_a_library_has_only_its_declared_units(self):
        self.assertEqual(self.units("library"), ["four five", "one two three"])

    def test_a_chosen_file_is_compiled_alone_until_that_is_undone(self):
        self.configure("-DQUORATE_SPLIT=a/two.cc")
        self.assertEqual(self.units("library"), ["four five", "one three", "two"])
        self.configure("-DQUORATE_SPLIT=")
        self.assertEqual(self.units("library"), ["four five", "one two three"])

    def test_a_folder_is_split_however_its_path_is_written(self):
        for path in "a", "a/", "./a", self.source / "a":
            with self.subTest(path):
                self.configure(f"-DQUORATE_SPLIT={path}").check_returncode()
                self.assertEqual(self.units("library"), ["four five", "one", "three", "two"])

    def test_a_test_file_may_be_named_before_the_tests_are_built(self):
        self.configure("-DQUORATE_SPLIT=a/one.cc,tests/x.cc").check_returncode()
        self.configure("-DBUILD_TESTING=ON").check_returncode()
        self.assertEqual(self.units("program"), ["x", "y"])

    def test_a_path_without_sources_is_rejected_and_forgotten(self):
        for path in "a/too.cc", "a/one.h", "library", "tests/z.cc":
            with self.subTest(path):
                failed = self.configure(f"-DQUORATE_SPLIT=a/one.cc,{path}")
                self.assertIn(f"'{path}', which matches no source file", " ".join(failed.stderr.split()))
                self.assertEqual(self.configure().returncode, 0)


class Templates(ProjectTest):
    def test_a_test_program_runs_the_copy_of_an_optimized_library(self):
        self.create(
            "a/upper.cc a/lower.cc t/main.cc",
            """
            quorate_library(upper a/upper.cc)
            quorate_library(lower a/lower.cc)
            target_link_libraries(upper PRIVATE lower)
            add_executable(program t/main.cc)
            target_link_libraries(program PRIVATE upper)
            quorate_prefer_optimized_templates(program)""",
            prefix="quorate cmake ",
        )
        (self.source / "a/lower.cc").write_text("inline int Copy() { return 7; } int Use() { return Copy(); }")
        (self.source / "t/main.cc").write_text("inline int Copy() { return 1; } int main() { return Copy(); }")
        self.ninja().check_returncode()
        self.assertEqual(subprocess.run([self.build / "program"]).returncode, 7)


class RareCode(ProjectTest):
    def test_rare_code_is_optimized_less_and_linked_last(self):
        self.create(
            "a/request.cc b/startup.cc c/lower.cc t/main.cc",
            """
            set(CMAKE_BUILD_TYPE Release)
            quorate_library(library a/request.cc b/startup.cc)
            quorate_library(lower c/lower.cc)
            target_link_libraries(library PUBLIC lower)
            quorate_split_rare_code(library b/)
            add_executable(program t/main.cc)
            target_link_libraries(program PRIVATE library lower)""",
        )
        commands = subprocess.check_output(
            ["ninja", "-C", self.build, "-t", "commands", "program"], text=True
        ).splitlines()
        self.assertEqual(["library_rare.dir" in command for command in commands if " -Og " in command], [True])
        archives = [word for word in commands[-1].split() if word.endswith(".a")]
        self.assertEqual(list(dict.fromkeys(archives)), ["liblibrary.a", "liblower.a", "liblibrary_rare.a"])


if __name__ == "__main__":
    unittest.main()
