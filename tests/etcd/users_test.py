"""Users, roles, quotas and tokens on the etcd port."""

import contextlib
import hmac
import http.client
import os
import re
import subprocess
import time
import unittest
from unittest import mock

import wire
from cluster import free_ports, wait_until
from etcd_client import GrpcClient, GrpcError, b64, prefix_end
from etcd_support import OBJECT, OBJECTS, EtcdTest, keys_under, put_objects, start_http_list
from processes import BIN, DIE_WITH_PARENT, spawn

WRONG_PASSWORD = (3, "etcdserver: authentication failed, invalid user ID or password")
NO_USER = (3, "etcdserver: user name is empty")
DENIED = (7, "etcdserver: permission denied")
INVALID_TOKEN = (16, "etcdserver: invalid auth token")
ACCESS_FRAME = 13
SHOP = {"key": "/shop/", "range_end": prefix_end("/shop/")}


class Users(EtcdTest):
    size = 2
    tls = True
    prefix = "etcd/"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.certify("--clients", "stranger")
        cls.cluster.administer("role", "set", "shop", "--grant", "read,write,watch:etcd//shop/")
        cls.cluster.restrict()
        for node in cls.cluster:
            node.kill()
            node.flags = [*node.flags, "--tls-clients", "any", "--etcd-token-ttl", "1000h"]
            node.start()
        cls.cluster.wait_ready()

    def operate(self, *words):
        """Runs a command as the operator, and waits until both nodes have applied it."""
        environment = {**os.environ, **self.cluster.operator}
        code, out, error = self.cluster.quorate(*words, env=environment)
        self.assertEqual(code, 0, error)
        for node in self.cluster:
            self.cluster.administer("--node", node.id, "history", "status")
        return out.decode().strip()

    def set_user(self, name, *options):
        return self.operate("user", "set", name, "--roles", "shop", "--new-secret", *options)

    def token(self, name, password):
        return {
            "token": self.grpc(user=None).call("Authenticate", {"token": "old"}, name=name, password=password).token
        }

    def fails(self, expected, function, *arguments, **fields):
        error = self.grpc_error(expected[0], function, *arguments, **fields)
        self.assertEqual(error.message, expected[1])

    def test_certificates(self):
        self.grpc(user="client").call("Put", key="a", value="1")
        self.fails(DENIED, self.grpc(user="stranger").call, "Range", key="a")
        self.fails(NO_USER, self.grpc(user=None).call, "Range", key="a")
        self.assertTrue(self.grpc(user=None).call("/etcdserverpb.Auth/AuthStatus").enabled)

    def test_a_user_of_one_prefix(self):
        password = self.set_user("anna")
        token = self.token("anna", password)
        self.assertNotIn(password, token["token"])
        client = self.grpc(self.cluster[2], user="client", metadata=token)  # The token overrides the certificate.
        lease = client.call("LeaseGrant", TTL=60).ID
        revision = client.call("Put", key="/shop/a", value="1", lease=lease).header.revision
        self.assertEqual(client.call("Range", revision=revision, **SHOP).count, 1)
        self.assertEqual(client.call("Txn", success=[{"request_range": SHOP}]).responses[0].response_range.count, 1)
        watch = client.stream("Watch")
        watch.send(create_request={"start_revision": revision, **SHOP})
        self.assertFalse(watch.receive().canceled)
        self.assertEqual(watch.receive().events[0].kv.key, b"/shop/a")
        self.assertEqual(len(client.call("DeleteRange", prev_kv=True, **SHOP).prev_kvs), 1)
        self.assertTrue(client.call("MemberList").members and client.call("Status").leader)
        self.fails(DENIED, client.call, "Put", key="/other", value="1")
        self.fails(DENIED, client.call, "Range", key="\0", range_end="\0")

        for authorization in (token["token"], "Basic " + b64(f"anna:{password}")):
            reply = self.gateway(user=None).request(
                "/v3/kv/put", {"key": b64("/shop/b")}, {"Authorization": authorization}
            )
            self.assertEqual(reply[0], 200, reply)
        self.assertEqual(self.etcdctl("--user", f"anna:{password}", "del", "/shop/b", user=None), "1\n")

    def test_a_lock_needs_no_watch_permission(self):
        self.operate("role", "set", "locker", "--grant", "read,write:etcd//locks/")
        password = self.operate("user", "set", "locker", "--roles", "locker", "--new-secret")
        client = self.grpc(user=None, metadata=self.token("locker", password))
        self.fails(DENIED, client.call, "Lock", name="/shop/a")
        held = client.call("Lock", name="/locks/a").key
        waiter = client.start("Lock", name="/locks/a")
        self.assertRaises(TimeoutError, waiter.receive, 0.3)
        client.call("Unlock", key=held)
        waiter.result()

    def test_a_token_has_the_configured_lifetime(self):
        expiry = int(self.token("carl", self.set_user("carl"))["token"].split(".")[1])
        self.assertAlmostEqual((expiry - time.time()) / 3600, 1000, delta=1)

    def test_a_name_may_contain_the_separator_of_tokens(self):
        token = self.token("an.na", self.set_user("an.na"))
        for node in self.cluster:
            self.assertEqual(self.grpc(node, user=None).call("Range", token, key="/shop/absent").kvs, [])

    def test_a_token_outlasts_a_restart_but_not_the_password(self):
        token = self.token("bert", self.set_user("bert"))
        self.cluster[1].kill()
        self.cluster[1].start()
        self.cluster.wait_ready()
        client = self.grpc(user=None)
        client.call("Put", token, key="/shop/c")
        renamed = token["token"].replace(b64("bert"), b64("operator"))
        for foreign in renamed, "abcdefghijklmnop.12", "eyJhbGciOiJSUzI1NiJ9.eyJ1c2VybmFtZSI6ImJlcnQifQ.c2ln", "lol":
            self.fails(INVALID_TOKEN, client.call, "Range", {"token": foreign}, key="a")
            self.assertEqual(
                self.gateway(user=None).request("/v3/kv/range", {"key": "YQ=="}, {"Authorization": foreign})[0], 401
            )
            self.assertTrue(client.call("MemberList", {"token": foreign}).members)
        password = self.set_user("bert")
        self.fails(INVALID_TOKEN, client.call, "Put", token, key="/shop/c")
        token = self.token("bert", password)
        client.call("DeleteRange", token, key="/shop/c")
        self.operate("user", "remove", "bert")
        self.fails(INVALID_TOKEN, client.call, "Range", token, key="/shop/c")

    def test_an_invalid_token_refuses_each_watch(self):
        stale = {"token": "abcdefghijklmnop.12"}
        watch = self.grpc(user=None, metadata=stale).stream("Watch")
        for _ in range(2):
            watch.send(create_request=SHOP)
            self.assertEqual(
                watch.receive().cancel_reason, f"rpc error: code = Unauthenticated desc = {INVALID_TOKEN[1]}"
            )
        node = self.cluster[1]
        connection = http.client.HTTPSConnection(
            *node.etcd_address, timeout=30, context=self.tls_context(None, "http/1.1")
        )
        self.addCleanup(connection.close)
        connection.request(
            "POST", "/v3/watch", '{"create_request": {"key": "YQ=="}}', {"Authorization": stale["token"]}
        )
        self.assertRegex(connection.getresponse().read().decode(), '(?s)cancel_reason.*"grpc_code":16')

    def test_wrong_passwords_lock_the_user_out(self):
        password = self.set_user("carl")
        for name, wrong in (("operator", ""), ("*", "x"), ("", ""), ("nobody", "x"), ("nobody", "x" * 300)):
            self.fails(WRONG_PASSWORD, self.token, name, wrong)
        self.fails(
            WRONG_PASSWORD, self.grpc(user=None).call, "Range", {"authorization": "Basic " + b64("carl:x")}, key="a"
        )
        client = self.grpc(user=None)
        guesses = []

        def is_locked_out():
            guess = f"guess{len(guesses)}"
            guesses.append(self.grpc_error(WRONG_PASSWORD[0], client.call, "Authenticate", name="carl", password=guess))
            return "failed authentication attempts" in guesses[-1].metadata["quorate-error"]

        wait_until(is_locked_out, 60, self.cluster.logs)
        self.assertGreaterEqual(len(guesses), 10)  # Each of them counted once.
        self.assertNotIn(password, self.cluster.logs())

    def test_concurrent_passwords_are_limited(self):
        client = self.grpc(user=None)
        self.cluster[1].pause()  # The calls arrive together.
        try:
            calls = [client.start("Authenticate", name="nemo", password=f"guess{number}") for number in range(40)]
        finally:
            self.cluster[1].resume()
        details = []
        for call in calls:
            self.assertRaises(GrpcError, call.result)
            details.append(call.metadata.get("quorate-error"))
        self.assertIn("too many passwords are being verified", details)

    def test_only_members_get_and_use_token_keys(self):
        def token_keys(user):
            with wire.Connection(self.cluster[1].address, timeout=30, tls=self.tls_context(user, "h2")) as connection:
                entries = wire.decode(connection.call_many([(ACCESS_FRAME, b"", b"")])[0].value).get(7, [])
            return {wire.first(entry, 1): wire.first(entry, 2) for entry in map(wire.decode, entries)}

        def connect(user, key):
            hello = wire.frame(wire.HELLO, 0, wire.encode((1, wire.VERSION), (4, b"erik"), (8, key)))
            with mock.patch("wire.hello_frame", return_value=hello):
                wire.Connection(self.cluster[1].address, timeout=30, tls=self.tls_context(user, "h2")).close()

        self.set_user("erik")
        self.assertEqual(token_keys("operator"), {})
        key = token_keys("member2")[b"erik"]
        connect("member2", key)
        self.assertRaisesRegex(wire.NotSent, "DENIED", connect, "member2", bytes(32))
        self.assertRaisesRegex(wire.NotSent, "DENIED", connect, "operator", key)
        claims = f"erik.{int(time.time()) + 3600}"  # The key, which a backup reveals, does not suffice for a token.
        unsigned = f"{claims}.{b64(hmac.digest(key, claims.encode(), 'sha256'))}"
        self.fails(INVALID_TOKEN, self.grpc(user=None).call, "Range", {"token": unsigned}, key="/shop/a")

    def test_quotas(self):
        client = self.grpc(user=None, metadata=self.token("dora", self.set_user("dora", "--limits", "requests=1")))

        def is_over_the_limit():
            try:
                client.call("Range", {"quorate-read": "eventual", "grpc-timeout": "300m"}, key="/shop/d")
            except GrpcError as error:
                self.assertIn(error.code, (4, 8, 14))  # the deadline passed while the request waited
            return re.search(r'quorate_refusals_total\{reason="OVERLOADED"} [1-9]', self.cluster[1].http("/metrics")[1])

        wait_until(is_over_the_limit, 30, self.cluster.logs)


class ListPermissions:
    """Both gateways list as their caller. A subclass provides connect() and http_list(), without a certificate."""

    def enable_users(self, client):
        put_objects(client, "app")
        client.call("Put", key="secret/a")
        client.call("RoleAdd", name="root")
        client.call("UserAdd", name="root", password="root")
        client.call("UserGrantRole", user="root", role="root")
        client.call("AuthEnable")

    def sign_in(self, name, password):
        return self.connect(metadata={"token": self.connect().call("Authenticate", name=name, password=password).token})

    def add_reader(self, name):
        """Returns the administrator's client."""
        root = self.sign_in("root", "root")
        root.call("RoleAdd", name=name)
        root.call("RoleGrantPermission", name=name, perm={"permType": "READ", **keys_under("app")})
        root.call("UserAdd", name=name, password="first")
        root.call("UserGrantRole", user=name, role=name)
        return root

    def assert_lists(self, client, **caller):
        self.assertEqual([pair.value for pair in client.call("Range", **keys_under("app")).kvs], [OBJECT] * OBJECTS)
        self.assertEqual(len(self.http_list("app", **caller).read().splitlines()), OBJECTS)

    def assert_rejected(self, code, status, client, name, **caller):
        for method in "Range", "RangeStream":
            with self.assertRaises(GrpcError) as caught:
                client.start(method, **keys_under(name)).receive()
            self.assertEqual(caught.exception.code, code, caught.exception)
        self.assertEqual(self.http_list(name, **caller).status, status)

    def test_an_anonymous_caller_lists_nothing(self):
        self.assert_lists(self.sign_in("root", "root"), login="root:root")
        self.assert_rejected(NO_USER[0], 401, self.connect(), "app")

    def test_a_user_lists_only_its_own_keys(self):
        self.add_reader("anna")
        client = self.sign_in("anna", "first")
        self.assert_lists(client, login="anna:first")
        self.assert_rejected(DENIED[0], 403, client, "secret", login="anna:first")

    def test_a_revocation_affects_open_connections_and_running_lists(self):
        root = self.add_reader("bert")
        client = self.sign_in("bert", "first")
        self.assert_lists(client, login="bert:first")
        token = {"token": self.connect().call("Authenticate", name="bert", password="first").token}
        running = self.connect(metadata=token, window=65_535).start("RangeStream", **keys_under("app"))
        running.receive()
        root.call("UserRevokeRole", name="bert", role="bert")
        with self.assertRaises(GrpcError) as caught:
            list(running)
        self.assertEqual(caught.exception.code, DENIED[0])
        self.assert_rejected(DENIED[0], 403, client, "app", login="bert:first")

    def test_a_changed_password_affects_open_connections(self):
        root = self.add_reader("carl")
        client = self.sign_in("carl", "first")
        self.assert_lists(client, login="carl:first")
        root.call("UserChangePassword", name="carl", password="second")
        self.assert_rejected(INVALID_TOKEN[0], 401, client, "app", login="carl:first")
        self.assert_lists(self.sign_in("carl", "second"), login="carl:second")


class ListsWithTls(ListPermissions, EtcdTest):
    tls = True
    flags = ("--tls-clients", "any")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        test = cls()
        test.enable_users(test.grpc())
        test.doCleanups()

    def connect(self, **options):
        return self.grpc(user=None, **options)

    def http_list(self, name, login=None, certificate=None):
        return start_http_list(self, self.cluster[1].http_port, name, self.tls_context(certificate, "http/1.1"), login)

    def test_a_certificate_has_the_permissions_of_its_user(self):
        self.cluster.certify("--clients", "dora")
        client = self.grpc(user="dora")
        self.assert_rejected(DENIED[0], 401, client, "app", certificate="dora")  # an unknown user
        self.add_reader("dora")
        self.assert_lists(client, certificate="dora")
        self.assert_rejected(DENIED[0], 403, client, "secret", certificate="dora")


class ListsWithoutTls(ListPermissions, unittest.TestCase):
    """Only a throwaway node has users without TLS."""

    @classmethod
    def setUpClass(cls):
        cls.ports = dict(zip(("client", "peer", "http", "etcd"), free_ports(4)))
        addresses = [f"--{name}-addr=127.0.0.1:{port}" for name, port in cls.ports.items()]
        command = [*DIE_WITH_PARENT, BIN / "quorated", "--dev", *addresses]
        node = cls.enterClassContext(spawn(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        cls.addClassCleanup(node.terminate)
        next(line for line in node.stdout if "etcdctl" in line)
        test = cls()
        test.enable_users(test.connect())
        test.doCleanups()

    def connect(self, **options):
        return self.enterContext(contextlib.closing(GrpcClient(("127.0.0.1", self.ports["etcd"]), **options)))

    def http_list(self, name, login=None):
        return start_http_list(self, self.ports["http"], name, login=login)


if __name__ == "__main__":
    unittest.main()
