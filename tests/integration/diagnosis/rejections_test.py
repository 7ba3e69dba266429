"""Rejected requests and failed joins, as the command line and /metrics of real nodes report them."""

import contextlib
import json
import socket
import subprocess
import unittest

from cluster import BIN, free_ports, wait_until
from metrics_support import samples_of, selectors, total
from support import Cluster
from wire import Connection, NotSent

# These gauges are measurements or need TLS. A value of 0 would be wrong, and no rule applies increase() to them.
MEASUREMENTS = {
    "quorate_certificate_ends_seconds",
    "quorate_authority_ends_seconds",
    "quorate_data_age_seconds",
    "quorate_certificate_warning_seconds",
    "quorate_authority_warning_seconds",
    "quorate_peer_round_trip_seconds",
    "quorate_peer_last_contact_seconds",
    "quorate_peer_clock_offset_seconds",
}


def missing_series(selectors, samples):
    return [
        (name, label, value)
        for name, labels in selectors
        if name not in MEASUREMENTS
        for label, values in (labels or {"": [None]}).items()
        for value in values
        if not any(sample == name and have.get(label) == value for sample, have, _ in samples)
    ]


class Rejections(unittest.TestCase):
    def start(self, cluster):
        cluster.__enter__()
        cluster.wait_ready()
        return cluster

    def cluster(self, *arguments, **options):
        cluster = Cluster(*arguments, **options)
        self.addCleanup(cluster.stop)
        return cluster

    def wait_for_finding(self, cluster, kind, provoke=lambda: None):
        """Returns all findings once `kind` is among them."""
        found = {}

        def reported():
            provoke()
            lines = cluster.quorate("--json", "doctor", env=cluster.operator if cluster[1].tls else None)[
                1
            ].splitlines()
            found.clear()
            found.update({line["finding"]: line["what"] for line in map(json.loads, lines) if "finding" in line})
            return kind in found

        wait_until(reported, 40, lambda: f"no {kind} in {found}\n{cluster.logs()}", interval=0.5)
        return found

    def test_a_fresh_node_has_every_series_that_alerts_and_the_dashboard_use(self):
        cluster = self.cluster(2)
        cluster.serve_etcd()  # The series of the etcd port exist only while it is on.
        node = self.start(cluster)[1]
        wait_until(
            lambda: any(name == "quorate_keys" for name, _, _ in samples_of(node)), 40, "the keys are not counted"
        )
        samples = samples_of(node)
        self.assertEqual(missing_series(selectors(), samples), [])
        stages = "quorate_request_stage_seconds_count"
        self.assertEqual(
            {
                (labels["outcome"], labels["stage"]): value
                for name, labels, value in samples
                if name == stages and labels["operation"] == "put"
            },
            {
                (outcome, stage): 0
                for outcome in ("done", "late")
                for stage in ("queue", "sync", "quorum", "apply", "reply")
            },
        )
        self.assertLess(len(samples), 2500)
        self.assertEqual(missing_series([(stages, {"operation": ["scan"]})], samples), [(stages, "operation", "scan")])

    def test_a_frozen_cluster_and_joins_that_fail(self):
        cluster, other = self.start(self.cluster(1)), self.start(self.cluster(1, spares=1))
        wait_until(lambda: cluster.quorate("freeze", "on")[0] == 0, 20, cluster.logs)
        self.wait_for_finding(cluster, "FROZEN")
        self.assertEqual(total(cluster[1], "quorate_frozen"), 1)
        self.assertEqual(cluster.quorate("freeze", "off")[0], 0)

        waiting = other.spares[0]
        waiting.start()
        for member, port, kind, reason in (
            (2, waiting.peer_port, "WRONG CLUSTER", "is waiting to join another cluster"),
            (3, other[1].peer_port, "WRONG CLUSTER", "belongs to another cluster"),
            (4, free_ports(1)[0], "NEVER STARTED", "has never been reached"),
        ):
            output = cluster.directory / f"add{member}.log"
            with open(output, "wb") as log:
                adding = subprocess.Popen(
                    [
                        BIN / "quorate",
                        "--endpoints",
                        cluster.endpoints(),
                        "member",
                        "add",
                        f"{member}=127.0.0.1:{port}",
                    ],
                    stdout=log,
                    stderr=log,
                )
            self.addCleanup(adding.wait)
            self.addCleanup(adding.kill)
            self.assertIn(reason, self.wait_for_finding(cluster, kind)[kind])
            self.assertIn(reason, cluster.quorate("status")[1].decode())
            self.assertEqual(total(cluster[1], "quorate_peer_never_reached", peer=str(member)), 1)
            if kind == "WRONG CLUSTER":
                wait_until(lambda output=output, reason=reason: reason in output.read_text(), 20, output.read_text)
                self.assertIn(reason, json.loads(cluster.quorate("--json", "status")[1])["peers"][0]["join_error"])
                self.assertEqual(total(cluster[1], "quorate_peer_rejected", because="other_cluster"), 1)
            adding.kill()
            self.assertEqual(cluster.quorate("member", "remove", member)[0], 0)
        code, _, error = other.quorate("member", "add", f"2=127.0.0.1:{waiting.peer_port}")
        self.assertEqual(code, 0, error)

    def test_rejected_clients_are_counted_by_cause(self):
        cluster = self.cluster(1)
        cluster.secure()
        self.start(cluster).restrict()
        node = cluster[1]
        self.assertNotEqual(cluster.quorate("freeze", "on")[0], 0)
        with self.assertRaises(NotSent):
            Connection(node.address)
        with socket.create_connection(node.address):  # a TCP health check is not a TLS failure
            pass
        self.assertEqual(
            {
                labels["cause"]: value
                for name, labels, value in samples_of(node)
                if name == "quorate_rejections_total" and labels["cause"] in ("tls", "permission", "authentication")
            },
            {"tls": 1, "permission": 1, "authentication": 0},
        )

        def connect_without_tls():
            for _ in range(5):
                with contextlib.suppress(NotSent):
                    Connection(node.address)

        found = self.wait_for_finding(cluster, "TLS FAILURES", connect_without_tls)
        self.assertIn("requires TLS", found["TLS FAILURES"])
        self.assertNotIn("DENIED", found)


if __name__ == "__main__":
    unittest.main()
