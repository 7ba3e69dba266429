"""A short run of the workload neighbours. It checks losses, memory and counted work, but not latency."""

import collections
import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from harness.neighbours import bursts, checker, fleet
from processes import ROOT

BURSTS = (
    "native-operations,http-operations,etcd-operations,native-listed-ids,native-lease-churn,native-predicted-ids,"
    "native-idle-watches,etcd-slow-readers,etcd-lagging-watches,native-old-password,native-overruns,etcd-overruns"
)
# The replies to a request that a node could not understand.
MALFORMED = {"native": {"INVALID", "PROTOCOL", "UNSUPPORTED"}, "http": {"400", "405", "415"}, "etcd": {"12", "13"}}


class ShortRun(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = tempfile.TemporaryDirectory()
        cls.addClassCleanup(directory.cleanup)
        cls.out = Path(directory.name)
        cls.done = subprocess.run(
            [
                sys.executable,
                ROOT / "jepsen" / "run",
                "test",
                "-w",
                "neighbours",
                "--nodes",
                "1",
                "--secure",
                "--network",
                "proxy",
                "--untimed",
                "--rate",
                "200",
                "--hold",
                "1.5s",
                "--time",
                "400",
                "--bursts",
                BURSTS,
                "--seed",
                "1",
                "--out",
                cls.out,
            ],
            capture_output=True,
            text=True,
            timeout=550,
            check=False,
        )

    def test_the_bystanders_are_unharmed(self):
        self.assertEqual(self.done.returncode, 0, self.done.stdout + self.done.stderr)
        rows = {row["name"]: row for row in json.loads((self.out / "results.json").read_text())["checkers"]}
        for name in ("losses", "calls", "memory", "work", "strong"):
            self.assertGreater(rows[name]["checked"], 0, name)
        self.assertNotIn("latency", rows)
        self.assertEqual(rows["bursts"]["checked"], len(BURSTS.split(",")))
        self.assertIn("native-lease-churn", (self.out / "report.html").read_text())

    def test_the_fleets_were_renewed(self):
        journal = [json.loads(line) for line in (self.out / "neighbours.jsonl").read_text().splitlines()]
        calls = {(entry["who"], entry["call"]) for entry in journal if entry["f"] == "call" and not entry["error"]}
        names = (checker.CONCURRENT_PUTS, *(f"renewal of {kind}" for kind in fleet.KINDS))
        self.assertLessEqual({(who, name) for who in checker.BYSTANDERS for name in names}, calls)

    def test_the_nodes_understood_every_operation(self):
        journal = [json.loads(line) for line in (self.out / "neighbours.jsonl").read_text().splitlines()]
        replies = {burst["name"]: burst["replies"] for burst in checker.bursts_of(journal)}
        for port, malformed in MALFORMED.items():
            codes = collections.defaultdict(set)
            for reply in replies[f"{port}-operations"]:
                name, _, code = reply.rpartition(" ")
                codes[name].add(code)
            self.assertEqual(set(codes), set(bursts.GENERATORS[port]))
            self.assertEqual({name for name in codes if codes[name] & malformed}, set())


if __name__ == "__main__":
    unittest.main()
