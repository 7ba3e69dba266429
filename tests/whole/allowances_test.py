#!/usr/bin/env python3
"""Clients do not notice that their writes are deferred. controls_test.py shows that the checkers catch deferred-twice."""

import json
import unittest
from dataclasses import replace
from pathlib import Path

from harness import VALID
from harness.simulation import conditions
from simulation_support import SimulationTest

APPENDS = 60


class Allowances(SimulationTest):
    def append(self, control, **options):
        source = Path(__file__).with_name("deferred_appends.py").read_text()
        seen = json.loads(self.script(source + f"report({control!r}, {APPENDS}, **{options})"))
        self.assertGreater(seen["deferred"], 0)
        self.assertEqual((seen["errors"], seen["replicas"]), ([], "identical"))
        return seen["numbers"]

    def test_deferred_writes_take_effect_once_and_in_order(self):
        for ordered in (False, True):
            self.assertEqual(self.append("small-allowances", ordered=ordered), list(range(APPENDS)))

    def test_the_real_server_defers_the_expensive_write_of_all_features(self):
        self.assertEqual(self.append("", ordered=True, expensive=True), list(range(APPENDS)))

    def test_a_limited_delete_does_not_start_just_before_its_deadline(self):
        steady = replace(conditions.of_seed(1).without_stalls(), late_one_in=0)
        seen = json.loads(self.script(Path(__file__).with_name("late_deletes.py").read_text() + "report()", steady))
        self.assertEqual(seen.pop("late"), ["OVERLOADED", 12_000])
        self.assertEqual(seen.pop("run"), ["OVERLOADED", 12_000], "the rejection precedes the later put")
        self.assertEqual(seen, dict.fromkeys(("early", "unlimited", "global"), ["OK", 0]))

    def test_the_injected_bug_repeats_writes(self):
        self.assertGreater(len(self.append("deferred-twice")), APPENDS)

    def test_all_features_is_valid_with_small_allowances(self):
        words = "test --simulate -w all-features --control small-allowances --time 6 --rate 200 --seed 1"
        _, (results,) = self.harness(words, VALID)
        self.assertIn("verify", [row["name"] for row in results["checkers"]])


if __name__ == "__main__":
    unittest.main()
