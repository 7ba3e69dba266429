"""The key count, the metrics of watches and caches, and the warning before the database is full."""

import http.client
import json
import random
import unittest

from cluster import wait_until
from metrics_support import samples_of, total
from support import OK, ClusterTest

TIMEOUT = 90


def records(prefix, count):
    """Incompressible lines of 200 bytes for `quorate import`."""
    return "".join(f"{prefix}{number:05d}\t{random.randbytes(100).hex()}\n" for number in range(count)).encode()


def key_count(node):
    return {name: value for name, _, value in samples_of(node) if name in ("quorate_keys", "quorate_keys_exact")}


class Capacity(ClusterTest):
    flags = ("--segment-bytes", "64KiB", "--log-retain", "128KiB", "--log-max", "1MiB")

    def load(self, prefix, count):
        self.expect(OK, "import", "-", "--format", "lines", stdin=records(prefix, count))

    def expect_keys(self, count):
        nodes = self.cluster.running()
        wait_until(
            lambda: all(key_count(node) == {"quorate_keys": count, "quorate_keys_exact": 1} for node in nodes),
            TIMEOUT,
            lambda: f"not {count} keys: {[key_count(node) for node in nodes]}",
            interval=0.2,
        )

    def findings(self):
        return [json.loads(line) for line in self.quorate("--json", "doctor")[1].splitlines()]

    def nearly_full(self):
        return [finding["nodes"] for finding in self.findings() if finding["finding"] == "DATABASE NEARLY FULL"]

    def test_a_growing_database(self):
        self.load("a", 100)
        self.expect_keys(100)
        self.load("a", 50)
        self.expect(OK, "del", "a00099")
        self.expect(OK, "del", "--prefix", "a0000")
        self.expect(OK, "put", "a00098", "expires", "--ttl", "1s")
        self.expect_keys(88)

        node = next(node for node in self.cluster if node is not self.cluster.leader())
        self.return_by_snapshot(node)
        self.expect_keys(8088)
        self.check_caches(node)
        self.assertEqual(self.nearly_full(), [])

        size = wait_until(node.status, TIMEOUT, node.log_tail)["database_bytes"]
        node.flags += ["--max-database-bytes", str(int(size / 0.85))]
        self.restart_all(node)
        self.expect_keys(8088)
        wait_until(lambda: self.nearly_full() == [[node.id]], TIMEOUT, self.findings, interval=0.5)

    def return_by_snapshot(self, node):
        had = wait_until(node.status, TIMEOUT, node.log_tail)["last_index"]
        node.kill()
        self.load("b", 8000)
        wait_until(
            lambda: all((other.says("log_first_index") or 0) > had + 10 for other in self.cluster.running()),
            TIMEOUT,
            "the logs are not compacted",
        )
        node.start()
        wait_until(lambda: node.says("snapshots_installed"), TIMEOUT, "no snapshot is installed")

    def check_caches(self, node):
        for _ in range(3):
            self.expect(OK, "--node", node.id, "get", "a00050")
        self.assertEqual(total(node, "quorate_cache_misses_total", cache="record"), 1)
        self.assertEqual(total(node, "quorate_cache_hits_total", cache="record"), 2)
        self.assertGreater(total(node, "quorate_cache_misses_total", cache="block"), 0)

    def restart_all(self, first):
        for node in self.cluster:
            node.kill()
        first.start()
        wait_until(lambda: (first.says("uptime_ms") or 0) > 1500, TIMEOUT, "the node does not start")
        self.assertEqual(key_count(first), {}, "without a leader, it cannot know whether its state is complete")
        for node in self.cluster:
            if node is not first:
                node.start()
        self.cluster.wait_ready()

    def test_watches(self):
        stream = http.client.HTTPConnection(self.cluster[1].host, self.cluster[1].http_port, timeout=TIMEOUT)
        self.addCleanup(stream.close)
        self.assertEqual(self.watches(), 0)
        stream.request("GET", "/v1/watch?prefix=w", headers={"Accept": "text/event-stream"})
        wait_until(lambda: self.watches() == 1, TIMEOUT, "the watch is not counted", interval=0.2)

    def watches(self):
        return sum(total(node, "quorate_watches") for node in self.cluster)


if __name__ == "__main__":
    unittest.main()
