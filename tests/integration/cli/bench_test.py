"""The benchmark's workloads do what they claim, and failures never count as results."""

import contextlib
import io
import itertools
import json
import os
import unittest
from argparse import Namespace
from collections import Counter
from unittest import mock

import bench
from cluster import ClusterError
from perf import cached_list_row, conditions, peers, published, range_rows, report, rounds, tables, volume_row
from perf.calls.client import Call, Member, Tally, check
from perf.calls.rows import CALL_ERRORS, CALL_ROWS
from perf.ceilings_row import CASES as CEILING_CASES
from perf.ceilings_row import Ceilings
from perf.command import Command
from perf.count_row import EtcdCount
from perf.etcd_rows import EtcdPort, EtcdPuts, Load, parse_round, run_load
from perf.history_rows import HistorySoak
from perf.kubernetes_row import EQUAL_RATE, SATURATED, Kubernetes, Updates, equal_rate, parse_updates
from perf.lock_row import NEW_LOCK, USED_LOCK, EtcdLock
from perf.many_keys_row import ManyKeys
from perf.overwrites_row import Overwrites
from perf.systems import Usage, run
from perf.threads import ThreadTimes, thread_nanoseconds
from perf.verdict import target
from perf.volume_steps import STEPS
from support import Cluster


class Workloads(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        self.cluster.wait_ready()

    def bench(self, workload, *flags):
        _, out, _ = self.cluster.quorate(
            "--json",
            "bench",
            "--workload",
            workload,
            "--keys",
            200,
            "--clients",
            4,
            "--duration",
            "200ms",
            "--warmup",
            "0s",
            *flags,
        )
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
        row.figures = {
            "all nodes": {
                "quorate": [{"ops_per_sec": 50, "server_cpu_us": 6}],
                "etcd": [{"ops_per_sec": 10, "server_cpu_us": 10}],
            }
        }
        self.assertEqual(
            [verdict.what for verdict in row.verdicts() if verdict.missed], ["all nodes: server CPU / etcd"]
        )


class SecureLoads(unittest.TestCase):
    def setUp(self):
        self.system = self.enterContext(EtcdPort(Namespace(dir=None, baseline=None), size=1, tls=True))
        self.system.cluster.enable_history("")

    def test_a_saturated_round_does_a_fixed_amount_of_work(self):
        run(Updates(clients=2, objects=200).command(self.system, 0))
        measured = run_load(self.system, Updates(clients=20, objects=200).command(self.system, 0.01), parse_updates)
        work = [measured[name] for name in ("operations", "counts", "lists", "leases", "compactions")]
        self.assertEqual(work, [1500, 10, 1, 1, 1])

    def test_a_failed_call_or_handshake_fails_the_load(self):
        listing = Load("object-list", 1, 0, 10, 1)
        with self.assertRaisesRegex(ClusterError, "wrong size or count"):
            run(listing.command(self.system, 1))
        with Cluster(1) as other, self.assertRaisesRegex(ClusterError, "handshake"):
            self.system.certificates = other.secure()
            run(listing.command(self.system, 1))


class SmallRows(unittest.TestCase):
    """Runs the rows at their smallest size, on one cluster."""

    @classmethod
    def setUpClass(cls):
        cls.options = bench.parse_arguments(["--quick", "--seconds", "0.05", "--keys", "200"])
        cls.options.dir = None
        cls.system = cls.enterClassContext(Ceilings(cls.options, print).new_quorate("quorate"))
        cls.system.cluster.enable_history("")
        cls.enterClassContext(mock.patch.object(Usage, "settle"))

    def measure(self, row_type):
        row = row_type(self.options, lambda _: None)
        row.measure_on([self.system])
        return {"state": {row.name: row.figures}}

    def test_every_call_gets_the_expected_reply(self):
        state = {name: figures for row in CALL_ROWS for name, figures in self.measure(row)["state"].items()}
        self.assertEqual(len(published.measured({"state": state}, published.CALLS)), len(published.CALLS))

    def test_a_failed_call_is_an_error_on_every_interface(self):
        member = Member(self.system, self.system.ports_from_leader()[0])
        calls = [Call("get", ["absent"]), Call("put", ["k" * 5000], values=["v"])]
        for row, call in itertools.product(CALL_ROWS, calls):
            with self.subTest(row.name), contextlib.closing(row.client(member)) as client:
                self.assertRaises(CALL_ERRORS, lambda: check([call], client.prepare([call])()))

    def test_the_ceilings_have_the_figures_of_threads(self):
        lines = tables.ceiling_lines(self.measure(Ceilings))
        self.assertEqual([line[1] for line in lines if all(line[:7])], list(CEILING_CASES))

    def test_puts_over_many_keys_are_published(self):
        # The row fails unless a put completes within its time, which takes long on a busy machine.
        with mock.patch("perf.many_keys_row.KEYS", 100_000), mock.patch.object(self.options, "seconds", 3):
            [(workload, _)] = published.measured(self.measure(ManyKeys))
        self.assertTrue(workload.headline)


class Calls(unittest.TestCase):
    def test_a_wrong_or_missing_reply_is_an_error(self):
        calls = [Call("range", ["a"], Tally(2, 10))]
        check(calls, [Tally(2, 10)])
        for replies in ([], [Tally(1, 10)], [Tally(2, 9)]):
            with self.subTest(replies), self.assertRaises(ClusterError):
                check(calls, replies)


class Peers(unittest.TestCase):
    def peer(self, kind, *arguments):
        peer = kind(Namespace(dir=None), *arguments)
        self.addCleanup(peer.stop)
        return peer

    def test_each_server_gets_its_own_session(self):
        peer = self.peer(peers.Redis)
        peer.spawn("sleep", 60)
        self.assertEqual(os.getsid(peer.processes[0].pid), peer.processes[0].pid)

    def flags(self, tls, separates_http):
        etcd = self.peer(peers.SingleEtcd, tls)
        with (
            mock.patch.object(peers, "etcd_separates_http", return_value=separates_http),
            mock.patch.object(etcd, "accepts_writes"),
            mock.patch.object(etcd, "spawn") as spawn,
        ):
            etcd.start()
        return " ".join(spawn.call_args.args)

    def test_a_secure_etcd_uses_tls_for_clients_and_members(self):
        flags = self.flags(tls=True, separates_http=True)
        self.assertNotIn("http://", flags)
        self.assertLessEqual({"--client-cert-auth", "--peer-client-cert-auth"}, set(flags.split()))

    def test_etcd_gets_an_http_port_only_with_tls_and_if_it_knows_the_flag(self):
        cases = ((True, True), (True, False), (False, True))
        self.assertEqual([peers.HTTP_URLS_FLAG in self.flags(*case) for case in cases], [True, False, False])


class Threads(unittest.TestCase):
    def test_only_the_time_since_the_start_counts(self):
        before = Counter({(1, 1, "main"): 90_000, (2, 3, "exited"): 70_000})
        after = Counter({(1, 1, "main"): 98_000, (1, 4, "read"): 6000, (2, 5, "new"): 10_000})
        with mock.patch("perf.threads.thread_nanoseconds", side_effect=[before, after]):
            busiest = ThreadTimes([1, 2]).busiest(2)
        expected = {"busiest_thread": "new", "busiest_thread_us": 5, "busiest_thread_share": 1, "busiest_node_us": 7}
        self.assertEqual(busiest, expected)

    def test_the_first_thread_of_a_process_is_called_main(self):
        self.assertIn((os.getpid(), os.getpid(), "main"), thread_nanoseconds([os.getpid()]))


def missed_targets(row_type, figures):
    row = row_type(None, print)
    row.figures = figures
    return [verdict.what for verdict in row.verdicts() if verdict.missed]


def one_round(figure, quorate, etcd):
    return {"quorate": [{figure: quorate}], "etcd": [{figure: etcd}]}


class Run(unittest.TestCase):
    def test_only_an_old_etcd_gets_a_warning(self):
        for version, warns in (("3.4.23", True), ("3.5.0", False), ("3.10.1", False), ("unknown", False)):
            text = " ".join(conditions.peer_notices({"etcd": version}))
            self.assertIn(version, text)
            self.assertEqual("WARNING" in text, warns, text)

    def test_a_failed_row_does_not_stop_the_next(self):
        first, second = mock.Mock(), mock.Mock()
        first.measure.side_effect = ClusterError("no leader")
        self.assertEqual(bench.measure_states([first, second], True), {first.name: "no leader"})
        second.measure.assert_called_once()


class Report(unittest.TestCase):
    SETUP = {"runs": 1, "cores": 2, "seconds": 2, "keys": 10, "value_size": 256}

    def lines(self, only_losses=False, **sections):
        result = {"setup": self.SETUP, "stolen_percent": 0, "state": {}} | sections
        return [" ".join(line.split()) for line in report.text(result, only_losses).splitlines()]

    def test_the_table_has_only_the_measured_systems(self):
        lines = self.lines(load={"eventual": one_round("ops_per_sec", 30, 10)})
        self.assertEqual(lines[-3], "| API | Workload | Metric | Quorate | etcd | Advantage |")
        self.assertEqual(lines[-1], "| Native | Eventual gets | Throughput (ops/s) | 30 | 10 | 3 |")

    def test_a_baseline_is_compared_with_the_same_load(self):
        rates = {"inside": 1, "outside": 4, "baseline": 2, "baseline inside": 5}
        lines = self.lines(state={"history-puts": {case: [{"ops_per_sec": rate}] for case, rate in rates.items()}})
        self.assertEqual(lines[-2], "| Native | Puts with history | Throughput (ops/s) | 1 | 5 | **0.2** |")
        self.assertEqual(lines[-1], "| Native | Puts outside the history | Throughput (ops/s) | 4 | 2 | 2 |")

    def test_the_losses_start_with_the_worst(self):
        costs = {"Put": 20, "Get": 5, "Delete": 40}
        state = {"calls-grpc": {case: one_round("server_cpu_us", cost, 10) for case, cost in costs.items()}}
        lines = self.lines(only_losses=True, state=state)
        self.assertEqual([line.split(" | ")[1] for line in lines if "etcd gRPC" in line], ["Delete", "Put"])
        won = {"eventual": one_round("ops_per_sec", 30, 10)}
        self.assertEqual(self.lines(only_losses=True, load=won)[-1], "etcd won no measurement.")

    def test_failed_requests_are_reported(self):
        lines = self.lines(load={"cas": {"quorate": [{"ops_per_sec": 5, "errors": 7}]}})
        self.assertIn("Failed requests, which do not count as throughput: 7 for Quorate in `cas`.", lines)

    def test_only_scenarios_are_missing_from_the_table(self):
        self.assertEqual(
            set(bench.ALL_NAMES) - report.ROWS,
            set("restart catchup soak scale watch http as-of history-soak etcd-resume volume".split()),
        )

    def run_idle(self, missed_row, *flags):
        def measure(row, with_etcd):
            row.figures = {"quorate": {"cpu_percent": 3, "resident_mib": 50}}

        with (
            mock.patch("perf.state_rows.Idle.measure", measure),
            mock.patch("perf.state_rows.Idle.verdicts", return_value=[target(missed_row, "speed", 1, 2)]),
            mock.patch.object(bench.Machine, "limits", return_value={}),
            contextlib.redirect_stdout(io.StringIO()) as out,
        ):
            return bench.main(["--rows", "idle", *flags]), out.getvalue()

    def test_the_targets_of_the_table_appear_only_in_the_json(self):
        code, text = self.run_idle("idle")
        self.assertEqual((code, "MISSED" in text), (1, False))
        self.assertRegex(text, r"Memory per node \(MiB\) +\| +50 \|\n$")
        code, text = self.run_idle("idle", "--json")
        self.assertEqual((code, json.loads(text)["verdicts"][0]["verdict"]), (1, "MISSED"))

    def test_a_scenario_shows_its_missed_target(self):
        code, text = self.run_idle("soak")
        self.assertEqual((code, "MISSED" in text), (1, True))


class Lists(unittest.TestCase):
    def test_one_slow_list_of_five_does_not_count(self):
        system = mock.Mock(**{"usage.pids": [], "usage.cpu.side_effect": [1, 2]})
        outputs = [(f"total=100 seconds={seconds}", 0) for seconds in (90, 2, 3, 1, 4)]
        with mock.patch.object(cached_list_row, "run", side_effect=outputs):
            measured = cached_list_row.measure_lists(system, [])
        self.assertEqual((measured["list_seconds"], measured["server_cpu_us"]), (3, 2000))


class Counts(unittest.TestCase):
    def test_a_cache_does_not_hide_a_slow_first_call(self):
        cases = {"first call": one_round("server_cpu_us", 5, 2), "repeated": one_round("server_cpu_us", 1, 2)}
        self.assertEqual(missed_targets(EtcdCount, cases), ["first call: CPU / etcd"])

    def test_a_lock_may_cost_twice_as_much_after_many_holders(self):
        for used, missed in ((20, 0), (21, 1)):
            cases = {NEW_LOCK: one_round("server_cpu_us", 10, 50), USED_LOCK: one_round("server_cpu_us", used, 500)}
            self.assertEqual(len(missed_targets(EtcdLock, cases)), missed)
        native = {"count": one_round("seconds", 3, 2), "count-repeated": one_round("seconds", 1, 2)}
        self.assertEqual([verdict.missed for verdict in range_rows.verdicts(native)], [True, False])


class KubernetesLoad(unittest.TestCase):
    def missed(self, throughput=350, saturated_events=9, etcd_served=50, **latencies):
        equal = {"offered_per_sec": 50, "ops_per_sec": 50, "p99_us": 9, "event_p99_us": 9}
        return missed_targets(
            Kubernetes,
            {
                SATURATED: {
                    "quorate": [{"ops_per_sec": throughput, "event_p99_us": saturated_events}],
                    "etcd": [{"ops_per_sec": 100, "event_p99_us": 9}],
                },
                EQUAL_RATE: {"quorate": [equal | latencies], "etcd": [equal | {"ops_per_sec": etcd_served}]},
            },
        )

    def test_each_target_can_be_missed(self):
        self.assertEqual(self.missed(), [])
        self.assertEqual(self.missed(throughput=349), ["saturated: throughput / etcd"])
        self.assertEqual(self.missed(saturated_events=10), ["saturated: event p99 / etcd"])
        self.assertEqual(self.missed(p99_us=10), ["equal rate: write p99 / etcd"])
        self.assertEqual(self.missed(event_p99_us=10), ["equal rate: event p99 / etcd"])
        self.assertEqual(self.missed(etcd_served=40), ["equal rate: share that all systems served"])

    def test_the_slower_system_sets_the_equal_rate(self):
        for rates in ((100, 400), (400, 100)):
            self.assertEqual(equal_rate(one_round("ops_per_sec", *rates)), 25)

    def test_an_incomplete_load_has_no_figures(self):
        output = "event_p99us=7 total=100 conflicts=5 events=95 counts=9 lists=1 leases=1 compactions=1"
        self.assertEqual(parse_updates(output, 1, 1)["event_p99_us"], 7)
        for wrong in ("conflicts=6", "events=94", "lists=0", "compactions=0"):
            with self.subTest(wrong), self.assertRaises(ClusterError):
                parse_updates(f"{output} {wrong}", 1, 1)


class SustainedOverwrites(unittest.TestCase):
    def test_each_target_can_be_missed(self):
        met = {
            "written_per_byte": 4,
            "disk_per_byte": 2.5,
            "peak_resident_mib": 1024,
            "server_cpu_us": 9,
            "list_seconds": 9,
            "gets_per_sec": 15,
            "ops_per_sec": 12,
            "cold_list_seconds": 9,
            "cold_delete_seconds": 9,
        }
        etcd = [met | {"gets_per_sec": 10, "ops_per_sec": 10}]
        self.assertEqual(missed_targets(Overwrites, {"small": {"quorate": [met], "etcd": etcd}}), [])
        for figure, value in met.items():
            worse = met | {figure: value + (-1 if figure.endswith("_per_sec") else 1)}
            self.assertEqual(len(missed_targets(Overwrites, {"small": {"quorate": [worse], "etcd": etcd}})), 1, figure)


class Volume(unittest.TestCase):
    def setUp(self):
        self.sizes = {
            size: {step: {"seconds": seconds, "bytes": count, "peak_resident_mib": 1024} for step in STEPS}
            for size, seconds, count in (("small", 1, 1e9), ("large", 15, 1e10))
        }

    def test_time_per_byte_may_grow_by_half(self):
        self.sizes["large"]["list"]["seconds"] = 16
        self.assertEqual(missed_targets(volume_row.Volume, self.sizes), ["list: time per byte, large / small"])

    def test_memory_counts_in_every_step(self):
        self.sizes["small"]["restore"]["peak_resident_mib"] = 1025
        self.assertEqual(missed_targets(volume_row.Volume, self.sizes), ["peak resident memory"])

    def test_a_failed_step_does_not_pass(self):
        del self.sizes["large"]["backup"]
        self.assertEqual(missed_targets(volume_row.Volume, self.sizes), ["failed steps"])

    def test_the_size_shrinks_to_fit_the_disk(self):
        self.assertEqual([volume_row.fitting_bytes(10e9, free) for free in (100e9, 35e9)], [10e9, 5e9])
        with self.assertRaises(ClusterError):
            volume_row.fitting_bytes(10e9, 1e9)


class Soak(unittest.TestCase):
    def missed(self, disk, ops_per_sec=100, peak_mib=60):
        row = HistorySoak(None, print)
        row.figures = {
            "ops_per_sec": ops_per_sec,
            "offered_per_sec": 100,
            "peak_resident_mib": peak_mib,
            "samples": [{"disk_mib": size, "resident_mib": 50, "history_mib": 5} for size in disk],
        }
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
