"""`jepsen/run test -- PROGRAM` and `-n FILE`: the user's own program and nemeses."""

import contextlib
import io
import json
import os
import shlex
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import nemesis
from cluster import wait_until
from harness import INTERRUPTED, INVALID, USAGE, VALID, command_line
from harness.program import clock, output, run, verdict
from harness.program.command import Command
from harness.recording import Recording
from processes import ROOT, start_of
from report import program as view
from report.history import History, read_history

EXAMPLE = ROOT / "examples" / "recorded_register.py"
NEMESES = """
from nemesis import Fault, Nemesis

class Idle(Nemesis):
    name = "idle_1"

    def begin(self):
        return Fault([], "did nothing")

class Other(Idle):
    name = "other"
"""


class InDirectory(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="quorate own ")
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)

    def write(self, name, text, mode=0o755):
        (self.directory / name).write_text(text)
        (self.directory / name).chmod(mode)

    def harness(self, code, *words):
        done = subprocess.run(
            [ROOT / "jepsen" / "run", *words], cwd=self.directory, capture_output=True, text=True, timeout=300
        )
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr


class Usage(InDirectory):
    def rejection(self, *words):
        """Runs in this process, which is quicker."""
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.directory)
        with contextlib.redirect_stderr(io.StringIO()) as printed, self.assertRaises(SystemExit) as ended:
            with mock.patch.dict(nemesis.REGISTRY):
                sys.exit(command_line.main(words))
        self.assertEqual(ended.exception.code, USAGE, printed.getvalue())
        return printed.getvalue()

    def test_programs_that_cannot_run(self):
        self.write("plain", "", 0o644)
        for words, message in (
            ("test --", "name a program"),
            ("test ./plain", "must follow --"),
            ("test -- ./missing", f"{self.directory}/missing does not exist"),
            ("test -- plain", "Did you mean ./plain?"),
            ("test -- ./plain", "not executable"),
            ("test -- ./", "a directory"),
            ("test -- true \udcff", "must be UTF-8"),
            ("test -- true " + "x" * 20_000, "longer than 16 KiB"),
            ("test --simulate -- true", "real time"),
            ("test --endpoints 127.0.0.1:1 -- true", "--endpoints"),
            ("test -w library -- true", "-w library"),
            ("search --for 1m -- true", "search cannot run a program"),
        ):
            with self.subTest(message):
                self.assertIn(message, self.rejection(*words.split()))

    def test_holders_is_the_default_of_a_program_and_needs_one(self):
        for words, expected in (("-- true", ["holders"]), ("-n none -- true", []), ("-w register", [])):
            self.assertEqual(command_line.test_plan(command_line.parse(["test", *words.split()]))[0].nemeses, expected)
        self.assertIn("holders needs a program", self.rejection("test", "-w", "register", "-n", "holders"))

    def test_nemeses_that_cannot_be_loaded(self):
        for text, message in (
            ("\ndef (", "(mine.py, line 2)"),
            ("\nimport absent_module", "mine.py:2: ModuleNotFoundError"),
            ("raise SystemExit(0)", "SystemExit"),
            ("from nemesis.kills import *", "defines no subclass"),
            (NEMESES.replace("other", "kill-one"), "kill-one is taken"),
            (NEMESES.replace("other", "partitions"), "partitions is taken"),
            (NEMESES.replace("other", "idle_1"), "idle_1 is taken"),
            (NEMESES.replace("other", "a,b"), "letters, digits"),
            (NEMESES.replace("begin", "start_it"), "no method begin()"),
            (NEMESES + "    hold = 3", "a pair of seconds"),
        ):
            with self.subTest(message):
                self.write("mine.py", text)
                self.assertIn(message, self.rejection("test", "-w", "register", "-n", "./mine.py"))
        self.assertIn("cannot read", self.rejection("test", "-w", "register", "-n", "absent.py"))

    @mock.patch.dict(nemesis.REGISTRY)
    def test_a_replay_selects_the_same_nemeses_of_a_file(self):
        self.write("mine.py", NEMESES)
        path = self.directory / "mine.py"
        for words, expected in (
            (["-n", f"kill-one,{path}"], ["kill-one", "idle_1", "other"]),
            (["-n", f"other,{path}"], ["other"]),
            (["-n", str(path), "--faults", "idle_1@1-2"], ["idle_1"]),
        ):
            plan, _ = command_line.test_plan(command_line.parse(["test", "-w", "register", *words]))
            again, _ = command_line.test_plan(command_line.parse(plan.arguments()))
            self.assertEqual((plan.nemeses, again.nemeses), (expected, expected))
            self.assertIn(str(path), plan.arguments()[plan.arguments().index("-n") + 1])


def events(*calls, time_of=lambda number: None):
    """Each call is a function and a value, and succeeds before the next begins."""
    rows = [
        {"process": 0, "type": kind, "f": f, "key": "x", "value": value}
        for f, value in calls
        for kind in ("invoke", "ok")
    ]
    return "".join(json.dumps(row | {"time": time_of(number)}) + "\n" for number, row in enumerate(rows))


GOOD, STALE = [("put", 1), ("get", 1)], [("put", 1), ("put", 2), ("get", 1)]


class WithoutCluster(InDirectory):
    """Real programs under the supervisor. Only those that ignore SIGTERM get little patience."""

    def judge(self, script, faults=(), history=None, ready=None, patience=60, route=None, calls=((0, 0),)):
        """The test ends once the program has ended, or has created the file `ready`. Faults and calls are periods in seconds."""
        path = self.directory / run.HISTORY
        path.unlink(missing_ok=True)
        if history is not None:
            path.write_text(history)
        cluster = SimpleNamespace(quorate=lambda *_: (0, b"", b""), network=SimpleNamespace(client_routes={"A": route}))
        command = Command(("sh", "-c", f"cd {shlex.quote(str(self.directory))}; {script}"), "/")
        variables = {"PATH": os.environ["PATH"]}
        with (
            mock.patch.multiple(run, GRACE=0 if ready else 60, PATIENCE=patience, KILL_TIMEOUT=60),
            mock.patch.object(run.environment, "variables", return_value=variables),
            mock.patch.object(run.Run, "_open_relay"),
            contextlib.closing(Recording(self.directory / "history.jsonl")) as recording,
            run.Run(command, self.directory, lambda text: None) as program,
        ):
            program.start(cluster, recording)
            if ready:
                wait_until((self.directory / ready).exists, 60, "the program did not start")
            start = program.started_us
            program.holdings.traffic.periods += [
                (start + first * 10**6, start + last * 10**6) for first, last in calls
            ]
            lines = [
                {"fault": "star", "at": start + at * 10**6, "until": start + until * 10**6} for at, until in faults
            ]
            program.finish(cluster, lines, [])
        self.found = verdict.conclude(program, lambda text: None)
        return self.found.rows[-1]

    def assert_row(self, row, valid, text):
        self.assertEqual(row["valid"], valid, row)
        self.assertIn(text, " ".join([row["detail"], *row.get("caveats", [])]))

    def test_exits(self):
        self.assert_row(self.judge("true"), True, "recorded no history")
        self.assert_row(self.judge("echo why >&2; exit 3"), False, "exited with 3")
        self.assertIn("Its last line was: why", self.found.rows[0]["detail"])
        self.assert_row(self.judge("kill -SEGV $$"), False, "SIGSEGV")
        self.assert_row(self.judge("kill 0"), False, "SIGTERM")
        self.assert_row(self.judge("exit 75"), "unknown", "gave up")

    def test_a_verdict_needs_calls_before_and_after_a_fault(self):
        faults = [(10, 20), (30, 40)]
        for calls, valid, text in (
            ([], "unknown", "no call of it reached"),
            ([(0, 5)], "unknown", "before the first fault"),
            ([(0, 15)], "unknown", "both before and after"),
            ([(35, 50)], "unknown", "both before and after"),
            ([(0, 25)], True, "met only 1 of 2 faults"),
            ([(0, 0), (50, 50)], True, "met only 0 of 2 faults"),
        ):
            with self.subTest(calls):
                self.assert_row(self.judge("true", faults=faults, calls=calls), valid, text)
        self.assert_row(self.judge("true", calls=[]), "unknown", "no call of it reached")

    def test_a_program_ends_its_workers_itself(self):
        script = "sleep 600 & trap 'sleep 0.1; kill -KILL $!; wait $!; exit $(($? != 137))' TERM; touch a; wait"
        self.assert_row(self.judge(script, ready="a"), True, "exited with 0")

    def test_other_processes_get_sigterm_later(self):
        self.assert_row(self.judge("trap 'exit 0' TERM; sleep 600 & touch a; wait", ready="a"), True, "exited with 0")
        self.assertLess(self.found.summary["until"] - self.found.summary["at"], 60_000_000)
        script = "trap 'exit 1' TERM; sh -c 'touch b; exec sleep 600'"
        self.assert_row(self.judge(script, ready="b", patience=2), "unknown", "its other processes got SIGTERM")

    def test_faults_of_the_clients_links_are_not_taken_for_granted(self):
        self.assertNotIn("bypassed", " ".join(self.judge("true")["caveats"]))
        self.assert_row(self.judge("true", route="127.0.0.1:1=127.0.0.1:2"), True, "may have bypassed")

    def test_programs_that_never_end(self):
        loop = "while :; do sleep 0.1; done"
        self.assert_row(self.judge(f"touch a; {loop}", ready="a"), "unknown", "ended by SIGTERM")
        self.assert_row(self.judge(f"trap 'exit 0' TERM; touch b; {loop}", ready="b"), True, "exited with 0")
        self.assert_row(self.judge(f"trap 'exit 1' TERM; touch c; {loop}", ready="c"), False, "exited with 1")
        self.assert_row(
            self.judge(f"trap '' TERM; touch d; {loop}", ready="d", patience=0), "unknown", "ignored SIGTERM"
        )

    def test_no_descendant_survives(self):
        daemon = "trap '' TERM; while kill -0 $1; do sleep 0.1; done; echo $$ > p; mv p pid; exec sleep 600"
        row = self.judge(f"(setsid sh -c {shlex.quote(daemon)} daemon $$ &)", ready="pid", patience=2)
        self.assert_row(row, True, "outlived the program")
        self.assertIsNone(start_of(int((self.directory / "pid").read_text())))

    def test_a_slow_supervisor_is_not_taken_for_a_remaining_process(self):
        with mock.patch.object(verdict, "LINGERING_US", -1):
            self.assertNotIn("outlived", " ".join(self.judge("true")["caveats"]))

    def test_output_is_bounded_and_stays_text(self):
        self.judge(r"echo first; head -c 40000000 /dev/zero; printf '\n<script>\377\033]0;x\nlast'")
        log = (self.directory / run.LOG).read_bytes()
        self.assertLess(len(log), output.HEAD_BYTES + 2 * output.TAIL_BYTES)
        self.assertTrue(log.startswith(b"first\n") and log.endswith(b"\nlast") and b"bytes omitted" in log)
        page = view.section(History(), json.loads(json.dumps({"program": self.found.summary})))
        self.assertIn("&lt;script&gt;\ufffd\ufffd]0;x\n", page)
        self.assertIn("its last lines", page)
        self.assertLess(len(page), 5000)

    def test_histories_that_prove_nothing(self):
        self.assert_row(self.judge("true", history=""), "unknown", "the file is empty")
        self.assert_row(self.judge("true", history=events(*GOOD)[:-9]), "unknown", "program.history:4")
        self.assert_row(self.judge("true", history=events(*GOOD).replace('"ok"', '"fail"')), "unknown", "no operation")
        self.assert_row(self.judge("mkfifo program.history"), "unknown", "not a regular file")

    def test_caveats_of_the_checker_reach_the_verdict(self):
        row = self.judge("true", history=events(("write", 1), ("read", None)))
        self.assert_row(row, True, "skipping reads of nil")

    def test_every_format_is_checked_and_drawn_within_the_run(self):
        kinds = [
            (kind, f, value) for f, value in (("write", 1), ("write", 2), ("read", 1)) for kind in ("invoke", "ok")
        ]
        own = [{"format": "quorate-history-1", "model": "register"}] + [
            {"op": i, "client": 0, "f": f, "key": "x", "type": "ok", "invoked": 9**9 * i, "returned": 9**9 * i + 1}
            | {"value" if f == "write" else "result": str(value)}
            for i, (_, f, value) in enumerate(kinds[::2], 1)
        ]
        for text in (
            events(*STALE),
            events(*STALE, time_of=lambda number: number * 10**12),
            events(*STALE, time_of=lambda number: number / 7),
            "".join(f"{{:process 0, :type :{kind}, :f :{f}, :value {value}}}\n" for kind, f, value in kinds),
            "".join(f"0\t:{kind}\t:{f}\t{value}\n" for kind, f, value in kinds),
            "".join(json.dumps(line) + "\n" for line in own),
        ):
            with self.subTest(text[:100]):
                row, summary = self.judge("true", history=text), self.found.summary
                drawn = read_history(self.directory / view.OPERATIONS)
                self.assertEqual((row["valid"], drawn.total, summary["has_exact_times"]), (False, 3, False))
                self.assertLessEqual(set(row["listed"][0]["ops"]), set(drawn.ops["op"]))
                for at in (*drawn.ops["invoked"], drawn.end, row["listed"][0]["at"]):
                    self.assertTrue(summary["at"] <= at <= summary["until"])

    def test_known_clocks_are_placed_exactly(self):
        origin, ran = time.monotonic_ns() // 1000, clock.Period(0, 60_000_000)
        for start in (origin, clock.unix_origin_us(origin)):
            place = clock.place(clock.Period(0, 1000), start + 30_000_000, ran, origin)
            self.assertTrue(place.is_exact)
            self.assertEqual((round(place(0), -6), place(1000) - place(0)), (30_000_000, 1000))


class WithCluster(InDirectory):
    LIGHT = ("test", "--rate", "100", "--seed", "1", "--out", "out")

    def results(self):
        results = json.loads((self.directory / "out" / "results.json").read_text())
        return results, {row["name"]: row["valid"] for row in results["checkers"]}

    def run_example(self, code, *words):
        """`timeout` saves the wait for the harness's own SIGTERM."""
        faults = ("--faults", "isolate-leader@1-5", "--time", "10")  # A stalled machine starts it late.
        program = ("timeout", "--preserve-status", "10", sys.executable, EXAMPLE, *words)
        printed = self.harness(code, *self.LIGHT, *faults, "--", *program)
        results, rows = self.results()
        self.assertEqual(rows.pop("program-history"), code == VALID)
        self.assertEqual(set(rows.values()), {True}, printed)
        self.assertLessEqual({"program", "strong", "service", "verify"}, set(rows))
        self.assertTrue(results["program"]["has_exact_times"])
        # The example has three clients. A lane is named after its first process, which depends on the order of their starts.
        report = (self.directory / "out" / "report.html").read_text()
        self.assertRegex(report.partition('"clients":')[2][:100], r'^\[("program \d+",){3}')
        return results, printed

    def test_the_example_is_valid(self):
        self.assertEqual(self.run_example(VALID)[0]["caveats"], [])

    def test_the_example_with_stale_reads_is_invalid(self):
        self.assertIn("\nThe history that the program recorded is invalid", self.run_example(INVALID, "eventual")[1])

    def test_holders_finds_a_write_without_a_fence(self):
        program = (sys.executable, Path(__file__).with_name("unfenced_workers.py"))
        self.assertIn("\nThe program failed", self.harness(INVALID, *self.LIGHT, "--time", "10", "--", *program))
        results, rows = self.results()
        self.assertEqual((results["program"]["exit_code"], rows["faults"]), (3, True))
        self.assertTrue(results["program"]["holders"]["expired"] and results["program"]["holders"]["handovers"])

    def test_a_failing_program_with_tls_an_own_nemesis_and_a_replay(self):
        self.write("mine.py", NEMESES)
        self.write("my program", 'quorate put k "$1" && quorate get k && test -f "$ETCDCTL_KEY$ETCDCTL_USER" && exit 3')
        options = ("--secure", "--network", "proxy", "-n", "./mine.py", "--time", "2")
        with mock.patch.dict(os.environ, QUORATE_USER="stranger", ETCDCTL_USER="stranger"):
            printed = self.harness(INVALID, *self.LIGHT, *options, "--", "./my program", "<b>$x")
        results, rows = self.results()
        self.assertIn("\nThe program failed", printed)
        self.assertEqual((results["program"]["exit_code"], rows["service"]), (3, True))
        self.assertTrue(results["coverage"]["faults"])
        self.assertNotIn("<b>$x", (self.directory / "out" / "report.html").read_text())
        again = subprocess.run(
            [self.directory / "out" / "repro.sh", "--simulate"], cwd="/", capture_output=True, text=True, timeout=60
        )
        self.assertIn("a program cannot be combined with --simulate", again.stderr)  # It has found both files.

    def test_ctrl_c_ends_the_program_and_keeps_the_report(self):
        script = "quorate del --prefix quorate-test/marker; echo $$ > p; mv p pid; exec sleep 600"
        command = [ROOT / "jepsen" / "run", *self.LIGHT, "--time", "10m", "--", "sh", "-c", script]
        with subprocess.Popen(command, cwd=self.directory, stdout=subprocess.DEVNULL) as harness:
            self.addCleanup(harness.kill)
            try:
                wait_until((self.directory / "pid").exists, 120, "the program did not start")
            finally:
                harness.send_signal(signal.SIGINT)
            self.assertEqual(harness.wait(120), INTERRUPTED)
        results, rows = self.results()
        self.assertEqual((results["valid"], rows["program"]), ("unknown", "unknown"))
        self.assertIn("deleted the workload's keys", " ".join(results["caveats"]))
        self.assertIsNone(start_of(int((self.directory / "pid").read_text())))


if __name__ == "__main__":
    unittest.main()
