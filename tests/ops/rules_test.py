"""Tests the Prometheus rules with promtool. tests/integration/diagnosis/observe_test.py checks that their metrics exist.

CMakeLists.txt registers each class by name, because VanishingSeries is in the slow tier.
"""

import json
import re
import tempfile
import unittest
from pathlib import Path

from ops_support import ROOT, RULES, PromtoolTest
from vanishing_series import derive_tests, firing_moments

TESTS = sorted(Path(__file__).parent.glob("*.yml"))


def anchors(page: Path) -> set[str]:
    """Returns the anchors that GitHub generates for the page's headings."""
    headings = re.findall(r"^#+ (.*)$", page.read_text(encoding="utf-8"), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


class Rules(PromtoolTest):
    def test_are_well_formed(self) -> None:
        self.promtool("check", "rules", RULES)

    def test_fire_when_they_should_and_only_then(self) -> None:
        self.promtool("test", "rules", *TESTS)

    def test_every_alert_has_a_runbook_that_exists(self) -> None:
        text = RULES.read_text(encoding="utf-8")
        runbooks = re.findall(r"^ +runbook: (\S+)#(\S+)$", text, re.MULTILINE)
        self.assertEqual(len(runbooks), text.count("- alert:"))
        for page, anchor in runbooks:
            self.assertIn(anchor, anchors(ROOT / page), page)


class VanishingSeries(PromtoolTest):
    def test_an_alert_whose_series_disappear_is_replaced_by_one_for_the_outage(self) -> None:
        scenarios = "".join(file.read_text(encoding="utf-8") for file in TESTS if file.stem != "outage_rules_test")
        moments = firing_moments(scenarios)
        # QuorateNoCluster fires only without series, which outage_rules_test.yml tests.
        alerts = set(re.findall(r"\balert: (\w+)", RULES.read_text(encoding="utf-8"))) - {"QuorateNoCluster"}
        self.assertEqual(set(moments), alerts, "each alert needs a scenario in tests/ops/*.yml in which it fires")
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            json.dump({"rule_files": [str(RULES)], "evaluation_interval": "1m", "tests": derive_tests(moments)}, file)
            file.flush()
            self.promtool("test", "rules", file.name)


if __name__ == "__main__":
    unittest.main()
