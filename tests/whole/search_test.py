#!/usr/bin/env python3
"""search --for: its rotation, its summary, and how it ends."""

import contextlib
import dataclasses
import io
import json
import signal
import subprocess
import unittest
from unittest import mock

import nemesis
from cluster import wait_until
from harness import (
    BUG,
    HarnessError,
    INTERRUPTED,
    INVALID,
    UNAVAILABLE,
    UNKNOWN,
    USAGE,
    VALID,
    command_line,
    controls,
    plan as plans,
)
from harness.simulation import launcher, search
from harness.simulation.trial import Trial
from harness.timed_search import failures, page, recipes, rotation, summary, views
from simulation_support import RUN, SimulationTest

TESTS = 130  # fewer than two cores run in ten minutes
SHORT = "--time 2 --rate 100 --nodes 3 -n none"


def planned(words="", first=1):
    tests = command_line.rotation_of(command_line.parse(["search", "--for", "1", *words.split()]))
    return [tests.plan_of(seed) for seed in range(first, first + TESTS)]


class Rotation(unittest.TestCase):
    def test_it_reaches_all_workloads_faults_and_settings(self):
        for period in range(3):
            tests = planned(first=period * rotation.PERIOD + 1)
            self.assertEqual({plan.workload for plan in tests}, set(search.all_workloads()))
            self.assertEqual(
                set(nemesis.REGISTRY) - {name for plan in tests for name in plan.nemeses},
                {"boot-slow", "holders", "upgrade", "upgrade-trial"},
            )
            commands = "\n".join(f"{summary.command_of(plan)} " for plan in tests)
            for words in (
                "--nodes 3",
                "--nodes 4",
                "--nodes 5",
                "--learners 1",
                "--lease-reads on",
                "--profile",
                "--value-bytes",
                "--batch-bytes 1 ",
                "--election-timeout",
                "--timeout 2s",
                "--hold 14s",
            ):
                self.assertIn(words, commands)

    def test_faults_with_time_limits_come_early(self):
        early = {(plan.workload, *plan.nemeses) for plan in planned()[:10]}
        for test in (
            ("reads", *nemesis.GROUPS["followers"]),
            ("register", "mtu"),
            ("register", "hang-leader"),
            ("register", "doomed-transfer"),
            ("register", "lost-snapshot"),
        ):
            self.assertIn(test, early)

    def test_overlapping_strong_reads_of_a_port_come_early(self):
        self.assertIn(
            ("etcd-register", "strong", 30), [(one.workload, one.read, one.clients) for one in planned()[:10]]
        )

    def test_an_injected_bug_brings_its_faults(self):
        for name, recipe in controls.RECIPES.items():
            with self.subTest(name):
                options = command_line.parse(["test", "--simulate", "-w", recipe["workload"], "--control", name])
                self.assertEqual(command_line.test_plan(options)[0].hold, recipe.get("hold", 0))

    def test_recipes_name_what_exists(self):
        workloads = set(search.all_workloads())
        for recipe in recipes.RECIPES:
            self.assertLessEqual(set(recipe.nemeses), set(nemesis.REGISTRY))
            self.assertLessEqual(set(recipe.workloads), workloads)

    def test_each_command_is_accepted_and_means_the_same_test(self):
        for plan in planned():
            again, named = command_line.test_plan(command_line.parse(plan.arguments()))
            self.assertEqual(again, dataclasses.replace(plan, timeout=round(plan.timeout, 6)))
            plans.check(again, named)
            self.assertEqual(plans.unsuitable(plan, plan.nemeses), {})

    def test_given_options_stay_even_if_they_are_the_defaults(self):
        tests = planned("--nodes 3 --learners 0 --lease-reads off --time 20 --rate 500 --timeout 1s -n halves")
        self.assertEqual(
            {(one.nodes, one.shape.lease_reads, one.seconds, one.rate, one.timeout, *one.nemeses) for one in tests},
            {(3, "off", 20, 500, 1, "halves")},
        )

    def test_a_given_profile_keeps_the_proxy(self):
        self.assertEqual({plan.network for plan in planned("--profile regions -w all-features")}, {"proxy"})

    def test_choices_give_way_to_given_options(self):
        for words in (
            "--lease-reads on --learners 1",
            "--profile regions",
            "-n boot-jump,star",
            "--nodes 1 --hold 30s",
            "--secure",
            "--nodes 9 --time 5",
        ):
            for plan in planned(words)[::5]:
                plans.check(plan, plan.nemeses)
                self.assertEqual(plans.unsuitable(plan, plan.nemeses), {}, words)


class Search(SimulationTest):
    def in_process(self, words):
        """Returns the exit code and the output."""
        with contextlib.redirect_stdout(io.StringIO()) as said, contextlib.redirect_stderr(said):
            return command_line.main([*words.split(), "--out", self.new_directory()]), said.getvalue()

    def test_the_first_violation_ends_it_and_replays(self):
        out, [result] = self.harness(
            f"search --for 1h --seeds 1..9 --fail-fast -w watch --control watch-twice {SHORT}", INVALID
        )
        failed = result["failures"][0]
        self.assertIn(failed["command"], self.said)
        self.assertIn(
            "Ordered, exactly-once watches",
            [row["name"] for row in result["properties"] if row["result"] == "violated"],
        )
        self.assertIn(f"seed-{failed['seed']}/report.html", (out / "summary.html").read_text())
        self.assertTrue((out / f"seed-{failed['seed']}/report.html").exists())
        _, [again] = self.harness(" ".join(failed["args"]), INVALID)
        self.assertEqual(again["simulation"]["trace"], failed["trace"])

    def test_an_interruption_keeps_the_results(self):
        out = self.new_directory()
        words = (
            f"search --for 1h --seeds 1..99999 -w mixed --learners 1 --value-bytes 16KiB --batch-bytes 1 {SHORT} --json"
        )
        with subprocess.Popen(
            [*RUN, *words.split(), "--out", out], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
        ) as process:
            try:
                wait_until(
                    lambda: (out / "tests.jsonl").exists() or process.poll() is not None, 1000, "no test has finished"
                )
            finally:
                process.send_signal(signal.SIGTERM)
            result = json.loads(process.communicate()[0])
        self.assertEqual((process.returncode, result["verdict"], result["interrupted"]), (INTERRUPTED, "valid", True))
        self.assertEqual(json.loads((out / "summary.json").read_text()), result)
        self.assertEqual(result["tests"], len((out / "tests.jsonl").read_text().splitlines()))
        self.assertIn("kill-all", result["not_exercised"]["faults"])
        self.assertGreater(result["situations"]["voters-changed"], 0)
        self.assertEqual(
            {path.name for path in out.iterdir()}, {"summary.json", "summary.html", "tests.jsonl", "example"}
        )
        self.assertIn('href="example/report.html"', (out / "summary.html").read_text())
        self.assertTrue((out / "example/report.html").exists())
        self.assertLessEqual(
            {"writes", "strong", "eventual"}, {row["level"] for row in result["service"] if row["served"]}
        )

    def test_the_time_ends_a_running_test_and_no_test_is_no_proof(self):
        with mock.patch.object(summary, "OVERDUE_SECONDS", 0):
            code, said = self.in_process("search --for 1s -w register -n none --time 10h")
        self.assertEqual(code, UNKNOWN)
        self.assertIn("No test finished", said)
        self.assertRegex(said, r"UNFINISHED: .*\n.* test --simulate -w register")

    def test_only_unusually_long_unfinished_tests_are_named(self):
        total, slow = summary.Summary(), plans.Plan("bank")
        total.add(Trial(slow, VALID, results={"checkers": []}), {"took": 40})
        for seed, (workload, took) in enumerate((("register", 10), ("register", 100), ("bank", 100), ("bank", 200))):
            total.add_unfinished(plans.Plan(workload, seed=seed), took)
        result = total.to_json() | {"seconds": 600, "interrupted": False, "running": False, "notes": []}
        for shown in (views.text(result), page.render(result)):
            self.assertEqual([one["seed"] for one in result["unfinished"] if one["command"] in shown], [1, 3])

    def test_a_test_that_hangs_is_an_error(self):
        with mock.patch("harness.timed_search.run.HANGS_AFTER", -1000):
            code, said = self.in_process(f"search --for 1h --seeds 1..2 -w cas {SHORT}")
        self.assertEqual(code, BUG)
        self.assertIn("2 tests (2 error)", said)

    def test_a_machine_without_namespaces(self):
        with mock.patch.object(launcher, "probe", side_effect=[HarnessError("no namespaces"), None]):
            code, said = self.in_process("search --for 1h --seeds 1 -w append -n outage --time 8 --rate 100 --nodes 3")
        self.assertEqual(code, VALID, said)
        self.assertIn("a replay may differ", said)

    def test_every_simulation_falls_back(self):
        for words, expected in (
            ("test --simulate --seed 1", INVALID),
            ("search --seeds 1 --jobs 1", INVALID),
            ("test --simulate --seed 1 --stop-at 1s", UNAVAILABLE),
        ):
            with mock.patch.object(launcher, "probe", side_effect=[HarnessError("forbidden"), None]):
                code, said = self.in_process(f"{words} -w watch --control watch-twice {SHORT}")
            self.assertEqual(code, expected, said)
            self.assertIn("root or user namespaces", said)
            self.assertNotRegex(said, "Repeat it exactly|Halt it|shrinking")

    def test_seeds_need_a_simulator(self):
        for words in ("search --for 1h --seeds 1..9", "search --seeds 1..9", "test --simulate"):
            with mock.patch("platform.machine", return_value="aarch64"):
                code, said = self.in_process(words)
            self.assertEqual(code, UNAVAILABLE)
            self.assertIn("test-all" if words.startswith("search") else "needs Linux on x86-64", said)

    def test_wrong_options(self):
        for words in ("", "--for 1h -w neighbours", "--for 1h -n nonsense", "--for 1h -w bank --value-bytes 100"):
            self.assertEqual(self.in_process(f"search {words}")[0], USAGE, words)

    def test_many_errors_neither_fill_the_disk_nor_hide_a_violation(self):
        out, files, total = self.new_directory(), self.new_directory(), summary.Summary()
        saved = failures.Failures(out)
        for seed, code in enumerate([BUG] * 100 + [INVALID]):
            tried = Trial(plans.Plan("register", seed=seed), code)
            saved.save(tried, files)
            total.add(tried, summary.describe(tried))
        self.assertEqual(len(list(out.iterdir())), failures.MAX_SAVED + 1)
        self.assertEqual((total.code, total.to_json()["failures"][0]["seed"]), (INVALID, 100))

    def test_only_a_few_idle_tests_are_excused(self):
        for checker, valid_tests, code in (
            ("operations", 10, VALID),
            ("operations", 9, UNKNOWN),
            ("verify", 10, UNKNOWN),
        ):
            total, plan = summary.Summary(), plans.Plan("register")
            results = {"checkers": [{"name": checker, "valid": "unknown", "checked": 0}]}
            for tried in [Trial(plan, UNKNOWN, (checker,), results=results), *[Trial(plan, VALID)] * valid_tests]:
                total.add(tried, summary.describe(tried))
            self.assertEqual(total.code, code)


if __name__ == "__main__":
    unittest.main()
