"""The base class of the tests that run `quorate test`."""

import atexit
import json
import os
import subprocess
import tempfile
import unittest
from typing import Any

from processes import BIN

SAVED_FAILURES = tempfile.TemporaryDirectory()
atexit.register(SAVED_FAILURES.cleanup)
ENVIRONMENT = {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}", "TMPDIR": SAVED_FAILURES.name}
PASSED, FAILED, USAGE, FAILS_WITHOUT_FAULTS, INCONCLUSIVE = range(5)
Verdict = dict[str, Any]


def run(*command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, env=ENVIRONMENT, capture_output=True, text=True)


def faults_of(failure: dict[str, Any]) -> list[str]:
    return [call["fault"]["kind"] for call in failure["calls"] if call["fault"]]


class ProgramTest(unittest.TestCase):
    # Most programs of the tests handle every error, so no failure of theirs may count as giving up.
    common_flags: tuple[str, ...] = ("--ci=false",)

    def verdict(self, code: int, script: str, *flags: str) -> Verdict:
        done = run("quorate", "test", "--json", *self.common_flags, *flags, "--", "bash", "-c", script)
        verdict: Verdict = json.loads(done.stdout)
        failures = [f"{failure['replay']}\n{failure['output']}" for failure in verdict.get("failures", [])]
        self.assertEqual(done.returncode, code, "\n".join([script, *(failures or [done.stdout])]))
        return verdict

    def faults_of_failure(self, script: str, *flags: str) -> list[str]:
        return faults_of(self.verdict(FAILED, script, *flags)["failure"])

    def passes_with_full_coverage(self, script: str, *flags: str) -> Verdict:
        verdict = self.verdict(PASSED, script, *flags)
        self.assertEqual(verdict["coverage"]["left"], [], script)
        return verdict
