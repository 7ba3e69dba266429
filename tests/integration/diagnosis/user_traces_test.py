"""Traces, log lines and spans name the authenticated user, and users see only their own requests."""

import json
import ssl
import threading
import unittest
from contextlib import closing
from http.client import HTTPSConnection

import wire
from cluster import wait_until
from collector import Collector
from etcd_client import b64
from security_support import ADMIN, GUEST, SHOP, SecureCluster
from support import NOT_FOUND, OK, USAGE, Cluster

BATCH = "client"  # may write all keys


class UserTest(SecureCluster):
    flags = ()

    def setUp(self):
        self.collector = self.enterContext(Collector())
        self.cluster = Cluster(self.size, flags=("--otlp-endpoint", self.collector.url, *self.flags))
        self.addCleanup(self.cluster.stop)
        self.cluster.serve_etcd()
        self.certs = self.cluster.secure("--clients", f"{BATCH},{SHOP},{GUEST}")
        self.cluster.__enter__().wait_ready()
        self.cluster.administer("role", "set", SHOP, "--grant", "read,write:shop/")
        self.cluster.administer("user", "set", SHOP, "--roles", SHOP)
        self.cluster.restrict()

    def context(self, who):
        context = ssl.create_default_context(cafile=self.certs / "authority.crt")
        context.load_cert_chain(self.certs / f"{who}.crt", self.certs / f"{who}.key")
        return context

    def traced(self, who, *arguments):
        return [json.loads(line) for line in self.run_as(who, "--json", "trace", *arguments)[1].splitlines()]


class Users(UserTest):
    flags = ("--slow-request", "0s")

    def call(self, port, method, path, body, request_id):
        with closing(HTTPSConnection(self.cluster[1].host, port, timeout=60, context=self.context(SHOP))) as connection:
            connection.request(method, path, body, {"X-Request-Id": request_id})
            reply = connection.getresponse()
            self.assertEqual(reply.status, 200, reply.read())

    def test_every_port_names_the_user(self):
        self.cluster.enable_history("")
        node = self.cluster[1]
        native = json.loads(self.ok(SHOP, "--json", "put", "shop/cart", "1"))["request_id"]
        self.call(node.http_port, "PUT", "/v1/keys/shop/cart", "2", "http")
        self.call(node.etcd_port, "POST", "/v3/kv/put", json.dumps({"key": b64("shop/cart")}), "etcd")
        for number in range(3):  # the later ones are read on the gateway's thread
            self.call(node.http_port, "GET", "/v1/keys/shop/cart?read=eventual", None, f"get{number}")
        for request_id in (native, "http", "etcd", "get2"):
            records = [one for one in self.traced(ADMIN, request_id) if "asked_by" not in one]
            self.assertEqual({one.get("user") for one in records}, {SHOP}, request_id)
            self.assertIn(f"of user {SHOP}", self.ok(SHOP, "trace", request_id))

            def users(request_id=request_id):
                spans = [span.attributes for span in list(self.collector.spans)]
                return {one.get("user.name") for one in spans if one.get("quorate.request_id") == request_id}

            self.assertEqual(wait_until(users, 60, f"no span of {request_id}"), {SHOP})
        self.cluster.leader().wait_logged(f"slow request.* request_id={native} .* user={SHOP} ")

    def test_a_user_sees_only_its_own_requests(self):
        own = json.loads(self.ok(SHOP, "--json", "put", "shop/cart", "1"))["request_id"]
        other = json.loads(self.ok(BATCH, "--json", "put", "shop/secret", "1"))["request_id"]
        self.assertEqual([one["request_id"] for one in self.traced(SHOP) if "error" not in one], [own])
        self.assertEqual(self.traced(SHOP, "--prefix", "shop/secret"), [])
        self.assertEqual(self.run_as(SHOP, "trace", other)[0], NOT_FOUND)
        for who, arguments in ((SHOP, ("--by", BATCH)), (GUEST, ())):
            code, out, error = self.run_as(who, "trace", *arguments)
            self.assertNotEqual(code, OK)
            self.assertEqual(out, b"")
            self.assertRegex(error.decode(), "permission|not a user")

        def keys(*arguments):
            return {one["key"] for one in self.traced(ADMIN, *arguments)}

        self.assertEqual(keys("--by", BATCH), {"shop/secret"})
        self.assertEqual(keys("--prefix", "shop/"), {"shop/cart", "shop/secret"})
        self.assertEqual(keys("--prefix", "shop/", "--slower-than", "1h"), set())
        self.assertRegex(self.ok(ADMIN, "trace", "--by", SHOP), rf"USER +OPERATION[^$]*{own} +{SHOP} +put")
        self.assertEqual(self.run_as(ADMIN, "trace", own, "--by", SHOP)[0], USAGE)


class Passwords(UserTest):
    size = 1
    flags = ("--slow-request", "0s")

    def setUp(self):
        super().setUp()
        self.cluster.enable_history("")
        node = self.cluster[1]
        self.calls = (
            (node.http_port, "PUT", "/v1/keys/shop/cart", "1"),
            (node.etcd_port, "POST", "/v3/kv/put", json.dumps({"key": b64("shop/cart")})),
        )

    def new_password(self):
        return self.ok(ADMIN, "user", "set", SHOP, "--new-secret").strip()

    def status(self, call, password, source, request_id="unused"):
        port, *request = call
        headers = {"Authorization": "Basic " + b64(f"{SHOP}:{password}"), "X-Request-Id": request_id}
        connection = HTTPSConnection(
            self.cluster[1].host, port, timeout=60, source_address=(source, 0), context=self.context(GUEST)
        )
        with closing(connection):
            connection.request(*request, headers)
            return connection.getresponse().status

    def test_a_failed_login_is_logged_with_the_address_of_its_caller(self):
        for number, call in enumerate(self.calls):
            password = self.new_password()
            self.assertNotEqual(self.status(call, "wrong", f"127.0.0.1{number}"), 200)
            self.cluster[1].wait_logged(f"authentication failed remote=127.0.0.1{number} .*{SHOP}")
            for _ in range(2):  # The port remembers the password.
                self.assertEqual(self.status(call, password, f"127.0.0.2{number}"), 200)
            self.new_password()
            self.assertNotEqual(self.status(call, password, f"127.0.0.2{number}"), 200)
            self.cluster[1].wait_logged(f"authentication failed remote=127.0.0.2{number} ")

    def test_a_login_that_needs_no_check_is_logged_too(self):
        login = (self.cluster[1].etcd_port, "POST", "/v3/auth/authenticate", json.dumps({"name": SHOP}))
        for number, call in enumerate((*self.calls, login)):
            self.assertNotEqual(self.status(call, "", f"127.0.0.3{number}"), 200)
            self.cluster[1].wait_logged(f"authentication failed remote=127.0.0.3{number} ")

    def test_the_first_call_with_a_password_names_its_user(self):
        for number, call in enumerate(self.calls):
            self.assertEqual(self.status(call, self.new_password(), "127.0.0.1", f"first{number}"), 200)
            records = [one for one in self.traced(ADMIN, f"first{number}") if "asked_by" not in one]
            self.assertEqual({one.get("user") for one in records}, {SHOP})


class Neighbours(UserTest):
    size = 1

    def connect(self, who):
        return self.enterContext(wire.Connection(self.cluster[1].address, 120, tls=self.context(who)))

    def test_a_quiet_user_survives_a_busy_one(self):
        invalid = wire.WRITE, wire.encode((1, 60_000)), wire.put_command(b"", b"no key")
        busy = self.connect(BATCH)
        busy.call_many([invalid] * 500)
        self.assertFalse(self.connect(SHOP).put(b"payroll", b"1", 60_000).ok)
        for _ in range(10):
            self.assertFalse(any(reply.ok for reply in busy.call_many([invalid] * 500)))
        self.assertEqual([one["key"] for one in self.traced(ADMIN, "--by", SHOP)], ["payroll"])
        self.cluster[1].wait_logged(f"request rejected.* user={SHOP} .* key=payroll ")

    def test_a_user_cannot_keep_the_node_searching(self):
        search = wire.OBSERVE, wire.encode((1, 60_000)), b"requests"
        codes = [reply.code for reply in self.connect(SHOP).call_many([search] * 1000)]
        self.assertEqual(set(codes), {wire.Code.OK, wire.Code.OVERLOADED})
        self.assertTrue(all(reply.ok for reply in self.connect(ADMIN).call_many([search] * 100)))

    def test_a_wait_names_its_cause_to_those_who_may_see_it(self):
        connection, done = self.connect(SHOP), threading.Event()

        def keep_writing():
            while not done.is_set():
                connection.put(b"shop/cart", b"1", 60_000)

        writer = threading.Thread(target=keep_writing)
        rows = b"".join(b"old/%06d\tv\n" % number for number in range(90_000))
        self.ok(BATCH, "import", "-", stdin=rows, timeout=300)
        writer.start()
        try:
            self.ok(BATCH, "--deadline", "60s", "txn", "-", stdin=b"then\ndel --prefix old/\n", timeout=90)
        finally:
            done.set()
            writer.join()
        waits = [one for one in self.traced(ADMIN, "--by", SHOP) if one.get("blocker", {}).get("key") == "old/"]
        self.assertTrue(waits, self.ok(ADMIN, "trace"))
        self.assertIn(f"by user {BATCH}", waits[0]["behind"])
        own = self.ok(SHOP, "trace") + json.dumps(self.traced(SHOP))
        self.assertIn("behind another user's request", own)
        self.assertNotIn("old/", own)
        self.assertNotIn(waits[0]["blocker"]["request_id"], own)

        bundle = self.cluster.directory / "bundle.json"
        self.run_as(ADMIN, "doctor", "--bundle", bundle)
        self.assertIn(waits[0]["behind"], bundle.read_text())
        self.assertNotIn("old/", bundle.read_text())


if __name__ == "__main__":
    unittest.main()
