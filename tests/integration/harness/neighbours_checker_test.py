"""The workload neighbours without a cluster: each rule of its checker can fail, and its generators are complete."""

import random
import re
import unittest

from etcd_client import calls
from harness import HarnessError
from harness.neighbours import bursts, gateway_requests, settings
from harness.neighbours.checker import Checker, Limits
from harness.neighbours.health import Health, SECOND
from harness.neighbours.settings import MIB
from harness.neighbours.stock import Stock
from processes import ROOT

LIMITS = Limits(ttl=3 * SECOND, call=SECOND, memory_bytes=512 * MIB)
RECOVERY = 5 * SECOND


def entry(kind, seconds, who="native", **fields):
    if "invoked" in fields:
        fields["invoked"] = round(fields["invoked"] * SECOND)
    return {"f": kind, "who": who, "at": round(seconds * SECOND), **fields}


def call(invoked, returned, error="", who="native"):
    return entry("call", returned, who, call="put", invoked=invoked, error=error)


def puts(seconds, who="native", count=24):
    return entry("call", seconds, who, call=settings.CONCURRENT_PUTS, invoked=seconds - 0.01, error="", count=count)


def write(number, seconds, who="native"):
    return entry("write", seconds, who, number=number, invoked=seconds - 0.01)


def loss(what, seconds, who="native"):
    return [entry("hold", seconds - 0.5, who, what=what, held=True), entry("hold", seconds, who, what=what, held=False)]


def work(seconds, applied, rows):
    return entry("work", seconds, "harness", node=1, applied=applied, rows=rows)


def fault(start, end, nodes=(1,)):
    return {"fault": "kill-one", "at": start * SECOND, "until": end * SECOND, "nodes": list(nodes)}


def samples(seconds, leaders=(1, 1), applied=(9, 9)):
    return [
        {"sample": node, "at": round(seconds * SECOND), "leader": leader, "commit": 9, "applied": index}
        for node, (leader, index) in enumerate(zip(leaders, applied), 1)
    ]


def valid_journal(slowed=""):
    """The bystanders write 48 times a second, and during the burst 17 times, or 15 if `slowed` names them."""
    journal = [
        entry("burst", 1, "neighbour", number=1, name="native-lease-churn"),
        entry("burst-detail", 2, "neighbour", number=1, detail=""),
        entry("burst-end", 60, "neighbour", number=1, sent={"put": 1}, replies={"put OK": 1}),
        entry("memory", 1, "harness", node=1, bytes=512 * MIB),
        work(3, 100, 10**6),
        work(4, 200, 10**6 + 500),
    ]
    for who in ("native", "etcd"):
        journal += [
            entry("watch", 0, who),
            entry("hold", 1, who, what="lock", held=True),
            call(1, 2, who=who),
            write(1, 2, who),
            entry("event", 2.1, who, number=1),
            entry("listing", 60, who, invoked=59, numbers=[1, 2, 3]),
        ]
        journal += [
            puts(0.1, who),
            puts(0.6, who),
            *(puts(at, who, 15 if who == slowed else 17) for at in range(2, 61)),
        ]
    return journal


def check(journal, history=(), limits=LIMITS):
    return {row["name"]: row for row in Checker(journal, Health(list(history), RECOVERY), limits).rows()}


class Rules(unittest.TestCase):
    FAULT = (fault(10, 12), *samples(9), *samples(12))  # disturbs the cluster from 10 s to 14 s

    def assert_fails(self, expected, *more, history=(), limits=LIMITS):
        rows = check([*valid_journal(), *more], history, limits)
        self.assertEqual(
            [name for name, row in rows.items() if row["valid"] is not True], [expected] if expected else []
        )
        return rows.get(expected)

    def test_a_run_at_the_limits_is_valid(self):
        self.assert_fails(None)
        self.assertEqual(
            set(check(valid_journal())), {"losses", "calls", "latency", "throughput", "memory", "work", "bursts"}
        )

    def test_each_loss_is_reported_with_its_burst(self):
        for who in ("native", "etcd"):
            for what in ("lock", "lease", "leased key", "renewed key", "new lease"):
                row = self.assert_fails("losses", *loss(what, 20, who))
                self.assertEqual(row["detail"], f"during native-lease-churn, the {who} bystander lost its {what}")
                self.assertEqual([one["at"] for one in row["listed"]], [20 * SECOND])

    def test_a_fault_excuses_a_loss_for_one_ttl(self):
        self.assert_fails(None, *loss("lock", 17), history=self.FAULT)
        self.assert_fails("losses", *loss("lock", 18), history=self.FAULT)
        self.assert_fails("losses", *loss("lock", 9), history=self.FAULT)

    def test_no_fault_excuses_a_lost_write(self):
        self.assert_fails("losses", write(4, 11), entry("event", 11, number=4), history=self.FAULT)

    def test_a_missing_event_needs_a_fault_and_a_new_watch(self):
        self.assert_fails("losses", write(2, 11), history=self.FAULT)
        self.assert_fails("losses", write(2, 20), entry("watch", 21), history=self.FAULT)
        self.assert_fails(None, write(2, 11), entry("watch", 13), history=self.FAULT)
        self.assert_fails(
            "losses", write(2, 11), write(3, 12), entry("event", 12, number=3), entry("watch", 13), history=self.FAULT
        )

    def test_a_failed_call(self):
        self.assert_fails("calls", call(14.1, 14.2, "OVERLOADED"), history=self.FAULT)
        self.assert_fails(None, call(13.9, 14.2, "OVERLOADED"), history=self.FAULT)

    def test_a_slow_call_or_event(self):
        self.assert_fails("latency", call(20, 21.1, who="etcd"))
        self.assert_fails("latency", write(2, 20), entry("event", 21.1, number=2))
        self.assert_fails(None, call(9, 13), write(2, 9), entry("event", 13, number=2), history=self.FAULT)
        self.assert_fails(None, call(20, 40), limits=Limits(LIMITS.ttl, None, LIMITS.memory_bytes))

    def test_a_call_has_its_round_trips(self):
        distant = Limits(LIMITS.ttl, SECOND, LIMITS.memory_bytes, round_trip=65_000)
        for who, name, limit in (("native", "put", 1.065), ("etcd", "Put", 1.13), ("etcd", "Lock", 1.26)):
            self.assert_fails(None, call(20, 20 + limit, who=who) | {"call": name}, limits=distant)
            self.assert_fails("latency", call(20, 20.001 + limit, who=who) | {"call": name}, limits=distant)

    def test_a_large_call_has_a_second_per_mebibyte_and_must_not_fail(self):
        large = {"bytes": 4 * MIB}
        self.assert_fails(None, call(20, 25) | large)
        self.assert_fails("latency", call(20, 25.1) | large)
        self.assert_fails("calls", call(20, 21, "DEADLINE") | large)

    def test_a_fault_excuses_the_fleet_for_its_own_ttl(self):
        for seconds, expected in ((24, None), (25, "losses")):
            self.assert_fails(
                expected, *(one | {"ttl": 10 * SECOND} for one in loss("own leases", seconds)), history=self.FAULT
            )

    def test_less_than_a_third_of_the_throughput(self):
        for who in ("native", "etcd"):
            row = check(valid_journal(slowed=who))["throughput"]
            self.assertIs(row["valid"], False)
            self.assertIn(f"native-lease-churn, the {who} bystander's throughput fell from 48 to 15", row["detail"])
            self.assertNotIn("throughput", check(valid_journal(slowed=who), self.FAULT))

    def test_throughput_counts_for_each_burst_until_the_load_stops(self):
        burst = (entry("burst", 61, "neighbour", number=2, name="etcd-flood"), call(65, 66))
        self.assert_fails("throughput", *burst)
        self.assert_fails(None, *burst, entry("stop", 62, "harness"))

    def test_throughput_needs_an_undisturbed_measurement(self):
        self.assertEqual(check([one for one in valid_journal() if one != puts(0.1)])["throughput"]["valid"], "unknown")

    def test_the_bystanders_writes_do_not_dilute_the_work(self):
        self.assert_fails("work", puts(4.5, count=1000), work(5, 1300, 2 * 10**6))

    def test_no_fault_excuses_memory(self):
        self.assert_fails("memory", entry("memory", 11, "harness", node=2, bytes=512 * MIB + 1), history=self.FAULT)

    def test_cheap_requests_that_visit_many_rows(self):
        self.assert_fails("work", work(5, 300, 2 * 10**6))
        self.assert_fails(None, work(1.5, 99, 0), work(61, 201, 10**9))

    def test_idle_clients_prove_nothing(self):
        for missing, name in (("listing", "losses"), ("call", "calls"), ("memory", "memory"), ("burst-end", "bursts")):
            self.assertEqual(check([one for one in valid_journal() if one["f"] != missing])[name]["valid"], "unknown")


class Healthy(unittest.TestCase):
    def first_healthy_second(self, *history):
        health = Health(list(history), RECOVERY)
        return next(second for second in range(10, 60) if health.covers(second * SECOND + 1, 60 * SECOND))

    def test_nodes_must_agree_on_a_leader_and_catch_up(self):
        before = (fault(10, 12), *samples(9))
        self.assertEqual(self.first_healthy_second(*before, *samples(12)), 14)
        self.assertEqual(self.first_healthy_second(*before, *samples(12, leaders=(1, 2)), *samples(13)), 15)
        self.assertEqual(self.first_healthy_second(*before, *samples(12, applied=(9, 8)), *samples(14)), 16)

    def test_a_cluster_that_does_not_recover_is_not_excused_for_ever(self):
        self.assertEqual(self.first_healthy_second(fault(10, 12), *samples(12, leaders=(0, 0))), 19)

    def test_bursts_and_elections_excuse_nothing(self):
        self.assertEqual(self.first_healthy_second(fault(10, 12, nodes=()), *samples(11, leaders=(0, 0))), 10)


class Generators(unittest.TestCase):
    def test_every_native_operation_has_one(self):
        source = (ROOT / "src/server/protocol/operations.cc").read_text()
        table = source.partition("kOperations[] = {")[2].partition("\n};")[0]
        names = re.findall(r'Row\(\s*"(\w+)"', table)
        self.assertEqual(len(names), table.count("Row("))
        self.assertEqual(set(bursts.GENERATORS["native"]), set(names))

    def test_every_http_route_has_one(self):
        routes = re.findall(r'\{"([A-Z]+)",\s*"(/v1/[^"]*)"', (ROOT / "src/http_api/routes.cc").read_text())
        self.assertEqual(set(bursts.GENERATORS["http"]), {" ".join(route) for route in routes})

    def test_every_etcd_method_has_one(self):
        self.assertEqual(set(bursts.GENERATORS["etcd"]), set(calls.PATHS))
        self.assertEqual(set(gateway_requests.JSON_PATHS), set(calls.PATHS) - calls.GRPC_ONLY)

    def test_each_generates_its_own_operation(self):
        for port, generators in bursts.GENERATORS.items():
            for name, generate in generators.items():
                requests = generate(Stock(random.Random(1), 0.01, True, index=500))
                self.assertIn(name, {request.name for request in requests}, port)

    def test_only_access_control_gets_administrative_requests(self):
        self.assertIn("change_access", bursts.operation_names("native", True))
        self.assertFalse({"change_access", "lead", "revoke_sessions"} & set(bursts.operation_names("native", False)))


class Selection(unittest.TestCase):
    def test_the_seed_orders_all_bursts(self):
        first, again, other = (settings.choose_bursts("", seed, True) for seed in (1, 1, 2))
        self.assertEqual((first, sorted(first)), (again, sorted(settings.BURSTS)))
        self.assertNotEqual(first, other)

    def test_patterns(self):
        self.assertEqual(
            settings.choose_bursts("etcd-flood,n*-ids", 1, False),
            ["etcd-flood", "native-predicted-ids", "native-listed-ids"],
        )
        for pattern in ("none-such", "http-old-password"):
            self.assertRaises(HarnessError, settings.choose_bursts, pattern, 1, False)


if __name__ == "__main__":
    unittest.main()
