"""jepsen/run as a user has it: verdicts, a control that is caught, a mutated history, Ctrl-C, bad arguments."""

import contextlib
import io
import json
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path
from unittest import mock

import net
import quantity
from cluster import wait_until
from harness import INTERRUPTED, VALID, edn, plan, suite, test, verification
from processes import BIN, ROOT
from support import ClusterTest

RUN = ROOT / "jepsen" / "run"
PATIENCE = 120  # seconds; machines are busy


def jepsen(*arguments, timeout=PATIENCE):
    """(exit code, what it said)."""
    done = subprocess.run([sys.executable, RUN, *map(str, arguments)], capture_output=True, text=True, timeout=timeout, check=False)
    return done.returncode, done.stdout + done.stderr


def started_in(directory):
    """Processes of a test that writes there, by the command lines of its nodes and clients."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            command = Path(f"/proc/{pid}/cmdline").read_bytes().decode(errors="replace")
        except OSError:
            continue
        if str(directory) in command and "quorate" in command:
            found.append(command.replace("\0", " "))
    return found


class Jepsen(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.out = Path(directory.name) / "result"
        # Nodes have their data in a directory of the harness's own: here too, so that they can be told from others'.
        os.environ["TMPDIR"] = directory.name
        self.addCleanup(os.environ.pop, "TMPDIR")

    def partition_test(self, network, *more):
        if why := net.backends()[network]:
            self.skipTest(f"{network}: {why}")
        code, said = jepsen("test", "-w", "register", "-n", "isolate-leader", "--time", 5, "--rate", 200, "--seed", 1,
                            "--timeout", "5s", "--network", network, "--out", self.out, *more)
        self.assertEqual(code, 0, said)
        files = {file.name for file in self.out.iterdir()}
        self.assertLessEqual({"history.jsonl", "history.edn", "results.json", "report.html", "repro.sh", "node1.log"}, files)
        lines = [json.loads(line) for line in (self.out / "history.jsonl").read_text().splitlines()]
        self.assertEqual((lines[0]["backend"], lines[0]["seed"]), (network, 1))
        self.assertTrue(any(line.get("fault") == "isolate-leader" for line in lines))
        self.assertTrue(any("cut" in str(line.get("links")) for line in lines))
        self.assertTrue(any("sample" in line for line in lines) and any("end" in line for line in lines))
        self.assertRegex(said, r"Eventual reads during partitions +holds")
        self.assertRegex(said, r"Accurate health checks +holds")
        self.assertRegex((self.out / "health.jsonl").read_text(), '"result":"written"')
        self.assertEqual(started_in(self.out.parent), [])

    def test_a_partition_through_the_proxy_is_valid_and_a_changed_history_is_not(self):
        self.partition_test("proxy")
        history = (self.out / "history.jsonl").read_text().splitlines()
        at, read = next((i, op) for i, op in enumerate(map(json.loads, history)) if op.get("f") == "read"
                        and op.get("type") == "ok" and op["result"] and op.get("on_unmet") != "serve")
        mutated = self.out / "mutated.jsonl"
        history[at] = json.dumps({**read, "result": "v999999999"})
        mutated.write_text("\n".join(history) + "\n")
        self.assertEqual(jepsen("check", mutated)[0], 1)
        self.assertEqual(jepsen("check", self.out / "history.jsonl")[0], 0)
        code, said = jepsen("check", self.out / "history.edn", "--init", "nil")
        self.assertEqual(code, 0, said)
        mutated.write_text("\n".join(history)[:-20])
        code, said = jepsen("check", mutated)
        self.assertEqual((code, "mutated.jsonl" in said), (65, True), said)

    def test_a_partition_in_namespaces_with_tls(self):
        self.partition_test("namespaces", "--secure")

    def test_a_control_is_caught(self):
        code, said = jepsen("test", "-w", "lock-unfenced", "--time", 8, "--rate", 300, "--seed", 1, "--out", self.out)
        self.assertEqual(code, 1, said)
        self.assertIn("lock: use #", said)

    def start(self, until='"op"'):
        running = subprocess.Popen([sys.executable, RUN, "test", "-w", "mixed", "-n", "halves,pause-one", "--time", "300",
                                    "--rate", "100", "--out", self.out], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(running.stdout.close)
        said = []
        threading.Thread(target=lambda: said.extend(running.stdout), daemon=True).start()
        history = self.out / "history.jsonl"
        wait_until(lambda: history.exists() and until in history.read_text(), PATIENCE, lambda: f"it does not begin: {said}")
        return running, said

    def test_ctrl_c_leaves_a_report_and_nothing_running(self):
        running, said = self.start()
        self.assertNotEqual(started_in(self.out.parent), [])
        running.send_signal(signal.SIGINT)
        self.assertEqual(running.wait(PATIENCE), 130, said)
        self.assertTrue((self.out / "report.html").exists())
        self.assertIn("interrupted", (self.out / "results.json").read_text())
        self.assertEqual(started_in(self.out.parent), [])

    def test_ctrl_c_while_nodes_start_leaves_nothing(self):
        running, said = self.start(until="")
        wait_until(lambda: any("quorated" in command for command in started_in(self.out.parent)), PATIENCE, "no node starts")
        running.send_signal(signal.SIGINT)
        self.assertEqual(running.wait(PATIENCE), 130, said)
        self.assertEqual(started_in(self.out.parent), [])
        self.assertEqual([path.name for path in self.out.parent.iterdir()], [self.out.name])

    def test_nothing_outlives_a_harness_that_is_killed(self):
        running, _ = self.start()
        running.kill()
        running.wait()
        wait_until(lambda: not started_in(self.out.parent), PATIENCE, lambda: f"left: {started_in(self.out.parent)}")

    def test_bad_arguments_are_refused_clearly(self):
        taken = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(taken.close)
        file = self.out.parent / "text"
        file.write_text("this is no history\n")
        for arguments, code, message in (
                (("test", "-w", "none-such"), 64, "unknown workload 'none-such'"),
                (("test", "-w", "register", "-n", "none-such"), 64, "unknown nemesis 'none-such'"),
                (("test", "-w", "registr"), 64, "Did you mean 'register' or 'etcd-register'?"),
                (("test", "-w", "register", "--sead", 1), 64, "Did you mean '--seed'"),
                (("test", "-w", "register", "--network", "none-such"), 64, "unknown network 'none-such'"),
                (("test", "-w", "register", "-n", "halves", "--nodes", 2), 64, "--nodes 3"),
                (("test", "-w", "register", "-n", "partitions", "--nodes", 2, "--out", self.out), 69, "none of these faults"),
                (("test", "-w", "register", "--nodes", 99), 64, "out of range: 1 to 9"),
                (("test", "-w", "register", "-n", "halves", "--time", 10, "--hold", 15), 64, "need a test of 24 s"),
                (("test", "-w", "register", "--read", "soon"), 64, "'soon' is not a read level"),
                (("test", "-w", "register", "--out", self.out.parent), 69, "not empty"),
                (("test",), 64, "required"),
                (("test", "-w", "all-features", "--endpoints", "a:1"), 64, "restarts nodes"),
                (("test", "-w", "all-features", "-n", "boot-jump", "--out", self.out.parent / "clocks"), 69, "real time"),
                (("test", "--database", "none-such"), 64, "unknown database 'none-such'"),
                (("test", "-w", "register", "--endpoints", "a:1", "--control", "last-contact"), 64, "tests a running cluster"),
                (("test", "-w", "register", "--endpoints", "a:1", "--secure"), 64, "--tls-authority"),
                (("test", "-w", "register", "--tls-authority", "a.crt"), 64, "--secure"),
                (("test", "-w", "register", "-n", "lossy", "--secure", "--network", "proxy", "--out", self.out.parent / "tls"),
                 69, "when nodes use TLS"),
                (("kill_rounds", "--kinds", "leader,none-such"), 64, "unknown kind 'none-such'"),
                (("demo", "none-such"), 64, "unknown demo"),
                (("check",), 64, "either history files or --corpus"),
                (("check", file), 65, "text"),
                (("check", file, "--model", "none-such"), 64, "unknown model"),
                (("check", self.out / "absent"), 66, "absent"),
                (("serve", self.out / "absent"), 69, "does not exist"),
                (("serve", self.out.parent, "--port", taken.getsockname()[1]), 69, "in use")):
            with self.subTest(arguments):
                got, said = jepsen(*arguments)
                self.assertEqual((got, message in said, "Traceback" in said), (code, True, False), said)

    def test_a_node_that_does_not_start_is_named_with_its_log(self):
        broken = self.out.parent / "bin"
        broken.mkdir()
        for name in ("quorate-proxy", "quorate-workload", "quorate-check"):
            (broken / name).symlink_to(BIN / name)
        (broken / "quorated").write_text("#!/bin/sh\necho cannot start: out of luck >&2\nexit 1\n")
        (broken / "quorated").chmod(0o755)
        done = subprocess.run([sys.executable, RUN, "test", "-w", "register", "--out", self.out], capture_output=True, text=True,
                              timeout=PATIENCE, check=False, env={**os.environ, "QUORATE_BIN": str(broken)})
        self.assertEqual((done.returncode, "out of luck" in done.stderr, "Traceback" in done.stderr), (69, True, False), done.stderr)


class Verification(ClusterTest):
    """What the harness makes of `quorate verify`."""

    size = 1

    def conclude(self, *answers, **asked):
        done = [subprocess.CompletedProcess([], code, json.dumps(report), "") for code, report in answers]
        with mock.patch.object(subprocess, "run", side_effect=done), mock.patch.object(verification, "PATIENCE", len(done) * 30 - 30):
            rows, notes = verification.conclude(plan.Plan("register", **asked), self.cluster)
        return [(row["valid"], row["detail"]) for row in rows], notes

    def test_a_difference_is_invalid_and_a_missing_member_is_asked_again(self):
        members = [{"id": 1, "error": None}, {"id": 2, "error": None}]
        different = 4, {"index": 7, "members": members, "differing_members": [2], "differences": [{"name": "k"}]}
        incomplete = 5, {"index": 7, "members": [{"id": 2, "error": "no answer"}]}
        self.assertEqual(self.conclude(incomplete, different), ([(False, "members [2] differ at index 7: k")], []))
        self.assertEqual(self.conclude(incomplete), ([("unknown", "the members could not be compared: member 2: no answer")], []))
        self.assertEqual(self.conclude(endpoints="theirs"), ([], ["verification was skipped: it would read the keys of other users"]))
        self.assertEqual(self.conclude(incomplete, control="no-dedupe"), ([], ["verification was skipped: member 2: no answer"]))
        self.assertEqual(self.conclude(database="redis"), ([], ["verification was skipped: the database is not Quorate"]))


class Suite(unittest.TestCase):
    """test-all, with tests that take no time."""

    def test_it_names_what_it_left_out(self):
        def run(asked, directory):
            asked.left_out = {"disk-eio": "it needs root"}
            asked.interrupted = asked.workload == "bank"
            return INTERRUPTED if asked.interrupted else VALID, directory
        said, lines = io.StringIO(), []
        with tempfile.TemporaryDirectory() as directory, mock.patch.object(test, "run", run), contextlib.redirect_stdout(said):
            code = suite.run_all(plan.Plan(""), ["register", "bank", "set"], ["disk"], directory, lines.append)
        self.assertEqual((code, [line["result"] for line in lines]), (INTERRUPTED, ["valid", "interrupted"]))
        self.assertEqual(lines[0]["left_out"], {"disk-eio": "it needs root"})
        self.assertIn("left out: disk-eio: it needs root\n  left out: set under disk: not started\n", said.getvalue())


class Names(unittest.TestCase):
    """Other people's modules may be called as ours are: Debian's linux-perf installs one called perf."""

    def test_no_other_module_hides_one_of_ours(self):
        ours = {path.stem for path in (ROOT / "jepsen").iterdir() if path.suffix == ".py" or any(path.glob("*.py"))}
        with tempfile.TemporaryDirectory() as strangers:
            for name in ours:
                (Path(strangers) / f"{name}.py").write_text("raise ImportError(f'{__file__} hides ours')\n")
            for program, argument in ((RUN, "list"), (ROOT / "jepsen" / "bench.py", "--help")):
                done = subprocess.run([sys.executable, program, argument], capture_output=True, text=True, timeout=PATIENCE, check=False,
                                      env={**os.environ, "PYTHONPATH": strangers})
                self.assertEqual((done.returncode, done.stderr), (0, ""))


class HistoryEdn(ClusterTest):
    """What it says to other people's checkers, for which ours stands in: without indices it is one."""

    size = 1

    def check(self, file, *options):
        done = subprocess.run([BIN / "quorate-check", file, *options], capture_output=True, text=True, timeout=PATIENCE, check=False)
        return done.returncode, done.stdout + done.stderr

    def test_it_is_valid_for_each_workload(self):
        self.cluster.enable_history(plan.workloads()["transact"].history_prefix)
        for name, entry in plan.workloads().items():
            if entry.has_own_clients:
                continue
            with self.subTest(name), tempfile.TemporaryDirectory() as directory:
                history, converted = Path(directory) / "history.jsonl", Path(directory) / "history.edn"
                subprocess.run([BIN / "quorate-workload", "--workload", name, "--endpoints", self.cluster.endpoints(), "--read", "strong",
                                "--clients", "5", "--rate", "300", "--time", "500ms", "--timeout", "30s", "--seed", "1",
                                "--history", history],
                               stdout=subprocess.DEVNULL, timeout=PATIENCE, check=True)
                edn.convert(history, converted)
                if entry.model in ("lock", "election", "expiry", "watch", "ranges"):  # nobody else has such a checker
                    self.assertFalse(converted.exists())
                    continue
                code, said = self.check(converted)
                self.assertEqual(code, 0, said)
                reads = [line for line in converted.read_text().splitlines() if ":f :read" in line]
                converted.write_text("\n".join(reads))
                code, said = self.check(converted, "--model", entry.model)
                self.assertEqual(code, 1, f"nobody wrote what was read: {said}")


class Durations(unittest.TestCase):
    """Those of the harness and of quorate."""

    def read(self, text):
        """What quorate makes of it, in seconds; None: refused."""
        done = subprocess.run([BIN / "quorate", f"--deadline={text}", "--print-config"], capture_output=True, text=True, timeout=PATIENCE,
                              check=False)
        shown = re.search(r'^deadline="(.*)"', done.stdout, re.MULTILINE)
        return quantity.seconds(shown[1]) if shown else None

    def test_they_are_read_alike(self):
        for text in ("200ms", "200 MS", "1.5s", " 2sec", "1min", "1m30s", "010s", ".5 s", "3 minutes"):
            with self.subTest(text):
                self.assertAlmostEqual(quantity.seconds(text), self.read(text))
                self.assertAlmostEqual(quantity.seconds(quantity.show(quantity.seconds(text))), quantity.seconds(text))
        for text in ("", "5", "-1s", "nans", "5 parsecs", "ms", "1,5s"):
            with self.subTest(text):
                self.assertIsNone(self.read(text))
                self.assertRaises(ValueError, quantity.seconds, text)
        self.assertEqual(quantity.seconds("60", bare=True), 60)


if __name__ == "__main__":
    unittest.main()
