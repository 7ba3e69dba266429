"""Our own workloads, examples and advice under `quorate test`. ctest leaves out the class Exhaustive, which takes minutes."""

import json
import sys
import tempfile
import unittest

from processes import ROOT
from program_trials import FAILED, PASSED, ProgramTest, run

DEFAULT_FAULTS = {
    "stale",
    "lost-reply",
    "lost-request",
    "late",
    "pause",
    "delayed-watch",
    "broken-watch",
    "slow",
    "failed-read",
    "outage",
    "broken-twice",
    "compacted",
}
WITH_DEFAULT_FAULTS = ("--faults", ",".join(sorted(DEFAULT_FAULTS)))
HARD_SHAPES = set(
    """stale/back stale/long stale/unmet failed-read/error failed-read/cut lost-reply/error lost-request/error
                     late/last late/between delayed-watch/long broken-watch/cut compacted/long late-expiry pause/long
                     slow/long slow/reply slow/long-reply outage/before outage/no-leader""".split()
)
WORKLOADS = ("mixed", "append", "idempotent", "bank", "lock", "watch", "expiry")

EXAMPLES = {path.stem: f"example_{path.stem}" for path in sorted(ROOT.glob("examples/*.cc"))}
EXAMPLES["over_http"] = f"{sys.executable} {ROOT}/examples/over_http.py"
# A full search of each of these takes 60 runs or more.
LONG_EXAMPLES = (
    "bank_transfer",
    "coroutine_pipeline",
    "election",
    "fleet",
    "job_queue",
    "lock_with_fencing",
    "over_http",
)
# What a run that did not give up must print. The other examples check themselves. hello prints the errors of its reads.
EXPECTED = {
    "hello": "eventual: (world|[A-Z_]{4})",
    "coroutine_pipeline": "0 failed, counter 1000",
    "sla": "got 42",
    "follow_configuration": "current value: blue",
    "job_queue": "12 added, 12 completed, 0 pending",
    "sessions_across_processes": "reader: 3 apples",
    "over_http": "9 left",
}


def example(name: str) -> str:
    """Most examples give up after any lost write, which must not make the test inconclusive."""
    return (
        f'said=$({EXAMPLES[name]}); code=$?; echo "$said"; expected="{EXPECTED.get(name, ".*")}";'
        "[[ $code = 75 || ($code = 0 && $said =~ $expected) ]]"
    )


def with_contended_lease(script: str) -> str:
    """Fails if the lease ends early. The expiry workload's own keys have plain TTLs, for which no pause waits."""
    return (
        "lease=$(quorate lease grant 8s) && quorate put leader a --lease $lease || exit 75;"
        f"quorate cas leader b --expect-absent --ttl 8s; {script} || exit;"
        "quorate lease show $lease; [[ $? != 3 || $SECONDS -ge 8 ]] || { echo the lease ended early; exit 1; }"
    )


class WorkloadTest(ProgramTest):
    def workload(self, name: str) -> str:
        """A workload exits with 70 if its setup fails. The history must say that faults were active throughout."""
        fault = json.dumps({"fault": "calls", "id": 1, "at": 0, "nodes": [1]})
        history = f"{self.enterContext(tempfile.TemporaryDirectory())}/history.jsonl"
        script = (
            f"rm -f {history}; quorate-workload --workload {name} --endpoints $QUORATE_ENDPOINTS --history {history} "
            f"--time 1s --clients 4 --rate 200 || exit $(($? == 70 ? 75 : 1));"
            f"echo '{fault}' >>{history}; quorate-check {history}"
        )
        return with_contended_lease(script) if name == "expiry" else script


class Legality(WorkloadTest):
    def test_our_checkers_accept_the_faults(self) -> None:
        """Seeds take turns to favour each kind of fault that applies."""
        verdicts = [
            self.verdict(PASSED, self.workload(name), "--seeds", "12" if name == "watch" else "8", *WITH_DEFAULT_FAULTS)
            for name in WORKLOADS
        ]
        self.assertEqual({kind for verdict in verdicts for kind in verdict["faults"]}, DEFAULT_FAULTS)

    def test_they_reject_a_stale_strong_read(self) -> None:
        done = run("illegal-faults", "bash", "-c", self.workload("register"))
        self.assertEqual(done.returncode, FAILED, done.stdout + done.stderr)
        self.assertIn("INVALID", done.stdout)

    def test_only_a_revocation_ends_a_lease_early(self) -> None:
        self.passes_with_full_coverage(self.workload("expiry"), "--faults", "pause")
        failure = self.verdict(FAILED, self.workload("expiry"), "--faults", "revoked")["failure"]
        self.assertIn("the lease ended early", failure["output"])


class Advice(ProgramTest):
    def test_the_long_examples(self) -> None:
        for name in LONG_EXAMPLES:
            with self.subTest(name):
                self.verdict(PASSED, example(name), "--seeds", "5")

    def test_the_fencing_example_never_denies_a_write_that_was_applied(self) -> None:
        script = '! { example_lock_with_fencing | grep "while held: rejected" && quorate get examples/protected; }'
        self.verdict(PASSED, script, "--seeds", "5", "--faults", "lost-reply,lost-request,late,revoked")

    def test_the_patterns_for_cpp(self) -> None:
        for pattern in ("retries", "locks"):
            self.verdict(PASSED, f"manual-patterns {pattern}", "--seeds", "8")

    def test_the_patterns_for_scripts(self) -> None:
        for retry in (
            "until quorate incr n --idempotency-key order-$n; do :; done",
            'until curl -fsX PATCH -H "Idempotency-Key: order-$n" "$QUORATE_HTTP/v1/keys/n?incr=1"; do :; done',
            "until quorate cas n $n --expect-value $((n - 1)); [[ $? = [04] ]]; do :; done",
        ):
            script = (
                f"until quorate cas n 0 --expect-absent; [[ $? = [04] ]]; do :; done; for n in 1 2 3; do {retry}; done;"
                'sleep 0.3; [ "$(quorate get n)" = 3 ]'
            )
            self.verdict(PASSED, script, "--seeds", "6")


class Thorough(WorkloadTest):
    """These tests need hundreds of runs, so they are in the slow tier."""

    def test_our_checkers_accept_the_hard_shapes(self) -> None:
        """Each seed injects one shape. No workload has more than 14 that apply."""
        flags = ("--seeds", "14", "--faults", ",".join(sorted(HARD_SHAPES)))
        program = f"{sys.executable} {ROOT}/tests/integration/cli/guarantee_programs.py"
        scripts = [*map(self.workload, WORKLOADS), f"{program} http", f"{program} etcd"]
        verdicts = [self.verdict(PASSED, script, *flags) for script in scripts]
        verdicts.append(self.verdict(PASSED, f"{program} watch", "--faults", "broken-watch/cut,delayed-watch/long"))
        self.assertEqual({shape for verdict in verdicts for shape in verdict["shapes"]}, HARD_SHAPES)

    def test_the_short_examples(self) -> None:
        self.assertLessEqual(set(EXPECTED), set(EXAMPLES))
        for name in sorted(EXAMPLES.keys() - LONG_EXAMPLES):
            with self.subTest(name):
                self.passes_with_full_coverage(example(name))


class Exhaustive(WorkloadTest):
    def test_the_long_examples(self) -> None:
        for name in LONG_EXAMPLES:
            with self.subTest(name):
                self.passes_with_full_coverage(example(name), "--budget", "1h")

    def test_the_workloads(self) -> None:
        for name in WORKLOADS:
            with self.subTest(name):
                self.verdict(PASSED, self.workload(name), "--budget", "1h")


if __name__ == "__main__":
    unittest.main()
