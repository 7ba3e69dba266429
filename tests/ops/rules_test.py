"""Tests the Prometheus rules with promtool. tests/integration/diagnosis/observe_test.py checks that their metrics exist."""

import re
import unittest
from pathlib import Path

from ops_support import ROOT, RULES, PromtoolTest


def anchors(page: Path) -> set[str]:
    """Returns the anchors that GitHub generates for the page's headings."""
    headings = re.findall(r"^#+ (.*)$", page.read_text(encoding="utf-8"), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


class Rules(PromtoolTest):
    def test_are_well_formed(self) -> None:
        self.promtool("check", "rules", RULES)

    def test_fire_when_they_should_and_only_then(self) -> None:
        self.promtool("test", "rules", *sorted(Path(__file__).parent.glob("*.yml")))

    def test_every_alert_has_a_runbook_that_exists(self) -> None:
        text = RULES.read_text(encoding="utf-8")
        runbooks = re.findall(r"^ +runbook: (\S+)#(\S+)$", text, re.MULTILINE)
        self.assertEqual(len(runbooks), text.count("- alert:"))
        for page, anchor in runbooks:
            self.assertIn(anchor, anchors(ROOT / page), page)


if __name__ == "__main__":
    unittest.main()
