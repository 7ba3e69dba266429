#!/usr/bin/env python3
"""Fails when a program starts to use a function of the C library that may block behind the simulation's back."""

import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from processes import BIN

PROGRAMS = (
    "quorated",
    "quorate",
    "quorate-proxy",
    "quorate-workload",
    "quorate-job-queue",
    "quorate-check",
    "quorate-hook.so",
    "quorate-dns-hook.so",
    "quorate-callers",
    "quorate-library",
)
REVIEWED = set(re.sub("#.*", "", Path(__file__).with_name("reviewed_calls.txt").read_text()).split())
BLOCKING = re.compile(
    r"wait|sleep|poll|select|suspend|_(timed|clock|rd|wr)*lock$|join|recv|send|accept|splice|(read|write)v|"
    r"^(aio|mq|sem|io|timer|inotify)_|^(lockf|alarm|setitimer|system|popen|signalfd|gethostby.*|getnameinfo)$"
)


def symbols(path, which):
    listed = subprocess.run(["nm", "-D", which, path], capture_output=True, text=True, check=True).stdout
    return {line.split()[-1] for line in listed.splitlines()}


def unreviewed(path):
    used = {name.partition("@")[0] for name in symbols(path, "--undefined-only") if "@GLIBC_" in name}
    return used - symbols(BIN / "quorate-simulation.so", "--defined-only") - REVIEWED


class Calls(unittest.TestCase):
    def test_the_programs_use_only_replaced_and_reviewed_functions(self):
        """Other toolchains use other harmless functions, so only a build that rejects warnings needs a review of all."""
        for program in PROGRAMS:
            new = {
                name for name in unreviewed(BIN / program) if BLOCKING.search(name) or os.environ.get("QUORATE_WERROR")
            }
            self.assertEqual(
                new, set(), f"{program}: replace these in jepsen/simulator/library, or add them to reviewed_calls.txt"
            )

    def test_a_blocking_call_is_noticed(self):
        with tempfile.TemporaryDirectory() as directory:
            program = Path(directory, "program")
            source = "#include <signal.h>\nint main() { sigset_t none{}; return sigsuspend(&none); }"
            command = [os.environ.get("CXX", "c++"), "-x", "c++", "-", "-o", program]
            subprocess.run(command, input=source, text=True, check=True)
            self.assertIn("sigsuspend", filter(BLOCKING.search, unreviewed(program)))


if __name__ == "__main__":
    unittest.main()
