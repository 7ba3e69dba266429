"""The benchmark's workloads do what they claim, and failures never count as results."""

import json
import unittest

from cluster import Cluster, ClusterError
from perf import rounds
from perf.command import Command
from perf.etcd_rows import EtcdPuts, parse_round
from perf.history_rows import HistorySoak


class Workloads(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        self.cluster.wait_ready()

    def bench(self, workload, *flags):
        _, out, _ = self.cluster.quorate("--json", "bench", "--workload", workload, "--keys", 200, "--clients", 4,
                                         "--duration", "200ms", "--warmup", "0s", *flags)
        return json.loads(out)

    def test_workloads_succeed_on_the_keys_that_they_load(self):
        for workload in ("cas", "ycsb-e", "ycsb-f"):
            with self.subTest(workload):
                result = self.bench(workload)
                self.assertEqual((result["errors"], result["not_found"]), (0, 0))

    def test_failed_comparisons_are_not_throughput(self):
        result = self.bench("cas", "--no-preload")
        self.assertEqual(result["ops"], 0)
        self.assertLessEqual(set(result["errors_by_code"]), {"COMPARE_FAILED"})

    def test_incomplete_scans_are_counted(self):
        result = self.bench("ycsb-e", "--no-preload")
        self.assertEqual(result["not_found"] > 0, "freshness" in result)  # That field is present if any scan ran.


class Commands(unittest.TestCase):
    def test_a_complete_run_is_timed(self):
        self.assertGreater(Command(["echo", "12345"], "45\n", 6).time()["seconds"], 0)

    def test_a_failed_or_incomplete_run_is_an_error(self):
        for command in (Command(["false"]), Command(["echo", "123"], "45"), Command(["echo", "123"], min_bytes=5)):
            with self.subTest(command), self.assertRaises(ClusterError):
                command.time()

    def test_a_peer_without_throughput_gives_no_ratio(self):
        results = {"quorate": [{"rate": 5}, {"rate": 5}], "etcd": [{"rate": 1}, {"rate": 0}]}
        self.assertIsNone(rounds.ratio(results, "quorate", "etcd", "rate"))


class EtcdApi(unittest.TestCase):
    def test_a_round_with_failures_has_no_figures(self):
        self.assertEqual(parse_round("ops/s=5 errors=0 total=10", 2, 1)["server_cpu_us"], 200_000)
        for output in ("ops/s=5 errors=1 total=10", "ops/s=5 not_found=1 total=10", "ops/s=0 total=0"):
            with self.subTest(output), self.assertRaises(ClusterError):
                parse_round(output, 2, 1)

    def test_each_target_is_a_ratio_to_etcd(self):
        row = EtcdPuts(None, print)
        row.figures = {"all nodes": {"quorate": [{"ops_per_sec": 20, "server_cpu_us": 6}],
                                     "etcd": [{"ops_per_sec": 10, "server_cpu_us": 10}]}}
        self.assertEqual([verdict.what for verdict in row.verdicts() if verdict.missed], ["all nodes: server CPU / etcd"])


class Soak(unittest.TestCase):
    def missed(self, disk, ops_per_sec=100, peak_mib=60):
        row = HistorySoak(None, print)
        row.figures = {"ops_per_sec": ops_per_sec, "offered_per_sec": 100, "peak_resident_mib": peak_mib,
                       "samples": [{"disk_mib": size, "resident_mib": 50, "history_mib": 5} for size in disk]}
        return [verdict.what.split()[0] for verdict in row.verdicts() if verdict.missed]

    def test_a_sawtooth_levels_off_and_steady_growth_does_not(self):
        self.assertEqual(self.missed([10, 50, 100, 200, 100, 200]), [])
        self.assertEqual(self.missed([100, 120, 140, 160, 180, 200]), ["disk:"])

    def test_a_level_above_the_budget_does_not_pass(self):
        self.assertEqual(self.missed([100] * 6, peak_mib=HistorySoak.BUDGET_MIB + 1), ["peak"])

    def test_a_stalled_load_does_not_pass(self):
        self.assertEqual(self.missed([100] * 6, ops_per_sec=50), ["share"])


if __name__ == "__main__":
    unittest.main()
