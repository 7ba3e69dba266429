"""The checker of etcd-quiet accepts what the manual allows, and rejects each kind of wrong watch."""

import json
import tempfile
import unittest
from pathlib import Path

from harness.etcd.quiet import checker
from harness.etcd.quiet.changes import Change, Changes, Event, KeyRange
from harness.etcd.quiet.faults import SECOND, Faults, read_lines
from harness.etcd.quiet.watches import Watch

EVENTS, ENDS, STOPS = ["etcd-quiet-events"], ["etcd-quiet-ends"], ["etcd-quiet-stops"]
PUT, DELETE = Event(105, "quiet/1/a"), Event(205, "quiet/1/b", True)
UNKNOWN = Event(0, "quiet/2/a")


def change(event):
    """Revision 100 is written at 10 s, and so on."""
    return Change(event, event.revision * SECOND // 10, event.revision * SECOND // 10 + 1000)


CHANGES = Changes(map(change, [PUT, DELETE, UNKNOWN, *(Event(number, "busy/1") for number in range(2, 400, 2))]))


def fault(name, at, until, *nodes):
    return {"fault": name, "at": at * SECOND, "until": until * SECOND, "nodes": nodes}


def sigterm(at, node=1):
    return {"sample": node, "at": at * SECOND, "role": "stopping"}


SMALL_LOGS, RESTART = fault("small-logs", 0, 60), fault("rolling-restart", 24, 28, 1, 2, 3)


def failed(name, after, position, *lines, **fields):
    watch = Watch(KeyRange(name), after, position, **{"node": 1, "created": 20 * SECOND, **fields})
    rows = checker.check([watch], CHANGES, Faults(lines, (1, 2, 3), 5 * SECOND))
    return [row["name"] for row in rows if row["valid"] is not True]


def cancelled(*lines, name="quiet/3/", position=100, **fields):
    return failed(name, position, position, *lines, **{"cancelled": 30 * SECOND, "compact_revision": 298, **fields})


def stopped(*lines, position=100, **fields):
    return failed("quiet/3/", 100, position, RESTART, *lines, disconnected=25.1 * SECOND, **fields)


class Events(unittest.TestCase):
    def test_exactly_the_changes_of_the_range_and_the_period(self):
        for name, after, position, events in (
            ("quiet/1/", 104, 205, [PUT, DELETE]),
            ("quiet/1/", 105, 204, []),
            ("quiet/1/a", 0, 300, [PUT]),
            ("quiet/2/", 0, 300, []),
            ("quiet/2/", 0, 300, [UNKNOWN._replace(revision=7)]),
        ):
            self.assertEqual(failed(name, after, position, events=events), [], (name, events))

    def test_no_fault_excuses_wrong_events(self):
        for events in [], [PUT], [DELETE], [DELETE, PUT], [PUT, PUT, DELETE], [PUT, DELETE._replace(deleted=False)]:
            self.assertEqual(failed("quiet/1/", 104, 205, fault("halves", 0, 60), events=events), EVENTS, events)
        self.assertEqual(failed("quiet/1/", 105, 204, events=[PUT]), EVENTS)
        self.assertEqual(failed("quiet/3/", 0, 300, events=[PUT]), EVENTS)
        twice = [UNKNOWN._replace(revision=revision) for revision in (7, 9)]
        self.assertEqual(failed("quiet/2/", 0, 300, events=twice), EVENTS)


class Cancellations(unittest.TestCase):
    def test_only_a_range_that_may_have_changed_or_has_busy_neighbours(self):
        for name in "quiet/1/", "quiet/2/a", "busy/2":
            self.assertEqual(cancelled(name=name), [], name)
        self.assertEqual(cancelled(), ENDS)
        self.assertEqual(cancelled(name="quiet/1/a", position=105), ENDS)

    def test_a_position_within_the_retention_or_above_the_floor(self):
        partition = fault("halves", 0, 60)
        self.assertEqual(cancelled(partition, name="busy/1", position=294), ENDS)
        self.assertEqual(cancelled(partition, name="busy/1", compact_revision=101), ENDS)
        self.assertEqual(cancelled(fault("boot-jump", 0, 60), name="busy/1", position=294), [])

    def test_another_reason(self):
        self.assertEqual(cancelled(compact_revision=0, cancel_reason="no memory", name="quiet/1/"), ENDS)

    def test_a_member_remembers(self):
        for lines in (
            [RESTART],
            [fault("halves", 0, 2, 1), fault("kill-all", 31, 32, 1, 2, 3)],
            [fault("kill-one", 29, 31, 2)],
            [fault("kill-one", 12, 15, 1), fault("kill-one", 16, 18, 2)],
            [SMALL_LOGS, fault("kill-one", 25, 28, 1)],
        ):
            self.assertEqual(cancelled(*lines), ENDS, lines)

    def test_no_member_may_remember_or_answer(self):
        for lines in (
            [fault("kill-all", 12, 13, 1, 2, 3)],
            [fault("halves", 5, 6, 1)],
            [fault("a-nemesis-of-a-user", 12, 13)],
            [fault("kill-one", 25, 29.5, 1)],
            [RESTART, {"crash": "kill", "node": 1, "at": 28 * SECOND}],
            [SMALL_LOGS, RESTART],
            [SMALL_LOGS, fault("kill-one", 12, 15, 1), fault("kill-one", 16, 18, 2)],
        ):
            self.assertEqual(cancelled(*lines), [], lines)


class PlannedStops(unittest.TestCase):
    def test_an_old_position_must_be_renewed(self):
        self.assertEqual(stopped(sigterm(25)), STOPS)
        self.assertEqual(stopped(sigterm(25), position=230), [])

    def test_other_ends_of_a_stream(self):
        self.assertEqual(stopped(sigterm(25, node=2)), [])
        self.assertEqual(stopped(sigterm(25), created=24.5 * SECOND), [])
        self.assertEqual(stopped(sigterm(25), fault("resets", 24, 26)), [])
        self.assertEqual(stopped(sigterm(25), {"crash": "kill", "node": 1, "at": 25.2 * SECOND}), [])

    def test_the_lines_of_a_history(self):
        wanted = [sigterm(1), {"crash": "kill", "node": 1, "at": 2}, {"fault": "halves"}]
        lines = [{"faults": ["halves"]}, {"sample": 1, "role": "leader"}, *wanted]
        with tempfile.TemporaryDirectory() as directory:
            path = Path(directory, "history.jsonl")
            path.write_text("".join(json.dumps(line, separators=(",", ":")) + "\n" for line in lines) + '{"fault":')
            self.assertEqual(read_lines(path), wanted)


if __name__ == "__main__":
    unittest.main()
