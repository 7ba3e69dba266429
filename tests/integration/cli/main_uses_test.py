"""The three uses of the README, briefly: a cluster, the C++ client and a partition test. No assertion depends on speed."""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from harness import HarnessError
from harness.simulation import launcher
from processes import BIN, ROOT
from support import OK, ClusterTest


def can_simulate():
    try:
        launcher.check_machine()
        launcher.probe()
    except HarnessError:
        return False
    return True


class ThreeNodes(ClusterTest):
    """Runs on the real kernel and clock. The long timeout keeps a busy machine from replacing the leader during a write."""

    flags = ("--election-timeout", "3s")

    def test_a_write_survives_the_leader(self):
        token = self.json("put", "colour", "green")["token"]
        leader = self.cluster.leader()
        leader.kill()
        self.cluster.wait_another_leader(leader, timeout=120)
        self.assertEqual(self.expect(OK, "get", "colour").strip(), b"green")
        leader.start()
        self.cluster.wait_ready()
        for level in ("strong", "bounded:200ms", f"session:{token}", "eventual"):
            self.assertEqual(self.expect(OK, "get", "colour", "--read", level, "--node", leader.id).strip(), b"green")

    def test_a_program_reads_its_write(self):
        done = subprocess.run(
            [BIN / "example_hello", self.cluster.endpoints()], capture_output=True, text=True, timeout=60
        )
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, r"strong  : world, index \d+")


class PartitionTest(unittest.TestCase):
    def test_a_register_stays_linearizable(self):
        words = "test -w register -n isolate-leader --time 5 --rate 200 --seed 1 --timeout 5s --network proxy".split()
        with tempfile.TemporaryDirectory() as out:
            done = subprocess.run(
                [sys.executable, ROOT / "jepsen/run", *words, "--out", out, *["--simulate"] * can_simulate()],
                capture_output=True,
                text=True,
            )
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            history = [json.loads(line) for line in Path(out, "history.jsonl").read_text().splitlines()]
            self.assertTrue(Path(out, "report.html").is_file())
        self.assertIn("isolate-leader", {line.get("fault") for line in history})
        self.assertIn(("read", "ok"), {(line.get("f"), line.get("type")) for line in history})


if __name__ == "__main__":
    unittest.main()
