"""Checks the progress lines of a build: the steps, the elapsed time, and the targets that are compiling."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parents[2] / "tools/scripts"


class Progress(unittest.TestCase):
    def setUp(self):
        self.build = self.enterContext(tempfile.TemporaryDirectory(prefix="quorate progress "))

    def progress(self, line):
        """The output for one line from Ninja."""
        return subprocess.check_output(
            ["bash", "-euc", 'source ./progress.sh; source ./build_progress.sh; show_build_progress "$0"', self.build],
            cwd=SCRIPTS,
            env={**os.environ, "QUORATE_PROGRESS_SECONDS": "0"},
            input=f"{line}\n",
            stderr=subprocess.STDOUT,
            text=True,
        )

    def start_compiler(self, target, directory):
        arguments = f"c++ -include CMakeFiles/pch.dir/a.h -o CMakeFiles/{target}.dir/a.o".split()
        compiler = subprocess.Popen(
            ["sh", "-c", "echo; read line", *arguments], cwd=directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )
        self.enterContext(compiler).stdout.readline()

    def test_the_elapsed_time_and_the_steps_are_shown(self):
        self.assertRegex(self.progress("[1/4] Linking"), r"  building, \d+ s: \[1/4\]\n$")
        self.assertRegex(self.progress("ninja: Entering directory"), r"  building, \d+ s\n$")

    def test_the_compilers_of_this_build_are_named(self):
        self.start_compiler("large", self.build)
        self.start_compiler("other", Path(self.build).parent)
        self.assertRegex(self.progress("[1/4] Linking"), r" s: \[1/4\] compiling large\n$")
        self.assertRegex(self.progress("ninja: Entering directory"), r" s: compiling large\n$")


if __name__ == "__main__":
    unittest.main()
