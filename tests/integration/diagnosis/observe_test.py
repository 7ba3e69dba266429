"""What a node says of itself: metrics, health, status, logs."""

import json
import re
import signal
import tempfile
import time
import unittest

import wire
from cluster import wait_until
from metrics_support import parse_metrics, selectors
from support import OK, ClusterTest
from wire import Connection

NAME = re.compile(r"[a-z][a-z0-9_]*")


def family(name, types):
    for suffix in ("_bucket", "_sum", "_count"):
        if name.endswith(suffix) and types.get(name.removesuffix(suffix)) == "histogram":
            return name.removesuffix(suffix)
    return name


class Metrics(ClusterTest):
    flags = ("--election-timeout", "3s")  # the leader stays, though the machine stands still for a moment

    @classmethod
    def setUpClass(cls):
        cls.began = time.time()
        super().setUpClass()

    def metrics(self, node):
        code, text = node.http("/metrics")
        self.assertEqual(code, 200)
        return parse_metrics(text)

    def test_names_help_types_and_histograms(self):
        self.expect(OK, "put", "k", "v")
        self.expect(OK, "get", "k")
        for node in self.cluster:
            types, helps, samples = self.metrics(node)
            for name, _, _ in samples:
                self.assertIn(family(name, types), types)
                self.assertIn(family(name, types), helps)
                self.assertRegex(name, NAME)
            for name, kind in types.items():
                self.assertTrue(name.startswith(("quorate_", "process_")), name)
                self.assertEqual(kind == "counter", name.endswith("_total"), f"{name} is a {kind}")
                self.assertNotRegex(name, r"_(ms|us|millis|micros|kb|mb)(_|$)", "base units only")
            self.check_histograms(types, samples)

    def check_histograms(self, types, samples):
        for name in (name for name, kind in types.items() if kind == "histogram"):
            series = {}
            for sample, labels, value in samples:
                if sample == f"{name}_bucket":
                    bound = float(labels.pop("le"))
                    series.setdefault(tuple(sorted(labels.items())), []).append((bound, value))
            counts = {tuple(sorted(labels.items())): value for sample, labels, value in samples if sample == f"{name}_count"}
            for labels, buckets in series.items():
                bounds, values = [bound for bound, _ in buckets], [value for _, value in buckets]
                self.assertEqual(bounds, sorted(bounds), name)
                self.assertEqual(values, sorted(values), f"{name} buckets must be cumulative")
                self.assertEqual(bounds[-1], float("inf"), name)
                self.assertEqual(values[-1], counts[labels], name)

    def total(self, samples, name, **labels):
        return sum(value for sample, have, value in samples
                   if sample == name and all(have.get(key) == want for key, want in labels.items()))

    def test_what_the_issue_of_a_slow_cluster_needs(self):
        leader = self.cluster.leader()
        before = self.metrics(leader)[2]
        with Connection(leader.address) as connection:
            for n in range(50):
                self.assertTrue(connection.put(b"m%d" % n, b"v").ok)
                self.assertTrue(connection.get(b"m%d" % n).ok)
        after = self.metrics(leader)[2]
        count = "quorate_request_duration_seconds_count"
        self.assertEqual(self.total(after, count, operation="put") - self.total(before, count, operation="put"), 50)
        self.assertEqual(self.total(after, count, operation="get", level="strong")
                         - self.total(before, count, operation="get", level="strong"), 50)
        self.assertGreaterEqual(self.total(after, "quorate_commit_index") - self.total(before, "quorate_commit_index"), 50)
        self.assertGreater(self.total(after, "quorate_log_sync_duration_seconds_count"), 0)
        self.assertEqual(self.total(after, "quorate_role", role="leader"), 1)
        self.assertGreater(self.total(after, "quorate_term"), 0)
        peers = {labels["peer"] for name, labels, _ in after if name == "quorate_peer_lag_entries"}
        self.assertEqual(peers, {str(node.id) for node in self.cluster if node is not leader})

    def test_rules_and_dashboard_ask_for_what_there_is(self):
        self.expect(OK, "put", "k", "v")
        self.expect(OK, "get", "k")
        # secure_test.py and tests/etcd/node_test.py check the metrics that need a certificate or the etcd port.
        optional = ("quorate_certificate_", "quorate_authority_", "quorate_etcd_")
        asked = [one for one in selectors() if not one[0].startswith(optional)]
        self.assertGreater(len(asked), 20)

        def missing():
            samples = self.metrics(self.cluster.leader())[2]
            return [(name, labels) for name, labels in asked
                    if not all(any(sample == name and have.get(label) == value for sample, have, _ in samples)
                               for label, values in (labels or {"": [None]}).items() for value in values)]

        wait_until(lambda: not missing(), 10, lambda: f"not in /metrics: {missing()}")  # the first ping takes a second

    def test_the_process_says_what_every_other_one_does(self):
        samples = {name: value for name, _, value in self.metrics(self.cluster[1])[2]}
        self.assertLess(self.began - 1, samples["process_start_time_seconds"])
        self.assertLess(samples["process_start_time_seconds"], time.time() + 1)
        self.assertLess(samples["process_open_fds"], samples["process_max_fds"])
        self.assertLess(samples["process_virtual_memory_bytes"], samples["process_virtual_memory_max_bytes"])
        for name in ("process_open_fds", "process_threads", "process_cpu_seconds_total", "process_resident_memory_bytes"):
            self.assertGreater(samples[name], 0, name)

    def test_timeouts_are_counted(self):
        """Else a node on which everything takes for ever looks as quick as it was before."""
        leader = self.cluster.leader()
        others = [node for node in self.cluster if node is not leader]
        before = self.metrics(leader)[2]
        for node in others:
            node.pause()
        try:
            with Connection(leader.address) as connection:
                self.assertFalse(connection.put(b"late", b"v", deadline_ms=100).ok)
        finally:
            for node in others:
                node.resume()
        after = self.metrics(leader)[2]
        for name in ("quorate_request_timeouts_total", "quorate_request_duration_seconds_count"):
            self.assertEqual(self.total(after, name, operation="put") - self.total(before, name, operation="put"), 1, name)
        self.cluster.wait_ready()

    def test_refusals_are_counted_by_reason(self):
        follower = next(node for node in self.cluster if node is not self.cluster.leader())
        with Connection(follower.address) as connection:
            self.assertFalse(connection.put(b"k", b"v").ok)
        samples = self.metrics(follower)[2]
        self.assertGreater(self.total(samples, "quorate_refusals_total", reason="NOT_LEADER"), 0)


CONFIG = tempfile.NamedTemporaryFile("w", prefix="quorated-", suffix=".toml")  # pylint: disable=consider-using-with


class Signals(ClusterTest):
    size = 1
    flags = ("--config", CONFIG.name)

    def after(self, number, expected):
        """Sends the signal, and waits until the log says what is expected."""
        node = self.cluster[1]
        seen = len(node.log_text())
        node.signal(number)
        node.wait_logged(expected, after=seen)
        self.assertTrue(node.running)

    def test_signals_that_do_nothing_say_so(self):
        self.after(signal.SIGUSR1, "SIGUSR1")
        self.after(signal.SIGUSR2, "SIGUSR2")

    def test_sighup_reads_the_file_again(self):
        self.after(signal.SIGHUP, "no settings changed")
        CONFIG.write('log-level = "debug"\nheartbeat = "31ms"\n')
        CONFIG.flush()
        self.after(signal.SIGHUP, r"setting changed flag=log-level from=info to=debug")
        self.cluster[1].wait_logged("requires a restart.* flag=heartbeat now=30ms next=31ms")
        self.expect(OK, "put", "k", "v")
        wait_until(lambda: re.search("debug .*operation=put", self.cluster[1].log_text()), 10, "the level is the old one")
        CONFIG.write("no-such-flag = 1\n")
        CONFIG.flush()
        self.after(signal.SIGHUP, "keeping the current settings.*no-such-flag")


class Http(ClusterTest):
    def test_health_ready_status(self):
        for node in self.cluster:
            self.assertEqual(node.http("/healthz")[0], 200)
            self.assertEqual(node.http("/readyz")[0], 200)
            state = wait_until(node.status, 30, node.log_tail)
            self.assertEqual(state["id"], node.id)
            self.assertIn(state["role"], ("leader", "follower"))

    def test_a_node_without_a_quorum_is_healthy_but_not_ready(self):
        leader = self.cluster.leader()
        others = [node for node in self.cluster if node is not leader]
        for node in others:
            node.kill()
        try:
            wait_until(lambda: leader.http("/readyz")[0] == 503, 15, "still ready without a quorum")
            self.assertTrue(leader.http("/readyz")[1].strip(), "not ready must say why")
            self.assertEqual(leader.http("/healthz")[0], 200)
        finally:
            for node in others:
                node.start()
            self.cluster.wait_ready()

    def test_unknown_paths_and_methods(self):
        code, body = self.cluster[1].http("/no/such/path")
        self.assertEqual(code, 404)
        self.assertIn("/metrics", body)
        self.assertEqual(self.cluster[1].http("/metrics", method="DELETE")[0], 405)


class JsonLogs(ClusterTest):
    flags = ("--log-format", "json", "--log-level", "debug")

    @staticmethod
    def whole_lines(node):
        """A thread of its own writes the log: it lags a little, and the last line may be half there."""
        return node.log_text().split("\n")[:-1]

    def unique(self, pairs):
        """What a reader of the log keeps of a key that is there twice is anybody's guess."""
        record = dict(pairs)
        self.assertEqual(len(record), len(pairs), pairs)
        return record

    def test_a_request_can_be_found_by_the_name_its_client_gave_it(self):
        name = b'order "17"\n'
        with Connection(self.cluster[1].address) as connection:
            connection.call_many([(wire.GET, wire.encode((1, wire.encode((1, 1000), (2, name))), (2, wire.STRONG.encode())),
                                   b"k")])

        def lines_with_the_name():
            records = map(json.loads, self.whole_lines(self.cluster[1]))
            return [record for record in records if record.get("request_id") == name.decode()]

        found = wait_until(lines_with_the_name, 10, "no line carries the request's id")
        self.assertTrue(all("term" in record and record["node"] == 1 for record in found))

    def test_every_line_parses_and_names_its_node_and_term(self):
        self.expect(OK, "put", 'quotes " and \\ and \n and \x01', "v")
        with Connection(self.cluster[1].address) as connection:
            connection.put(b'a "key"', b"v")
        leader = self.cluster.leader()
        leader.kill()
        self.expect(OK, "put", "after", "failover")
        for node in self.cluster:
            lines = self.whole_lines(node)
            self.assertGreater(len(lines), 3)
            for line in lines:
                record = json.loads(line, object_pairs_hook=self.unique)
                self.assertEqual(record["node"], node.id, line)
                self.assertIn("term", record, line)
        leader.start()
        self.cluster.wait_ready()


if __name__ == "__main__":
    unittest.main(verbosity=2)
