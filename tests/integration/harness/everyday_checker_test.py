"""The workload everyday without a cluster: each rule of its checker can fail, and every seed's load is an ordinary one."""

import collections
import unittest

from harness import HarnessError, plan as plans
from harness.everyday import checker, counts, hidden, pool, recipes, scenario as scenarios, script
from harness.everyday.crowd import load
from harness.simulation import search
from wire import MAX_VALUE_BYTES

SECOND, DEADLINE = 10**6, 3
SCENARIOS = [scenarios.of_seed(seed) for seed in range(1, 101)]


def sample(node, received, appended, last_index=10, writes=5):
    return {
        "f": "node",
        "node": node,
        "term": 2,
        "leader": 1,
        "received": received,
        "appended": appended,
        "last_index": last_index,
        "writes": writes,
    }


def journal(**changes):
    """A valid journal at the limit of each rule, with `changes` to the named entries."""
    entries = {
        "leader_before": sample(1, 0, 500),
        "follower_before": sample(2, 9000, 500),
        "call": {"f": "call", "who": "http", "call": "put", "key": "k", "invoked": SECOND, "error": ""},
        "hold": {"f": "hold", "who": "native", "what": "lock", "held": True},
        "probe": {"f": "probe", "node": 2, "error": ""},
        "pool": {"f": "pool", "node": 2, "left": {}},
        "slow": {"f": "call", "who": "json", "call": "fetch", "key": "crowd/1", "invoked": SECOND, "error": ""},
        "executed": {"f": "executed", "key": "crowd/1", "count": 1},
        "prefix": {"f": "global", "prefix": "global/"},
        "announced": {"f": "call", "who": "etcd", "call": "put", "key": "global/k", "invoked": SECOND, "error": ""},
        "leader": sample(1, 0, 1500, last_index=162, writes=105),
        "follower": sample(2, 10_300, 1500),
    }
    return [{"at": (1 + DEADLINE) * SECOND, **entry, **changes.get(name, {})} for name, entry in entries.items()]


def not_valid(entries):
    return {row["name"]: row["valid"] for row in checker.check(entries, DEADLINE) if row["valid"] is not True}


class Rules(unittest.TestCase):
    def test_a_journal_at_the_limits_is_valid(self):
        self.assertEqual(not_valid(journal()), {})

    def test_each_rule_fails_alone(self):
        for rule, changes in (
            ("served", {"call": {"error": "status 503"}}),
            ("served", {"call": {"invoked": SECOND - 1}}),
            ("held", {"hold": {"held": False}}),
            ("ready", {"probe": {"error": "status 503"}}),
            ("leader", {"follower": {"leader": 0}}),
            ("leader", {"leader": {"term": 3}}),
            ("entries", {"leader": {"last_index": 163}}),
            ("entries", {"leader": {"writes": 104}}),
            ("entries", {"announced": {"call": "get"}}),
            ("entries", {"prefix": {"prefix": "other/"}}),
            ("answered", {"executed": {"count": 2}}),
            ("answered", {"executed": {"count": 0}}),
            ("answered", {"slow": {"declined": True}}),
            ("drained", {"pool": {"left": {"reserve": 1}}}),
            ("copies", {"follower": {"received": 10_301}}),
            ("copies", {"follower": {"received": 20_000, "appended": 500}}),
        ):
            with self.subTest(changes):
                self.assertEqual(not_valid(journal(**changes)), {rule: False})

    def test_a_failed_write_must_have_no_effect(self):
        self.assertEqual(not_valid(journal(slow={"error": "cut off"})), {"served": False, "answered": False})
        self.assertEqual(not_valid(journal(slow={"declined": True}, executed={"count": 0})), {})

    def test_only_connections_and_gateway_clients_may_keep_memory(self):
        def left(kibibytes):
            lines = [f'quorate_memory_bytes{{purpose="{purpose}"}} {size << 10}' for purpose, size in kibibytes.items()]
            return pool.unexplained("\n".join(["", "quorate_connections 1", "quorate_http_connections 1", *lines]))

        idle = {"native_clients": 8, "http_clients": 144, "etcd_clients": 256, "reserve": 0}
        self.assertEqual(left(idle), {})
        for purpose, size in idle.items():
            self.assertEqual(left(idle | {purpose: size + 2}), {purpose: 2048})
            self.assertEqual(set(left(idle | {purpose: size + 1024})), {purpose})

    def test_a_rule_without_evidence_is_unknown(self):
        self.assertEqual(
            not_valid([]),
            dict.fromkeys(("served", "held", "leader", "ready", "drained", "copies", "entries"), "unknown"),
        )
        self.assertEqual(not_valid(journal(follower={"received": 9000})), {"copies": "unknown"})


def beside_counts(slow_puts, slow_ms, count_ms=10, counted_ms=50, puts=100):
    """A journal with 100 puts of 5 ms, and then one count. Of the `puts` beside it, `slow_puts` take `slow_ms`."""

    def call(name, key, invoked, ms):
        times = {"invoked": invoked, "at": invoked + round(1000 * ms)}
        return {"f": "call", "who": "native", "call": name, "key": key, "error": "", **times}

    return [
        *journal(),
        {"f": "charged", "count_us": 1000 * count_ms},
        *[call("put", counts.PUT_KEY, 0, 5)] * 100,
        call("count", counts.RANGE, SECOND, counted_ms),
        *(call("put", counts.PUT_KEY, SECOND, slow_ms if number < slow_puts else 5) for number in range(puts)),
        *[call("put", counts.PUT_KEY, 2 * SECOND, 5)] * 1000,
    ]


class Pacing(unittest.TestCase):
    def test_a_tenth_of_the_puts_must_not_wait_for_many_counts(self):
        self.assertEqual(not_valid(beside_counts(slow_puts=100, slow_ms=25)), {})
        self.assertEqual(not_valid(beside_counts(slow_puts=9, slow_ms=200)), {})
        self.assertEqual(not_valid(beside_counts(slow_puts=10, slow_ms=25.1)), {"paced": False})

    def test_cheap_counts_may_take_a_fixed_time(self):
        self.assertEqual(not_valid(beside_counts(slow_puts=100, slow_ms=20, count_ms=1)), {})
        self.assertEqual(not_valid(beside_counts(slow_puts=100, slow_ms=20.1, count_ms=1)), {"paced": False})

    def test_counts_that_took_no_time_prove_nothing(self):
        self.assertEqual(not_valid(beside_counts(slow_puts=0, slow_ms=5, counted_ms=9)), {"paced": "unknown"})

    def test_a_few_puts_prove_nothing(self):
        self.assertEqual(not_valid(beside_counts(slow_puts=0, slow_ms=5, puts=99)), {"paced": "unknown"})


def calls_of(callers):
    return sorted((call for caller in callers for call in caller.calls), key=lambda call: call.due)


class Loads(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.scripts = {scenario: script.write(scenario, 20) for scenario in SCENARIOS}

    def test_the_narrowest_link_drains_every_backlog_in_a_third_of_the_deadline(self):
        longest = 0
        for scenario, callers in self.scripts.items():
            busy_until = 0
            for call in calls_of(callers):
                busy_until = max(busy_until, call.due) + call.cost / scenario.capacity
                self.assertLessEqual(3 * (busy_until - call.due), scenario.deadline, scenario)
                longest = max(longest, busy_until - call.due)
        self.assertTrue(3 <= longest < 4, longest)

    def test_a_round_has_one_burst_and_a_stream_of_a_third(self):
        for scenario, callers in self.scripts.items():
            cost = sum(
                call.cost for caller in callers for call in caller.calls if call.due < script.START + script.ROUND
            )
            self.assertLessEqual(cost, (3 + script.ROUND / 3) * scenario.capacity, scenario)

    def test_every_port_gets_all_its_operations_and_sizes(self):
        seen = collections.defaultdict(set)
        for caller in (caller for callers in self.scripts.values() for caller in callers):
            seen[caller.port, min(caller.depth, script.PIPELINE_DEPTH)].update(
                *((call.operation, call.size) for call in caller.calls)
            )
        for port in scenarios.PORTS:
            wanted = {1, MAX_VALUE_BYTES, *(name for name, one in scenarios.OPERATIONS.items() if port in one.ports)}
            for depth in (1, script.PIPELINE_DEPTH):
                self.assertLessEqual(wanted, seen[port, depth])

    def test_the_streams_hidden_work_stays_below_a_third_of_the_ceiling(self):
        for scenario, callers in self.scripts.items():
            together = collections.Counter(call.due for call in calls_of(callers))
            stream = [call for call in calls_of(callers) if call.work and together[call.due] == 1]
            for call, following in zip(stream, stream[1:]):
                self.assertLessEqual(
                    3 * call.work * scenario.commit_round_trip, following.due - call.due + 1e-9, scenario
                )

    def test_a_load_above_the_ceiling_exceeds_it(self):
        for scenario in (scenarios.of_seed(seed, above_ceiling=True) for seed in range(1, 11)):
            calls = calls_of(script.write(scenario, 11))
            round_trips = (calls[-1].due - calls[0].due) / scenario.commit_round_trip
            self.assertGreater(sum(call.work for call in calls), 1.2 * round_trips, scenario)

    def test_every_kind_of_hidden_work_finds_its_stock(self):
        consuming, seen = {"clean-up", *(kind.operation for kind in hidden.KINDS.values() if kind.consumes)}, set()
        for callers in self.scripts.values():
            calls, stock = calls_of(callers), script.stock_of(callers)
            seen |= {call.operation for call in calls if call.stock}
            for call in (call for call in calls if call.stock):
                self.assertEqual(stock.pop(call.key) if call.operation in consuming else stock[call.key], call.stock)
        stocked = (*hidden.KINDS.values(), *(recipe for recipe in recipes.RECIPES if recipe.stock))
        self.assertEqual(seen, {"clean-up", *(one.operation for one in stocked)})

    def test_every_port_gets_all_its_recipes(self):
        seen = {
            (caller.port, call.operation)
            for scenario in map(scenarios.of_seed, range(1, 201))
            if scenario.main_recipe
            for caller in script.write(scenario, 11)
            for call in caller.calls
        }
        self.assertLessEqual(
            {(port, name) for name, one in scenarios.RECIPE_OPERATIONS.items() for port in one.ports}, seen
        )

    def test_the_counts_stay_in_flight_beside_enough_puts(self):
        counting = {scenario.counts: callers for scenario, callers in self.scripts.items() if scenario.counts}
        self.assertEqual({chosen.port for chosen in counting}, set(scenarios.PORTS))
        for chosen, callers in counting.items():
            counters = [caller for caller in callers if any(call.key == counts.RANGE for call in caller.calls)]
            self.assertEqual(sum(caller.depth for caller in counters), chosen.in_flight)
            self.assertTrue(all(len(caller.calls) >= 2 * caller.depth for caller in counters), chosen)
            sent = calls_of(counters)
            first, last = sent[0].due, sent[0].due + len(sent) * chosen.seconds_each
            puts = [call.due for call in calls_of(callers) if call.key == counts.PUT_KEY]
            self.assertGreater(sum(due < first for due in puts), checker.MIN_PUTS)
            self.assertGreater(sum(first <= due < last for due in puts), checker.MIN_PUTS)

    def test_crowds_have_every_transport_and_reply(self):
        crowded = [one for one in map(scenarios.of_seed, range(1, 501)) if one.crowd]
        self.assertEqual({cell for one in crowded for cell in one.crowd.cells}, set(load.CELLS))
        self.assertEqual(
            {
                transport
                for one in crowded
                for transport, reply in one.crowd.cells
                if one.crowd.compacts and reply in load.WRITES
            },
            set(load.TRANSPORTS),
        )
        self.assertEqual({0 < one.max_database_bytes < load.TOTAL_BYTES for one in crowded if one.crowd.keyed}, {True})

    def test_a_shorter_test_has_the_same_beginning(self):
        for short, long in zip(script.write(SCENARIOS[0], 4), self.scripts[SCENARIOS[0]], strict=True):
            self.assertEqual(short.calls, [call for call in long.calls if call.due < 4])


class Plans(unittest.TestCase):
    def test_other_conditions_are_rejected(self):
        for options, advice in (
            ({"simulate": False}, "--simulate"),
            ({"nemeses": ["halves"]}, "faults"),
            ({"secure": True}, "--secure"),
        ):
            with self.assertRaisesRegex(HarnessError, advice):
                plans.check(plans.Plan("everyday", **{"simulate": True, **options}), ())

    def test_a_search_includes_it_unless_it_has_faults_or_tls(self):
        self.assertEqual(set(search.all_workloads()) - set(search.all_workloads(secure=True)), {"everyday"})
        self.assertEqual(set(plans.unsuitable(plans.Plan("everyday"), ["", "none", "kill"])), {"kill"})


if __name__ == "__main__":
    unittest.main()
