"""A burst of cheap calls shares one round trip between the members, for every operation and on every port.

The followers are paused, so nothing commits. The test counts the writes that enter the leader's log meanwhile, and the reads
that wait. It then resumes the followers, and every call must succeed.
"""

import collections
import contextlib
import random
import re
import unittest

from cluster import ClusterError, wait_until
from harness.neighbours.native_requests import fill, range_write, read, write
from harness.neighbours.settings import GUEST, HISTORY_PREFIX
from harness.neighbours.stock import HOUR, OWN
from harness.neighbours.traffic import Traffic
from processes import ROOT
from support import Cluster
from window_calls import ADMINISTRATIVE, KEY, OWNERLESS_LEASE, READS, SESSION, Target, WRITES

CALLS = 300
CASES = WRITES + READS
PATIENCE = 5  # seconds. It is below the deadline of the etcd port, and only a failing case uses it up
FLAGS = ("--http-api", "--election-timeout", "10s")  # The leader must outlast the pauses.
SUCCESS = {"native": {"OK"}, "http": {"200", "201", "204"}, "etcd": {"0"}}
OPEN_CALLS = {"http": "http_requests_in_flight|http_streams", "etcd": "etcd_streams"}  # gauges


class Coverage(unittest.TestCase):
    def test_every_operation_has_a_case_or_is_administrative(self):
        table = (
            (ROOT / "src/server/protocol/operations.cc")
            .read_text()
            .partition("kOperations[] = {")[2]
            .partition("\n};")[0]
        )
        names = re.findall(r'Row\(\s*"(\w+)"', table)
        self.assertEqual(len(names), table.count("Row("))
        self.assertCountEqual(names, [*{case.operation for case in CASES if case.port == "native"}, *ADMINISTRATIVE])


class WithoutAccessControl(unittest.TestCase):
    secure = False

    def setUp(self):
        self.start_cluster()
        self.targets = {case: self.prepare(case) for case in CASES if case.needs == OWNERLESS_LEASE and self.secure}
        if self.secure:
            self.cluster.restrict()
            self.cluster.administer("role", "set", GUEST, "--grant", f"read,write,watch:{OWN}")
            self.cluster.administer("user", "set", GUEST, "--roles", GUEST)
        self.targets |= {case: self.prepare(case) for case in CASES if case.needs != OWNERLESS_LEASE}

    def test_a_new_cluster(self):
        self.check_all()

    def test_after_a_large_write(self):
        self.check_all(lambda: self.store([write("put", {"key": f"{OWN}large", "value": bytes(300_000)})]))

    def test_after_a_change_of_leader(self):
        self.cluster.administer("leader", "move", str(self.leader.id % 3 + 1))
        self.use_leader(self.cluster.wait_another_leader(self.leader))
        self.check_all()

    # The cluster and its data.

    def start_cluster(self):
        self.cluster = Cluster(3, flags=FLAGS)
        self.addCleanup(self.cluster.stop)
        self.certs = ""
        if self.secure:
            self.cluster.secure()
            self.certs = str(self.cluster.certify("--clients", GUEST))
        self.cluster.serve_etcd()
        self.cluster.__enter__()
        self.cluster.wait_ready(60)
        self.cluster.enable_history(HISTORY_PREFIX)
        self.use_leader(self.cluster.leader())

    def use_leader(self, leader):
        self.leader = leader
        ports = {"host": leader.host, "native": leader.client_port, "http": leader.http_port, "etcd": leader.etcd_port}
        self.traffic = Traffic([ports], self.certs, random.Random(1))
        self.addCleanup(self.traffic.stop)

    def store(self, requests):
        channel, requests = self.traffic.native(), list(requests)
        channel.send(requests)
        self.expect_success("native", [(channel, requests)])
        self.traffic.close(channel)

    def prepare(self, case):
        """Returns a target for each call."""
        first = 1 + CASES.index(case) * CALLS
        targets = [Target(f"{OWN}{number:06}/", number) for number in range(first, first + CALLS)]
        if case.needs == KEY:
            self.store(fill([target.key for target in targets], b"1"))
            index = self.leader.says("applied")
            return [target._replace(id=index) for target in targets]
        if case.needs == SESSION:
            channel, opening = self.traffic.native(), write("open_session", {"ttl_us": HOUR})
            targets = [target._replace(id=channel.call(opening, "WriteResult")[0].mod_index) for target in targets]
            self.store(
                write("put", {"key": target.key, "value": b"1", "attach": True}, session={"id": target.id, "seq": 1})
                for target in targets
            )
            return targets
        self.store(write("grant_lease", {"id": target.id, "ttl_us": HOUR}) for target in targets)
        self.store([range_write({"put": {"key": target.key, "value": b"1", "lease": target.id}} for target in targets)])
        return targets

    # The bursts.

    def check_all(self, before_each=lambda: None):
        for port in SUCCESS:
            channels = [self.traffic.open(port) for _ in range(CALLS if port == "http" else 1)]
            self.warm_up(port, channels[0])
            for case in (case for case in self.targets if case.port == port):
                with self.subTest(" ".join(filter(None, (port, case.operation, case.form, "with", case.needs)))):
                    before_each()
                    self.check(case, channels)
            for channel in channels:
                self.traffic.close(channel)

    def warm_up(self, port, channel):
        """A gateway needs a commit to learn of a user, and to open its session."""
        put = [next(case for case in WRITES if case.port == port).request(Target(f"{OWN}first/", 0))]
        channel.send(put)
        self.expect_success(port, [(channel, put)])

    def check(self, case, channels):
        requests = [case.request(target) for target in self.targets[case]]
        shares = [(channel, requests[number :: len(channels)]) for number, channel in enumerate(channels)]
        with self.leader.poller(PATIENCE) as poller, self.followers_paused():

            def count():
                return poller.status()["last_index"] if case in WRITES else open_calls(poller, case.port)

            before = count() if case in WRITES else 0
            for channel, share in shares:
                channel.send(share)
            if case in READS and case.port == "native":
                admitted = count_unanswered(channels[0])
                shares = [(channels[0], requests[:admitted])]
            else:
                with contextlib.suppress(ClusterError):
                    wait_until(lambda: count() - before >= CALLS, PATIENCE, "", 0.1)
                admitted = count() - before
        if case.operation == "watch":
            self.store(fill([target.key for target in self.targets[case]], b"2"))
        self.expect_success(case.port, shares, f"{admitted} calls shared the round trip")
        self.assertGreaterEqual(admitted, CALLS, "calls that shared the round trip")

    @contextlib.contextmanager
    def followers_paused(self):
        with contextlib.ExitStack() as stack:
            for node in self.cluster:
                if node is not self.leader:
                    node.pause()
                    stack.callback(node.resume)
            yield

    def expect_success(self, port, shares, message=None):
        codes = collections.Counter()
        for channel, requests in shares:
            with contextlib.suppress(
                ConnectionAbortedError
            ):  # An event stream has begun, so watches are the last case.
                channel.receive(requests, lambda _, code: codes.update([code]))
        self.assertEqual({code: count for code, count in codes.items() if code not in SUCCESS[port]}, {}, message)


class WithAccessControl(WithoutAccessControl):
    """The caller is not an administrator, and may use only its own prefix."""

    secure = True


def open_calls(poller, port):
    """A scrape of the HTTP port counts itself."""
    values = re.findall(rf"\nquorate_(?:{OPEN_CALLS[port]}) (\d+)", poller.http("/metrics")[1])
    return sum(map(int, values)) - (port == "http")


def count_unanswered(channel):
    """A node takes a connection's requests in order, so it has seen all reads once it answers a later request for its status."""
    status, answered = [read("status")], []
    channel.send(status)
    while "status" not in answered:
        channel.receive(status, lambda name, _: answered.append(name))
    return CALLS - answered.index("status")


if __name__ == "__main__":
    unittest.main()
