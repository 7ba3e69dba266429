"""The verdict of a partition test: the headline of every violation and injected bug, the properties, and long outages."""

import html
import json
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import controls, outcome, plan, verification
from harness.health import checker as health
from harness.library import checker as library
from harness.proof import attempts
from harness.simulation.trial import Trial
from processes import BIN, ROOT
from report import causes, injected, properties, terminal
from report.render import render

CHECK = ROOT / "jepsen" / "check"
SECOND = 1_000_000


def op(f, at, **fields):
    return {"f": f, "key": "k", "invoked": at, "returned": at + 5, "type": "ok", **fields}


def write(at, value, index, **fields):
    return op("write", at, value=value, revision=index, **fields)


def read(at, value, revision, index, level="strong", **fields):
    return op("read", at, result=value, revision=revision, level=level, certificate={"index": index}, **fields)


def rejected(at, code, **figures):
    return op("read", at, type="fail", level="strong", error={"code": code, "class": "not_executed", **figures})


def page(at, after, through, changes):
    return op("watch", at, value=after, result=changes, certificate={"index": through})


# The smallest history of each cause: (model, operations).
HISTORIES = {
    "lost-write": ("register", [write(0, "a", 1), read(10, None, 0, 2)]),
    "not-failed": ("register", [op("write", 0, value="a", type="fail"), read(10, "a", 1, 1)]),
    "duplicate": ("register", [write(0, "a", 1), read(10, "a", 2, 2)]),
    "log-diverged": ("register", [write(0, "a", 1), read(10, "b", 1, 1)]),
    "missing-append": (
        "append",
        [op("append", 0, value="a", result="", revision=1), op("append", 10, value="b", result="", revision=2)],
    ),
    "wrong-sum": (
        "counter",
        [op("add", 0, value=1, result=1, revision=1), op("add", 10, value=1, result=3, revision=2)],
    ),
    "wrong-value": ("register", [write(0, "a", 1), write(10, "b", 2), read(20, "a", 1, 2, "bounded", max_age_us=9)]),
    "wrong-comparison": ("register", [write(0, "a", 1), op("cas", 10, value=["b", "c"], revision=2)]),
    "stale-read": ("register", [write(0, "a", 1), read(10, None, 0, 0), rejected(20, "FUTURE_TOKEN", have=0, want=1)]),
    "write-order": ("register", [write(0, "a", 2), write(10, "b", 1)]),
    "read-your-writes": ("register", [write(0, "a", 1, client=0), read(10, None, 0, 0, "session", client=0)]),
    "monotonic-reads": ("register", [read(0, None, 0, 2, client=0), read(10, None, 0, 1, "session", client=0)]),
    "future-token": ("register", [write(0, "a", 2), rejected(10, "FUTURE_TOKEN", have=1, want=2)]),
    "token-order": ("lock", [op("acquire", 0, result=5), op("acquire", 10, result=4)]),
    "expired-early": ("expiry", [write(0, "a", 1, ttl_us=SECOND), read(10, None, 0, 2)]),
    "expired-late": ("expiry", [write(0, "a", 1, ttl_us=1000), read(60 * SECOND, "a", 1, 2)]),
    "watch-gap": ("watch", [write(0, "a", 1), page(10, 0, 1, [])]),
    "watch-repeat": ("watch", [write(0, "a", 1), page(10, 1, 1, [[1, "k", "a"]])]),
    "errors-without-fault": ("register", [write(0, "a", 1), *(rejected(10 * i, "NO_LEADER") for i in range(1, 20))]),
}
LOST, STALE, BOUND = "Acknowledged writes were lost", "Stale reads violated linearizability", "Bounded reads exceeded"
# For each injected bug: the start of its headline, and the "checker:cause" pairs of a real run.
RECORDED = {
    "unconfirmed-read": (STALE, "refusals:future-token strong:stale-read certificates:"),
    "stalled-leader-stays": ("Writes paused for too long", "failover:"),
    "never-gives-way": ("Writes paused for too long", "failover:"),
    "endless-transfer": ("A node reported ready", "failover: health:ready-but-failing"),
    "snapshot-offered-once": ("Reads never recovered", "service:no-read"),
    "joined-confirmation": (STALE, "strong:stale-read etcd-order:"),
    "port-never-races": ("Reads waited for a sick follower", "slow-reads:"),
    "no-races": ("Reads waited for a sick follower", "slow-reads:"),
    "last-contact": (BOUND, "bounded: certificates:"),
    "ack-before-sync": (
        LOST,
        "strong:log-diverged strong:wrong-value exactly-once:lost-write exactly-once:wrong-sum "
        "strong:stale-read strong:write-order eventual: certificates:log-diverged certificates:",
    ),
    "no-dedupe": ("Writes took effect twice", "exactly-once:duplicate"),
    "ignored-idempotency-keys": ("Increments or appends did not add up", "exactly-once:wrong-sum"),
    "deferred-twice": ("Writes took effect twice", "exactly-once:duplicate"),
    "run-not-stopped": ("A write of the library", "library-writes:"),
    "steps-hold-nothing": ("A write of the library", "library-writes:"),
    "never-resent": ("A write of the library", "library-writes:"),
    "release-ignores-token": ("The library misreported a lock", "library-holds:"),
    "waiter-key-stays": ("The library left a wait", "library-ends:"),
    "waits-for-itself": ("The library left a wait", "library-ends:"),
    "no-wait-after-notice": (STALE, "strong:stale-read linearizable:stale-read"),
    "ignored-notice": (STALE, "strong:stale-read linearizable:stale-read"),
    "local-at-any-age": (STALE, "strong:stale-read linearizable:stale-read"),
    "unannounced-ranges": (STALE, "strong:stale-read linearizable:stale-read"),
    "local-expiring-keys": (STALE, "strong:stale-read"),
    "wrong-error-class": ("Writes took effect twice", "exactly-once:duplicate"),
    "session-expires-early": ("Keys disappeared before", "expiry:expired-early"),
    "keys-never-expire": ("Keys outlived", "expiry:expired-late"),
    "watch-gap": ("Watches missed changes", "watch:watch-gap"),
    "watch-twice": ("Watches delivered changes twice", "watch:watch-repeat"),
    "snapshot-skips-changes": ("An etcd watch of a quiet range missed", "etcd-quiet-events:"),
    "ignored-summary": ("An etcd watch was cancelled", "etcd-quiet-ends:"),
    "no-last-position": ("A node stopped without telling", "etcd-quiet-stops:"),
    "unchanged-misses-inserts": ("A transaction missed a concurrent insert", "serializable:phantom"),
    "used-ttl-ignored": ("A write of the library", "library-writes:"),
    "blind-put-under-prefix": ("Writes returned wrong results", "answers: states: watches: past: leases:"),
    "lease-ends-early": ("A lease ended too early", "leases: states: watches:"),
    "ready-without-quorum": ("A node reported ready", "availability: health:ready-but-failing"),
    "unwatched-threads": ("A node reported ready", "health:ready-but-failing"),
    "expired-view": ("Replicas held different data", "states: replicas: verify:"),
    "early-sweep": ("A node exited unexpectedly", "refusals: availability: nodes:"),
    "no-directory-sync": ("A node exited unexpectedly", "availability: nodes:"),
    "snapshot-keeps-old-members": ("A node exited unexpectedly", "nodes:"),
    "trusted-hello": ("A node exited unexpectedly", "refusals: availability:errors-without-fault nodes:"),
    "resend-on-silence": ("A follower received the same entries", "served: copies:"),
    "no-carry-over": ("Writes entered the log repeatedly", "served: entries:"),
    "dropped-reply": ("The executed writes differ", "served: answered:"),
    "lost-wake-up": ("Calls of an ordinary load failed", "served:"),
    "ignored-token": ("Session reads missed", "session: session:monotonic-reads session:read-your-writes"),
    "shared-read-floor": ("Eventual reads failed", "eventual-service:"),
    "reads-before-replay": ("A node's state went back", "eventual:"),
    "partial-transaction": ("Account balances were inconsistent", "bank:"),
    "partial-range-delete": ("A write of the library did not take effect", "library-writes:"),
    "disk-stays-full": ("Writes failed although", "service:no-write"),
    "follower-stops-applying": ("Reads never recovered", "service:no-read"),
    "expiry-stops": ("A key never expired", "service:no-expiry service:no-handover"),
    "watcher-stays": ("A watcher fell behind", "liveness:"),
    "stream-restarts": ("Watches delivered changes twice", "watch:watch-repeat"),
    "stream-stalls": ("A watcher fell behind", "liveness:"),
    "lock-barging": ("A waiting client was overtaken", "fairness:"),
    "lock-unguarded": ("A former holder's write", "fencing:"),
    "leader-ignores-loss": ("A former holder's write", "fencing:"),
    "leader-usurps": ("An election had two leaders", "election:token-order election:"),
    "leader-stays": ("A release did not hand over", "handover:"),
    "observer-goes-back": ("Observers saw", "observers:"),
    "etcd-stale-read": (STALE, "strong:stale-read"),
    "etcd-unguarded-txn": ("A transaction missed a concurrent insert", "serializable:phantom"),
    "etcd-early-progress": ("Watches missed changes", "watch:watch-gap"),
    "etcd-lost-keep-alive": ("A lease ended too early", "leases:"),
    "etcd-split-lease": ("A lease ended too early", "leases:"),
    "lock-unfenced": ("The lock violated mutual exclusion", "lock:"),
    "slow-clock": ("Freshness certificates were wrong", "certificates:"),
}


def failed(pairs):
    listed = [dict(zip(("checker", "cause"), pair.split(":")), sentence="s", ops=[]) for pair in pairs.split()]
    return {"valid": False, "violations": listed}


class VerdictTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="quorate-verdict-")
        self.addCleanup(directory.cleanup)
        self.path = Path(directory.name)
        self.history, self.results = self.path / "history.jsonl", self.path / "results.json"

    def check(self, model, operations, *more):
        """Returns the results of quorate-check."""
        lines = [
            {"format": "quorate-history-1", "workload": model, "nodes": 3},
            *({"op": i, "client": i, **one} for i, one in enumerate(operations, 1)),
            *more,
            {"end": 99 * SECOND},
        ]
        self.history.write_text("".join(json.dumps(line) + "\n" for line in lines))
        done = subprocess.run(
            [BIN / "quorate-check", "--results", self.results, self.history], capture_output=True, text=True
        )
        self.assertLessEqual(done.returncode, 2, done.stderr)
        return json.loads(self.results.read_text())

    def render(self, results):
        """Returns the page's text and the terminal's."""
        self.history.touch()
        self.results.write_text(json.dumps(results))
        history = render(self.history, self.results, self.path / "report.html")
        body = (self.path / "report.html").read_text().split("<body>")[1].split("<script")[0]
        return " ".join(html.unescape(re.sub("<[^>]*>", " ", body)).split()), terminal.summary(results, history)

    def judged(self, results):
        return {one.name: (one.result, one.checked) for one in properties.of(results)}


class VariedCalls(VerdictTest):
    def violated(self, model, *operations):
        return {one["checker"] for one in self.check(model, operations)["violations"]}

    def test_impatient_calls_do_not_count_against_availability(self):
        for impatient, expected in ((True, set()), (False, {"availability"})):
            late = [
                op("write", 10 * i, value=f"v{i}", type="info", error={"code": "DEADLINE"}, impatient=impatient)
                for i in range(1, 20)
            ]
            self.assertEqual(self.violated("register", write(0, "a", 1), *late), expected)

    def test_a_rejection_in_a_session_needs_a_reason(self):
        for code, session_of_unknown, expected in (
            ("OUT_OF_ORDER", 7, set()),
            ("OUT_OF_ORDER", 8, {"refusals"}),
            ("SESSION_SEQ_GONE", 7, {"refusals"}),
            ("COMPARE_FAILED", 7, {"refusals"}),
        ):
            unknown = op("write", 10, value="b", type="info", session=session_of_unknown, seq=1)
            later = op("write", 20, value="c", type="fail", session=7, seq=2, error={"code": code, "class": "final"})
            self.assertEqual(self.violated("register", write(0, "a", 1), unknown, later), expected, code)

    def test_a_read_shows_the_effect_of_an_append_without_a_result(self):
        appends = op("append", 0, value="a", type="info"), op("append", 10, value="b", revision=2)
        last = op("append", 30, value="c", result="ab", revision=3)
        self.assertEqual(self.violated("append", *appends, read(20, "ab", 2, 2), last), set())
        self.assertEqual(self.violated("append", *appends, read(20, "abb", 2, 2)), {"exactly-once"})


class Headlines(VerdictTest):
    def test_every_cause_of_the_checker_leads_the_report_of_its_history(self):
        declared = re.findall(r'string_view k\w+ = "(.*?)"', (CHECK / "invariants" / "findings.h").read_text())
        self.assertEqual(set(declared), set(HISTORIES), "every cause needs a history here")
        for cause, (model, operations) in HISTORIES.items():
            with self.subTest(cause):
                results = self.check(model, operations)
                shown, printed = self.render(results)
                self.assertIn(f"Invalid {causes.CAUSES[cause]}:", shown)
                self.assertIn(f"\n{causes.CAUSES[cause]} (", printed)
                self.assertIn("VIOLATED", printed)

    def test_every_check_that_can_fail_has_its_own_headline(self):
        names = {"strong", "bounded", "session", "eventual", "lock", "election", "lock-recipe", "election-recipe"}
        names |= {"lost update", "phantom", *library._rules(None)}
        for path in CHECK.rglob("*.cc"):
            source = path.read_text()
            constants = dict(re.findall(r'string_view (k\w+) = "(.*?)"', source))
            names |= {constants.get(name, name) for name in re.findall(r'\.Violated\(\s*"?([\w-]+)"?,', source)}
            names |= set(
                re.findall(r'violation\.checker = "(.*?)"', source) + re.findall(r'"(G\d[a-z-]*|G-[a-z-]+)"', source)
            )
        for path in (ROOT / "jepsen" / "harness").rglob("*.py"):
            names |= set(re.findall(r'(?:row|Tally)\(\s*"([\w-]+)",\s+(?!\s|"unknown")', path.read_text()))
        names -= {"name_", "checker"}  # variables, whose values are listed above
        of_harness = {rule.cause for rule in health.RULES} | {verification.INCOMPLETE, "two-leaders", "corruption"}
        of_harness |= set(attempts.CAUSES)
        self.assertEqual(names | set(HISTORIES) | of_harness, set(causes.CAUSES))
        self.assertEqual(len(set(causes.CAUSES.values())), len(causes.CAUSES))
        for name in names:
            results = {"valid": False, "checkers": [outcome.row(name, False, "the reason")]}
            self.assertTrue(terminal.summary(results).endswith(f"\n{causes.CAUSES[name]} ({name} ×1)."), name)
        stated = {one.checker for one in (properties.LINEARIZABILITY, *properties.OTHERS)}
        stated |= {"linearizable", "serializable"}
        self.assertEqual(
            {name for name in names - stated if not name.startswith("G")},
            {"lost update", "phantom"},
            "each needs a property",
        )

    def test_every_injected_bug_has_its_headline(self):
        names = {*plan.controls(), *plan.client_controls(), *controls.REAL} - set(injected.HARMLESS)
        for table in (controls.RECIPES, injected.EXPECTED, RECORDED):
            self.assertEqual(set(table), names)
        for name, (headline, pairs) in RECORDED.items():
            with self.subTest(name):
                self.render(failed(pairs))
                right, shown = controls.check_headline(name, self.path)
                self.assertTrue(right and shown.startswith(headline), shown)

    def test_the_terminal_counts_the_violations_that_are_not_listed(self):
        results = failed("bounded: " * 40) | {"checkers": [{"name": "bounded", "valid": False, "violations": 125}]}
        printed = self.render(results)[1]
        self.assertEqual(printed.count("bounded: s"), 5)
        self.assertIn("and 120 more", printed)

    def test_controls_reject_a_wrong_headline(self):
        self.render(failed("exactly-once:lost-write strong:stale-read"))
        right, why = controls.check_headline("unconfirmed-read", self.path)
        self.assertFalse(right)
        self.assertIn(f'"{LOST}" instead of "{STALE}"', why)

    def test_a_failed_check_of_the_harness_leads_if_it_is_more_specific(self):
        results = {**failed("availability:"), "checkers": [outcome.row("nodes", False, "node 2 exited with code -6")]}
        self.assertIn("A node exited unexpectedly: node 2 exited with code -6. Also found:", self.render(results)[0])
        self.assertIn("code -6\n  availability: s", self.render(results)[1])
        self.assertEqual(Trial(plan.Plan("register"), 1, results=results).detail, "node 2 exited with code -6")

    def test_a_cause_is_not_hidden_by_the_limit_on_listed_violations(self):
        stale = [read(10 * i, None, 0, 0) for i in range(1, 30)]
        results = self.check("register", [write(0, "a", 2), *stale, write(400, "b", 1, key="other")])
        self.assertEqual(causes.found(results), {"stale-read": {"strong": 29}, "write-order": {"strong": 1}})
        self.assertEqual(results["violations"][-1]["cause"], "write-order")


class Properties(VerdictTest):
    def test_only_what_was_checked_holds(self):
        unbound = read(20, None, 0, 0, "bounded", max_age_us=1, on_unmet="serve")
        results = self.check("register", [write(0, "a", 1), read(10, "a", 1, 1), unbound])
        judged, (shown, printed) = self.judged(results), self.render(results)
        self.assertEqual(
            [judged[name] for name in ("Linearizability", "Durability", "Bounded staleness")],
            [("holds", 2), ("not checked", 0), ("not checked", 0)],
        )
        self.assertIn("Valid Linearizable: 2 operations checked.", shown)
        self.assertIn("Bounded staleness – not checked", shown)
        self.assertRegex(printed, r"Linearizability +holds +2 operations\n +Bounded staleness +NOT CHECKED")

    def test_a_lock_workload_is_not_called_linearizable(self):
        results = self.check("lock", [op("acquire", 0, result=5, revision=5)])
        self.assertIn(
            "Mutual exclusion: no violations in 1 operation. Linearizability was not checked.", self.render(results)[0]
        )
        judged = self.judged(results)
        self.assertEqual(
            [judged[name][0] for name in ("Linearizability", "Durability", "Mutual exclusion")],
            ["not checked", "not checked", "holds"],
        )

    def test_a_stale_read_leaves_durability_intact(self):
        judged = self.judged(self.check(*HISTORIES["stale-read"]) | {"coverage": {"crashes": {"kill": 1}}})
        self.assertEqual([judged[name][0] for name in ("Linearizability", "Durability")], ["violated", "holds"])

    def test_a_log_index_that_goes_back_leaves_durability_unknown(self):
        results = self.check("register", [write(0, "a", 2), read(6, "a", 2, 2), write(20, "b", 1)])
        self.assertEqual(self.judged(results)["Durability"][0], "unknown")

    def test_a_rollback_loses_writes_that_nobody_reads(self):
        for term, durability in ((2, "violated"), (1, "unknown")):
            later = read(10, None, 0, 3, key="other") | {"certificate": {"index": 3, "entry_term": term}}
            results = self.check("register", [write(0, "a", 5, certificate={"index": 5, "entry_term": 1}), later])
            self.assertEqual(self.judged(results | {"external": True})["Durability"][0], durability)

    def test_a_wrong_value_is_not_blamed_on_staleness(self):
        judged = self.judged(self.check(*HISTORIES["wrong-value"]))
        self.assertEqual(
            [judged[name][0] for name in ("Consistent prefix", "Bounded staleness", "Linearizability")],
            ["violated", "unknown", "unknown"],
        )

    def test_an_undecided_search_is_unknown(self):
        row = outcome.row("linearizable", "unknown", "no time", 9)
        results = {"valid": "unknown", "model": "multi-register", "checkers": [row]}
        shown, printed = self.render(results)
        self.assertIn("Strict serializability ? unknown 9 operations", shown)
        self.assertRegex(printed, r"Strict serializability +UNKNOWN +9 operations \(no time\)")


class Outages(VerdictTest):
    def outage(self, nodes, until):
        """Strong reads fail from 1 s to 6.47 s."""
        reads = [
            *(rejected(at, "NO_LEADER") for at in range(SECOND, 6 * SECOND, SECOND // 2)),
            read(6_469_995, None, 0, 0),
        ]
        results = self.check(
            "register", reads, {"fault": "kill", "id": 1, "at": SECOND, "until": until, "nodes": nodes}
        )
        return results, *self.render(results)

    def test_an_outage_without_a_majority_is_explained(self):
        results, shown, printed = self.outage([1, 2], 6 * SECOND)
        self.assertIs(results["valid"], True)
        self.assertIn("kill 1 s 5.47 s 470 ms in time after its end This is not a violation. The limit of 5 s", shown)
        self.assertIn("Strong reads resumed 5.47 s after kill at 1 s. This is not a violation.", printed)
        self.assertNotIn("5.47", results["checkers"][-1]["detail"])

    def test_an_outage_with_a_majority_is_a_violation(self):
        _, shown, _ = self.outage([1], 6 * SECOND)
        self.assertIn("kill 1 s 5.47 s 5.47 s too late A majority was free of faults for more than the limit", shown)
        self.assertIn("Availability after faults ✕ violated", shown)

    def test_a_fault_that_outlasts_the_outage_is_not_judged_by_its_end(self):
        results, _, _ = self.outage([1, 2], 50 * SECOND)
        self.assertEqual(self.judged(results)["Availability after faults"], ("not checked", 0))


if __name__ == "__main__":
    unittest.main()
