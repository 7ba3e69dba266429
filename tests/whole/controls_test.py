#!/usr/bin/env python3
"""Every injected bug is caught in a simulation. A seed holds for only one build, so each bug has a fixed list of seeds."""

import itertools
import threading
import unittest
from dataclasses import replace

from harness import INVALID, controls
from harness.all_features.settings import storage_flags
from harness.simulation import trial
from simulation_support import SimulationTest

MAX_SEEDS = 20
SECONDS = {"watcher-stays": 24, "ready-without-quorum": 15, "keys-never-expire": 15, "leader-stays": 15}


def seeds(name):
    """The race needs a memtable that one large value overfills."""
    suitable = (seed for seed in itertools.count(1) if name != "expired-view"
                or all(storage_flags(seed, node)[1] in ("64KiB", "128KiB") for node in (1, 2, 3)))
    return itertools.islice(suitable, MAX_SEEDS)


def is_caught(name, seed):
    plan = replace(controls.plan_for(name, seed, simulate=True), seconds=SECONDS.get(name, 6), rate=200)
    tried = trial.attempt(plan, threading.Event())
    print(name, seed, tried.checkers, tried.error)
    return tried.code == INVALID and set(tried.checkers) & set(controls.RECIPES[name]["by"])


class Controls(SimulationTest):
    def test_each_is_caught(self):
        self.assertEqual([name for name in controls.RECIPES if not any(is_caught(name, seed) for seed in seeds(name))], [])


if __name__ == "__main__":
    unittest.main()
