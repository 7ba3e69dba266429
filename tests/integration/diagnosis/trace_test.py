"""Traces: what nodes tell an OpenTelemetry collector, and that a collector in trouble is no trouble for them."""

import re
import secrets
import subprocess
import unittest

import wire
from cluster import BIN, wait_until
from collector import Collector
from metrics_support import parse_metrics
from support import OK, USAGE, ClusterTest
from wire import Connection

PRINTED = re.compile(
    r"quorate\.(\w+) trace (\w+) span (\w+) parent (\w+) start (\d+) end (\d+) attempts (\d+) error none"
)


MICROSECOND = 1000  # to which nodes and clients measure


def traceparent(sampled=True):
    return f"00-{secrets.token_hex(16)}-{secrets.token_hex(8)}-0{int(sampled)}"


def traced_put(key, context, deadline_ms):
    header = wire.encode((1, deadline_ms), (3, context.encode()))
    return wire.WRITE, header, wire.put_command(key, b"v")


def dropped(node, outcome):
    return next(
        value
        for name, labels, value in parse_metrics(node.http("/metrics")[1])[2]
        if name == "quorate_spans_total" and labels["outcome"] == outcome
    )


class Traces(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.collector = cls.enterClassContext(Collector())
        cls.flags = (
            "--otlp-endpoint",
            cls.collector.url,
            "--trace-sample",
            "0",
            "--slow-request",
            "1s",
            "--election-timeout",
            "3s",
        )
        super().setUpClass()

    def trace(self, context, *names):
        """All spans of a trace by name, once these are there."""

        def spans():
            found = {span.name: span for span in list(self.collector.spans) if span.trace == context.split("-")[1]}
            return found if set(names) <= set(found) else None

        return wait_until(
            spans, 10, lambda: f"no {names} in {self.collector.spans}\n{self.cluster.leader().log_tail()}"
        )

    def within(self, inner, outer):
        self.assertLessEqual(outer.start, inner.start, (inner, outer))
        self.assertLessEqual(inner.end, outer.end, (inner, outer))

    def test_client_and_server_make_one_tree(self):
        context = traceparent()
        out = subprocess.run(
            [BIN / "example_spans", self.cluster.endpoints(), context],
            capture_output=True,
            text=True,
            timeout=60,
            check=True,
        ).stdout
        calls = {match[1]: match for match in PRINTED.finditer(out)}
        spans = self.trace(context, "server.put", "replicate", "apply", "server.get", "confirm", "value")
        for operation in ("put", "get"):
            call, server = calls[operation], spans[f"server.{operation}"]
            self.assertEqual((call[2], call[4]), tuple(context.split("-")[1:3]))
            self.assertEqual((server.trace, server.parent, server.kind), (call[2], call[3], "server"))
            self.assertLessEqual(int(call[5]), server.start + MICROSECOND)
            self.assertLessEqual(server.end, int(call[6]) + MICROSECOND)
        self.assertEqual(spans["server.put"].attributes["quorate.key_prefix"], "examples/traced")
        self.assertEqual(spans["server.put"].resource["service.name"], "quorate")
        for name, outer in (
            ("queue", "put"),
            ("replicate", "put"),
            ("apply", "put"),
            ("confirm", "get"),
            ("value", "get"),
        ):
            self.assertEqual(spans[name].parent, spans[f"server.{outer}"].id)
            self.within(spans[name], spans[f"server.{outer}"])

    def test_each_member_tells_its_part_of_a_write(self):
        context = traceparent()
        self.expect(OK, "--traceparent", context, "put", "k", "v")
        trace = context.split("-")[1]

        def parts():
            return {
                span.resource["service.instance.id"]: span
                for span in list(self.collector.spans)
                if span.trace == trace and span.name == "log.sync"
            }

        wait_until(lambda: len(parts()) == 3, 10, lambda: f"not of all members: {parts()}")
        spans = self.trace(context, "server.put", "replicate")
        leader = spans["server.put"].resource["service.instance.id"]
        for node, span in parts().items():
            self.assertEqual(span.parent, spans["server.put" if node == leader else "replicate"].id)

    def test_a_read_through_a_follower_shows_its_leader(self):
        context = traceparent()
        leader = self.cluster.leader().id
        follower = next(node.id for node in self.cluster if node.id != leader)
        self.expect(OK, "put", "k", "v")
        self.expect(OK, "--traceparent", context, "--node", follower, "get", "k")
        trace = context.split("-")[1]
        told = self.expect(OK, "trace", trace).decode()
        self.assertIn(f"strong through node {follower}", told)
        self.assertIn(f"node {leader}, asked by node {follower}, confirmed", told)

        spans = self.trace(context, "server.get", "leader.confirm")
        self.assertEqual(spans["leader.confirm"].resource["service.instance.id"], str(leader))
        self.assertEqual(spans["leader.confirm"].parent, spans["server.get"].parent)

    def test_the_caller_decides(self):
        quiet, bad, loud = traceparent(sampled=False), "00-" + "0" * 32 + "-b7ad6b7169203331-01", traceparent()
        self.assertIn("all-zero", self.error_of(USAGE, "--traceparent", bad, "put", "k", "v"))
        for inherited in (quiet, bad, loud):
            self.expect(OK, "put", "k", "v", env={"TRACEPARENT": inherited})
        self.trace(loud, "server.put")
        self.assertFalse([span for span in self.collector.spans if span.trace in (quiet.split("-")[1], "0" * 32)])

    def test_slow_ones_are_always_there(self):
        context = traceparent(sampled=False)
        leader = self.cluster.leader()
        others = [node for node in self.cluster if node is not leader]
        for node in others:
            node.pause()
        try:
            with Connection(leader.address) as connection:
                self.assertFalse(connection.call_many([traced_put(b"slow \xff", context, deadline_ms=1100)])[0].ok)
        finally:
            for node in others:
                node.resume()
        spans = self.trace(context, "server.put", "log.sync")
        self.assertTrue(spans["server.put"].failed)
        self.assertEqual(spans["server.put"].attributes["error.type"], "DEADLINE")
        self.assertEqual(spans["server.put"].attributes["quorate.key_prefix"], "slow \ufffd")
        self.assertNotIn("apply", spans)
        trace = context.split("-")[1]
        self.assertRegex(self.expect(OK, "trace", trace).decode(), f"DEADLINE(.|\n)*trace id {trace}")

    def write_much(self, leader, outcome):
        """More than a node keeps for a collector. All of it succeeds, and what is dropped is counted."""
        before = dropped(leader, outcome)
        with Connection(leader.address) as connection:
            replies = connection.call_many([traced_put(b"k", traceparent(), deadline_ms=10_000) for _ in range(700)])
        self.assertTrue(all(reply.ok for reply in replies))
        wait_until(lambda: dropped(leader, outcome) > before, 10, f"{outcome}: {before} as before")

    def test_trouble_with_the_collector_is_none_of_clients(self):
        leader, collector = self.cluster.leader(), self.collector
        collector.status = 400
        self.write_much(leader, "refused")
        wait_until(lambda: "HTTP status 400" in leader.log_text(), 10, "the log does not say so")
        collector.status, collector.headers = 503, {"Retry-After": "1"}
        before = len(collector.requests)
        self.write_much(leader, "no_room")

        def asked_again():
            bodies = [body for _, _, body in collector.requests[before:]]
            return len(set(bodies)) < len(bodies)

        wait_until(asked_again, 10, "asked once only")
        collector.status = 200
        wait_until(lambda: leader.log_text().count("trace export succeeded") == 2, 10, "nothing is taken any more")
        collector.open.clear()
        self.write_much(leader, "no_room")


if __name__ == "__main__":
    unittest.main(verbosity=2)
