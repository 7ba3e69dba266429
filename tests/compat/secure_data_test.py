"""Directories and backups of 21fcfb9 and later open intact: keys, TTLs, users and roles, through each node, with TLS."""

import json
import os
import unittest

from cluster import Cluster, tls_environment
from kept import HERE, check_history_can_be_enabled, check_identical, kept_cluster, output_of, stable_output, unpack

KEY_FIELDS = ("key", "key_base64", "value", "value_base64", "index")


class SecureData(unittest.TestCase):
    """Of nodes that ended in good order. The archive has no certificates: its users are known by name."""

    name = "data-21fcfb9"

    def setUp(self):
        self.directory = unpack(self, self.name)
        lines = (HERE / f"{self.name}.json").read_text("utf-8").splitlines()
        *self.keys, self.users, self.roles = (json.loads(line) for line in lines if line.startswith(("{", "[")))
        self.leased = [line for line in lines if not line.startswith(("{", "["))]  # from `lease show 42 --keys`

    def start(self, cluster, bootstrap=False):
        self.addCleanup(cluster.stop)
        cluster.secure()
        certs = cluster.certify("--clients", "admin,shop")
        cluster.environment = cluster.operator = cluster.environment | tls_environment(certs, "admin")
        for node in cluster:
            node.flags += ["--memtable-bytes", "64KiB"]
            node.start(bootstrap)
        cluster.wait_ready()
        self.shop = {**os.environ, **cluster.environment, **tls_environment(certs, "shop")}
        return cluster

    def ask(self, cluster, *arguments):
        return [json.loads(line) for line in output_of(cluster, "--json", *arguments).splitlines()]

    def check(self, cluster):
        self.assertGreater(len(self.keys), 1000)
        for node in cluster:
            found = [
                {**{name: record.get(name) for name in KEY_FIELDS}, "expires": "ttl_ms" in record}
                for record in self.ask(cluster, "--node", node.id, "scan")
            ]
            self.assertEqual(len(found), len(self.keys), f"through node {node.id}")
            self.assertEqual(
                [pair for pair in zip(found, self.keys) if pair[0] != pair[1]][:3], [], f"through node {node.id}"
            )
        for kind, expected in (("user", self.users), ("role", self.roles)):
            listed = self.ask(cluster, kind, "list")[0][f"{kind}s"]
            recorded = set().union(*expected)  # Later releases may add fields.
            self.assertEqual([{name: one[name] for name in recorded & one.keys()} for one in listed], expected)
        check_identical(self, cluster)
        self.assertEqual(cluster.quorate("--deadline", "10s", "put", "shop/new", "value", env=self.shop)[0], 0)
        self.assertIn(b"DENIED", cluster.quorate("--deadline", "10s", "get", "bulk/00002", env=self.shop)[2])

    def test_directories(self):
        cluster = self.start(kept_cluster(self.directory))
        self.check(cluster)
        check_history_can_be_enabled(self, cluster, "bulk/00002")

    def test_backup(self):
        self.check(self.start(Cluster(3, flags=["--restore", str(self.directory / "backup")]), bootstrap=True))


class SecureDataOfKilledNodes(SecureData):
    name = "data-21fcfb9-killed"


class SecureDataWithHistory(SecureData):
    """Killed nodes with history for shop/. A put with lease 42 and a range transaction follow the last snapshot."""

    name = "data-40d7a68-killed"
    transaction_index = 60  # It deleted shop/gone and changed shop/cart.
    previous_cart = "empty"

    def text(self, cluster, *arguments):
        return output_of(cluster, *arguments).decode()

    def check_lease(self, cluster):
        self.assertEqual(len(self.leased), 2)
        for node in cluster:
            shown = self.text(cluster, "--node", node.id, "lease", "show", 42, "--keys").splitlines()
            self.assertEqual([line for line in shown if "shop/" in line], self.leased, f"through node {node.id}")
        self.assertEqual(stable_output(cluster, "lease", "revoke", 42)[0]["deleted"], 2)
        check_identical(self, cluster)

    def test_directories(self):
        cluster = self.start(kept_cluster(self.directory))
        self.check(cluster)
        for node in cluster:
            versions = "".join(
                self.text(cluster, "--node", node.id, "history", "show", key) for key in ("shop/cart", "shop/gone")
            )
            self.assertEqual(versions, (HERE / f"{self.name}.past").read_text("utf-8"), f"through node {node.id}")
            for index, expected in (
                (self.transaction_index - 1, [self.previous_cart, "a"]),
                (self.transaction_index, ["paid", None]),
            ):
                records = self.ask(cluster, "--node", node.id, "scan", "shop/", "--read", f"as-of:{index}")
                values = {record["key"]: record["value"] for record in records}
                self.assertEqual(
                    [values.get("shop/cart"), values.get("shop/gone")], expected, f"node {node.id}, index {index}"
                )
        self.check_lease(cluster)

    def test_backup(self):
        """A restore keeps the lease, and discards past versions."""
        cluster = self.start(Cluster(3, flags=["--restore", str(self.directory / "backup")]), bootstrap=True)
        self.check(cluster)
        past_read = ("get", "shop/gone", "--read", f"as-of:{self.transaction_index - 1}")
        self.assertIn(b"COMPACTED", cluster.quorate("--deadline", "10s", *past_read)[2])
        self.check_lease(cluster)


class SecureDataWithLargeValues(SecureDataWithHistory):
    """Adds large values and their history, a backup role, and increments in a range transaction."""

    name = "data-b9b3c01-killed"
    transaction_index = 77
    previous_cart = ",".join(map(str, range(3, 1501)))


class SecureDataWithSeparateValues(SecureDataWithLargeValues):
    """Adds separately stored values, a global prefix and idempotency keys."""

    name = "data-76c4b28-killed"
    transaction_index = 78

    def setUp(self):
        super().setUp()
        del self.leased[:2]  # These lines are from `global list`.

    def check(self, cluster):
        super().check(cluster)
        self.assertIn("flags/", self.text(cluster, "global", "list"))
        for amount, key in (5, "early"), (2, "late"):
            self.text(cluster, "incr", "paid", amount, "--idempotency-key", key)
        self.assertEqual(self.text(cluster, "get", "paid").strip(), "7")


class SecureDataWithDeferredWrites(SecureDataWithSeparateValues):
    """Adds references to separate values in past rows, and deferred writes in the log."""

    name = "data-e1e6c42-killed"
    transaction_index = 102


class SecureDataWithLocks(SecureDataWithDeferredWrites):
    """Adds locks whose range transactions open their sessions."""

    name = "data-c6c06a8-killed"
    transaction_index = 106


class SecureDataWithPlainTransactions(SecureDataWithLocks):
    """Adds a plain transaction in the log."""

    name = "data-4263bf2-killed"
    transaction_index = 89


class SecureDataWithAtomicDeletes(SecureDataWithPlainTransactions):
    """Has repeated writes in a range transaction instead, and adds an atomic range delete and a removed role."""

    name = "data-82d693b-killed"
    transaction_index = 131


if __name__ == "__main__":
    unittest.main()
