#!/usr/bin/env python3
"""Clones share object files through cmake/ccache, but no precompiled header, because that is invalid in any other clone."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from cmake_project import ROOT, ProjectTest


def command_for(output):
    with tempfile.TemporaryDirectory() as directory:
        for name in "ccache", "c++":
            Path(directory, name).write_text(f'#!/bin/sh\necho {name} "$@"\n')
            Path(directory, name).chmod(0o755)
        return subprocess.check_output(
            [ROOT / "cmake/ccache", ROOT, "c++", "-o", output], env={"PATH": directory}, text=True
        )


class Launcher(unittest.TestCase):
    def test_an_object_file_is_cached(self):
        self.assertEqual(command_for("log.cc.o"), "ccache c++ -o log.cc.o\n")

    def test_a_precompiled_header_is_not_cached(self):
        for header in "cmake_pch.hxx.gch", "cmake_pch.hxx.pch":
            self.assertEqual(command_for(header), f"c++ -o {header}\n")

    def test_the_checksum_of_a_precompiled_header_depends_only_on_its_text(self):
        def checksum(text):
            with tempfile.TemporaryDirectory() as directory:
                header = Path(directory, "a.h")
                header.write_text(f"const char* file = __FILE__;\n{text}\n")
                command = [
                    "c++",
                    "-MD",
                    "-MT",
                    f"{header}.gch",
                    "-MF",
                    f"{header}.d",
                    "-o",
                    f"{header}.gch",
                    "-c",
                    header,
                ]
                subprocess.run([ROOT / "cmake/ccache", directory, *command], check=True)
                return Path(f"{header}.gch.sum").read_text()

        self.assertEqual(checksum("#define A 1"), checksum("#define A 1"))
        self.assertNotEqual(checksum("#define A 1"), checksum("#define A 2"))


@unittest.skipUnless(shutil.which("ccache"), "ccache is not installed")
class Clones(ProjectTest):
    CLEAN = "const char* File() { return __FILE__; }"
    WARNS = "void Warn() { int unused; }"

    def setUp(self):
        cache = tempfile.TemporaryDirectory()
        self.addCleanup(cache.cleanup)
        self.log = Path(cache.name, "log")
        environment = mock.patch.dict(os.environ, CCACHE_DIR=cache.name, CCACHE_STATSLOG=str(self.log))
        environment.start()
        self.addCleanup(environment.stop)
        os.environ.pop("CCACHE_DISABLE", None)

    def build_clone(self, text, as_ci=False, **more):
        self.create(
            "a/one.cc",
            f"""
            include("{ROOT}/cmake/Toolchain.cmake")
            include("{ROOT}/cmake/Launchers.cmake")
            quorate_library(library a/one.cc)
            target_precompile_headers(library PRIVATE <cstddef>)""",
            **more,
        )
        (self.source / "a/one.cc").write_text(text)
        self.configure(f"-DQUORATE_WERROR={as_ci}", f"-DQUORATE_LARGE_HEAP={as_ci}").check_returncode()
        self.log.write_text("")
        return self.ninja()

    def test_ci_reuses_the_objects_of_a_plain_build(self):
        self.build_clone(self.CLEAN).check_returncode()
        self.assertNotIn("cache_hit", self.log.read_text())
        self.build_clone(self.CLEAN, as_ci=True).check_returncode()
        self.assertIn("cache_hit", self.log.read_text())

    def test_a_cached_warning_fails_ci(self):
        self.build_clone(self.WARNS).check_returncode()
        done = self.build_clone(self.WARNS, as_ci=True)
        self.assertIn("cache_hit", self.log.read_text())
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("unused", done.stdout)

    def test_a_clone_depends_on_its_own_sources(self):
        for prefix in "quorate with spaces ", "quorate-":
            self.build_clone(self.CLEAN, prefix=prefix).check_returncode()
            self.build_clone(self.CLEAN, prefix=prefix).check_returncode()
            (self.source / "a/one.cc").write_text("#error edited")
            self.assertIn("#error edited", self.ninja().stdout)


if __name__ == "__main__":
    unittest.main()
