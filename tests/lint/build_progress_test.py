"""Checks the progress lines of a build: the remaining time, and the targets that are compiling."""

import subprocess
import unittest

from cmake_project import ROOT, ProjectTest


def log_line(target, seconds):
    return f"0\t{seconds * 1000}\t1\tCMakeFiles/{target}.dir/Unity/unity_0_cxx.cxx.o\t0\n"


class Progress(ProjectTest):
    def setUp(self):
        self.create(
            "a/small.cc a/large.cc",
            """
            file(GLOB unused CONFIGURE_DEPENDS a/*.cc)
            quorate_library(small a/small.cc)
            quorate_library(large a/large.cc)""",
            prefix="quorate progress ",
        )
        (self.source / "a/small.cc").write_text("// a line\n" * 200_000)
        (self.source / "a/large.cc").write_text("// a line\n" * 600_000)

    def describe(self, elapsed, log="", earlier_log=""):
        """The log is written after the dry run, because Ninja deletes a log whose format version is not its own."""
        (self.build / ".ninja_log").unlink(missing_ok=True)
        script = """source tools/scripts/build_progress.sh
            plan=$(planned_steps "$1")
            printf '# ninja log v5\\n%s%s' "$2" "$4" >"$1/.ninja_log"
            directory=$1 jobs=1 earlier_log=$2 describe_build "$3" '[1/4] Linking'"""
        return subprocess.check_output(
            ["bash", "-euc", script, "", self.build, earlier_log, str(elapsed), log], cwd=ROOT, text=True
        )

    def test_the_estimate_follows_the_sizes_and_the_speed_of_the_machine(self):
        self.assertEqual(self.describe(200, log_line("small", 200)), "[1/4] about 10 min left\n")
        self.assertEqual(self.describe(400, log_line("small", 400)), "[1/4] about 19 min left\n")

    def test_it_falls_while_one_object_compiles(self):
        self.assertEqual(self.describe(440, log_line("small", 200)), "[1/4] about 6 min left\n")

    def test_an_earlier_build_is_no_progress(self):
        self.assertEqual(self.describe(0, earlier_log=log_line("large", 1)), "[1/4] about 13 min left\n")

    def test_a_running_compiler_is_named(self):
        command = [
            "sh",
            "-c",
            "echo; read line",
            "c++",
            "-include",
            "CMakeFiles/pch.dir/a.h",
            "-o",
            "CMakeFiles/large.dir/a.o",
        ]
        with subprocess.Popen(command, cwd=self.build, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as compiler:
            compiler.stdout.readline()
            self.assertRegex(self.describe(0), r"left, compiling large\n")


if __name__ == "__main__":
    unittest.main()
