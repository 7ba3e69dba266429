"""The benchmark page and its chart match the saved result."""

import json
import shutil
import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

import bench
from perf import page


class BenchmarkPage(unittest.TestCase):
    def test_the_page_and_the_chart_are_current(self):
        self.assertEqual(page.outdated(page.DOCS), [], "run PYTHONPATH=jepsen python3 -B -m perf.page")
        ElementTree.parse(page.DOCS / page.CHART)

    def test_the_result_has_every_row_of_the_page(self):
        result = json.loads((page.DOCS / page.RESULT).read_text("utf-8"))
        self.assertLessEqual({*page.ROWS, "big-scan"}, {*result["load"], *result["data"]})

    def test_a_changed_result_is_reported(self):
        with tempfile.TemporaryDirectory() as temporary:
            docs = Path(temporary)
            for path in (page.RESULT, page.PAGE, page.CHART):
                (docs / path).parent.mkdir(exist_ok=True)
                shutil.copy(page.DOCS / path, docs / path)
            result = json.loads((docs / page.RESULT).read_text("utf-8"))
            for figures in result["load"]["puts"]["quorate"]:
                figures["ops_per_sec"] *= 2
                figures["errors"] = 7
            (docs / page.RESULT).write_text(json.dumps(result), "utf-8")
            self.assertEqual(page.outdated(docs), [page.PAGE, page.CHART])
            self.assertIn("for Quorate in `puts`", page.generate(docs)[page.PAGE])

    def test_history_rows_join_the_page_from_a_file_of_their_own(self):
        with tempfile.TemporaryDirectory() as temporary:
            docs = Path(temporary)
            (docs / page.PAGE).parent.mkdir()
            for path in (page.RESULT, page.PAGE):
                shutil.copy(page.DOCS / path, docs / path)
            samples = [dict.fromkeys(("disk_mib", "resident_mib", "history_mib"), size) for size in (1, 3, 5)]
            state = {"history-puts": {"inside": [{"ops_per_sec": 123, "p99_us": 4000, "server_cpu_us": 56}]},
                     "history-soak": {"minutes": 30, "retention_s": 60, "ops_per_sec": 10, "errors": 0, "samples": samples}}
            setup = json.loads((docs / page.RESULT).read_text("utf-8"))["setup"]
            (docs / "reference/benchmarks-history.json").write_text(json.dumps({"setup": setup, "state": state}), "utf-8")
            text = page.generate(docs)[page.PAGE]
            for part in ("| Strong gets |", "including its removal | 123 | 4 | 56 |", "| Disk | 1 | 3 | 5 |"):
                self.assertIn(part, text)

    def test_the_rows_of_the_etcd_api_show_their_ratio_to_etcd(self):
        setup = json.loads((page.DOCS / page.RESULT).read_text("utf-8"))["setup"]
        results = {"quorate": [{"p50_us": 1000, "server_cpu_us": 1}], "etcd": [{"p50_us": 4000, "server_cpu_us": 1}]}
        _, table = page.etcd_api({"setup": setup, "state": {"etcd-list": {"all nodes": results}}})
        self.assertIn("| Paged list, all nodes | Time (ms) | 1 | 4 | 0.25 |", table)
        self.assertEqual(set(page.ETCD_API_ROWS), set(bench.ROW_SETS["etcd-api"]))

    def test_a_ratio_above_one_means_that_quorate_is_faster(self):
        rows = {"puts": {"quorate": [{"ops_per_sec": 30}], "etcd": [{"ops_per_sec": 10}]},
                "scan": {"quorate": [{"seconds": 1}], "etcd": [{"seconds": 4}]}}
        self.assertEqual([bar.ratio for bar in page.speedups(rows)], [3, 4])


if __name__ == "__main__":
    unittest.main()
