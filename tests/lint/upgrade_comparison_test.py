"""The verdict and the summary of the release comparison in `./run platform upgrade`."""

import runpy
import unittest
from pathlib import Path
from types import SimpleNamespace

comparison = SimpleNamespace(
    **runpy.run_path(str(Path(__file__).resolve().parents[1] / "platforms/upgrade_comparison.py"))
)
FAST, SLOW = (comparison.Outcome(calls=9, seconds=seconds, load="a burst") for seconds in (1, 2))
FAILED, MISSING = comparison.Outcome("a timeout", calls=9, failed=1, seconds=50), comparison.Outcome("exit code 69")


def table(*pairs):
    return {
        seed: {comparison.CURRENT: current, comparison.PREVIOUS: old} for seed, (current, old) in enumerate(pairs, 1)
    }


class Comparison(unittest.TestCase):
    def test_a_load_that_only_the_previous_release_served_fails(self):
        self.assertEqual(
            comparison.verdict(table((FAST, FAST), (FAILED, SLOW), (MISSING, FAST))),
            "FAILED: only the previous release served the seeds [2, 3]",
        )

    def test_slowness_and_failures_of_the_previous_release_pass(self):
        self.assertEqual(comparison.verdict(table((SLOW, FAST), (FAST, FAILED), (FAILED, FAILED))), "")

    def test_a_comparison_without_evidence_fails(self):
        for pairs in ([], [(FAST, FAILED)], [(FAST, FAST), (FAST, MISSING)], [(FAST, FAST), (MISSING, FAILED)]):
            with self.subTest(pairs):
                self.assertIn("FAILED", comparison.verdict(table(*pairs)))

    def test_the_summary_names_the_loads_that_were_twice_as_fast(self):
        served, ratio, *named = comparison.summary(table((FAST, FAST), (SLOW, FAST), (FAILED, FAST)))
        self.assertEqual(served, "the previous release served 3 of 3 loads, and this build served 2")
        self.assertIn("1.41 times as long", ratio)
        self.assertEqual(named, ["the previous release is 2.0 times as fast with seed 2: a burst"])

    def test_only_the_rules_of_service_count_and_global_keys_are_not_timed(self):
        journal = [
            {"f": "probe"},
            *(
                {"f": "call", "key": key, "invoked": 1e6, "at": at}
                for key, at in (("a", 2e6), ("b", 4e6), ("etcd/global/c", 9e6))
            ),
        ]
        for rule, valid, served in (
            ("served", True, True),
            ("entries", False, True),
            ("served", False, False),
            ("held", False, False),
            ("clients", "unknown", False),
        ):
            with self.subTest(rule=rule, valid=valid):
                results = {"settings": [], "checkers": [{"name": rule, "valid": valid, "detail": ""}]}
                outcome = comparison.outcome_of(results, journal)
                self.assertEqual((not outcome.problem, outcome.calls, outcome.seconds), (served, 3, 2))


if __name__ == "__main__":
    unittest.main()
