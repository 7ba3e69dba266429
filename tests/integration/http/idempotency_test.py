"""Idempotency keys over HTTP and in the CLI. The workload `idempotent` tests them under partitions."""

import http.client
import json
import os
import unittest

import proto_schema
import wire
from cluster import tls_environment, wait_until
from metrics_support import total
from support import COMPARE_FAILED, Cluster, ClusterTest, UNKNOWN, USAGE


def send(node, method, path, key, body=None, deadline="20s", **headers):
    """Returns the status, the confirmed key and the JSON body."""
    connection = http.client.HTTPConnection(node.host, node.http_port, timeout=30)
    try:
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        headers |= {} if key is None else {"Idempotency-Key": key}
        connection.request(method, f"/v1/{path}{'&' if '?' in path else '?'}deadline={deadline}", body, headers)
        reply = connection.getresponse()
        return reply.status, reply.headers["Idempotency-Key"], json.loads(reply.read())
    finally:
        connection.close()


def result_of(reply):
    """Leaves out the fields that describe the node which answered."""
    status, key, body = reply
    return (
        status,
        key,
        {name: value for name, value in body.items() if name not in ("node", "term", "waited_ms", "repeated")},
    )


def add(node, name, key, by=1):
    return result_of(send(node, "PATCH", f"keys/{name}?incr={by}", key))


def verdict_of(reply):
    status, _, body = reply
    return status, *(body["error"].get(name) for name in ("class", "maybe_applied", "earlier_call_unknown"))


class Repeats(ClusterTest):
    def test_the_header_with_an_x_counts_too(self):
        first = result_of(send(self.cluster[1], "PATCH", "keys/with-x?incr=1", None, X_Idempotency_Key="x-1"))
        self.assertEqual(first[:2], (200, "x-1"))
        self.assertEqual(add(self.cluster[2], "with-x", "x-1"), first)

    def test_every_node_returns_the_first_result_even_after_a_crash(self):
        first = add(self.cluster[1], "balance", "payment-1", 100)
        self.assertEqual(first[:2], (200, "payment-1"))
        self.assertEqual(add(self.cluster[2], "balance", None)[:2], (200, None))
        for node in self.cluster:
            node.kill()
        for node in self.cluster:
            node.start()
        self.cluster.wait_ready()
        for node in self.cluster:
            self.assertEqual(add(node, "balance", "payment-1", 100), first)
        self.assertEqual(add(self.cluster[3], "balance", '"payment-1"', 100)[2], first[2], "the draft quotes the key")
        self.assertEqual(self.expect(0, "get", "balance").strip(), b"101")
        self.expect(0, "verify")

    def test_another_request_with_the_key_is_an_error(self):
        self.assertEqual(add(self.cluster[1], "reused", "reused")[0], 200)
        self.assertEqual(add(self.cluster[2], "reused", "reused", 2)[0], 422)
        self.assertEqual(add(self.cluster[2], "other", "reused")[0], 422)
        self.assertEqual(add(self.cluster[2], "reused", "k" * 256)[0], 400)
        self.assertIn("already used", self.error_of(USAGE, "incr", "reused", "3", "--idempotency-key", "reused"))
        self.assertEqual(self.expect(0, "get", "reused").strip(), b"1")

    def test_a_rejection_before_the_log_confirms_nothing(self):
        self.assertEqual(send(self.cluster[1], "PATCH", "keys/no-change", "rejected")[:2], (400, None))

    def test_a_rejection_keeps_its_status_and_does_not_deny_an_earlier_attempt(self):
        node = self.cluster[1]
        self.assertEqual(add(node, "frozen", "frozen")[0], 200)
        self.expect(0, "freeze", "on")
        self.addCleanup(self.expect, 0, "freeze", "off")
        for method, path in ("PATCH", "keys/frozen?incr=1"), ("DELETE", "keys?prefix=frozen"):
            self.assertEqual(
                verdict_of(send(node, method, path, "frozen", deadline="2s")), (503, "unknown", True, True)
            )
        self.assertEqual(
            verdict_of(send(node, "DELETE", "keys/frozen", None, deadline="2s")), (503, "not_executed", False, None)
        )
        self.assertIn("earlier attempt", self.error_of(UNKNOWN, "incr", "frozen", "--idempotency-key", "frozen"))

    def test_a_rejection_by_the_port_does_not_deny_it_either(self):
        reply = send(self.cluster[1], "DELETE", "keys/port", "port", Origin="http://other.example")
        self.assertEqual(verdict_of(reply), (403, "final", True, True))

    def test_a_stored_failure_rules_out_an_effect(self):
        self.expect(0, "put", "text", "no number")
        for _ in range(2):
            self.assertEqual(verdict_of(add(self.cluster[1], "text", "text")), (409, "final", False, None))

    def test_a_keep_alive_is_always_executed_and_stores_nothing(self):
        node = self.cluster.leader()
        schema = proto_schema.load("client/proto/wire.proto")
        native = wire.Connection(node.address)
        self.addCleanup(native.close)

        def keep_alives():
            command = schema.encode("Command", {"keep_lease": {"id": 77}, "idempotency": {"key": "native"}})
            native._send([(wire.WRITE, schema.encode("RequestHeader", {"deadline_ms": 20_000}), command)])
            error = schema.decode("ReplyHeader", native._read_frame()[1]).error
            return error and error.code, {send(node, "PATCH", "leases/77", key)[:2] for key in ("http", "", "k" * 256)}

        send(node, "POST", "leases", None, '{"ttl_ms": 600000, "lease": "77"}', Content_Type="application/json")
        stored = total(node, "quorate_idempotency_bytes")
        self.assertEqual(keep_alives(), (None, {(200, None)}))
        send(node, "DELETE", "leases/77", None)
        self.assertEqual(keep_alives(), ("LEASE_NOT_FOUND", {(404, None)}))
        self.assertEqual(total(node, "quorate_idempotency_bytes"), stored)

    def test_every_kind_of_write_is_covered(self):
        node = self.cluster[2]
        transaction = json.dumps({"then": [{"operation": "incr", "key": "kinds/n"}]})
        writes = [
            ("PUT", "keys/kinds/a", "1", {}),
            ("PUT", "keys/kinds/b", "1", {"If_None_Match": "*"}),
            ("PUT", "keys/kinds/c", "1", {"If_Match": '"1", "2"'}),
            ("PATCH", "keys/kinds/a?append", "x", {}),
            ("PATCH", "keys/kinds/a?ttl=1h", None, {}),
            ("DELETE", "keys/kinds/b", None, {}),
            ("POST", "txn", transaction, {"Content_Type": "application/json"}),
            ("POST", "txn?range", transaction, {"Content_Type": "application/json"}),
            ("POST", "leases", '{"ttl_ms": 60000}', {"Content_Type": "application/json"}),
            ("DELETE", "keys?prefix=kinds/", None, {}),
        ]

        def send_all():
            replies = [
                result_of(send(node, method, path, f"kind-{number}", body, **headers))
                for number, (method, path, body, headers) in enumerate(writes)
            ]
            return [
                (status, key, body["error"]["code"] if body.get("error") else body) for status, key, body in replies
            ]

        first = send_all()
        self.assertEqual([status for status, _, _ in first if status >= 300], [412], first)
        self.expect(0, "put", "kinds/c", "later")
        self.assertEqual(send_all(), first)
        self.assertEqual(self.expect(0, "scan", "--prefix", "kinds/", "--keys-only").split(), [b"kinds/c"])

    def test_the_cli_repeats_a_failure_too(self):
        swap = ("cas", "swap", "new", "--expect-value", "old", "--idempotency-key", "swap")
        self.expect(COMPARE_FAILED, *swap)
        self.expect(0, "put", "swap", "old")
        self.expect(COMPARE_FAILED, *swap)
        self.error_of(USAGE, "put", "swap", "x", "--idempotency-key", "")

    def test_a_restore_keeps_the_keys_of_its_backup(self):
        backup = self.cluster.directory / "keys.backup"
        add(self.cluster[1], "restored", "before")
        self.expect(0, "backup", backup)
        add(self.cluster[1], "restored", "after")
        with Cluster(1, flags=["--restore", str(backup)]) as restored:
            restored.wait_ready()
            self.assertEqual([add(restored[1], "restored", key)[0] for key in ("before", "after", "after")], [200] * 3)
            self.assertEqual(restored.quorate("get", "restored")[1].strip(), b"2")


class Limits(unittest.TestCase):
    def test_results_get_a_quarter_of_the_database_and_doctor_warns_first(self):
        cluster = self.enterContext(Cluster(1, flags=["--max-database-bytes", "16MiB"]))
        cluster.wait_ready()
        node = cluster[1]
        self.assertEqual(total(node, "quorate_max_idempotency_bytes"), 4 << 20)
        send(node, "PUT", "keys/catalog", None, "v" * (512 << 10))
        transaction = json.dumps({"then": [{"operation": "get", "key": "catalog"}]})

        def read(*numbers):
            return [
                send(node, "POST", "txn", str(number), transaction, Content_Type="application/json")[0]
                for number in numbers
            ]

        self.assertEqual(read(*range(5)), [200] * 5)
        wait_until(lambda: b"RESULTS NEARLY FULL" in cluster.quorate("doctor")[1], 30, "no warning")
        self.assertEqual(read(5, 6, 7, 8, 0), [200, 200, 200, 429, 200])
        self.assertEqual(add(node, "n", None)[0], 200)

    def test_keys_belong_to_their_user_who_gets_a_share_of_the_limit(self):
        cluster = Cluster(1, flags=["--max-idempotency-bytes", "2KiB"])
        cluster.secure()
        certs = cluster.certify("--clients", "other,stranger")
        self.enterContext(cluster).wait_ready()
        cluster.restrict()
        cluster.administer("user", "set", "other", "--roles", "clients")

        def increment(user, key):
            code, out, error = cluster.quorate(
                "incr", "n", "--idempotency-key", key, env={**os.environ, **tls_environment(certs, user)}
            )
            return int(out) if code == 0 else error.decode()

        replies = [increment("client", f"key-{number}") for number in range(25)]
        accepted = [reply for reply in replies if isinstance(reply, int)]
        self.assertIn("--max-idempotency-bytes", replies[-1])
        self.assertEqual(increment("client", "key-0"), 1, "no key is forgotten early")
        self.assertIn("DENIED", increment("stranger", "key-0"))
        wait_until(lambda: increment("other", "key-0") == len(accepted) + 1, 10, "the other user's write")


if __name__ == "__main__":
    unittest.main()
