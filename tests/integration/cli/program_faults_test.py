"""The verdicts of `quorate test`, for programs that can run on virtual time."""

import re
import shlex
import tempfile
import unittest

from processes import ROOT
from program_trials import FAILED, FAILS_WITHOUT_FAULTS, INCONCLUSIVE, PASSED, USAGE, ProgramTest, faults_of, run

UNFENCED = """for _ in 1 2; do quorate lock l --ttl %s -- sh -c 'quorate append sizes $(quorate get sizes | wc -c)' & done
              wait; sleep 1; [ "$(quorate get sizes)" != 00 ]"""


class Seeds(ProgramTest):
    def test_a_failure_is_shrunk_explained_and_replayed(self) -> None:
        script = 'for n in 1 2 3; do until quorate incr n; do :; done; done; [ "$(quorate get n)" = 3 ]'
        done = run(
            "quorate", "test", "--seeds", "20", "--faults", "lost-reply,lost-request", "--", "bash", "-c", script
        )
        self.assertEqual(done.returncode, FAILED, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"(?s)FAILED with 1 fault .*lost-reply.*idempotency key")
        replayed = run(*shlex.split(done.stdout.partition("\nReplay: ")[2].splitlines()[0]))
        self.assertEqual(replayed.returncode, FAILED, replayed.stdout + replayed.stderr)

    def test_reading_before_a_retry_needs_a_late_write(self) -> None:
        script = (
            'quorate put n 0 --idempotency-key 0; until quorate incr n || [ "$(quorate get n)" != 0 ]; do :; done;'
            'sleep 1; [ "$(quorate get n)" = 1 ]'
        )
        self.assertEqual(self.faults_of_failure(script, "--seeds", "20"), ["late"])

    def test_a_stale_http_read(self) -> None:
        script = (
            "curl -fsX PUT -d v --retry 9 --retry-all-errors $QUORATE_HTTP/v1/keys/k &&"
            'curl -f "$QUORATE_HTTP/v1/keys/k?read=eventual"'
        )
        self.assertEqual(self.faults_of_failure(script, "--seeds", "20"), ["stale"])

    def test_weak_reads_go_back_on_one_http_connection_unless_they_have_a_token(self) -> None:
        script = """quorate put k 1; token=$(quorate history token)
                    url="$QUORATE_HTTP/v1/keys/k?read=%s"
                    [[ $(curl -s -o /dev/null -o /dev/null -w '%%{http_code} ' "$url" "$url") != "200 404 " ]]"""
        for shape in ("stale", "stale/back"):
            self.verdict(FAILED, script % "eventual", "--faults", shape, "--shapes", "mild")
        self.verdict(INCONCLUSIVE, script % "session:$token", "--faults", "stale")

    def test_a_holder_that_does_not_fence_its_write(self) -> None:
        self.assertEqual(self.faults_of_failure(UNFENCED % "1s", "--seeds", "20", "--faults", "pause"), ["pause"])
        self.assertEqual(self.faults_of_failure(UNFENCED % "1h", "--seeds", "20", "--faults", "revoked"), ["revoked"])


class Sites(ProgramTest):
    def test_the_race_of_the_guide(self) -> None:
        guide = (ROOT / "docs/guides/testing-applications.md").read_text("utf-8")
        script = re.findall(r"(?s)```sh\n(.*?)```", guide)[0]
        (failure,) = self.verdict(FAILED, script)["failures"]
        self.assertIn(f"FAILED with 1 fault ({failure['sites'][0]})", guide)
        self.assertIn(failure["output"].splitlines()[-1], guide)
        self.passes_with_full_coverage(script.replace("put seat $1", "cas seat $1 --expect-absent"))

    def test_a_bug_behind_unhandled_errors_and_random_keys(self) -> None:
        script = """prefix=$(mktemp -u XXXXXXXXXX)
                    for n in 1 2 3; do quorate put $prefix/fixture/$n x || exit; done
                    until quorate incr $prefix/n; do :; done
                    [ "$(quorate get $prefix/n)" = 1 ] || { echo charged twice; exit 1; }"""
        verdict = self.verdict(FAILED, script, "--faults", "lost-reply,lost-request")
        self.assertEqual(verdict["coverage"], {"sites": 2, "tried": 4, "total": 4, "left": []})
        self.assertEqual([failure["unhandled_error"] for failure in verdict["failures"]], [False, True])
        self.assertIn("\n  charged twice\n", run(*shlex.split(verdict["failure"]["replay"])).stdout)

    def test_a_failed_read_is_not_an_absent_key(self) -> None:
        script = "curl -fs $QUORATE_HTTP/v1/keys/owner || quorate del volume; quorate get volume; [ $? != 3 ]"
        flags = ("--setup", "quorate put owner a && quorate put volume data", "--faults", "failed-read")
        self.assertEqual(self.faults_of_failure(script, *flags), ["failed-read"])

    def test_an_outage_outlasts_the_retries(self) -> None:
        script = (
            "for _ in 1 2 3; do curl -fsX PUT -d paid $QUORATE_HTTP/v1/keys/order && exit; done;"
            "sleep 2; ! quorate get order"
        )
        self.assertEqual(self.faults_of_failure(script, "--faults", "lost-reply,outage"), ["outage"])

    def test_a_pause_waits_for_an_uncontended_lease_and_is_no_hang(self) -> None:
        script = (
            "quorate put service here --lease $(quorate lease grant 5s); quorate put k v;"
            'quorate get service || { echo "$SECONDS"; exit 1; }'
        )
        failure = self.verdict(FAILED, script, "--faults", "pause", "--timeout", "4s")["failure"]
        self.assertEqual((faults_of(failure), failure["hung"]), (["pause"], False))
        self.assertGreaterEqual(int(failure["output"].split()[-1]), 5)

    def test_a_long_ttl_is_named_as_untested(self) -> None:
        script = (
            "for _ in 1 2; do quorate cas marker x --expect-absent --ttl 1h; done; quorate put k v; quorate get marker"
        )
        for faults in ("pause,revoked", "pause/long"):
            verdict = self.verdict(INCONCLUSIVE, script, "--faults", faults)
            self.assertEqual(
                verdict["coverage"]["left"], [{"fault": "pause", "site": "marker", "reason": "long_lease"}]
            )

    def test_an_omitted_crash_names_the_missing_flag(self) -> None:
        for flags, missing in (((), "--restartable"), (("--restartable",), "--faults")):
            verdict = self.verdict(PASSED, "quorate put k v", "--faults", "slow/reply", *flags)
            self.assertIn({"name": "crash", "flag": missing}, verdict["omitted_faults"])

    def test_the_budget_leaves_faults_untried(self) -> None:
        script = "for key in {g..z}; do quorate put $key v; done"
        coverage = self.verdict(INCONCLUSIVE, script, "--faults", "slow", "--shapes", "mild", "--budget", "8s")[
            "coverage"
        ]
        self.assertEqual({left["reason"] for left in coverage["left"]}, {"budget"})
        self.assertEqual(coverage["tried"] + len(coverage["left"]), 20)

    def test_a_flaky_program(self) -> None:
        with tempfile.NamedTemporaryFile() as runs:
            script = f"quorate put k v; echo >>{runs.name}; (( $(wc -l <{runs.name}) % 3 ))"
            self.assertTrue(self.verdict(FAILS_WITHOUT_FAULTS, script)["flaky"])

    def test_runs_that_prove_nothing(self) -> None:
        self.assertEqual(self.verdict(INCONCLUSIVE, "true")["verdict"], "inconclusive")
        self.assertEqual(self.verdict(FAILS_WITHOUT_FAULTS, "echo wrong; exit 9")["failure"]["output"], "wrong\n")
        gives_up = self.verdict(INCONCLUSIVE, "quorate put k v || exit 75", "--faults", "lost-reply", "--seeds", "2")
        self.assertEqual(gives_up["runs"]["gave_up"], 2)
        self.assertIsNone(self.verdict(USAGE, "true", "--setup", "false")["verdict"])


if __name__ == "__main__":
    unittest.main()
