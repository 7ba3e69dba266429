"""quorated --dev, and the habits that users bring to the command line."""

import json
import os
import pathlib
import pty
import re
import shlex
import signal
import subprocess
import tempfile
import unittest

from cluster import BIN, free_ports, wait_until
from support import COMPARE_FAILED, NOT_FOUND, OK, REFUSED, USAGE, Cluster

TEMPORARY_FAILURE = 75


class WithDevNode(unittest.TestCase):
    """The nodes use free ports, because the default ones may belong to another cluster."""

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.temporary = self.directory / "tmp"
        self.temporary.mkdir()
        self.endpoint, peer, http = (f"127.0.0.1:{port}" for port in free_ports(3))
        self.command = [
            BIN / "quorated",
            "--dev",
            "--client-addr",
            self.endpoint,
            "--peer-addr",
            peer,
            "--http-addr",
            http,
        ]
        self.environment = {**os.environ, "TMPDIR": str(self.temporary), "QUORATE_ENDPOINTS": self.endpoint}

    def start(self):
        node = self.enterContext(
            subprocess.Popen(
                self.command, env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
            )
        )
        self.addCleanup(node.terminate)
        self.assertIn("The data is not kept", node.stdout.readline())
        self.assertIn(f"quorate --endpoints {self.endpoint} put", node.stdout.readline())
        return node

    def quorate(self, line, code=OK, **more):
        more = {
            "stdout": subprocess.PIPE,
            "stderr": subprocess.PIPE,
            "env": self.environment,
            "cwd": self.directory,
            **more,
        }
        done = subprocess.run([BIN / "quorate", *shlex.split(line)], text=True, timeout=30, check=False, **more)
        self.assertEqual(done.returncode, code, f"{line}: {done.stdout}{done.stderr}")
        return done


class DevMode(WithDevNode):
    def refusal(self, code, *flags, **variables):
        done = subprocess.run(
            [*self.command, *flags],
            env=self.environment | variables,
            capture_output=True,
            text=True,
            timeout=30,
            check=False,
        )
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def test_the_data_is_removed_however_the_node_ends(self):
        for ending in (signal.SIGINT, signal.SIGKILL):
            node = self.start()
            self.quorate("get k", NOT_FOUND)
            self.quorate("put k v")
            node.send_signal(ending)
            node.wait()
            wait_until(lambda: not any(self.temporary.iterdir()), 30, "the directory is still there")

    def test_the_settings_of_a_real_node_are_rejected(self):
        real = self.directory / "real"
        real.mkdir()
        (real / "precious").touch()
        config = self.directory / "node.conf"
        config.write_text(f"data-dir = {real}\n")
        self.assertIn("--data-dir: cannot be used with --dev", self.refusal(USAGE, "--data-dir", real))
        self.assertIn("QUORATE_DATA_DIR: cannot", self.refusal(USAGE, QUORATE_DATA_DIR=str(real)))
        self.assertIn("node.conf:1: data-dir: cannot", self.refusal(USAGE, QUORATED_CONFIG=str(config)))
        self.assertIn("--join: cannot", self.refusal(USAGE, "--join", self.endpoint))
        self.assertEqual(os.listdir(real), ["precious"])

    def test_a_busy_port(self):
        self.start()
        self.assertIn("the port is in use", self.refusal(TEMPORARY_FAILURE))
        self.assertEqual(len(os.listdir(self.temporary)), 1)


class Habits(WithDevNode):
    def test_foreign_commands_point_to_ours(self):
        for line, ours in {
            "expire k 10": "touch",
            "SETEX k 10 v": "--ttl",
            "lease grant 10": "10s",
            "snapshot save x.db": "backup",
            "get k --rev 5": "as-of",
            "put k v EX 10": "--ttl",
            "put -cas k v": "--expect-index",
            "put k": "stdin",
            "kv delete k": "del?",
            "del -recurse app/": "--prefix",
            "del a b": "txn",
            "get app/ --prefix": "scan",
            "get k -w json": "--json",
            "watch k --rev 5": "--from",
            "user add anna": "set?",
            "endpoint health": "status",
            "-h localhost get k": "--endpoints",
            "get -http-addr=localhost:1 k": "--endpoints",
            "del --prefx a": "--prefix?",
            "watch k --prefix --rev=5": "--from",
            "watch k --prefix --rev 5": "--from",
            "lease timetolive 1": "show?",
            "compact 5": "history compact",
        }.items():
            with self.subTest(line):
                self.assertIn(ours, self.quorate(line, USAGE).stderr)

    def test_prefix_after_the_key(self):
        self.start()
        for line in (
            "del app/ --prefix",
            "del app/ --prefix --yes",
            "del --step 5 --prefix --yes app/",
            "del --prefix -- app/",
        ):
            self.quorate("put app/a 1")
            self.quorate("put other 2")
            self.assertEqual(self.quorate("scan app/ --prefix --keys-only").stdout, "app/a\n")
            self.assertEqual(self.quorate(line).stdout, "1\n")
        self.assertIn("--yes", self.quorate("del '' --prefix", USAGE).stderr)
        self.quorate("del other --prefix app/", USAGE)
        self.quorate("del --prefix --yes", NOT_FOUND)
        self.assertIn("no wildcards", self.quorate("scan 'o*'").stderr)
        self.assertEqual(self.quorate("get other --read bounded:1m30s").stdout, "2")

    def test_every_command_has_its_own_examples(self):
        pending = [""]
        while pending:
            path = pending.pop()
            text = self.quorate(f"{path} --help").stdout
            self.assertIn(f"quorate{path} ", text.partition("Examples:")[2].replace("\n", " "), path)
            listed = re.search(r"(?ims)^Subcommands:\n(.*?)\n\n", text)
            pending += [f"{path} {name}" for name in re.findall(r"(?m)^  (\S+)", listed[1] if listed else "")]

    def test_completion_offers_the_values_of_each_command(self):
        script = self.quorate("completion bash").stdout

        def complete(words):
            call = f'COMP_WORDS=(quorate {words} ""); COMP_CWORD={len(words.split()) + 1}; _quorate; echo "${{COMPREPLY[@]}}"'
            return subprocess.check_output(["bash", "-c", script + call], text=True).split()

        for command in ("import", "export"):
            formats = self.quorate(f"{command} --format none -", USAGE).stderr.partition("one of ")[2]
            self.assertEqual(complete(f"{command} --format"), formats.strip().split(", "))
        self.assertEqual(complete("get k --on-unmet"), ["wait", "refuse", "serve"])
        self.assertIn("off", complete("freeze"))

    def test_no_colours_on_a_dumb_terminal(self):
        for term, coloured in (("xterm", True), ("dumb", False)):
            screen, terminal = pty.openpty()
            self.quorate("frobnicate", USAGE, stderr=terminal, env={"TERM": term})
            self.assertEqual(b"\x1b" in os.read(screen, 4096), coloured)
            os.close(screen)
            os.close(terminal)


class Output(WithDevNode):
    def test_verbose_get(self):
        self.start()
        revision = json.loads(self.quorate("--json put k v").stdout)["index"]
        self.quorate("put other v")
        apart = self.quorate("-v get k")
        self.assertEqual(apart.stdout, "v")
        self.assertRegex(apart.stderr, rf"(?s)\Aindex .*\nrevision {revision} of k")
        for line in ("-v get k", "get k --explain", "-v put k v --return-previous"):
            self.assertEqual(self.quorate(line, stderr=subprocess.STDOUT).stdout.splitlines()[0], "v")
        self.assertEqual(self.quorate("get k", stderr=subprocess.STDOUT).stdout, "v")

    def test_request_ids_of_successful_requests(self):
        self.start()
        for line in (
            "put k 1",
            "get k",
            "get k k",
            "incr k",
            "touch k 1h",
            "scan",
            "scan --count",
            "status",
            "member list",
            "freeze off",
            "whoami",
            "snapshot",
            "backup --force b",
            "verify",
            "session revoke --all",
            "watch --from 1 --limit 1",
        ):
            with self.subTest(line):
                self.assertRegex(self.quorate(f"-v {line}").stderr, r"(?m)^request \w+-\w+ \(")
                self.assertRegex(json.loads(self.quorate(f"--json {line}").stdout)["request_id"], r"^\w+-\w+$")
        request = json.loads(self.quorate("--json del k").stdout)["request_id"]
        self.assertIn('delete "k"', self.quorate(f"trace {request}").stdout)

    def test_every_printed_cluster_id_is_accepted(self):
        self.start()
        self.quorate("put k v")
        ids = [json.loads(self.quorate(f"--json {line}").stdout)["cluster_id"] for line in ("status", "backup b")]
        inspect = [BIN / "quorate-inspect", "--json"]
        ids.append(json.loads(subprocess.check_output([*inspect, "backup", self.directory / "b"]))["cluster"])
        data = next(self.temporary.iterdir()) / "data"
        ids.append(json.loads(subprocess.check_output([*inspect, "identity", data]))["identity"]["cluster"])
        for cluster_id in ids:
            self.quorate(f"--cluster-id {cluster_id} get k")

    def test_inclusive_comparisons(self):
        self.start()
        index = json.loads(self.quorate("--json put k 10").stdout)["index"]
        true = [
            "number k >= 10",
            "number k <= 10",
            f"number k >= {-2**63}",
            f"number k <= {2**63 - 1}",
            "value k >= 10",
            "value k <= 10",
            "value k >= ''",
            f"index k >= {index}",
            f"index k <= {index}",
            "index none >= 0",
            f"index k <= {2**64 - 1}",
        ]
        false = [
            "number k >= 11",
            "number k <= 9",
            "value k >= 10a",
            "value k <= 1",
            "value none <= z",
            "value none >= ''",
            f"index k >= {index + 1}",
            f"index k <= {index - 1}",
        ]
        for condition in true + false:
            self.quorate("txn -", OK if condition in true else COMPARE_FAILED, input=f"if\n{condition}\nthen\nget k\n")

    def test_backup_before_the_bootstrap_has_finished(self):
        cluster = Cluster(3)
        self.addCleanup(cluster.stop)
        node = cluster[1]
        process = self.enterContext(subprocess.Popen(node.command("--bootstrap"), stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        self.assertTrue(any("serving" in line for line in process.stderr))
        self.environment["QUORATE_ENDPOINTS"] = node.endpoint
        for line in ("backup b", "backup b --node 1 --behind-is-fine", "snapshot"):
            self.assertIn("not bootstrapped", self.quorate(f"--deadline 500ms {line}", REFUSED).stderr)


if __name__ == "__main__":
    unittest.main()
