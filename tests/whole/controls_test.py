#!/usr/bin/env python3
"""Every injected bug is caught in a simulation. A seed holds for only one build, so each bug has a fixed list of seeds."""

import itertools
import threading
import unittest
from dataclasses import replace
from pathlib import Path

from harness import INVALID, controls
from harness.simulation import conditions, trial
from simulation_support import SimulationTest, main, slow

MAX_SEEDS = 40
SECONDS = {
    "watcher-stays": 24,
    "unwatched-threads": 24,
    "stalled-leader-stays": 14,
    "never-gives-way": 16,
    "endless-transfer": 12,
    "snapshot-offered-once": 12,
    "waits-for-itself": 16,
    "ready-without-quorum": 15,
    "keys-never-expire": 15,
    "leader-stays": 15,
    "snapshot-keeps-old-members": 12,
    "no-last-position": 12,
}
# expired-view has a test of its own.
BUGS = [name for name in controls.RECIPES if name != "expired-view"]
# CI runs these, and the slow tier runs the others. Where several bugs have the same checker, prefer one that needs no faults.
SAMPLE = (
    "unconfirmed-read",
    "last-contact",
    "deferred-twice",
    "run-not-stopped",
    "session-expires-early",
    "watch-twice",
    "snapshot-skips-changes",
    "ignored-summary",
    "no-last-position",
    "unchanged-misses-inserts",
    "used-ttl-ignored",
    "blind-put-under-prefix",
    "lease-ends-early",
    "ready-without-quorum",
    "unwatched-threads",
    "never-gives-way",
    "early-sweep",
    "snapshot-keeps-old-members",
    "resend-on-silence",
    "no-carry-over",
    "dropped-reply",
    "lost-wake-up",
    "ignored-token",
    "shared-read-floor",
    "reads-before-replay",
    "partial-transaction",
    "partial-range-delete",
    "follower-stops-applying",
    "no-races",
    "stream-stalls",
    "release-ignores-token",
    "waiter-key-stays",
    "lock-barging",
    "lock-unguarded",
    "leader-usurps",
    "leader-stays",
    "observer-goes-back",
    "etcd-split-lease",  # The checker `leases` of etcd-lease is not that of all-features.
    "lock-unfenced",
)


def seeds_of(name):
    return itertools.islice(controls.seeds_for(name, 1), MAX_SEEDS)


def is_caught(name, seed):
    plan = replace(controls.plan_for(name, seed, simulate=True), seconds=SECONDS.get(name, 6), rate=200)
    tried = trial.attempt(plan, threading.Event())
    print(name, seed, tried.checkers, tried.error)
    return tried.code == INVALID and set(tried.checkers) & set(controls.RECIPES[name]["by"])


def checkers_of(names):
    return {checker for name in names for checker in controls.RECIPES[name]["by"]}


def sole_checkers_of(names):
    return checkers_of(name for name in names if len(controls.RECIPES[name]["by"]) == 1)


class Sample(unittest.TestCase):
    def test_it_has_a_bug_for_each_checker(self):
        self.assertLessEqual(set(SAMPLE), set(BUGS))
        self.assertEqual(checkers_of(BUGS) - checkers_of(SAMPLE), set(), "add a bug for each to SAMPLE")

    def test_it_prefers_bugs_that_only_one_checker_may_catch(self):
        """A bug with several checkers counts as caught if any of them fails."""
        self.assertEqual(sole_checkers_of(BUGS) - sole_checkers_of(SAMPLE), set(), "add a bug that only it catches")


class Controls(SimulationTest):
    def assert_caught(self, names):
        missed = [name for name in names if not any(is_caught(name, seed) for seed in seeds_of(name))]
        self.assertEqual(missed, [])

    def test_the_sample_is_caught(self):
        self.assert_caught(SAMPLE)

    @slow
    def test_the_others_are_caught(self):
        self.assert_caught(name for name in BUGS if name not in SAMPLE)

    @slow
    def test_the_race_with_a_flush_is_caught(self):
        """all-features hits it in only some runs, so this test repeats that workload's scenario alone."""
        slow_apply = replace(conditions.of_seed(1), slow_thread="apply", slow_one_in=8, sync_us=1600, latency_us=25)
        source = Path(__file__).with_name("flush_race.py").read_text()
        rounds = self.script(source + "print(first_missed_delete('expired-view', 3000))", slow_apply)
        self.assertRegex(rounds, r"^\d+$")
        self.assertEqual(self.script(source + f"print(first_missed_delete('', {rounds}))", slow_apply), "None")


if __name__ == "__main__":
    main()
