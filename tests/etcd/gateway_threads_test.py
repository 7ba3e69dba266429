"""With several threads for each port, limits, lockouts and metrics still apply to the whole node.

Connections are dealt in turn, so consecutive ones have different threads.
"""

import contextlib
import http.client
import re
import subprocess
import unittest
from pathlib import Path

from cluster import wait_until
from etcd_client import GrpcError, b64
from etcd_support import EtcdTest
from processes import BIN

CONNECTIONS = 48
THREADS = 4
FLAGS = ("--gateway-threads", str(THREADS))


def metric(node, name):
    return sum(map(float, re.findall(rf"(?m)^quorate_{name}\S* (\S+)$", node.http("/metrics", timeout=30)[1])))


class ThreadsTest(EtcdTest):
    def on_each_thread(self, **options):
        return [self.grpc(**options) for _ in range(THREADS)]

    def watch(self, client):
        """Returns the stream, and the response to the creation of its watch."""
        stream = client.stream("Watch")
        stream.send(create_request={"key": "key"})
        return stream, stream.receive()


class Connections(ThreadsTest):
    LIMIT = 10
    flags = (*FLAGS, "--max-etcd-connections", str(LIMIT), "--max-http-streams", "6")

    def setUp(self):
        self.node = self.cluster[1]
        wait_until(lambda: metric(self.node, "etcd_connections(?= )") == 0, 30, "connections are still open")

    def test_each_port_has_its_own_threads(self):
        names = [task.read_text().strip() for task in Path(f"/proc/{self.node.process.pid}/task").glob("*/comm")]
        self.assertEqual((names.count("http"), names.count("etcd")), (THREADS, THREADS))

    def test_the_longest_idle_connection_of_any_thread_makes_room(self):
        watches = [self.watch(self.grpc()) for _ in range(self.LIMIT - 2)]
        younger, older = self.grpc(), self.grpc()
        for client in (younger, older, younger):
            client.call("Range", key="key", serializable=True)  # It may begin and end in one turn.
            self.node.http("/metrics")  # This waits until each thread has ended its turn.
        watches.append(self.watch(self.grpc()))
        self.assertRaises((OSError, EOFError), older.call, "Status")
        watches.append(self.watch(younger))
        with self.assertRaises((OSError, EOFError)):
            self.watch(self.grpc())
        self.assertEqual(metric(self.node, "etcd_watches"), self.LIMIT)
        younger.call("Put", key="key")
        for stream, _ in watches:
            self.assertEqual(len(stream.receive().events), 1)

    def test_the_limit_on_event_streams_holds_for_the_node(self):
        def open_stream():
            connection = http.client.HTTPConnection("127.0.0.1", self.node.http_port, timeout=30)
            connection.request("GET", "/v1/watch?key=key")
            reply = connection.getresponse()
            self.addCleanup(connection.close)
            self.addCleanup(reply.close)
            return reply.status

        self.assertEqual([open_stream() for _ in range(10)], [200] * 6 + [503] * 4)
        self.assertEqual(metric(self.node, 'http_rejections_total{limit="streams"}'), 4)

    def test_the_flag_has_a_limit(self):
        for value in ("0", "17", "-1", "4x", "9" * 30):
            command = [BIN / "quorated", "--dev", "--print-config", f"--gateway-threads={value}"]
            done = subprocess.run(command, capture_output=True, text=True, timeout=30)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn("from 1 to 16", done.stderr)


class Shutdown(ThreadsTest):
    flags = FLAGS

    def test_the_watches_of_all_threads_are_told(self):
        watches = [self.watch(client) for client in self.on_each_thread()]
        self.assertEqual(self.cluster[1].terminate(), 0)
        for stream, _ in watches:
            self.assertEqual(self.grpc_error(14, stream.receive).message, "etcdserver: server stopped")


class Follower(ThreadsTest):
    size = 3
    flags = FLAGS

    def test_a_serializable_read_includes_a_write_through_another_thread(self):
        clients = self.on_each_thread(node=next(node for node in self.cluster if node is not self.cluster.leader()))
        for number in range(200):
            revision = clients[number % THREADS].call("Put", key="key").header.revision
            read = clients[(number + 1) % THREADS].call("Range", key="key", serializable=True)
            self.assertEqual(read.kvs[0].mod_revision, revision)


class Users(ThreadsTest):
    tls = True
    flags = (*FLAGS, "--tls-clients", "any")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.administer("role", "set", "all", "--grant", "read,write,watch:k")
        cls.cluster.restrict()

    def add_user(self, name, *options):
        self.cluster.administer("user", "set", name, "--roles", "all", "--new-secret", *options)
        self.grpc(user="operator").call("UserChangePassword", name=name, password="right")

    def token(self, name):
        return {"token": self.grpc(user=None).call("Authenticate", name=name, password="right").token}

    def test_a_quota_of_watches_holds_for_the_node(self):
        self.add_user("anna", "--limits", "watches=3")
        clients = self.on_each_thread(user=None, metadata=self.token("anna"))
        self.assertEqual([self.watch(client)[1].canceled for client in clients], [False, False, False, True])

    def test_a_new_password_ends_the_tokens_on_all_threads_at_once(self):
        self.add_user("bob")
        clients = self.on_each_thread(user=None, metadata=self.token("bob"))
        for client in clients:
            client.call("Status")
        self.grpc(user="operator").call("UserChangePassword", name="bob", password="other")
        for client in clients:
            self.grpc_error(16, client.call, "Range", key="key")

    def test_a_lockout_holds_on_all_threads_except_for_an_address_that_has_the_password(self):
        self.add_user("carl")

        def connect(address):
            context = self.tls_context(None, "http/1.1")
            port = self.cluster[1].http_port
            connection = http.client.HTTPSConnection("127.0.0.1", port, source_address=(address, 0), context=context)
            self.addCleanup(connection.close)
            return connection

        def status(connection, password):
            connection.request("GET", "/v1/keys/knone", headers={"Authorization": "Basic " + b64(f"carl:{password}")})
            with connection.getresponse() as reply:
                reply.read()
                return reply.status

        for _ in range(THREADS):
            self.assertEqual(status(connect("127.0.0.1"), "right"), 404)
        self.assertEqual(status(connect("127.0.0.2"), "right"), 404)
        for address in ("127.0.0.2", "127.0.0.3"):
            guesser = connect(address)
            for number in range(10):
                self.assertEqual(status(guesser, f"guess {number} of {address}"), 401)
        self.assertEqual([status(connect("127.0.0.2"), "right") for _ in range(THREADS)], [404] * THREADS)
        self.assertNotIn(404, [status(connect("127.0.0.3"), "right") for _ in range(THREADS)])


class Roles(ThreadsTest):
    tls = True
    flags = FLAGS

    def test_changes_on_other_threads_do_not_starve_the_removal_of_a_role(self):
        self.cluster.administer("global", "add", "g/", "--wait", "50ms")  # The changes overlap.
        remover, *granters = self.on_each_thread()
        users, roles = ["ann", "bob", "cid"], [f"later{number}" for number in range(12)]
        for call in [remover.start("RoleAdd", name=role) for role in ("old", *roles)]:
            call.result()
        for user in users:
            remover.call("UserAdd", name=user, options={"no_password": True})
            first = remover.call("UserGrantRole", user=user, role="old").header.revision
        pairs = list(zip(granters, users))
        grants = [client.start("UserGrantRole", user=user, role=roles[0]) for client, user in pairs]
        removal = remover.start("RoleDelete", role="old")
        remover.call("Status")  # The removal has arrived before the remaining changes.
        grants += [client.start("UserGrantRole", user=user, role=role) for role in roles[1:] for client, user in pairs]
        last = max(call.result().header.revision for call in grants)
        self.assertLess(removal.result().header.revision, (first + last) / 2)
        self.assertEqual([len(remover.call("UserGet", name=user).roles) for user in users], [len(roles)] * 3)


class Shares(EtcdTest):
    """The limits keep a share for a user who holds little."""

    tls = True
    flags = (*FLAGS, "--max-etcd-connections", str(CONNECTIONS))

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.certify("--clients", "guest,shop")
        for user in ("guest", "shop"):
            cls.cluster.administer("role", "set", user, "--grant", f"read,write,watch:{user}/")
            cls.cluster.administer("user", "set", user, "--roles", user)
        cls.cluster.restrict()

    def watch(self, client):
        stream = client.stream("Watch")
        stream.send(create_request={"key": "guest/key"})
        self.assertFalse(stream.receive().canceled)
        return stream

    def test_busy_connections_do_not_lock_out_another_user(self):
        first = self.grpc(user="guest")
        watches = [self.watch(first), *(self.watch(self.grpc(user="guest")) for _ in range(CONNECTIONS - 1))]
        shop = self.grpc(user="shop")
        shop.call("Put", key="shop/key")
        for _ in range(5):
            with contextlib.suppress(OSError, GrpcError):
                self.watch(self.grpc(user="guest"))
        self.assertEqual(shop.call("Range", key="shop/key").count, 1)
        first.call("Put", key="guest/key")
        for watch in watches[:-1]:
            self.assertEqual(len(watch.receive().events), 1)
        with self.assertRaises((OSError, EOFError, GrpcError)):
            watches[-1].receive()


if __name__ == "__main__":
    unittest.main()
