"""The lab's saved reports and link faults, with forged sessions in place of a cluster."""

import itertools
import json
import subprocess
import sys
import tempfile
import unittest
import unittest.mock
from pathlib import Path

from lab import bugs
from lab.clock import Clock
from lab.history import History
from lab.links import Links
from lab.live_checker import LiveChecker, check
from lab.reader import StatusReader
from lab.session_saver import write_report
from lab.stream import Stream
from lab.violations import LISTED, RECENT, Violations
from net import OK, Condition
from processes import ROOT

STALE_READS = 30  # in one second, which is more than a checker lists


class ForgedSession:
    """One increment and thirty bounded reads a second, in a history that keeps about three seconds."""

    def __init__(self):
        with unittest.mock.patch.multiple("lab.history", WRITES=4, READS=100):
            self.history = History(3, "last-contact")
        self.count, self.stream, clock = 0, Stream(), Clock()
        clock.now_us, clock.ticks = lambda: (self.count + 1) * 1_000_000, lambda **_: range(1)
        self.checker = LiveChecker(self.history, self.stream, clock)

    def run(self, seconds, stale=0, checked=True):
        for _ in range(seconds):
            self.count += 1
            self._add(0, {"f": "add", "node": 1, "value": 1}, self.count)
            for number in range(STALE_READS):
                read = {"f": "read", "node": 2, "level": "bounded", "max_age_us": 1000}
                self._add(100_000 + 100 * number, read, self.count - stale)
            if checked:
                self.checker.run()

    def _add(self, offset, operation, result):
        at = self.count * 1_000_000 + offset
        times = {"invoked": at, "returned": at + 10}
        reply = {"result": result, "revision": result, "certificate": {"node": operation["node"], "index": result}}
        self.history.add({"key": "count", "type": "ok", **operation, **times, **reply})

    def events(self, kind):
        return [json.loads(event.text) for event in self.stream.all() if event.kind == kind]

    def save(self):
        """The results, the report and the history."""
        with tempfile.TemporaryDirectory() as directory:
            write_report(Path(directory), self.history, self.checker)
            results, *texts = (
                Path(directory, name).read_text("utf-8") for name in ("results.json", "report.html", "history.jsonl")
            )
        return json.loads(results), *texts


class Reports(unittest.TestCase):
    def test_show_the_violations_that_the_history_has_dropped(self):
        session = ForgedSession()
        session.run(3)
        session.run(2, stale=1)
        self.assertEqual(session.events("judged")[-1]["false"], 2 * STALE_READS)
        for seconds in (0, 3, 5):  # the history has all of the stale reads, then some, and then none
            session.run(seconds)
            results, report, history = session.save()
            self.assertIs(results["valid"], False)
            self.assertIn("Found: the injected bug", report)
            self.assertIn(f">{2 * STALE_READS} violations<", report)
            self.assertEqual(session.events("judged")[-1]["false"], 2 * STALE_READS)
            self.assertEqual(len(session.events("violation")), 2)
            for shown in session.events("violation"):
                numbers = [operation["op"] for operation in shown["ops"]]
                self.assertEqual([one["ops"] for one in results["violations"]].count(numbers), 1)

        rechecked = [one["ops"] for one in check(history)["violations"]]
        self.assertCountEqual(rechecked, [one["ops"] for one in results["violations"]])
        self.assertRegex(report, 'id="headline".*, but the history is partial, and it is complete only after 11 s')
        self.assertEqual(check(history)["caveats"], ["the history is partial"])

    def test_count_a_node_that_stays_behind_its_earlier_state(self):
        session = ForgedSession()
        session.run(2)
        for stale in (2, 3, 4, 5):  # the node stays at index 1
            session.run(1, stale=stale)
        self.assertEqual(session.events("judged")[-1]["false"], 2 * 4 * STALE_READS)  # too old, and gone back
        session.run(5)
        self.assertEqual({one["checker"] for one in session.save()[0]["violations"]}, {"bounded", "eventual"})

    def test_of_a_correct_session_say_when_they_are_incomplete(self):
        session = ForgedSession()
        for seconds, incomplete in ((2, False), (4, True)):
            session.run(seconds)
            results, report, _ = session.save()
            self.assertIs(results["valid"], True)
            self.assertEqual("complete only after" in report, incomplete)

    def test_are_unknown_if_operations_were_never_checked(self):
        session = ForgedSession()
        session.run(6, checked=False)
        self.assertEqual(session.save()[0]["valid"], "unknown")
        self.assertIn("before they were checked", session.events("judged")[-1]["unjudged"])

    def test_list_the_recent_violations_and_the_first_of_each_series(self):
        violations, seconds = Violations(), [*range(300), *range(400, 1000)]
        for second in seconds:
            violations.keep({"checker": "bounded", "at": second, "ops": [0]}, {0: {"op": second}})
        kept = {operation["op"] for operation in violations.operations()}
        self.assertEqual(len(kept), LISTED)
        self.assertLessEqual({0, 400, *seconds[-RECENT:]}, kept)

    def test_need_an_empty_directory_from_the_start(self):
        with tempfile.TemporaryDirectory() as out:
            Path(out, "notes").touch()
            command = [sys.executable, ROOT / "jepsen" / "run", "lab", "--no-browser", "--port", "0", "--out", out]
            ended = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        self.assertNotEqual(ended.returncode, 0)
        self.assertIn("is not empty", ended.stderr)


class Restarts(unittest.TestCase):
    def test_a_new_process_does_not_inherit_the_status_of_the_old_one(self):
        node = unittest.mock.Mock(**{"status.return_value": {"role": "leader"}})
        reader = StatusReader(node, ("eventual",), Clock(), unittest.mock.Mock(), None)
        with unittest.mock.patch("wire.Connection"), unittest.mock.patch.object(reader, "_read"):
            reader._poll()
            self.assertEqual(reader.status, {"role": "leader"})
            node.process, node.status = object(), lambda: reader.status  # what a frame would show meanwhile
            reader._poll()
        self.assertEqual(reader.status, {})

    def test_a_change_of_the_bug_shows_the_nodes_down(self):
        node, cluster = unittest.mock.Mock(), unittest.mock.MagicMock()
        cluster.__iter__.return_value = cluster.running.return_value = [node]
        bugs.restart_with_bug(cluster, "", node.frame)
        self.assertEqual([name for name, *_ in node.mock_calls], ["kill", "plant", "frame", "start"])


class LinkFaults(unittest.TestCase):
    def setUp(self):
        self.state = dict.fromkeys(itertools.permutations((1, 2, 3), 2), OK)
        self.links = Links(unittest.mock.Mock(state=self.state.copy, set=self.state.update))

    def test_of_two_nodes_are_independent(self):
        for kinds in itertools.product(("cut", "slow", "narrow"), repeat=2):
            for ended, other in ((2, 3), (3, 2)):
                self.links.heal()
                for node, kind in zip((2, 3), kinds):
                    self.links.set_node(node, Condition(kind))
                self.assertEqual((self.links.fault_of(2), self.links.fault_of(3)), kinds)
                self.assertEqual(self.state[2, 3].kind == "cut", "cut" in kinds)
                self.links.reconnect(ended)
                for pair, condition in self.state.items():
                    self.assertEqual(condition.kind, kinds[other - 2] if other in pair else "ok")

    def test_of_one_link_outlast_those_of_its_node_and_replace_them(self):
        self.links.set([(1, 3)], Condition("cut"))
        self.links.set_node(3, Condition("slow"))
        self.links.set([(2, 3)], OK)
        self.assertEqual([self.state[pair].kind for pair in ((1, 3), (3, 1), (2, 3))], ["cut", "slow", "ok"])
        self.links.reconnect(3)
        self.assertEqual([pair for pair, condition in self.state.items() if condition != OK], [(1, 3)])
        self.links.reconnect(3)
        self.assertEqual(set(self.state.values()), {OK})


if __name__ == "__main__":
    unittest.main()
