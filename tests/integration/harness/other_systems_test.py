"""The harness on what is not its own: other databases, and clusters that run already."""

import json
import shutil
import stat
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any

from processes import ROOT
from support import ClusterTest

SERVER = """#!/usr/bin/env python3
import os, socketserver
values = {}
class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            kind, key, *value = line.decode().split()
            if value:
                values.setdefault(key, []).append(value[0])
            past = values.get(key, [])
            self.wfile.write(((past[-2:][0] if kind == "old" else past[-1]) if past else "-").encode() + b"\\n")
class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
Server((os.environ["HOST"], int(os.environ["PORT"])), Handler).serve_forever()
"""
CLIENT = """#!/usr/bin/env python3
import json, os, socket, sys
host, port = os.environ["NODES"].split("=")[1].split(":")
wire = socket.create_connection((host, int(port))).makefile("rw")
for line in sys.stdin:
    asked = json.loads(line)
    if asked["f"] == "status":
        print(json.dumps({"type": "ok", "result": {"role": "leader"}}), flush=True)
        continue
    print(asked.get("read", "write"), asked["key"], asked.get("value", ""), file=wire, flush=True)
    found = wire.readline().strip()
    print(json.dumps({"type": "ok", "result": None if found == "-" else found}), flush=True)
"""


def run(*words: object) -> "subprocess.CompletedProcess[str]":
    return subprocess.run(
        [ROOT / "jepsen" / "run", "test", *map(str, words)], capture_output=True, text=True, check=False
    )


class Databases(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory(prefix="quorate-databases-")
        self.addCleanup(directory.cleanup)
        self.path = Path(directory.name)

    def judge(self, database: object, reads: str, code: int, *more: object) -> dict[str, Any]:
        out = self.path / reads
        done = run("--database", database, "--read", reads, "--out", out, *more)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        results: dict[str, Any] = json.loads((out / "results.json").read_text(encoding="utf-8"))
        return results

    def shows_a_stale_read(self, database: str, reads: str, fault: str) -> None:
        """Nearly always at once; when it does is the database's own choice."""
        for seed in range(1, 4):
            done = run(
                "--database",
                database,
                "--read",
                reads,
                "-n",
                fault,
                "--time",
                6,
                "--rate",
                300,
                "--seed",
                seed,
                "--out",
                self.path / f"{reads}-{seed}",
            )
            if done.returncode == 1:
                return
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.fail("no stale read in three tests")

    def toy(self) -> Path:
        folder = self.path / "toy"
        folder.mkdir()
        about = {"needs": [], "reads": ["new", "old"], "networks": [], "one_port": True}
        (folder / "database.json").write_text(json.dumps(about), encoding="utf-8")
        for name, text in (("server", SERVER), ("client", CLIENT)):
            (folder / name).write_text(text, encoding="utf-8")
            (folder / name).chmod(stat.S_IRWXU)
        return folder

    def test_a_script_and_a_program_are_enough(self) -> None:
        folder = self.toy()
        self.assertGreater(self.judge(folder, "new", 0, "--nodes", 1, "--time", 1)["operations"], 50)
        # With overlapping writes, the shortest proof could need a second read.
        stale = self.judge(folder, "old", 1, "--nodes", 1, "--time", 1, "--clients", 1)["violations"][0]
        self.assertEqual(len(stale["ops"]), 3, stale)
        self.assertIn(
            "needs Quorate nodes", run("--database", folder, "-n", "disk-full", "--out", self.path / "x").stderr
        )
        self.assertIn("does not exist", run("--database", self.path).stderr)

    def test_a_client_may_start_slowly(self) -> None:
        folder = self.toy()
        slow = CLIENT.replace(
            "for line in", 'if os.environ["TIMEOUT"] == "0.5":\n    __import__("time").sleep(3)\nfor line in'
        )
        (folder / "client").write_text(slow, encoding="utf-8")
        self.judge(folder, "new", 0, "--nodes", 1, "--time", 1, "--clients", 1, "--timeout", "500ms")

    @unittest.skipUnless(shutil.which("redis-server"), "SKIPPED: needs Redis (./run setup peers)")
    def test_a_replica_of_redis_serves_old_values(self) -> None:
        self.judge("redis", "primary", 0, "--time", 2, "--rate", 200)
        self.shows_a_stale_read("redis", "replica", "isolate-leader")

    @unittest.skipUnless(shutil.which("etcd"), "SKIPPED: needs etcd (./run setup peers)")
    def test_serializable_reads_of_etcd_are_old_where_a_node_slept(self) -> None:
        self.shows_a_stale_read("etcd", "serializable", "pause-one")


class Endpoints(ClusterTest):
    def test_a_running_cluster_is_tested_and_left_as_it_was(self) -> None:
        with tempfile.TemporaryDirectory(prefix="quorate-endpoints-") as directory:
            words = ("-w", "register", "--endpoints", self.cluster.endpoints(1), "--rate", 200, "--timeout", "5s")
            done = run(*words, "--time", 2, "--out", f"{directory}/empty")
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            report = Path(directory, "empty", "report.html").read_text(encoding="utf-8")
            self.assertRegex(report, r"node \d led")
            self.assertIn(f"on {len(self.cluster.nodes)} nodes in", report)
            self.assertEqual(self.cluster.quorate("scan", "--count")[1], b"0\n")
            self.expect(0, "put", "mine", "1")
            done = run(*words, "--time", 2, "--out", f"{directory}/full")
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.assertEqual(self.expect(0, "get", "mine"), b"1")


if __name__ == "__main__":
    unittest.main()
