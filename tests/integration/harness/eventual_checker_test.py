"""The checker of eventual reads on forged histories: only an injected fault of the node itself excuses a failure."""

import unittest

from harness.eventual import checker
from harness.eventual.checker import NATIVE, Read, SECOND
from report import causes, properties

PORTS = (NATIVE, "HTTP", "etcd")


def reads(failing, ports=PORTS, node=1):
    """One read per port in each of 20 seconds. Those of `ports` fail in the seconds that are `failing`."""
    return [
        Read(node, port, at * SECOND, at * SECOND + 10, "NOT_CAUGHT_UP" if at in failing and port in ports else "")
        for at in range(20)
        for port in PORTS
    ]


def fault(name, at, until, nodes=(1,)):
    return {"fault": name, "at": at * SECOND, "until": until * SECOND, "nodes": list(nodes)}


def is_valid(history, *faults, stalls=(), in_a_row=1, joining=()):
    return checker.check(history, list(faults), list(stalls), in_a_row, joining)["valid"]


class Rules(unittest.TestCase):
    def test_no_partition_excuses_a_failure_on_any_port(self):
        for name in ("isolate-gradually", "isolate-leader", "halves", "flaky", "slow", "narrow", "dns-outage"):
            self.assertIs(is_valid(reads(()), fault(name, 4, 8)), True)
            for port in PORTS:
                self.assertIs(is_valid(reads({5}, [port]), fault(name, 4, 8)), False, (name, port))

    def test_a_fault_excuses_only_its_own_nodes_from_its_start(self):
        for name in ("kill-one", "pause-one", "file-hang", "members", "cut-clients", "silence", "duel"):
            self.assertIs(is_valid(reads({4, 5, 6, 7}), fault(name, 4, 8)), True, name)
            self.assertIs(is_valid(reads({3}), fault(name, 4, 8)), False, name)
            self.assertIs(is_valid(reads({5}, node=2), fault(name, 4, 8)), False, name)
            self.assertIs(is_valid(reads({12}), fault(name, 4, 8)), False, name)

    def test_a_restarted_node_is_excused_until_it_has_served_a_read_itself(self):
        faults = fault("kill-one", 2, 3), fault("halves", 2, 18)
        self.assertIs(is_valid(reads(range(2, 15)), *faults), True)
        self.assertIs(is_valid(reads(range(2, 15), [NATIVE, "etcd"]), *faults), True, "HTTP may ask another node")
        self.assertIs(is_valid(reads(range(2, 15), ["HTTP"]), *faults), False)
        self.assertIs(is_valid(reads({*range(2, 15), 17}), *faults), False)

    def test_only_a_joining_node_is_excused_at_first(self):
        self.assertIs(is_valid(reads(range(5)), joining={1}), True)
        self.assertIs(is_valid(reads(range(5)), joining={2}), False)
        self.assertIs(is_valid(reads({9}), joining={1}), False)

    def test_lasting_damage_excuses_a_later_rebuild(self):
        self.assertIs(is_valid(reads({15}), fault("bad-sector", 2, 3)), True)
        self.assertIs(is_valid(reads({15}), fault("read-glitch", 2, 3)), False)

    def test_real_time_needs_consecutive_failures_outside_stalls(self):
        self.assertIs(is_valid(reads({4, 5, 7, 8}), in_a_row=3), True)
        self.assertIs(is_valid(reads({4, 5, 6}), in_a_row=3), False)
        self.assertIs(is_valid(reads({4, 5, 6, 7}), in_a_row=3, stalls=[(5 * SECOND, 5.5 * SECOND)]), True)


class Report(unittest.TestCase):
    def result_of(self, row):
        judged = properties.of({"checkers": [row]})
        return next(one.result for one in judged if one.name == "Eventual reads during partitions")

    def test_a_violation_names_the_node_the_port_and_the_error(self):
        row = checker.check(reads({5, 6}, ["HTTP"]), [], [], 1)
        self.assertRegex(row["detail"], r"^from 5\.0 s to 6\.0 s, .* HTTP port of node 1, .*\(NOT_CAUGHT_UP\)$")
        self.assertEqual(causes.found({"checkers": [row]}), {"eventual-service": {"eventual-service": 1}})
        self.assertEqual(self.result_of(row), properties.VIOLATED)

    def test_excused_reads_do_not_count_as_checked(self):
        self.assertEqual(self.result_of(checker.check(reads(()), [], [], 1)), properties.HOLDS)
        row = checker.check(reads(()), [fault("kill-one", 0, 20)], [], 1)
        self.assertEqual(self.result_of(row), properties.NOT_CHECKED)


if __name__ == "__main__":
    unittest.main()
