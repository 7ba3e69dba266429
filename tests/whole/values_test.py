#!/usr/bin/env python3
"""No sweep removes a value that is still needed, whenever the power fails. controls_test.py shows that early-sweep is caught."""

import unittest

from harness import VALID
from simulation_support import SimulationTest


class SeparateValues(SimulationTest):
    def test_all_features_is_valid_if_every_value_is_separate(self):
        words = (
            "test --simulate -w all-features --faults outage@3-4,replace@7-8 --control separate-values --time 10 "
            "--rate 200 --seed 1"
        )
        _, (results,) = self.harness(words, VALID)
        self.assertIn("verify", [row["name"] for row in results["checkers"]])
        self.assertIn("power-loss", results["coverage"]["crashes"])


if __name__ == "__main__":
    unittest.main()
