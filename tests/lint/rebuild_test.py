"""Checks the units in which cmake/Targets.cmake compiles a target, before and after an edit."""

import json
import subprocess
import unittest
from pathlib import Path

from cmake_project import ProjectTest


class Rebuild(ProjectTest):
    def setUp(self):
        self.create("a/one.cc a/two.cc a/one.h b/three.cc t/x.cc t/y.cc", """
            quorate_library(library a/one.cc a/two.cc b/three.cc)
            add_executable(program t/x.cc t/y.cc)
            quorate_compile_as_one(program)""")

    def edit(self, name):
        while (self.source / name).stat().st_mtime <= (self.build / "build.ninja").stat().st_mtime:
            (self.source / name).touch()
        subprocess.run(["ninja", "-C", self.build, "build.ninja"], check=True, stdout=subprocess.DEVNULL)

    def units(self, target):
        commands = json.loads((self.build / "compile_commands.json").read_text())
        return sorted(Path(one["file"]).stem for one in commands
                      if f"/{target}.dir/" in one["command"] and "cmake_pch" not in one["file"])

    def test_an_edited_source_splits_its_library_by_folder(self):
        self.assertEqual(self.units("library"), ["unity_0_cxx"])
        self.edit("a/two.cc")
        self.assertEqual(self.units("library"), ["unity_a_cxx", "unity_b_cxx"])
        self.assertEqual(self.units("library_as_one"), ["unity_0_cxx"])
        self.assertEqual(self.units("program"), ["unity_0_cxx"])

    def test_an_edited_header_does_too(self):
        self.edit("a/one.h")
        self.assertEqual(self.units("library"), ["unity_a_cxx", "unity_b_cxx"])

    def test_an_edited_program_is_split_by_file(self):
        self.edit("t/x.cc")
        self.assertEqual(self.units("program"), ["x", "y"])


class RareCode(ProjectTest):
    def test_rare_code_is_optimized_less_and_linked_last(self):
        self.create("a/request.cc b/startup.cc c/lower.cc t/main.cc", """
            set(CMAKE_BUILD_TYPE Release)
            quorate_library(library a/request.cc b/startup.cc)
            quorate_library(lower c/lower.cc)
            target_link_libraries(library PUBLIC lower)
            quorate_split_rare_code(library b/)
            add_executable(program t/main.cc)
            target_link_libraries(program PRIVATE library lower)""")
        commands = subprocess.check_output(["ninja", "-C", self.build, "-t", "commands", "program"], text=True).splitlines()
        self.assertEqual(["library_rare.dir" in command for command in commands if " -Og " in command], [True])
        archives = [word for word in commands[-1].split() if word.endswith(".a")]
        self.assertEqual(list(dict.fromkeys(archives)), ["liblibrary.a", "liblower.a", "liblibrary_rare.a"])


if __name__ == "__main__":
    unittest.main()
