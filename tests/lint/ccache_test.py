#!/usr/bin/env python3
"""cmake/ccache caches object files, but no precompiled header, because that is invalid in any other clone."""

import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def command_for(output):
    with tempfile.TemporaryDirectory() as directory:
        for name in "ccache", "c++":
            Path(directory, name).write_text(f'#!/bin/sh\necho {name} "$@"\n')
            Path(directory, name).chmod(0o755)
        return subprocess.check_output([ROOT / "cmake/ccache", ROOT, "c++", "-o", output], env={"PATH": directory}, text=True)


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
                command = ["c++", "-MD", "-MT", f"{header}.gch", "-MF", f"{header}.d", "-o", f"{header}.gch", "-c", header]
                subprocess.run([ROOT / "cmake/ccache", directory, *command], check=True)
                return Path(f"{header}.gch.sum").read_text()

        self.assertEqual(checksum("#define A 1"), checksum("#define A 1"))
        self.assertNotEqual(checksum("#define A 1"), checksum("#define A 2"))


if __name__ == "__main__":
    unittest.main()
