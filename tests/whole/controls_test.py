#!/usr/bin/env python3
"""Every injected bug is caught in a simulation. A seed holds for only one build, so each bug has a fixed list of seeds."""

import itertools
import threading
import unittest
from dataclasses import replace
from pathlib import Path

from harness import INVALID, controls
from harness.simulation import conditions, trial
from simulation_support import SimulationTest

MAX_SEEDS = 40
SECONDS = {
    "watcher-stays": 24,
    "unwatched-threads": 24,
    "stalled-leader-stays": 14,
    "never-gives-way": 16,
    "ready-without-quorum": 15,
    "keys-never-expire": 15,
    "leader-stays": 15,
    "snapshot-keeps-old-members": 12,
    "no-last-position": 12,
}


def seeds_of(name):
    return itertools.islice(controls.seeds_for(name, 1), MAX_SEEDS)


def is_caught(name, seed):
    plan = replace(controls.plan_for(name, seed, simulate=True), seconds=SECONDS.get(name, 6), rate=200)
    tried = trial.attempt(plan, threading.Event())
    print(name, seed, tried.checkers, tried.error)
    return tried.code == INVALID and set(tried.checkers) & set(controls.RECIPES[name]["by"])


class Controls(SimulationTest):
    def test_each_is_caught(self):
        names = [name for name in controls.RECIPES if name != "expired-view"]
        missed = [name for name in names if not any(is_caught(name, seed) for seed in seeds_of(name))]
        self.assertEqual(missed, [])

    def test_the_race_with_a_flush_is_caught(self):
        """all-features hits it in only some runs, so this test repeats that workload's scenario alone."""
        slow_apply = replace(conditions.of_seed(1), slow_thread="apply", slow_one_in=8, sync_us=1600, latency_us=25)
        source = Path(__file__).with_name("flush_race.py").read_text()
        rounds = self.script(source + "print(first_missed_delete('expired-view', 3000))", slow_apply)
        self.assertRegex(rounds, r"^\d+$")
        self.assertEqual(self.script(source + f"print(first_missed_delete('', {rounds}))", slow_apply), "None")


if __name__ == "__main__":
    unittest.main()
