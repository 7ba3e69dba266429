"""A small CMake project that uses the repository's CMake functions."""

import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


class ProjectTest(unittest.TestCase):
    def create(self, files, commands, prefix="quorate-cmake-"):
        directory = tempfile.TemporaryDirectory(prefix=prefix)
        self.addCleanup(directory.cleanup)
        self.source = Path(directory.name).resolve()
        self.build = self.source / "build"
        for name in files.split():
            (self.source / name).parent.mkdir(exist_ok=True)
            (self.source / name).touch()
        (self.source / "CMakeLists.txt").write_text(
            f"""
            cmake_minimum_required(VERSION 4.4)
            project(sample CXX)
            enable_testing()
            set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
            include("{ROOT}/cmake/Targets.cmake")
            include("{ROOT}/cmake/RareCode.cmake")
            include("{ROOT}/tests/registration.cmake")
            {commands}"""
        )
        subprocess.run(
            ["cmake", "-G", "Ninja", "-S", self.source, "-B", self.build], check=True, stdout=subprocess.DEVNULL
        )

    def configure(self, *settings):
        return subprocess.run(["cmake", *settings, self.build], capture_output=True, text=True)

    def ninja(self):
        return subprocess.run(["ninja", "-C", self.build], capture_output=True, text=True)
