#!/usr/bin/env python3
"""The figures, the text and the page of search --for, from handwritten results."""

import dataclasses
import json
import tempfile
import threading
import unittest
from pathlib import Path
from unittest import mock

import nemesis
import situations
from harness import BUG, INVALID, VALID
from harness.plan import Plan
from harness.simulation.trial import Trial
from harness.timed_search import charts, failures, families, page, service, summary, views
from harness.timed_search.service import Group, Tally
from report import causes

SECOND = 1_000_000


def fault(name, at, until, **fields):
    return {"fault": name, "at": at * SECOND, "until": until and until * SECOND, **fields}


def write(at, **fields):
    return {"op": 1, "client": 1, "f": "write", "type": "ok", "invoked": at * SECOND, "returned": at * SECOND} | fields


def read(at, level, index=1, **fields):
    return write(at, f="read", level=level, certificate={"node": 1, "index": index}) | fields


def measured(*rows, results=None):
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "history.jsonl")
        path.write_text("".join(json.dumps(row) + "\n" for row in ({"format": "quorate-history-1"}, *rows)))
        return service.measure(path, results=results)


def tried(seed, faults=(), checker=None, detail="wrong"):
    rows = [{"name": checker or "strong", "valid": not checker, "checked": 1, "detail": detail}]
    results = {"checkers": rows, "coverage": {"faults": dict.fromkeys(faults, 2)}}
    return Trial(
        Plan("register", seed=seed), INVALID if checker else VALID, (checker,) if checker else (), results=results
    )


def summed(tests, *tallies):
    total = summary.Summary()
    for one in tests:
        total.add(one, summary.describe(one) | {"directory": f"/store/seed-{one.plan.seed}"})
    for one in tallies:
        total.add_service(one)
    return total.to_json() | {"seconds": 600, "interrupted": False, "running": False, "notes": []}


class Service(unittest.TestCase):
    def test_each_operation_belongs_to_one_row(self):
        faults = (
            fault("halves", 2, 6),
            fault("clock-jump", 4, 8),
            fault("small-logs", 20, None),
            fault("kill-one", 22, 24),
            fault("duel", 40, 42, missed=True),
        )
        for at, name in (
            (1, "none"),
            (3, "halves"),
            (5, "several"),
            (7, "clock-jump"),
            (9, "recovery"),
            (14, "none"),
            (21, "small-logs"),
            (23, "kill-one"),
            (25, "recovery"),
            (30, "small-logs"),
            (41, "recovery"),
        ):
            self.assertEqual(list(measured(*faults, write(at))), [(name, "writes", False)], at)
        self.assertEqual(list(measured(*faults, write(1, returned=3 * SECOND))), [("halves", "writes", False)])

    def test_a_failed_comparison_is_served_and_an_unknown_outcome_is_not(self):
        found = measured(
            write(1),
            write(2, type="fail", error={"code": "COMPARE_FAILED"}),
            write(3, type="info", returned=None),
            write(4, type="fail", error={"code": "NO_LEADER"}),
        )
        self.assertEqual(found, {("none", "writes", False): Tally(4, 2)})

    def test_staleness_by_level(self):
        found = measured(
            write(1, revision=2),
            read(4, "eventual"),
            read(2, "eventual"),
            read(9, "eventual", node=3),
            read(5, "strong", 2),
            read(5, "strong", type="fail", local=True),
        )
        self.assertEqual(
            {group[1:]: tally for group, tally in found.items()},
            {
                ("writes", False): Tally(1, 1),
                ("eventual", False): Tally(2, 2, 3 * SECOND),
                ("strong", False): Tally(1, 1, 0),
                ("eventual", True): Tally(1, 1, 8 * SECOND),
                ("strong-local", False): Tally(1, 0),
            },
        )

    def test_the_stalest_violation_counts_even_if_it_is_unlisted_and_did_not_wait(self):
        reads = [read(at, "bounded", op=at, max_age_us=1000, node=3, on_unmet="refuse") for at in (2, 5)]
        rows = write(1, revision=2), *reads, read(9, "eventual", op=9)
        found = measured(*rows, results={"violations": [{"checker": "bounded", "ops": [2, 1]}]})
        self.assertEqual(
            {group.level: tally.violation_us for group, tally in found.items()},
            {"writes": 0, "bounded": 4 * SECOND, "eventual": 0},
        )
        for pinned in (False, True):
            self.assertIn("✕ 4 s stale", charts.service(summed([], found), pinned))
        self.assertFalse(any(tally.violation_us for tally in measured(*rows).values()))

    def test_the_p99_shows_slow_reads_that_were_served(self):
        def p99(slow):
            reads = [read(1, "eventual", returned=SECOND + (400_000 if i < slow else 1000)) for i in range(200)]
            return measured(*reads)["none", "eventual", False].p99_us

        self.assertTrue(1000 <= p99(slow=2) <= 1100)
        self.assertTrue(400_000 <= p99(slow=3) <= 440_000)

    def test_only_an_impaired_follower_counts_as_sick(self):
        leader = {"sample": 1, "at": SECOND, "role": "leader", "term": 2, "leader": 1}
        deposed = {"sample": 2, "at": SECOND, "role": "leader", "term": 1, "leader": 2}
        for faults, is_sick in (
            ([fault("pause-one", 2, 6, nodes=[2])], True),
            ([fault("disk-stuck", 2, 6, nodes=[3])], True),
            ([fault("pause-one", 2, 6, nodes=[1])], False),
            ([fault("pause-one", 2, 3, nodes=[2])], False),
            ([fault("slow", 2, 6, nodes=[2, 3])], False),
            ([fault("kill-one", 2, 6, nodes=[2])], False),
            ([fault("pause-one", 2, 6, nodes=[2]), fault("halves", 3, 6, nodes=[3])], False),
        ):
            found = measured(leader, deposed, *faults, read(4, "eventual"))
            self.assertEqual((service.SICK_FOLLOWER, "eventual", False) in found, is_sick, faults)
            self.assertEqual(sum(row["operations"] for row in summed([], found)["service"]), 1)

    def test_mirrors_and_calls_that_do_not_wait_are_left_out(self):
        self.assertEqual(
            measured(
                read(1, "bounded", on_unmet="serve"),
                read(1, "bounded", on_unmet="refuse"),
                read(1, "eventual", certificate={"index": 1}),
                write(1, impatient=True),
            ),
            {},
        )

    def test_reads_of_the_past_and_fenced_writes_are_left_out(self):
        self.assertEqual(
            measured(read(1, "eventual", as_of=1), write(1, type="fail", error={"code": "SESSION_EXPIRED"})), {}
        )


class Views(unittest.TestCase):
    def test_the_terminal_is_short_and_shows_a_rare_failure(self):
        result = summed([*(tried(seed, checker="strong") for seed in range(40)), tried(40, checker="bounded")])
        text = views.text(result)
        self.assertLessEqual(len(text.splitlines()), 27)
        for expected in (*situations.AREAS, result["failures"][40]["command"], "38 more failures", "Not exercised"):
            self.assertIn(expected, text)
        shown = page.render(result)
        self.assertEqual([line for line in result["failures"] if line["command"] not in shown], [])

    def test_a_failure_of_any_check_is_named_and_never_looks_like_a_pass(self):
        for checker in ("nodes", "clients", "read-back"):
            result = summed([tried(1), tried(2, checker=checker, detail="the last error")])
            self.assertRegex(views.text(result), "Properties: 1 violated, ")
            for shown in views.text(result), page.render(result):
                self.assertIn(f"{causes.CAUSES[checker]} (1 test)", shown)
                self.assertIn("the last error", shown)
                self.assertNotIn("properties held", shown)

    def test_only_a_valid_search_leads_with_the_properties_that_held(self):
        self.assertIn("<b>1 of 1</b>checked properties held", page.render(summed([tried(1)])))
        shown = page.render(summed([tried(1), Trial(Plan("register"), BUG, error="it hung")]))
        self.assertIn("<b>1 of 2</b>tests failed", shown)
        self.assertIn("could not complete a test (1 test)", shown)

    def test_the_verdict_says_when_few_tests_ran(self):
        for tests in (1, summary.FEW_TESTS):
            result = summed(map(tried, range(tests)))
            for shown in views.text(result), page.render(result):
                self.assertEqual("Valid, but only 1 test finished" in shown, tests == 1)
            self.assertEqual('<h1 class="valid">Valid</h1>' in shown, tests > 1)

    def test_a_cause_counts_every_test_that_had_it(self):
        both = tried(2, checker="bounded")
        both.results["checkers"] += [{"name": name, "valid": False, "checked": 1} for name in ("strong", "nodes")]
        result = summed([tried(1, checker="bounded"), both])
        self.assertEqual(result["causes"], {"bounded": 2, "strong": 1})
        for expected in (f"{causes.CAUSES['bounded']} (2 tests)", "violated in 2"):
            self.assertIn(expected, page.render(result))

    def test_properties_that_no_test_checked_are_not_exercised(self):
        result = summed([tried(1)])
        missing = result["not_exercised"]["properties"]
        self.assertLessEqual({"Fencing", "Strict serializability"}, set(missing))
        self.assertFalse({"Linearizability", "No client crashes"} & set(missing))
        self.assertIn("<li>Fencing", page.render(result).split('id="left-out"')[1])

    def test_only_a_search_with_a_test_links_to_the_commands(self):
        for tests in ([], [tried(1)]):
            self.assertEqual('href="tests.jsonl"' in page.render(summed(tests)), bool(tests))

    def test_a_running_search_is_not_yet_valid(self):
        for tests, expected in (
            ([], '<h1 class="unknown">Running<'),
            (map(tried, range(summary.FEW_TESTS)), '<h1 class="unknown">Running<'),
            ([tried(1, checker="strong")], '<h1 class="invalid">Invalid<'),
        ):
            self.assertIn(expected, page.render(summed(tests) | {"running": True, "interrupted": True}))

    def test_the_shrunk_command_is_in_the_summary_and_the_report(self):
        total, failed = summary.Summary(), tried(9, checker="strong")
        failed = dataclasses.replace(failed, plan=dataclasses.replace(failed.plan, simulate=True))
        for one in (*(tried(seed, checker="strong") for seed in range(5)), failed):
            total.add(one, summary.describe(one))
        with tempfile.TemporaryDirectory() as name, mock.patch.object(failures, "Shrinker") as shrinker:
            shrinker().run.return_value = tried(77)
            Path(name, "history.jsonl").write_text('{"format":"quorate-history-1"}\n')
            Path(name, "results.json").write_text(json.dumps(failed.results | {"valid": False}))
            command = failures.Failures(Path(name)).shrink_if_first(failed, Path(name), threading.Event())
            report = Path(name, "report.html").read_text()
        self.assertIn("--seed 77", command)
        total.add_shrunk(summary.describe(failed), command)
        result = summed([]) | total.to_json()
        self.assertEqual([line["seed"] for line in result["failures"]], [9, 0, 1, 2, 3, 4])
        for shown in views.text(result), page.render(result), report:
            self.assertIn(command, shown)

    def test_the_injected_bug_is_named(self):
        for checker, expected in ((None, "Not found"), ("bounded", "Found")):
            result = summed([tried(1, checker=checker)]) | {"control": "last-contact"}
            for shown in views.text(result), page.render(result).split("</header>")[0]:
                self.assertIn(f"{expected}: the injected bug last-contact.", shown)

    def test_a_bar_is_neither_empty_nor_full_in_between(self):
        filled = [views._bar([1] * count + [0] * (20 - count)).count("#") for count in (0, 1, 19, 20)]
        self.assertEqual(filled, [0, 1, 9, 10])

    def test_a_family_adds_up_its_faults_and_never_rounds_up_to_all(self):
        halves, star = (Group(name, "eventual", False) for name in ("halves", "star"))
        result = summed(
            [], {halves: Tally(5000, 5000, 2 * SECOND)}, {halves: Tally(4000, 4000, 5), star: Tally(1000, 999, 7)}
        )
        [row] = [row for row in charts.service(result, pinned=False).split("<tr") if ">Partitions<" in row]
        self.assertRegex(row, r">99\.9%<.*of 10,000.*>2 s stale")

    def test_a_cell_has_the_p99_of_all_its_tests(self):
        group = Group(service.SICK_FOLLOWER, "bounded", False)
        result = summed([], {group: Tally(90, 90, 0, {1000: 90})}, {group: Tally(10, 10, 0, {23_000: 10})})
        [row] = [row for row in charts.service(result, pinned=False).split("<tr") if ">One sick follower<" in row]
        self.assertRegex(row, r">100%<.*p99 23 ms")

    def test_the_grid_counts_tests_and_a_violation_marks_its_cell(self):
        result = summed([tried(1), tried(2, ["halves", "star"]), tried(3, ["star"], "strong")])
        self.assertEqual(
            result["grid"],
            {"register": {"none": {"valid": 1}, "halves": {"valid": 1}, "star": {"valid": 1, "invalid": 1}}},
        )
        self.assertIn('class="invalid" title="register, star: 1 valid, 1 invalid"', charts.grid(result))

    def test_the_names_of_other_nemeses_and_the_details_stay_text(self):
        name = '"><script>'
        shown = page.render(summed([tried(1, [name], "strong", name)], measured(fault(name, 0, 2), write(1))))
        self.assertNotIn("<script", shown)
        self.assertIn(f">{families.OTHER}<", shown)

    def test_the_families_name_existing_modules(self):
        self.assertLessEqual(
            {f"nemesis.{module}" for modules in families.MODULES.values() for module in modules},
            {kind.__module__ for kind in nemesis.REGISTRY.values()},
        )


if __name__ == "__main__":
    unittest.main()
