"""/metrics on the etcd port. The judge `alerts` evaluates it in Prometheus."""

import re
import unittest

from cluster import wait_until
from etcd_client import GrpcError
from etcd_support import EtcdTest

FAILURES = "Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"
# Other people's alerts and dashboards use these, so none may be removed or changed.
TYPES = {
    "gauge": "etcd_server_has_leader etcd_server_is_leader etcd_server_proposals_committed_total etcd_server_proposals_pending "
    "etcd_server_proposals_applied_total etcd_mvcc_db_total_size_in_bytes process_resident_memory_bytes",
    "counter": "etcd_server_leader_changes_seen_total etcd_server_proposals_failed_total etcd_network_peer_sent_bytes_total "
    "etcd_network_peer_received_bytes_total etcd_network_peer_sent_failures_total grpc_server_started_total "
    "grpc_server_handled_total etcd_network_client_grpc_received_bytes_total "
    "etcd_network_client_grpc_sent_bytes_total",
    "histogram": "etcd_disk_wal_fsync_duration_seconds etcd_network_peer_round_trip_time_seconds grpc_server_handling_seconds",
}


def total(page, name, labels=""):
    """The sum of the samples whose labels match a pattern. At least one must exist."""
    values = re.findall(rf"(?m)^{name}\b\S*{labels}\S* (\S+)$", page)
    assert values, f"{name} {labels} is absent"
    return sum(map(float, values))


class MetricsTest(EtcdTest):
    def scrape(self, node=None, **options):
        status, _, body = self.gateway(node, **options).request(
            "/metrics", headers={"Host": "any.example"}, method="GET"
        )
        self.assertEqual(status, 200, body)
        return body.decode()

    def await_total(self, node, expected, *series):
        wait_until(lambda: total(self.scrape(node), *series) == expected, 30, f"{series} is not {expected}")


class ThreeNodes(MetricsTest):
    size = 3

    def test_names_types_and_traffic(self):
        leader = self.cluster.leader()
        client = self.grpc(leader)
        client.call("Put", key="a", value=b"v" * 500_000)
        client.call("Range", key="a")
        self.grpc_error(12, client.stream("/made.Up/Method").finish)
        page = self.scrape(leader)
        self.assertEqual(
            [name for kind, names in TYPES.items() for name in names.split() if f"# TYPE {name} {kind}\n" not in page],
            [],
        )
        self.assertNotRegex(page, "quota_backend|made.Up")
        self.assertIn('{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1\n', page)
        for name in "client_grpc_received", "client_grpc_sent", "peer_sent":
            self.assertGreater(total(page, f"etcd_network_{name}_bytes_total"), 500_000, name)
        self.assertGreater(total(page, "etcd_network_peer_received_bytes_total"), 0)
        self.assertEqual(total(page, "etcd_server_proposals_pending"), 0)

    def test_a_lone_survivor_has_no_leader(self):
        for leads in True, False:
            leader = self.cluster.leader()
            survivor = next(node for node in self.cluster if (node is leader) == leads)
            others = [node for node in self.cluster if node is not survivor]
            self.await_total(survivor, 1, "etcd_server_has_leader")
            before = self.scrape(survivor)
            for node in others:
                node.kill()
            self.await_total(survivor, 0, "etcd_server_has_leader")
            self.assertRaises(GrpcError, self.grpc(survivor).call, "Put", {"grpc-timeout": "100m"}, key="a")
            for name in "etcd_network_peer_sent_failures_total", "etcd_server_proposals_failed_total":
                wait_until(
                    lambda: total(self.scrape(survivor), name) > total(before, name), 30, f"{name} does not rise"
                )
            for node in others:
                node.start()
            self.cluster.wait_ready()


class OneNode(MetricsTest):
    flags = ("--max-database-bytes", "64MiB")

    def test_the_quota(self):
        self.assertEqual(total(self.scrape(), "etcd_server_quota_backend_bytes"), 64 << 20)

    def test_streams_and_waits_that_their_clients_end_are_no_failures(self):
        client, leaving, brief = self.grpc(), self.grpc(), {"grpc-timeout": "500m"}
        holder, waiter = (client.call("LeaseGrant", TTL=600).ID for _ in range(2))
        client.call("Lock", name="lock", lease=holder)
        watches = [client.stream("Watch"), leaving.stream("Watch")]
        for watch in watches:
            watch.send(create_request={"key": "a"})
            watch.receive()
        watches[0].cancel()
        leaving.close()
        for call in client.stream("Watch", brief), client.start("Lock", brief, name="lock", lease=waiter):
            self.grpc_error(4, call.finish)
        self.await_total(None, 3, "grpc_server_handled_total", "bidi_stream")
        self.await_total(None, 2, "grpc_server_handled_total", 'grpc_method="Lock"')
        self.assertEqual(total(self.scrape(), "grpc_server_handled_total", f"(?:{FAILURES})"), 0)


class Access(MetricsTest):
    tls = True
    prefix = None

    def test_a_scraper_needs_a_certificate_but_neither_a_user_nor_history(self):
        self.cluster.certify("--clients", "scraper")
        self.cluster.restrict()
        self.assertEqual(total(self.scrape(user="scraper"), "etcd_server_has_leader"), 1)
        self.assertEqual(self.gateway(user=None).request("/metrics", method="GET")[0], 403)
        self.assertEqual(self.gateway(user="scraper").request("/metrics", {})[0], 405)


if __name__ == "__main__":
    unittest.main()
