"""Global prefixes and strong-local reads on real nodes. The workload `global` tests them under faults."""

import http.client
import json
import os
import ssl
import unittest
from concurrent.futures import ThreadPoolExecutor

import wire
from cluster import wait_until
from harness.neighbours.stock import HOUR
from proto_schema import load
from support import Cluster, ClusterTest, USAGE

SCHEMA = load("client/proto/wire.proto")
PATIENCE = 30  # seconds
DEADLINE_MS = 30_000
WAIT_US = 400_000


def write_request(command, deadline_ms=DEADLINE_MS):
    return wire.WRITE, wire.encode((1, deadline_ms)), command


def is_local(node, key, **options):
    with wire.Connection(node.address, PATIENCE, **options) as connection:
        reply = connection.get(key, wire.STRONG_LOCAL, DEADLINE_MS)
    return reply.ok and reply.certificate.keys_current


def await_local(node, key, **options):
    wait_until(lambda: is_local(node, key, **options), PATIENCE, f"node {node.id} does not read {key} locally")


class Global(ClusterTest):
    flags = ("--http-api", "--election-timeout", "3s")

    def setUp(self):
        self.cluster.administer("global", "add", "g/", "--wait", f"{WAIT_US}us")
        self.leader = self.cluster.leader()
        self.follower = self.cluster[self.leader.id % 3 + 1]

    def connect(self):
        connection = wire.Connection(self.leader.address, PATIENCE)
        self.addCleanup(connection.close)
        return connection

    def open_notices(self):
        return self.leader.status()["global"]["open_notices"]

    def explain(self, *words):
        code, out, err = self.quorate(
            *words, "--read", "strong-local", "--node", self.follower.id, "--explain", "--json"
        )
        return (out + err).decode()

    def test_the_settings(self):
        self.expect(0, "global", "add", "h/")
        listed = self.json("global", "list")
        self.assertEqual(
            (listed["prefixes"], listed["wait_ms"]), ([{"prefix": "g/"}, {"prefix": "h/"}], WAIT_US / 1000)
        )
        self.assertEqual(self.expect(0, "global", "remove", "h/"), b"g/\n")
        self.assertIn("was not a global prefix", self.error_of(0, "global", "remove", "h/"))
        self.assertIn("10", self.error_of(USAGE, "global", "add", "h/", "--wait", "1ms"))

    def test_the_limit_on_prefixes(self):
        connection, names = self.connect(), [b"p%02d/" % number for number in range(64)]
        replies = connection.call_many([write_request(wire.global_command(add=name)) for name in names])
        self.assertEqual([reply.code for reply in replies], [wire.Code.OK] * 63 + [wire.Code.TOO_MANY])
        self.assertTrue(
            all(
                reply.ok
                for reply in connection.call_many([write_request(wire.global_command(remove=name)) for name in names])
            )
        )

    def test_the_certificate_claims_only_the_keys(self):
        self.expect(0, "put", "g/flag", "on")
        for node in self.cluster:
            await_local(node, b"g/flag")

        def local_reply(*words):
            reply = self.json(*words, "--read", "strong-local", "--node", self.follower.id)
            return reply if reply.get("keys_current") else None

        reply = wait_until(lambda: local_reply("get", "g/flag"), PATIENCE, "no local get")
        self.assertEqual((reply["value"], reply["basis"]), ("on", "anchor"))
        self.assertGreater(reply["age_ms"], 0)
        self.expect(0, "put", "g/second", "on")
        wait_until(lambda: local_reply("get", "g/flag", "g/second"), PATIENCE, "no local multi-get")
        self.assertNotIn("keys_current", self.json("get", "g/flag", "--node", self.follower.id))
        self.assertIn(
            "keys_current",
            wait_until(
                lambda: (got := self.json("get", "g/flag", "--sla", "strong-local@1s > eventual")).get("keys_current")
                and got,
                PATIENCE,
                "no local step of an SLA",
            ),
        )
        self.assertRegex(
            self.follower.http("/metrics")[1], r'quorate_reads_total\{level="strong-local",path="local"\} [1-9]'
        )

    def test_http(self):
        self.expect(0, "put", "g/http/1", "on")

        def header(path):
            connection = http.client.HTTPConnection(self.follower.host, self.follower.http_port, timeout=PATIENCE)
            self.addCleanup(connection.close)
            connection.request("GET", f"/v1/{path}read=strong-local")
            reply = connection.getresponse()
            self.assertEqual(reply.status, 200)
            return reply.headers["Quorate-Keys-Current"]

        for path in ("keys/g/http/1?", "keys?prefix=g/http/&"):
            wait_until(lambda: header(path) == "true", PATIENCE, f"{path} is not local")
        self.assertIsNone(header("keys?prefix=g&"))

    def test_each_obstacle_is_explained(self):
        connection = self.connect()
        puts = [wire.put_command(b"g/many/%03d" % number, b"") for number in range(300)]
        expiring = SCHEMA.encode("Command", {"put": {"key": "g/ttl/1", "ttl_us": HOUR}})
        self.assertTrue(all(reply.ok for reply in connection.call_many(list(map(write_request, [*puts, expiring])))))
        for words, reason in (
            (("get", "other"), "not under a global prefix"),
            (("get", "g/ttl/1"), "has a TTL"),
            (("get", "g/many/001", "g/ttl/1"), "has a TTL"),
            (("get", "g/many/001"), "The keys are current"),
        ):
            wait_until(lambda: reason in self.explain(*words), PATIENCE, lambda: f"{words}: {self.explain(*words)}")
        with wire.Connection(self.follower.address, PATIENCE) as reader:

            def scan(first, last, **fields):
                request = {"freshness": {"max_age_us": 0, "local": True}, "first": first, "last": last, **fields}
                (reply,) = reader.call_many([(wire.SCAN, SCHEMA.encode("ScanRequest", request), b"")])
                self.assertTrue(reply.ok, reply.message)
                return reply.certificate.keys_current, reply.certificate.basis

            wait_until(lambda: scan("g/many/", "g/many0", limit=10) == (True, "anchor"), PATIENCE, "no local scan")
            for refused in (
                scan("g/many/", "g/many0"),
                scan("g/ttl/", "g/ttl0"),
                scan("g/many/299", "h"),
                scan("g/many/", "g/many0", count_only=True),
            ):
                self.assertEqual(refused, (False, "read_index"))

    def test_other_writes_pass_and_an_ordered_session_keeps_its_order(self):
        connection = self.connect()
        session = connection.write(wire.open_session_command(HOUR), DEADLINE_MS).mod_index
        ordered = [
            wire.in_session(wire.increment_command(key), session, seq, ordered=True)
            for seq, key in enumerate((b"g/order", b"order", b"g/order", b"order"), 1)
        ]
        replies = connection.call_many(list(map(write_request, [*ordered, wire.put_command(b"unrelated", b"")])))
        self.assertEqual([reply.code for reply in replies], [wire.Code.OK] * 5)
        *indexes, unrelated = [reply.mod_index for reply in replies]
        self.assertEqual(indexes, sorted(indexes))
        self.assertLess(unrelated, indexes[0])
        repeated = connection.write(ordered[0], DEADLINE_MS)
        self.assertEqual((repeated.repeated, repeated.mod_index), (True, indexes[0]))

    def test_the_end_of_a_lock_or_a_lease_passes_an_unrelated_global_write(self):
        connection = self.connect()

        def write(*commands):
            replies = connection.call_many([write_request(SCHEMA.encode("Command", one)) for one in commands])
            self.assertEqual({reply.code for reply in replies}, {wire.Code.OK})
            return [reply.mod_index for reply in replies]

        lease = 77
        session, *_ = write(
            {
                "opening": {"ttl_us": HOUR, "token": os.urandom(16)},
                "transaction": {"then": [{"put": {"key": "lock", "attach": True}}]},
            },
            {"grant_lease": {"id": lease, "ttl_us": HOUR}},
            {"put": {"key": "leased", "lease": lease}},
        )
        slow, *others = write(
            {"put": {"key": "g/slow"}},
            {"close_session": {"id": session}},
            {"revoke_lease": {"id": lease}},
            {"put": {"key": "unrelated"}},
        )
        self.assertLess(max(others), slow)

    def test_writes_directly_behind_the_first_prefix_succeed(self):
        self.assertEqual(self.expect(0, "--deadline", "30s", "global", "remove", "g/"), b"")
        commands = (wire.global_command(add=b"g/"), wire.put_command(b"g/early", b""))
        replies = self.connect().call_many(list(map(write_request, commands)))
        self.assertEqual([reply.code for reply in replies], [wire.Code.OK] * 2)

    def test_conditions_see_the_order_of_the_connection(self):
        def put(key):
            return {"put": {"key": key, "value": "set"}}

        def put_if(condition, key):
            return {"transaction": {"compare": [{"key": condition, "value": "set"}], "then": [put(key)]}}

        commands = (
            put("mutex"),
            put_if("mutex", "g/first"),
            {"delete": {"key": "mutex"}},
            put_if("g/first", "second"),
            put_if("second", "third"),
        )
        self.connect().call_many([write_request(SCHEMA.encode("Command", command)) for command in commands])
        self.assertEqual(self.expect(0, "get", "third").strip(), b"set")

    def test_more_writes_than_a_user_may_announce_succeed(self):
        puts = [write_request(wire.put_command(b"g/burst", b"%d" % number)) for number in range(1500)]
        replies = self.connect().call_many(puts)
        self.assertEqual({reply.code for reply in replies}, {wire.Code.OK})
        self.assertEqual((self.expect(0, "get", "g/burst").strip(), self.open_notices()), (b"1499", 0))

    def test_the_notice_of_a_write_that_timed_out_is_closed(self):
        reply = self.connect().write(wire.put_command(b"g/late", b"1"), WAIT_US // 2000)
        self.assertEqual(reply.code, wire.Code.OVERLOADED)
        self.assertIn("global prefixes", reply.message)
        wait_until(lambda: self.open_notices() == 0, PATIENCE, "the notice stays open")
        await_local(self.follower, b"g/late")
        self.assertFalse(self.connect().get(b"g/late").found)

    def test_clients_cannot_announce(self):
        for command in ({"update_notices": {"close": [1]}}, {"put": {"key": "g/k"}, "notice": 1}):
            reply = self.connect().write(SCHEMA.encode("Command", command))
            self.assertIn(reply.code, (wire.Code.INVALID, wire.Code.UNSUPPORTED))

    def test_a_backup_keeps_the_settings_but_no_notice(self):
        backup = self.cluster.directory / "global.backup"
        self.expect(0, "put", "g/kept", "1")
        self.expect(0, "global", "add", "g/", "--wait", "1s")
        self.addCleanup(self.expect, 0, "--deadline", "30s", "global", "add", "g/", "--wait", f"{WAIT_US}us")
        with ThreadPoolExecutor(1) as pool:
            writes = pool.submit(self.connect().write, wire.put_command(b"g/kept", b"2"), DEADLINE_MS)
            wait_until(lambda: self.open_notices() or writes.done(), PATIENCE, "no notice")
            self.expect(0, "backup", backup)
            self.expect(0, "--deadline", "30s", "verify")
        with Cluster(1, flags=["--restore", str(backup)]) as restored:
            restored.wait_ready()
            await_local(restored[1], b"g/kept")
            self.assertEqual(restored[1].status()["global"], {"wait_us": 1_000_000, "open_notices": 0})

    def test_a_write_survives_a_leader_transfer(self):
        with ThreadPoolExecutor(1) as pool:
            write = pool.submit(self.expect, 0, "--deadline", "30s", "incr", "g/moved")
            wait_until(lambda: self.open_notices() or write.done(), PATIENCE, "no notice")
            self.expect(0, "leader", "move", self.follower.id)
            self.assertEqual(write.result().strip(), b"1")
        for node in self.cluster:
            await_local(node, b"g/moved")


class Permissions(unittest.TestCase):
    def test_only_administrators_manage_prefixes_and_a_revoked_user_reads_nowhere(self):
        cluster = Cluster(3)
        certs = cluster.secure()
        client = ssl.create_default_context(cafile=certs / "authority.crt")
        client.load_cert_chain(certs / "client.crt", certs / "client.key")
        with cluster:
            cluster.wait_ready()
            cluster.restrict()
            cluster.administer("global", "add", "g/")
            for words in (("add", "h/"), ("remove", "g/"), ("list",)):
                code, out, _ = cluster.quorate("--json", "global", *words)
                self.assertEqual(json.loads(out)["error"]["code"], "DENIED", code)
            for node in cluster:
                await_local(node, b"g/k", tls=client)
            operator = {**os.environ, **cluster.operator}
            self.assertEqual(cluster.quorate("role", "set", "clients", "--grant", "read:x", env=operator)[0], 0)
            self.assertFalse(any(is_local(node, b"g/k", tls=client) for node in cluster))


if __name__ == "__main__":
    unittest.main()
