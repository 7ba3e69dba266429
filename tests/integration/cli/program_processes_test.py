"""The parts of `quorate test` that need the real kernel: ending processes, and Go's etcd client."""

import shlex
import shutil
import tempfile
import unittest
from pathlib import Path

from program_trials import FAILED, FAILS_WITHOUT_FAULTS, INCONCLUSIVE, PASSED, ProgramTest, faults_of, run


class Processes(ProgramTest):
    @unittest.skipUnless(shutil.which("etcdctl"), "SKIPPED: needs etcdctl")
    def test_the_etcd_port(self) -> None:
        script = 'etcdctl put k v || exit 75; [ "$(etcdctl get k --print-value-only --consistency %s)" = v ]'
        self.assertEqual(self.faults_of_failure(script % "s", "--faults", "stale"), ["stale"])
        self.assertIn("lost-reply", self.verdict(PASSED, "etcdctl put j v;" + script % "l", "--seeds", "8")["faults"])

    def test_a_hung_program_is_ended_with_its_children(self) -> None:
        with tempfile.NamedTemporaryFile("r") as file:
            script = f"setsid sleep 300 & echo $! >{file.name}; sleep 300"
            self.assertTrue(self.verdict(FAILS_WITHOUT_FAULTS, script, "--timeout", "2s")["failure"]["hung"])
            self.assertFalse(Path(f"/proc/{int(file.read())}").exists())

    def test_jobs_have_their_own_nodes_files_and_processes(self) -> None:
        with tempfile.NamedTemporaryFile("r") as file:
            script = f"""mkdir $TMPDIR/mine || exit; setsid sleep 300 & echo $! >>{file.name}
                         export QUORATE_DEADLINE=30s
                         quorate incr a && quorate incr b && [ "$(quorate get a)" = 1 ] && kill -0 $!"""
            flags = ("--jobs", "3", "--faults", "slow", "--seeds", "3")
            self.assertEqual(self.verdict(PASSED, script, *flags)["runs"]["passed"], 3)
            self.assertFalse(any(Path(f"/proc/{int(pid)}").exists() for pid in file))

    def test_a_restart_between_two_writes(self) -> None:
        script = "if quorate get member; then quorate del %s; quorate del %s; fi; ! quorate get disk"
        flags = ("--restartable", "--faults", "crash", "--setup", "quorate put member leaving && quorate put disk data")
        failure = self.verdict(FAILED, script % ("member", "disk"), *flags)["failure"]
        self.assertEqual(faults_of(failure), ["crash"])
        self.assertEqual(run(*shlex.split(failure["replay"])).returncode, FAILED)
        self.passes_with_full_coverage(script % ("disk", "member"), *flags)

    def test_one_worker_crashes_while_the_program_continues(self) -> None:
        script = "(quorate del %s; quorate del %s; true) & wait; quorate get member || ! quorate get disk"
        setup = ("--setup", "quorate put member leaving && quorate put disk data")
        leaks = script % ("member", "disk")
        for shape in ("worker-crash", "worker-crash/before"):
            failure = self.verdict(FAILED, leaks, "--faults", shape, *setup)["failure"]
            self.assertEqual((faults_of(failure), failure["exit_code"]), (["worker-crash"], 1))
            self.assertEqual(run(*shlex.split(failure["replay"])).returncode, FAILED)
        self.passes_with_full_coverage(script % ("disk", "member"), "--faults", "worker-crash", *setup)
        self.verdict(INCONCLUSIVE, "exec quorate put k v", "--faults", "worker-crash")


if __name__ == "__main__":
    unittest.main()
