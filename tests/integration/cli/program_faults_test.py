"""`quorate test`: its verdicts, the legality of its faults, and our own examples and advice under them."""

import concurrent.futures
import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from processes import BIN, ROOT

ENVIRONMENT = {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}"}
PASSED, FAILED, USAGE, FAILS_WITHOUT_FAULTS, INCONCLUSIVE = range(5)
ONE_OF_EACH = "5"  # seeds, which take turns to favour the kinds of faults


def run(*command):
    return subprocess.run(command, env=ENVIRONMENT, capture_output=True, text=True, timeout=400)


class ProgramTest(unittest.TestCase):
    def verdict(self, code, script, *flags):
        done = run("quorate", "test", "--json", *flags, "--", "bash", "-c", script)
        verdict = json.loads(done.stdout)
        failure = {name: value for name, value in (verdict.get("failure") or {}).items() if name != "calls"}
        self.assertEqual(done.returncode, code, f"{script}\n{failure or verdict}")
        return verdict

    def faults_of_failure(self, script, *flags):
        calls = self.verdict(FAILED, script, *flags)["failure"]["calls"]
        return [call["fault"]["kind"] for call in calls if call["fault"]]

    def all_pass(self, scripts, seeds=ONE_OF_EACH):
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            return list(pool.map(lambda script: self.verdict(PASSED, script, "--seeds", seeds), scripts))


class Verdicts(ProgramTest):
    def test_a_failure_is_shrunk_explained_and_replayed(self):
        script = 'for n in 1 2 3; do until quorate incr n; do :; done; done; [ "$(quorate get n)" = 3 ]'
        done = run("quorate", "test", "--faults", "lost-reply,lost-request", "--", "bash", "-c", script)
        self.assertEqual(done.returncode, FAILED, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"(?s)FAILED with 1 fault .*lost-reply.*idempotency key")
        replayed = run(*shlex.split(done.stdout.partition("\nReplay: ")[2].splitlines()[0]))
        self.assertEqual(replayed.returncode, FAILED, replayed.stdout + replayed.stderr)

    def test_reading_before_a_retry_needs_a_late_write(self):
        script = ('quorate put n 0 --idempotency-key 0; until quorate incr n || [ "$(quorate get n)" != 0 ]; do :; done;'
                  'sleep 1; [ "$(quorate get n)" = 1 ]')
        self.assertEqual(self.faults_of_failure(script), ["late"])

    def test_a_stale_http_read(self):
        script = ('curl -fsX PUT -d v --retry 9 --retry-all-errors $QUORATE_HTTP/v1/keys/k &&'
                  'curl -f "$QUORATE_HTTP/v1/keys/k?read=eventual"')
        self.assertEqual(self.faults_of_failure(script), ["stale"])

    def test_a_holder_that_does_not_fence_its_write(self):
        script = """for _ in 1 2; do quorate lock l --ttl 1s -- sh -c 'quorate append sizes $(quorate get sizes | wc -c)' & done
                    wait; sleep 1; [ "$(quorate get sizes)" != 00 ]"""
        self.assertEqual(self.faults_of_failure(script, "--faults", "pause"), ["pause"])

    def test_a_long_ttl_is_no_lock(self):
        script = "for _ in 1 2; do quorate cas marker x --expect-absent --ttl 1h; done; quorate put k v; quorate get marker"
        self.verdict(INCONCLUSIVE, script, "--faults", "pause")

    @unittest.skipUnless(shutil.which("etcdctl"), "SKIPPED: needs etcdctl")
    def test_the_etcd_port(self):
        script = 'etcdctl put k v || exit 75; [ "$(etcdctl get k --print-value-only --consistency %s)" = v ]'
        self.assertEqual(self.faults_of_failure(script % "s"), ["stale"])
        self.assertIn("lost-reply", self.verdict(PASSED, "etcdctl put j v;" + script % "l", "--seeds", "8")["faults"])

    def test_runs_that_prove_nothing(self):
        self.assertEqual(self.verdict(INCONCLUSIVE, "true")["verdict"], "inconclusive")
        self.assertEqual(self.verdict(FAILS_WITHOUT_FAULTS, "echo wrong; exit 9")["failure"]["output"], "wrong\n")
        gives_up = self.verdict(INCONCLUSIVE, "quorate put k v || exit 75", "--faults", "lost-reply", "--seeds", "2")
        self.assertEqual(gives_up["runs"]["gave_up"], 2)
        self.assertIsNone(self.verdict(USAGE, "true", "--setup", "false")["verdict"])

    def test_a_hung_program_is_ended_with_its_children(self):
        with tempfile.NamedTemporaryFile("r") as file:
            script = f"setsid sleep 300 & echo $! >{file.name}; sleep 300"
            self.assertTrue(self.verdict(FAILS_WITHOUT_FAULTS, script, "--timeout", "2s")["failure"]["hung"])
            self.assertFalse(Path(f"/proc/{int(file.read())}").exists())


class Legality(ProgramTest):
    def workload(self, name):
        """A workload exits with 70 if its setup fails. The history must say that faults were active throughout."""
        fault = json.dumps({"fault": "calls", "id": 1, "at": 0, "nodes": [1]})
        history = f"{self.enterContext(tempfile.TemporaryDirectory())}/history.jsonl"
        return (f"rm -f {history}; quorate-workload --workload {name} --endpoints $QUORATE_ENDPOINTS --history {history} "
                f"--time 1s --clients 4 --rate 200 || exit $(($? == 70 ? 75 : 1));"
                f"echo '{fault}' >>{history}; quorate-check {history}")

    def test_our_checkers_accept_the_faults(self):
        names = ("mixed", "append", "idempotent", "bank", "lock", "watch")
        kinds = {kind for verdict in self.all_pass(map(self.workload, names), "6") for kind in verdict["faults"]}
        self.assertEqual(kinds, {"stale", "lost-reply", "lost-request", "late", "pause", "delayed-watch", "broken-watch"})

    def test_they_reject_an_illegal_fault(self):
        done = run("illegal-faults", "bash", "-c", self.workload("register"))
        self.assertEqual(done.returncode, FAILED, done.stdout + done.stderr)
        self.assertIn("INVALID", done.stdout)


class Advice(ProgramTest):
    # What a run that did not give up must print. The other examples check themselves.
    EXPECTED = {"hello": "eventual: world", "coroutine_pipeline": "0 failed, counter 1000", "sla": "got 42",
                "follow_configuration": "current value: blue", "job_queue": "12 added, 12 completed, 0 pending",
                "sessions_across_processes": "reader: 3 apples", "over_http": "9 left"}

    def test_every_example(self):
        programs = {path.stem: f"example_{path.stem}" for path in ROOT.glob("examples/*.cc")}
        programs["over_http"] = f"{sys.executable} {ROOT}/examples/over_http.py"
        self.assertLessEqual(set(self.EXPECTED), set(programs))
        # Most give up after any lost write, which must not make the test inconclusive.
        scripts = [f'said=$({program}); code=$?; echo "$said"; [ $code = 75 ] || '
                   f'{{ [ $code = 0 ] && [[ $said = *"{self.EXPECTED.get(name, "")}"* ]]; }}'
                   for name, program in programs.items()]
        self.all_pass(scripts)

    def test_the_fencing_example_never_denies_a_write_that_was_applied(self):
        self.all_pass(['! { example_lock_with_fencing | grep "while held: rejected" && quorate get examples/protected; }'])

    def test_the_patterns_for_cpp(self):
        self.all_pass(["manual-patterns retries", "manual-patterns locks"], "8")

    def test_the_patterns_for_scripts(self):
        retries = ("until quorate incr n --idempotency-key order-$n; do :; done",
                   'until curl -fsX PATCH -H "Idempotency-Key: order-$n" "$QUORATE_HTTP/v1/keys/n?incr=1"; do :; done',
                   'until quorate cas n $n --expect-value $((n - 1)); [[ $? = [04] ]]; do :; done')
        self.all_pass([f"until quorate cas n 0 --expect-absent; [[ $? = [04] ]]; do :; done; for n in 1 2 3; do {retry}; done;"
                       'sleep 0.3; [ "$(quorate get n)" = 3 ]' for retry in retries], "6")


if __name__ == "__main__":
    unittest.main()
