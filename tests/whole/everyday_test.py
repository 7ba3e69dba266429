#!/usr/bin/env python3
"""A few seeds of the workload everyday, with one burst each."""

import json

from harness import VALID
from harness.everyday.scenario import PORTS, of_seed
from processes import BIN
from simulation_support import SimulationTest, main, slow

RULES = {"served", "held", "leader", "ready", "drained", "copies", "entries"}


class Everyday(SimulationTest):
    def test_every_rule_and_port_is_checked(self):
        out, [result] = self.harness("test -w everyday --simulate --seed 2 --time 11", VALID)
        self.assertLessEqual(RULES, {row["name"] for row in result["checkers"] if row["checked"]})
        journal = [json.loads(line) for line in (out / "everyday.jsonl").read_text().splitlines()]
        self.assertEqual({entry["who"] for entry in journal if entry["f"] == "hold"}, set(PORTS))
        self.assertEqual({entry["who"] for entry in journal if entry.get("key", "").startswith("values/")}, set(PORTS))
        self.assertIn("Entries are sent once", (out / "report.html").read_text())

    @slow
    def test_etcd_callers_reach_the_global_keys_under_a_history_prefix(self):
        chosen = next(
            one for one in map(of_seed, range(1000)) if one.service_port == "etcd" and one.root and one.global_share
        )
        out, _ = self.harness(f"test -w everyday --simulate --seed {chosen.seed} --time 3", VALID)
        journal = [json.loads(line) for line in (out / "everyday.jsonl").read_text().splitlines()]
        waits = [
            entry["at"] - entry["invoked"]
            for entry in journal
            if entry["who"] == "etcd" and entry.get("call") == "put" and "/global/" in entry["key"]
        ]
        self.assertGreaterEqual(min(waits), 1000 * chosen.global_wait_ms)

    @slow
    def test_the_bounded_queue_and_a_count_of_long_values_are_served(self):
        for seed, operation in (5, "enqueue"), (15, "count"):
            self.assertEqual(of_seed(seed).main_recipe.operation, operation)
            out, _ = self.harness(f"test -w everyday --simulate --seed {seed} --time 9", VALID)
            journal = [json.loads(line) for line in (out / "everyday.jsonl").read_text().splitlines()]
            self.assertLessEqual({operation, "clean-up"}, {entry.get("call") for entry in journal})

    @slow
    def test_small_writes_do_not_wait_for_many_counts(self):
        for seed in 9, 19:
            _, [result] = self.harness(f"test -w everyday --simulate --seed {seed} --time 9", VALID)
            self.assertIn("paced", {row["name"] for row in result["checkers"] if row["checked"]})

    @slow
    def test_the_previous_release_is_charged_for_its_counts_too(self):
        """This build stands for it."""
        _, [result] = self.harness(f"test -w everyday --simulate --seed 19 --time 9 --old {BIN}", VALID)
        self.assertIn("paced", {row["name"] for row in result["checkers"] if row["checked"]})

    @slow
    def test_a_search_adds_no_faults(self):
        _, results = self.harness("search -w everyday --seeds 7..8 --time 6", VALID)
        self.assertEqual(["-n none" in " ".join(result["args"]) for result in results], [True, True])


if __name__ == "__main__":
    main()
