#!/usr/bin/env python3
"""A fixed set of tests leaves no counter of jepsen/situations.py at zero."""

import json
import os
import re
import subprocess
import unittest

import situations
from cluster import Cluster
from harness import VALID, command_line
from processes import BIN, ROOT
from simulation_support import SimulationTest, attempt

# Another build times a seed differently, so a test runs with further seeds while one of its situations is missing.
ROUNDS = 20
FIRST_TESTS = 20  # of a search. Two slow cores run them in about two minutes
SEEDS_PER_ROUND = 20  # of the Raft simulator, which needs about a second for them

# No partition test restores a backup under running clients, so every search lists this as not exercised.
BEYOND_REACH = {"client-restore-found"}
SHARED_WORK = set(situations.AREAS[situations.SHARED_WORK])  # It has a test of its own.
AFTER_LONG_OUTAGE = {"client-release-repeated", "client-observer-rereads"}
OF_CLIENTS = {name for name in situations.CATALOGUE if name.startswith("client-")} - BEYOND_REACH

# The options of each test, and the rarest situations that it is there for.
PARTITION_TESTS = {
    "-w register --faults duel@0.3-10 --time 11": "second-vote-refused vote-remembered leader-change leader-cut-off",
    "-w register --faults orphan-change@0.3-5 --time 6": "voters-changed",
    "-w register --nodes 5 --faults small-logs@0-7,kill-one@0.3-5,members@1-5 --time 7": "snapshot-changes-members",
    "-w register --faults chase-leader@0.3-4 --time 5": "tail-replaced commit-across-terms read-at-deposed-leader",
    "-w register --faults bit-flips@0.3-2 --time 3": "log-corrupt",
    "-w transact --faults read-glitch@0.3-4 --time 5": "corruption-transient apply-stopped",
    "-w append --faults bad-blocks@0.3-5 --time 6": "repair-from-log",
    "-w append --faults small-logs@0-9,kill-one@0.3-2,bad-sector@4-8 --time 9": "repair-from-snapshot",
    "-w append --timeout 8s --faults lost-replies@0.3-7 --time 8": "write-repeated-after-restart",
    "-w register --faults crash-at-switch@0.3-12 --time 13": "install-interrupted snapshot-installed",
    "-w idempotent --secure --faults kill-all@1-2 --time 4": "idempotent-write-repeated log-replayed",
    "-w append --control small-allowances --faults none --time 2": "write-deferred",
    "-w library --control random-rejections --faults none --time 4": "write-follows-rejection",
    "-w expiry --read strong-local --nodes 1 --faults pause-leader@2-4.5 --time 6": "cluster-clock-gap local-read-withdrawn",
    "-w global --rate 200 --faults isolate-leader@1-3,rolling-restart@3.5-6 --time 7": (
        "local-read-old-anchor local-read-under-notice notice-outlives-term notice-restored"
    ),
    "-w mixed --value-bytes 16384 --faults small-logs@0-8,kill-all@4-5 --time 8": (
        "flush read-from-table separate-value-read changes-restored"
    ),
    "-w etcd-watch --faults none --time 8": "etcd-reader-stalled etcd-watch-overtaken etcd-watch-catches-up etcd-watch-compacted "
    "etcd-read-after-report cached-record-deleted values-swept",
    "-w etcd-lease --faults none --time 6": "etcd-lock-contended etcd-waiter-lost-key",
    "-w library -n shaky-clients,apply-pauses --time 32": " ".join(
        {*(OF_CLIENTS - AFTER_LONG_OUTAGE), "idempotency-key-left-unused"}
    ),
    "-w library --faults pause-leader@1-2,kill-all@2.1-7 --time 9": " ".join(AFTER_LONG_OUTAGE),
}
# The Raft simulator runs the same core, log and replica much faster. These tests repeat while any other situation is missing.
SIMULATOR_TESTS = (
    *(f"--profile {name}" for name in ("general", "members", "leases", "snapshots", "slow-tails", "past-reads")),
    # These numbers in tests/sim/plan/crash_points.cc crash a node as it names a segment, and as it repairs its database.
    "--crash-points --crash-at 5",
    "--crash-points --crash-at 60",
)
FROM_PARTITION_TESTS = {name for names in PARTITION_TESTS.values() for name in names.split()}


def unreached(tests):
    return {one.name for one in situations.missing(situations.total(tests))} - BEYOND_REACH - SHARED_WORK


class Counters(unittest.TestCase):
    def test_the_catalogue_has_exactly_the_counters_of_the_source(self):
        sources = [path for folder in ("client", "raft", "src", "storage") for path in (ROOT / folder).rglob("*.cc")]
        counter = re.compile(r'QUORATE_(?:CLIENT_)?SITUATION(?:_IF)?\(\s*"([^"]*)"')
        names = {name for path in sources for name in counter.findall(path.read_text())}
        self.assertEqual(names, set(situations.CATALOGUE))

    def test_each_main_situation_has_a_partition_test(self):
        self.assertLessEqual(situations.MAIN, FROM_PARTITION_TESTS)
        self.assertLessEqual(FROM_PARTITION_TESTS, set(situations.CATALOGUE))

    def test_counts_add_up_across_sigkill_on_real_time(self):
        cluster = Cluster(1)
        situations.collect(cluster, cluster.directory)
        self.assertIsNone(situations.of_cluster(cluster))
        with cluster:
            for restarts in range(3):
                cluster.wait_ready()
                cluster[1].kill()
                self.assertEqual(situations.of_cluster(cluster)["log-replayed"], restarts)
                cluster[1].start()


class Coverage(SimulationTest):
    def partition_test(self, options, seed):
        words = f"test --simulate --network virtual --rate 60 --clients 10 --seed {seed} {options}"
        done = attempt(words)
        self.assertEqual(done.code, VALID, (words, done.checkers, done.error))
        return done.results["situations"]

    def simulate(self, options, variables):
        done = subprocess.run(
            [BIN / "quorate-sim", "--jobs", "1", *options.split()],
            env=os.environ | variables,
            capture_output=True,
            text=True,
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def simulator_test(self, options, number):
        directory, last = self.new_directory(), number * SEEDS_PER_ROUND
        self.simulate(f"{options} --seeds {last - SEEDS_PER_ROUND + 1}..{last}", situations.create_counters(directory))
        return {
            name: count
            for name, count in situations.read_counters(directory).items()
            if name not in FROM_PARTITION_TESTS
        }

    def scripted_test(self, name):
        source = (ROOT / f"tests/whole/{name}.py").read_text()
        return json.loads(self.script(source + "import json; print(json.dumps(count_situations()))"))

    def assert_all_reached(self, scripts, partition_tests, simulator_tests, rounds):
        counts = [self.scripted_test(name) for name in scripts]
        for number in range(1, rounds + 1):
            for options, names in partition_tests.items():
                if unreached(counts) & set(names.split()):
                    counts.append(self.partition_test(options, number))
            for options in simulator_tests:
                if unreached(counts) - FROM_PARTITION_TESTS:
                    counts.append(self.simulator_test(options, number))
            if missing := sorted(unreached(counts)):
                print(f"not reached after round {number}:", *missing)
        self.assertFalse(sorted(unreached(counts)), "no test reached these situations")

    def test_no_counter_stays_at_zero(self):
        scripts = ["aged_read", "damaged_deadline", "held_renewals", "unflushed_permissions"]
        self.assert_all_reached(scripts, PARTITION_TESTS, SIMULATOR_TESTS, ROUNDS)

    def test_the_first_tests_of_a_search_share_work_under_faults(self):
        rotation, missing = command_line.rotation_of(command_line.parse(["search", "--for", "1"])), set(SHARED_WORK)
        for plan in map(rotation.plan_of, range(1, FIRST_TESTS + 1)):
            if missing and plan.nemeses:
                done = attempt(" ".join(plan.arguments()))
                self.assertEqual(done.code, VALID, (plan.arguments(), done.checkers, done.error))
                missing = {name for name in missing if not done.results["situations"][name]}
        self.assertEqual(missing, set())

    def test_a_set_without_faults_fails(self):
        with self.assertRaisesRegex(AssertionError, "install-interrupted.*log-replayed.*no test reached"):
            self.assert_all_reached([], {"-w register --faults none --time 2": "log-replayed"}, (), rounds=1)

    def test_counts_survive_power_cuts(self):
        counts = self.partition_test("-w register --nodes 1 --faults outage@1-3,outage@5-7 --time 9", seed=1)
        self.assertEqual(counts["leader-change"], 2)

    def test_counting_changes_no_event(self):
        directory, options = self.new_directory(), "--profile members --seed 1 --trace"
        counted, plain = (
            self.simulate(options, variables) for variables in (situations.create_counters(directory), {})
        )
        self.assertTrue(any(situations.read_counters(directory).values()))
        self.assertTrue(counted == plain, "the traces differ")


if __name__ == "__main__":
    unittest.main()
