"""Bursts on one connection share their round trips, and reads that were confirmed together stay linearizable."""

import http.client
import unittest

from cluster import wait_until
from etcd_support import EtcdTest

CALLS = 300


class Bursts(EtcdTest):
    size = 3
    network = "proxy"
    flags = ("--election-timeout", "5s")

    def setUp(self):
        self.leader = self.cluster.leader()
        self.follower = self.cluster[self.leader.id % 3 + 1]
        self.addCleanup(self.cluster.network.heal)

    def write_with_lag(self, key, lag_ms):
        """Returns the new value, which the follower does not have yet."""
        self.cluster.network.slow(self.leader.id, self.follower.id, lag_ms)
        self.grpc(self.leader).call("Put", key=key, value=str(lag_ms))
        return str(lag_ms).encode()

    def test_ranges_see_the_latest_write(self):
        for lag_ms, keys in (
            (150, {}),
            (151, {"range_end": "l"}),
            (900, {}),
        ):  # The last lag exceeds the wait for a confirmation.
            client = self.grpc(self.follower)
            value = self.write_with_lag("k", lag_ms)
            calls = [client.start("Range", key="k", **keys) for _ in range(CALLS)]
            self.assertEqual({call.result().kvs[0].value for call in calls}, {value})

    def test_http_reads_keep_a_strong_certificate(self):
        for lag_ms, path in (150, "/v1/keys/http"), (151, "/v1/keys?prefix=http"):
            value = self.write_with_lag("http", lag_ms)
            peers = [
                http.client.HTTPConnection(self.follower.host, self.follower.http_port, timeout=30) for _ in range(100)
            ]
            self.leader.pause()  # so that the reads fill their lane
            try:
                for peer in peers:
                    self.addCleanup(peer.close)
                    peer.request("GET", path)
            finally:
                self.leader.resume()
            replies = [peer.getresponse() for peer in peers]
            self.assertTrue(all(value in reply.read() for reply in replies))
            self.assertEqual({reply.headers["Quorate-Basis"] for reply in replies}, {"read_index"})

    def test_conflicts_return_the_value_although_the_node_lags(self):
        client = self.grpc(self.follower)
        client.call("Put", key="taken")
        value = self.write_with_lag("taken", 500)
        update = {
            "compare": [{"key": "taken", "target": "MOD", "mod_revision": 0}],
            "success": [{"request_put": {"key": "taken"}}],
            "failure": [{"request_range": {"key": "taken"}}],
        }
        calls = [client.start("Txn", **update) for _ in range(CALLS)]
        self.assertEqual({call.result().responses[0].response_range.kvs[0].value for call in calls}, {value})

    def test_the_keep_alives_of_one_stream_enter_the_log_together(self):
        client, count = self.grpc(self.leader), 1_000
        leases = [call.result().ID for call in [client.start("LeaseGrant", TTL=600) for _ in range(count)]]
        for node in self.cluster:
            if node is not self.leader:
                node.pause()
                self.addCleanup(node.resume)
        before, stream = self.leader.says("last_index"), client.stream("LeaseKeepAlive")
        for lease in leases:
            stream.send(ID=lease)
        wait_until(lambda: (self.leader.says("last_index") or 0) >= before + count, 4, self.cluster.logs)


if __name__ == "__main__":
    unittest.main()
