#!/usr/bin/env python3
"""--simulate, --stop-at and search, as a user runs them."""

import html
import os
import re
import subprocess
from pathlib import Path

from harness import INVALID, UNAVAILABLE, UNKNOWN, USAGE, VALID
from simulation_support import RUN, SimulationTest, main, slow

FAILING = "test --simulate -w watch --control watch-twice --faults halves@0.5-1 --time 2 --rate 200 --seed 1"


def records(directory):
    return {path.name: path.read_bytes() for path in directory.iterdir() if path.suffix in (".jsonl", ".log")}


class Replay(SimulationTest):
    def check_replay(self, options):
        first, [result] = self.harness(f"test --simulate --seed 3 --rate 150 {options}", VALID)
        second, [again] = self.harness("", VALID, [first / "repro.sh"], cwd="/", env={**os.environ, "TZ": "XYZ-9"})
        self.assertEqual(result["simulation"], again["simulation"])
        self.assertGreater(result["operations"], 50)
        self.assertLessEqual({"history.jsonl", "node1.log"}, set(records(first)))
        self.assertEqual(
            [name for name, content in records(first).items() if content != (second / name).read_bytes()], []
        )
        self.assertIn("This run was simulated", (first / "report.html").read_text())
        return result["simulation"]["trace"]

    def test_register(self):
        options = "-w register -n partitions,kill,pause,disk,clock --time 12"
        _, [other] = self.harness(f"test --simulate --seed 4 --rate 150 {options}", VALID)
        self.assertNotEqual(self.check_replay(options), other["simulation"]["trace"])

    @slow
    def test_etcd_watch(self):
        self.check_replay("-w etcd-watch -n links,power-loss --network virtual --time 6")

    @slow
    def test_damaged_tables(self):
        self.check_replay(
            "-w append --network virtual --faults read-glitch@0.1-2,bad-sector@2-3,bad-blocks@3-5 --time 6"
        )

    @slow
    def test_all_features(self):
        self.check_replay("-w all-features --time 12")

    def test_a_watch_of_a_paused_node_is_no_violation(self):
        out, _ = self.harness("test --simulate -w watch --faults pause-leader@0.2-6 --time 8 --seed 1", VALID)
        self.assertIn("is not serving the watch", (out / "history.jsonl").read_text())

    def test_a_cluster_that_was_down_throughout_is_unknown(self):
        _, [result] = self.harness(
            "test --simulate -w register --faults outage@0-2 --time 2 --rate 100 --seed 1", UNKNOWN
        )
        self.assertEqual(
            (result["coverage"]["faults"], result["coverage"]["crashes"]), ({"outage": 1}, {"power-loss": 3})
        )

    def test_what_cannot_be_simulated_is_rejected(self):
        for options in ("-w neighbours", "-w register --network namespaces", "-w register --endpoints 127.0.0.1:1"):
            self.harness(f"test --simulate {options}", USAGE)
            self.assertIn("cannot be simulated: ", self.said)

    def test_wrong_options(self):
        for options, cause in (
            ("--stop-at 1s --seed 1", "--simulate"),
            ("--faults kill-one@3-2", "invalid fault"),
            ("--faults kill-one@1-3,pause-one@2-4", "overlap"),
            ("--faults halves@30-31", "--time"),
        ):
            self.harness(f"test -w register {options}", USAGE)
            self.assertIn(cause, self.said)
        out, results = self.harness("search --seeds 1..1000 -n upgrade", UNAVAILABLE)
        self.assertEqual((results, list(out.iterdir())), ([], []))


class Failures(SimulationTest):
    def test_the_reports_command_halts_at_a_violation_without_changing_the_run(self):
        first, [result] = self.harness(FAILING, INVALID)
        report, second = html.unescape((first / "report.html").read_text()), self.new_directory()
        commands = re.findall(r"<code>jepsen/run ([^<]* --stop-at \S+)</code>", report)
        self.assertEqual(len(commands), len(result["violations"]))
        with subprocess.Popen(
            [*RUN, *commands[0].split(), "--out", second], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        ) as process:
            pid = next(match[1] for line in process.stdout if (match := re.search(r"node \d +gdb -p (\d+)", line)))
            program, so_far = Path(f"/proc/{pid}/exe").readlink().name, (second / "history.jsonl").read_bytes()
            process.communicate("\n")
        self.assertEqual((program, process.returncode), ("quorated-controls", INVALID))
        self.assertLess(len(so_far), len(records(first)["history.jsonl"]))
        self.assertTrue(records(first) == records(second))

    def test_a_search_shrinks_and_saves_a_failure(self):
        words = "search --seeds 1..1 -w watch --control watch-twice -n halves,kill-one --time 6 --rate 100"
        out, [result] = self.harness(words, INVALID)
        self.assertEqual((result["verdict"], result["directory"]), ("invalid", str(out / "seed-1")))
        self.assertRegex((out / "seed-1/repro.sh").read_text(), "-n none .*--time 1s .*--faults none")
        self.assertTrue((out / "seed-1/report.html").exists())
        again, _ = self.harness("", INVALID, [out / "seed-1/repro.sh"])
        self.assertTrue(records(again) == records(out / "seed-1"))
        _, [original] = self.harness("", INVALID, [out / "seed-1/original.sh"])
        self.assertEqual(original["simulation"]["trace"], result["trace"])

    def test_a_search_keeps_nothing_of_valid_seeds(self):
        out, results = self.harness("search --seeds 1..2 --time 3 --rate 100", VALID)
        self.assertEqual((len({result["workload"] for result in results}), list(out.iterdir())), (2, []))


if __name__ == "__main__":
    main()
