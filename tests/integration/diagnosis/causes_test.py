"""Provokes one real error for each wire::Cause, and checks its `cause` field and its label in quorate_rejections_total.

tests/unit/server/protocol/error_causes_test.cc covers the causes that would need another release or a million leases.
"""

import re
import socket
import ssl
import unittest

import proto_schema
import wire
from cluster import ROOT
from metrics_support import samples_of
from support import Cluster

SCHEMA = proto_schema.load("client/proto/wire.proto")
HEADER = {"deadline_ms": 60_000}
HOUR_US = 3_600_000_000
MAX_SESSIONS, MAX_WATCHES, MAX_CURSORS = 10_000, 250_000, 16


class Client(wire.Connection):
    """Keeps the error of a rejected handshake in `error`, instead of raising an exception."""

    def __init__(self, node, tls=None, **hello):
        self.buffer, self.next_id = bytearray(), 0
        self.socket = socket.create_connection(node.address, timeout=60)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=node.host)
        self._send([(wire.HELLO, SCHEMA.encode("HelloRequest", {"protocol": wire.VERSION, **hello}), b"")])
        self.error = SCHEMA.decode("HelloReply", self._read_frame()[1]).error

    def send(self, kind, message, header, body=b"", copies=1):
        self._send([(kind, SCHEMA.encode(message, header), body)] * copies)

    def receive(self):
        return SCHEMA.decode("ReplyHeader", self._read_frame()[1])

    def call(self, *request):
        self.send(*request)
        return self.receive()

    def execute(self, **command):
        return self.call(wire.WRITE, "RequestHeader", HEADER, SCHEMA.encode("Command", command))

    def read(self, **freshness):
        return self.call(wire.GET, "GetRequest", {"header": HEADER, "freshness": freshness}, b"k")


class CauseTest(unittest.TestCase):
    """A test of CAUSE_NAME is called test_name."""

    flags = ()

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(1, flags=cls.flags)
        cls.addClassCleanup(cls.cluster.stop)
        cls.node = cls.cluster[1]
        cls.start()

    @classmethod
    def start(cls):
        cls.cluster.__enter__()
        cls.cluster.wait_ready()

    def connect(self, *arguments, **hello):
        client = Client(self.node, *arguments, **hello)
        self.addCleanup(client.close)
        return client

    def counts(self):
        return {
            labels["cause"]: value
            for name, labels, value in samples_of(self.node)
            if name == "quorate_rejections_total"
        }

    def check(self, provoke, code, label):
        """`provoke` causes one error and returns it. Only `label` may count it."""
        before = self.counts()
        error = provoke()
        self.assertIsNotNone(error)
        cause = "CAUSE_" + self._testMethodName.removeprefix("test_").upper()
        self.assertEqual((error.code, error.cause), (code, cause), error.message)
        self.assertEqual(
            {name: count - before[name] for name, count in self.counts().items() if count != before[name]},
            {label: 1} if label else {},
        )


class Requests(CauseTest):
    flags = ("--max-client-bytes", "1GiB")  # for the watches

    @classmethod
    def start(cls):
        super().start()
        cls.cluster.enable_history("k")

    def compact(self, client):
        """Returns an index below the new floor."""
        indexes = [client.execute(put={"key": "k"}).mod_index for _ in range(3)]
        self.assertIsNone(client.execute(compact_history={"index": indexes[-1]}).error)
        return indexes[0]

    def test_idempotency_key_reused(self):
        client = self.connect()

        def put(fingerprint):
            return client.execute(put={"key": "k"}, idempotency={"key": "once", "fingerprint": fingerprint}).error

        self.assertIsNone(put(1))
        self.check(lambda: put(2), "INVALID", "invalid")

    def test_result_limit(self):
        client = self.connect()
        client.execute(put={"key": "k"})
        command = SCHEMA.encode("Command", {"delete": {"key": "k", "return_previous": True}})
        header = {**HEADER, "max_result_bytes": 1}
        self.check(lambda: client.call(wire.WRITE, "RequestHeader", header, command).error, "TOO_LARGE", None)

    def test_below_floor(self):
        client = self.connect()
        index = self.compact(client)
        self.check(lambda: client.read(as_of={"index": index}).error, "COMPACTED", "compacted")
        past_read = {"then": [{"read": {"range": {"first": "k"}, "as_of": index}}]}
        self.check(lambda: client.execute(range_transaction=past_read).error, "COMPACTED", "compacted")

    def test_already_compacted(self):
        client = self.connect()
        index = self.compact(client)
        self.check(lambda: client.execute(compact_history={"index": index}).error, "COMPACTED", None)

    def test_scan_limit(self):
        client = self.connect()
        for key in "ab":
            client.execute(put={"key": key})

        def open_cursor():
            return client.call(wire.SCAN, "ScanRequest", {"header": HEADER, "max_items": 1}).error

        self.assertEqual([open_cursor() for _ in range(MAX_CURSORS)], [None] * MAX_CURSORS)
        self.check(open_cursor, "TOO_MANY", "scans")

    def test_session_limit(self):
        client, command = self.connect(), SCHEMA.encode("Command", {"open_session": {"ttl_us": HOUR_US}})
        for _ in range(MAX_SESSIONS // 1_000):
            replies = client.call_many([(wire.WRITE, SCHEMA.encode("RequestHeader", HEADER), command)] * 1_000)
            self.assertTrue(all(reply.ok for reply in replies))
        self.check(lambda: client.execute(open_session={"ttl_us": HOUR_US}).error, "TOO_MANY", "sessions")

    def test_watch_limit(self):
        clients = [self.connect() for _ in range(25)]
        index = clients[0].execute(put={"key": "k"}).mod_index
        watch = (wire.WATCH, "WatchRequest", {"header": HEADER, "from": {"index": index}, "first": "w", "last": "x"})
        for client in clients:
            client.send(*watch, copies=MAX_WATCHES // len(clients))
            self.assertIsNone(client.read().error)  # The node has read the watches before it.
        self.check(lambda: clients[0].call(*watch).error, "TOO_MANY", "watches")
        self.assertIsNone(
            self.connect().call(watch[0], watch[1], {}).error
        )  # A connection with few watches is still served.


class Connections(CauseTest):
    flags = ("--max-connections", "16")

    def test_connection_limit(self):
        def connect_until_rejected():
            return next(error for _ in range(17) if (error := self.connect().error))

        self.check(connect_until_rejected, "TOO_MANY", "connections")


class Credentials(CauseTest):
    @classmethod
    def start(cls):
        cls.certs = cls.cluster.secure("--clients", "client,stranger")
        super().start()
        cls.cluster.restrict()

    def certificate(self, name):
        context = ssl.create_default_context(cafile=self.certs / "authority.crt")
        context.load_cert_chain(self.certs / f"{name}.crt", self.certs / f"{name}.key")
        return context

    def test_tls(self):
        self.check(lambda: self.connect().error, "UNSUPPORTED", "tls")

    def test_authentication_required(self):
        self.check(lambda: self.connect(self.certificate("stranger")).read().error, "DENIED", "authentication")

    def test_authentication_failed(self):
        tls = self.certificate("stranger")
        self.check(lambda: self.connect(tls, user="client", secret="wrong").error, "DENIED", "authentication")

    def test_password_required(self):
        self.check(lambda: self.connect(self.certificate("stranger"), user="client").error, "DENIED", "authentication")

    def test_user_quota(self):
        limit = {"users": [{"name": "client", "roles": ["clients"], "connections": 1}]}
        self.assertIsNone(self.connect(self.certificate("operator")).execute(change_access=limit).error)
        self.assertIsNone(self.connect(self.certificate("client")).error)
        self.check(lambda: self.connect(self.certificate("client")).error, "OVERLOADED", "quota")


class StoredResults(CauseTest):
    flags = ("--max-idempotency-bytes", "1KiB")

    def test_idempotency_limit(self):
        client = self.connect()

        def put(letter):
            return client.execute(put={"key": "k"}, idempotency={"key": letter * 255}).error

        self.assertEqual([put("a"), put("b")], [None, None])
        self.check(lambda: put("c"), "TOO_MANY", "idempotency")


class Coverage(unittest.TestCase):
    def test_every_cause_has_a_test(self):
        here = {
            "CAUSE_" + name.removeprefix("test_").upper()
            for case in CauseTest.__subclasses__()
            for name in vars(case)
            if name.startswith("test_")
        }
        unit_test = (ROOT / "tests/unit/server/protocol/error_causes_test.cc").read_text(encoding="utf-8")
        in_unit_test = re.findall(r"wire::(CAUSE_\w+)", unit_test)
        retired = "CAUSE_DUPLICATE_KEY"  # Only a leader below feature version 23 sends it.
        self.assertEqual({"CAUSE_NONE", retired, *here, *in_unit_test}, set(SCHEMA.enums["Cause"]))


if __name__ == "__main__":
    unittest.main()
