"""Checks the units in which cmake/Targets.cmake compiles a target, and the order in which it links libraries."""

import json
import subprocess
import unittest
from pathlib import Path

from cmake_project import ProjectTest


class Rebuild(ProjectTest):
    def setUp(self):
        self.create(
            "a/one.cc a/two.cc a/one.h b/three.cc t/x.cc t/y.cc",
            """
            quorate_library(library a/one.cc a/two.cc b/three.cc)
            add_executable(program t/x.cc t/y.cc)
            quorate_compile_as_one(program)
            set(BUILD_TESTING ON)
            quorate_check_split_names()""",
        )

    def units(self, target):
        commands = json.loads((self.build / "compile_commands.json").read_text())
        return sorted(
            Path(one["file"]).stem
            for one in commands
            if f"/{target}.dir/" in one["command"] and "cmake_pch" not in one["file"]
        )

    def test_an_edit_splits_nothing(self):
        (self.source / "a/two.cc").write_text("int two;")
        self.configure()
        self.assertEqual(self.units("library"), ["unity_0_cxx"])

    def test_a_chosen_library_is_split_by_folder(self):
        self.configure("-DQUORATE_SPLIT=library")
        self.assertEqual(self.units("library"), ["unity_a_cxx", "unity_b_cxx"])
        self.assertEqual(self.units("library_as_one"), ["unity_0_cxx"])
        self.assertEqual(self.units("program"), ["unity_0_cxx"])

    def test_a_chosen_program_is_split_by_file_until_that_is_undone(self):
        self.configure("-DQUORATE_SPLIT=library,program")
        self.assertEqual(self.units("program"), ["x", "y"])
        self.configure("-DQUORATE_SPLIT=")
        self.assertEqual(self.units("program"), ["unity_0_cxx"])

    def test_an_unknown_name_is_rejected_and_forgotten(self):
        self.assertRegex(self.configure("-DQUORATE_SPLIT=libary").stderr, r"(?s)'libary'.*library,\s+program")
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
