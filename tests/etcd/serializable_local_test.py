"""With --etcd-serializable strong-local, serializable reads are linearizable, and local under global prefixes."""

import re
import unittest
from base64 import b64encode
from collections import Counter

from cluster import wait_until
from etcd_support import EtcdTest

NOT_FOUND, PERMISSION_DENIED, UNAVAILABLE = 5, 7, 14
LAG_MS = 150  # well below the global wait
PATIENCE = 30  # seconds


def get(key, **fields):
    return {"request_range": {"key": key, "serializable": True, **fields}}


def reads_of(key):
    """Every form of read, with a function that takes the key's count from the response."""
    single = get(key)["request_range"]
    span = single | {"range_end": key + "~"}
    exists = {"target": "VERSION", "result": "GREATER", "version": 0, "key": key}
    other = get("h/", range_end="h0")
    for fields in single, span, span | {"count_only": True}, span | {"limit": 1}:
        yield "Range", fields, lambda reply: reply.count
        yield "RangeStream", fields, lambda reply: reply.range_response.count
    for operations in [get(key)], [get(key), other], [other, get(**span)]:
        yield "Txn", {"success": operations}, lambda reply: sum(one.response_range.count for one in reply.responses)
    for compare in exists, exists | {"range_end": key + "~"}:
        yield "Txn", {"compare": [compare], "success": [other]}, lambda reply: int(reply.succeeded)
    yield (
        "Txn",
        {"compare": [exists | {"key": "h/absent"}], "failure": [get(key)]},
        lambda reply: reply.responses[0].response_range.count,
    )


class GlobalPrefixes(EtcdTest):
    size = 3
    network = "proxy"
    flags = ("--etcd-serializable", "strong-local")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for prefix in "g/", "h/":
            cls.cluster.administer("--deadline", "10s", "global", "add", prefix, "--wait", "600ms")

    def setUp(self):
        self.cluster.wait_ready()
        self.leader = self.cluster.leader()
        self.follower = self.cluster[self.leader.id % 3 + 1]
        self.addCleanup(self.cluster.network.heal)
        self.write, self.call = self.grpc(self.leader).call, self.grpc(self.follower).call
        wait_until(lambda: self.is_local(self.read), PATIENCE, "reads do not become local")

    def read(self):
        return self.call("Range", key="g/absent", serializable=True)

    def paths(self):
        found = re.findall(
            r'quorate_reads_total{level="strong-local",path="(.+)"} (\d+)', self.follower.http("/metrics")[1]
        )
        return Counter({path: int(count) for path, count in found})

    def is_local(self, action):
        before = self.paths()
        action()
        return set(self.paths() - before) == {"local"}

    def lag(self):
        self.cluster.network.slow(self.leader.id, self.follower.id, LAG_MS)


class SerializableLocal(GlobalPrefixes):
    def test_every_form_of_read_is_local(self):
        self.call("Put", key="g/flag")
        self.read()  # waits until the node has applied the write
        for method, fields, count in reads_of("g/flag"):
            self.assertTrue(
                self.is_local(lambda: self.assertEqual(count(self.call(method, **fields)), 1)), (method, fields)
            )
        key = b64encode(b"g/flag").decode()
        self.assertTrue(self.is_local(lambda: self.gateway(self.follower).call("kv/range", key=key, serializable=True)))
        self.assertFalse(self.is_local(lambda: self.call("Range", key="g/flag")))

    def test_every_form_of_read_is_current_at_a_lagging_node(self):
        self.lag()
        for key in "g/changing", "ordinary":
            for number, (method, fields, count) in enumerate(reads_of(key), 1):
                self.write("Put" if number % 2 else "DeleteRange", key=key)
                self.assertEqual(count(self.call(method, **fields)), number % 2, (method, fields))

    def test_a_global_read_passes_a_burst_of_reads_that_need_a_quorum(self):
        client = self.grpc(self.follower)
        self.lag()
        self.write("Put", key="burst")
        before = self.paths()
        burst = [client.start("Range", key="burst", serializable=True) for _ in range(400)]
        client.call("Range", key="g/absent", serializable=True)
        self.assertEqual(self.paths() - before, {"local": 1})
        self.assertEqual({call.result().count for call in burst}, {1})

    def test_no_form_of_read_misses_a_revocation(self):
        self.lag()
        for method, fields, count in reads_of("g/leased"):
            lease = self.write("LeaseGrant", TTL=600).ID
            self.write("Put", key="g/leased", lease=lease)
            self.assertEqual(count(self.call(method, **fields)), 1, (method, fields))
            self.write("LeaseRevoke", ID=lease)
            self.assertEqual(count(self.call(method, **fields)), 0, (method, fields))

    def test_headers_do_not_go_backwards(self):
        self.lag()
        for method, fields, _ in reads_of("g/absent"):
            written = self.call("Put", key="elsewhere").header.revision
            reply = self.call(method, **fields)
            header = (reply.range_response if method == "RangeStream" else reply).header
            self.assertGreaterEqual(header.revision, written, (method, fields))

    def test_the_error_of_another_call_costs_no_confirmation(self):
        self.grpc_error(NOT_FOUND, self.call, "Put", key="elsewhere", lease=404)
        self.assertTrue(self.is_local(self.read))

    def test_only_the_first_read_after_a_restart_is_confirmed(self):
        self.follower.terminate()
        self.follower.start()
        self.cluster.wait_ready()
        self.call = self.grpc(self.follower).call
        self.assertEqual([self.is_local(self.read) for _ in range(3)], [False, True, True])

    def test_a_node_that_is_cut_off_stays_alive_but_serves_nothing_stale(self):
        self.cluster.network.partition(
            [self.follower.id], [node.id for node in self.cluster if node is not self.follower]
        )
        self.write("Put", key="g/missed")
        for method, fields, _ in reads_of("g/missed"):
            self.grpc_error(UNAVAILABLE, self.call, method, {"grpc-timeout": "400m"}, **fields)
        self.assertEqual(self.gateway(self.follower).request("/health?serializable=true", method="GET")[0], 200)


class WithAccessControl(GlobalPrefixes):
    tls = True

    def administer(self, words):
        self.cluster.administer("--deadline", "10s", *words.split())

    def test_local_reads_need_a_current_permission(self):
        self.cluster.certify("--clients", "reader")
        for words in (
            "role set root --admin",
            "user set operator --roles root",
            "user set client --roles root",
            "role set part --grant read:g/open/ --grant read:h/",
            "user set reader --roles part",
            "access on",
        ):
            self.administer(words)
        self.write("Txn", success=[{"request_put": {"key": key}} for key in ("g/open/flag", "g/secret")])
        self.call("Range", key="g/secret")  # waits until the node has applied the write
        call = self.grpc(self.follower, "reader").call
        for method, fields, count in reads_of("g/open/flag"):
            self.assertTrue(self.is_local(lambda: self.assertEqual(count(call(method, **fields)), 1)), (method, fields))
        for method, fields, _ in (*reads_of("g/secret"), *reads_of("g/")):
            self.grpc_error(PERMISSION_DENIED, call, method, **fields)

        self.lag()
        self.write("UserRevokeRole", name="reader", role="part")
        for method, fields, _ in reads_of("g/open/flag"):
            self.grpc_error(PERMISSION_DENIED, call, method, **fields)


if __name__ == "__main__":
    unittest.main()
