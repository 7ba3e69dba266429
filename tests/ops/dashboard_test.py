"""The Grafana dashboard imports without editing, and its queries work.

tests/integration/diagnosis/observe_test.py checks its metrics.
"""

import json
import re
import tempfile
import unittest
from pathlib import Path

from ops_support import ROOT, PromtoolTest

TEXT = (ROOT / "ops/grafana/quorate.json").read_text(encoding="utf-8")
DASHBOARD = json.loads(TEXT)
PANELS = [panel for panel in DASHBOARD["panels"] if panel["type"] != "row"]
QUERIES = [*DASHBOARD["annotations"]["list"], *(target for panel in PANELS for target in panel["targets"])]
VARIABLES = {variable["name"]: variable for variable in DASHBOARD["templating"]["list"]}


def interpolated(query):
    return query["expr"].replace("$job", "prod").replace("$__rate_interval", "1m")


class Import(unittest.TestCase):
    def test_has_nothing_that_only_one_way_of_importing_resolves(self):
        """Provisioning and /api/dashboards/db do not fill in __inputs, and an id belongs to one Grafana installation."""
        self.assertFalse({"__inputs", "id", "dashboard"} & set(DASHBOARD))
        self.assertEqual(DASHBOARD["uid"], "quorate")
        self.assertEqual(set(re.findall(r"\$\{?(\w+)", TEXT)), {*VARIABLES, "__rate_interval"})

    def test_opens_with_the_default_data_source(self):
        self.assertEqual(VARIABLES["datasource"]["current"], {"text": "default", "value": "default"})

    def test_every_query_follows_both_menus(self):
        for user in (VARIABLES["job"], *PANELS, *QUERIES):
            self.assertEqual(user["datasource"], {"type": "prometheus", "uid": "${datasource}"})
        for query in QUERIES:
            self.assertNotRegex(query["expr"], r'\b(quorate_\w+|up)\b(?!\{job="\$job")')


class Queries(PromtoolTest):
    def test_the_top_row_shows_current_values(self):
        """With a range query, these panels would keep their last value during an outage."""
        for panel in PANELS:
            self.assertEqual(panel["targets"][0].get("instant", False), panel["type"] == "stat", panel["title"])

    def test_are_valid_and_count_no_leader_when_all_nodes_are_down(self):
        leaders = next(panel["targets"][0] for panel in PANELS if panel["title"] == "Leaders")
        with tempfile.TemporaryDirectory() as directory:
            rules, test = Path(directory, "rules.yml"), Path(directory, "test.yml")  # JSON is valid YAML.
            records = [
                {"record": f"query{number}", "expr": interpolated(query)} for number, query in enumerate(QUERIES)
            ]
            rules.write_text(json.dumps({"groups": [{"name": "dashboard", "rules": records}]}))
            test.write_text(
                json.dumps(
                    {
                        "rule_files": [str(rules)],
                        "tests": [
                            {
                                "interval": "1m",
                                "input_series": [
                                    {"series": 'quorate_role{job="prod", role="leader"}', "values": "1 stale"}
                                ],
                                "promql_expr_test": [
                                    {
                                        "expr": interpolated(leaders),
                                        "eval_time": time,
                                        "exp_samples": [{"labels": "{}", "value": count}],
                                    }
                                    for time, count in (("0m", 1), ("2m", 0))
                                ],
                            }
                        ],
                    }
                )
            )
            self.promtool("test", "rules", test)


if __name__ == "__main__":
    unittest.main()
