"""The benchmark page, its chart and the README's table match the saved results."""

import json
import shutil
import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

import bench
from perf import conditions, page, published, rounds, tables

PUBLISHED = [*published.WORKLOADS, *published.CEILINGS, *published.CALLS]


def saved(path):
    return json.loads((page.ROOT / path).read_text("utf-8"))


class BenchmarkPage(unittest.TestCase):
    def test_the_generated_files_are_current(self):
        self.assertEqual(page.outdated(page.ROOT), [], "run PYTHONPATH=jepsen python3 -B -m perf.page")
        ElementTree.parse(page.ROOT / page.CHART)

    def test_the_readme_gives_the_rate_of_puts_with_history(self):
        rate = rounds.median(page.read_comparison(page.ROOT)["state"]["history-puts"], "inside", published.RATE.figure)
        self.assertIn(
            f"without history, and reach {tables.rounded(rate)} with it", (page.ROOT / page.README).read_text("utf-8")
        )

    def test_the_page_shows_every_published_row(self):
        self.assertEqual(
            {workload.path[1] for workload in PUBLISHED} | {"overwrites-small"},
            {*bench.ROW_SETS["published"], "count-repeated", "overwrites"},
        )

    def test_every_workload_was_compared_with_a_recent_etcd(self):
        result = page.read_comparison(page.ROOT)
        self.assertIsNone(conditions.etcd_warning(result["setup"]["versions"]["etcd"]))
        unmeasured = {workload.path[1] for workload in PUBLISHED if "etcd" not in workload.results(result)}
        self.assertEqual(unmeasured, set())

    def test_no_result_is_from_a_quick_trial(self):
        paths = list((page.ROOT / page.RESULT).parent.glob("benchmarks*.json"))
        self.assertGreaterEqual(len(paths), 3)
        self.assertEqual([path for path in paths if saved(path)["setup"]["quick"]], [])

    def checkout_with(self, result):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for path in (page.OVERWRITES_RESULT, page.VOLUME_RESULT, page.PAGE, page.CHART, page.README):
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(page.ROOT / path, root / path)
        (root / page.RESULT).write_text(json.dumps(result), "utf-8")
        return root

    def test_a_changed_result_is_reported(self):
        result = saved(page.RESULT)
        for figures in result["load"]["puts"]["quorate"]:
            figures["ops_per_sec"] *= 2
            figures["errors"] = 7
        root = self.checkout_with(result)
        self.assertEqual(page.outdated(root), [page.PAGE, page.CHART, page.README])
        self.assertIn("for Quorate in `puts`", page.generate(root)[page.PAGE])

    def test_the_rows_of_a_later_run_take_precedence(self):
        result = saved(page.RESULT)
        root = self.checkout_with(result)
        costs = {"Put": (20, 10), "Get": (5, 10), "Delete": (40, 10)}
        calls = {
            case: {"quorate": [{"server_cpu_us": a}], "etcd": [{"server_cpu_us": b}]} for case, (a, b) in costs.items()
        }
        puts = {"quorate": [{"ops_per_sec": 7}], "etcd": [{"ops_per_sec": 3}]}
        later = result | {"load": {"puts": puts}, "data": {}, "state": {"calls-grpc": calls, "many-keys": puts}}
        (root / page.LATER_RESULT).write_text(json.dumps(later), "utf-8")
        files = page.generate(root)
        self.assertIn("| Puts | Native | 7 | 3 |  |  |\n| Puts, 5 million keys | Native | 7 | 3 |", files[page.README])
        for part in (
            "The rows `puts`, `calls-grpc`, `many-keys` are from later runs",
            "|\n| etcd gRPC | Delete | 40 | 10 | **0.25** |\n| etcd gRPC | Put | 20 | 10 | **0.5** |\n\n",
        ):
            self.assertIn(part, files[page.PAGE])

    def test_the_large_overwrites_keep_their_own_version(self):
        result = saved(page.RESULT)
        result["setup"]["versions"]["quorate"] = "9.9.9"
        lists = {"quorate": 8, "etcd": 4, "default memory": 2}
        small = {name: [{"bytes": 1e8, "list_seconds": seconds}] for name, seconds in lists.items()}
        result["state"]["overwrites-small"] = {"small": small}
        text = page.generate(self.checkout_with(result))[page.PAGE]
        version = saved(page.OVERWRITES_RESULT)["setup"]["versions"]["quorate"]
        for part in (
            "| Later list (s) | 8 | 4 | **0.5** |",
            "default memory | Later list (s) | 2 | 4 | 2 |",
            "| Overwrites, large database |",
            "A later list without a CPU time is a single measurement.",
            f"The large ones are from a separate run with Quorate {version},",
        ):
            self.assertIn(part, text)


class Tables(unittest.TestCase):
    SLOW_COUNT = {"data": {"count": {"quorate": [{"seconds": 0.4}], "etcd": [{"seconds": 0.1}]}}}

    def test_a_ratio_above_one_means_that_quorate_is_better(self):
        fast_puts = {"load": {"puts": {"quorate": [{"ops_per_sec": 30}], "etcd": [{"ops_per_sec": 10}]}}}
        self.assertEqual([bar.ratio for bar in page.bars(fast_puts | self.SLOW_COUNT)], [3, 0.25])

    def test_a_row_that_etcd_wins_is_marked(self):
        self.assertIn("| Count, first call | Time (ms) | 400 | 100 | **0.25** |", tables.comparison(self.SLOW_COUNT))

    def test_the_busiest_thread_and_node_give_the_ceilings(self):
        ours = [{"busiest_thread": name, "busiest_thread_us": us} for name, us in (("a", 90), ("b", 30), ("b", 20))]
        ours = [figures | {"busiest_thread_share": 0.4, "server_cpu_us": 150} for figures in ours]
        results = {"quorate": ours, "etcd": [{"busiest_node_us": 100, "server_cpu_us": 200}]}
        self.assertEqual(page.ceilings({"load": {"puts": results}}), [], "that load lets the threads sleep")
        result = {"load": {"thousand": results}}
        self.assertIn(
            "| Puts, 1,000 clients | `b` | 30 | 40 | 150 | 33,000 | 100 | 200 | 40,000–80,000 |",
            page.ceilings(result)[2],
        )
        self.assertIn("estimates", page.ceilings(result)[1])

    def test_a_result_without_threads_has_no_ceilings(self):
        self.assertEqual(page.ceilings({"load": {"thousand": {"quorate": [{}], "etcd": [{}]}}}), [])

    def test_the_readme_shows_cpu_time_beside_throughput(self):
        puts = {"quorate": [{"ops_per_sec": 30, "server_cpu_us": 2}], "etcd": [{"ops_per_sec": 10, "server_cpu_us": 7}]}
        result = {"setup": {"versions": {"etcd": "3.5.0"}}, "load": {"puts": puts}}
        self.assertIn("| Puts | Native | 30 | 10 | 2 | 7 |", tables.headlines(result))

    def test_the_volume_table_shows_growth_and_failures(self):
        small = {"seconds": 2, "bytes": 1e9, "peak_resident_mib": 300}
        large = {"seconds": 30, "bytes": 1e10, "peak_resident_mib": 400}
        text = tables.volume({"small": {"load": small, "list": small}, "large": {"load": large}})
        for part in ("| 10 GB: time", "| Load | 2 | 300 | 3 | 400 | 1.50 |", "| List | 2 | 300 | failed |"):
            self.assertIn(part, text)


if __name__ == "__main__":
    unittest.main()
