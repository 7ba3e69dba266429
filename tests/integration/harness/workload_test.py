"""The partition tests of locks, elections and watchers: the replace-all nemesis, and bugs injected into the clients."""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from harness import INVALID, USAGE, VALID, controls, plan
from processes import BIN, ROOT
from support import ClusterTest

PATIENCE = 200  # seconds


def run(*command):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=PATIENCE, check=False)
    return done.returncode, done.stdout + done.stderr


def jepsen(*arguments):
    return run(sys.executable, ROOT / "jepsen" / "run", *arguments)


class Harness(unittest.TestCase):
    def test_watchers_follow_the_cluster_while_every_member_is_replaced(self):
        with tempfile.TemporaryDirectory() as out:
            code, said = jepsen(
                "test",
                "-w",
                "watch",
                "-n",
                "replace-all",
                "--time",
                8,
                "--rate",
                100,
                "--timeout",
                "5s",
                "--seed",
                1,
                "--out",
                out,
            )
            self.assertEqual(code, VALID, said)
            rows = {row["name"]: row for row in json.loads((Path(out) / "results.json").read_text())["checkers"]}
            self.assertGreater(rows["liveness"]["checked"], 0)
            self.assertEqual(rows["verify"]["checked"], 3)
            self.assertRegex(said, r"Watch liveness.*holds|holds.*Watch liveness")
            self.assertIn("Watchers catch up within 10 s", (Path(out) / "report.html").read_text())
            for new in (4, 5, 6):
                self.assertTrue((Path(out) / f"node{new}.log").read_text())

    def test_unsuitable_combinations_are_rejected(self):
        for arguments, message in (
            (("-w", "lock", "-n", "replace-all,members"), "cannot be combined with members"),
            (("-w", "all-features", "-n", "replace-all"), "cannot be combined with all-features"),
            (("-w", "watch", "--control", "lock-barging"), "pass -w lock"),
        ):
            with self.subTest(arguments):
                code, said = jepsen("test", *arguments)
                self.assertEqual((code, message in said), (USAGE, True), said)

    def test_every_bug_of_the_clients_has_a_recipe(self):
        for name, control in plan.client_controls().items():
            self.assertEqual(controls.RECIPES[name]["workload"], control["workload"], name)


class InjectedBugs(ClusterTest):
    """Those that show within a moment. `jepsen/run controls` also covers the ones that must outlast a time limit."""

    size = 1

    def failed_checkers(self, name, seed):
        self.quorate("del", "--from", "", "--yes", "--step", 1000)
        with tempfile.TemporaryDirectory() as directory:
            history, results = Path(directory) / "history.jsonl", Path(directory) / "results.json"
            code, said = run(
                BIN / "quorate-workload",
                "--workload",
                controls.RECIPES[name]["workload"],
                "--control",
                name,
                "--endpoints",
                self.cluster.endpoints(),
                "--clients",
                8,
                "--time",
                "1s",
                "--seed",
                seed,
                "--history",
                history,
            )
            self.assertEqual(code, 0, said)
            code, said = run(BIN / "quorate-check", "--results", results, history)
            self.assertIn(code, (VALID, INVALID), said)
            return {violation["checker"] for violation in json.loads(results.read_text())["violations"]}

    def test_each_is_caught_by_its_checker(self):
        for name in ("lock-barging", "lock-unguarded", "leader-ignores-loss", "leader-usurps", "observer-goes-back"):
            with self.subTest(name):
                checker = controls.RECIPES[name]["by"][0]
                self.assertTrue(any(checker in self.failed_checkers(name, seed) for seed in range(1, 21)))


if __name__ == "__main__":
    unittest.main()
