#!/usr/bin/env python3
"""Commands of `jepsen/run` that users keep in repro.sh files and scripts."""

import signal
import unittest

from harness import command_line, fault_list, outcome, test
from harness.timed_search import service, summary

REPLAY = (
    "test --simulate -w cas -n halves,disk-glitch --nodes 3 --read strong --time 4s --rate 150 --clients 20 --timeout 1s "
    "--seed 7 --network virtual --faults halves@0.5-2.25/network/0"
).split()


class Commands(unittest.TestCase):
    def test_a_shrunk_test(self):
        plan, _ = command_line.test_plan(command_line.parse([*REPLAY, "--stop-at", "1.5s"]))
        self.assertEqual((plan.arguments(), plan.stop_at), (REPLAY, 1.5))
        self.assertEqual(
            [(one.name, one.at, one.until, one.seed) for one in test.schedule(plan)],
            [("halves", 0.5, 2.25, "7/network/0")],
        )

    def test_the_workload_and_the_faults_for_links(self):
        plan, _ = command_line.test_plan(command_line.parse("test --simulate -w everyday --seed 7".split()))
        self.assertIn("everyday", plan.arguments())
        plan, _ = command_line.test_plan(
            command_line.parse("test --simulate -w everyday --above-ceiling --old /old".split())
        )
        self.assertLessEqual({"--above-ceiling", "/old"}, set(plan.arguments()))
        for names in ("transfers", "narrow,mtu,silence"):
            plan, _ = command_line.test_plan(
                command_line.parse(f"test --simulate -n {names} --time 600 --seed 7".split())
            )
            self.assertEqual({one.name for one in test.schedule(plan)}, {"narrow", "mtu", "silence"})

    def test_the_workload_of_the_library(self):
        plan, _ = command_line.test_plan(command_line.parse("test --simulate -w library -n shaky-clients".split()))
        self.assertEqual((plan.kind.programs, plan.nemeses), (("quorate-library",), ["shaky-clients"]))

    def test_a_membership_change_during_a_kill(self):
        fault_list.check(fault_list.parse("kill-one@1-5,members@2-4,pause-one@6-8,replace@6-8", 1), 9)

    def test_the_stories(self):
        plan, _ = command_line.test_plan(command_line.parse("test --simulate -n stories,cut-clients".split()))
        self.assertLessEqual(
            {
                "swap-quorum",
                "crash-points",
                "crash-at-switch",
                "bit-flips",
                "lost-replies",
                "leader-in-minority",
                "chase-leader",
                "duel",
                "figure-eight",
                "orphan-change",
                "stale-leader",
                "cut-clients",
            },
            set(plan.nemeses),
        )

    def test_the_faults_of_tables(self):
        plan, _ = command_line.test_plan(command_line.parse("test --simulate -n failed-reads,bad-blocks".split()))
        self.assertEqual({"read-glitch", "bad-sector", "bad-blocks"}, set(plan.nemeses))

    def test_the_mistakes_of_operators(self):
        plan, _ = command_line.test_plan(command_line.parse("test --simulate --network virtual -n mistakes".split()))
        self.assertLessEqual({"copy-one", "copy-all", "foreign-node", "renumber"}, set(plan.nemeses))

    def test_the_summary_of_a_search(self):
        total = summary.Summary()
        total.add_service({service.Group("halves", "eventual", False): service.Tally(3, 2, 1)})
        self.assertLessEqual({"service", "grid", "example"}, set(total.to_json()))
        self.assertLessEqual(
            {"fault", "level", "pinned", "operations", "served", "worst_staleness_us"},
            set(total.to_json()["service"][0]),
        )

    def test_the_row_of_a_failed_client_program(self):
        verdicts = [outcome.clients_row("the clients", code, "")["valid"] for code in (-signal.SIGABRT, 1, 0, None)]
        self.assertEqual(verdicts, [False, "unknown", "unknown", "unknown"])

    def test_a_running_cluster(self):
        plan, _ = command_line.test_plan(
            command_line.parse("test -w set --endpoints 127.0.0.1:1 --prefix team/".split())
        )
        self.assertIn("--endpoints 127.0.0.1:1 --prefix team/", " ".join(plan.arguments()))

    def test_the_shape_of_a_cluster(self):
        words = "--learners 1 --lease-reads on --election-timeout 0.25s --value-bytes 1024 --batch-bytes 1 --inexact"
        plan, _ = command_line.test_plan(command_line.parse(f"test --simulate {words}".split()))
        self.assertIn(words, " ".join(plan.arguments()))

    def test_searches(self):
        self.assertEqual([command_line.parse(["search", flag, "3"]).jobs for flag in ("--jobs", "-j")], [3, 3])
        self.assertEqual(command_line.parse("search --for 10m --fail-fast".split()).budget, 600)
        self.assertEqual(command_line.parse("search --seeds 3..5 -w cas,set -n kill --json".split()).seeds, range(3, 6))
        self.assertTrue(command_line.parse("controls --simulate expired-view no-directory-sync".split()).simulate)


if __name__ == "__main__":
    unittest.main()
