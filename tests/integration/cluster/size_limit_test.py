"""No write makes a database grow far beyond --max-database-bytes, and locks, leases and renewed keys survive the limit."""

import http.client
import json
import os
import unittest

import proto_schema
import wire
from cluster import wait_until
from support import Cluster
from wire import Code

SCHEMA = proto_schema.load("client/proto/wire.proto")
HEADER = SCHEMA.encode("RequestHeader", {"deadline_ms": 60_000})
MIB = 1 << 20
RESERVE = 2 * MIB
VALUE = os.urandom(64 << 10)
HOUR_US = 3_600_000_000
LEASE = 7
COPIES, BATCH = 100, 10  # If each copy kept VALUE, the database would grow by three times the reserve.
LEADERS_OWN = ("end_sessions", "expire", "maintain_history", "expire_leases", "update_notices")


class FullDatabase(unittest.TestCase):
    history = False

    def setUp(self):
        self.cluster = Cluster(1, flags=("--max-database-bytes", "4MiB", "--memtable-bytes", "1MiB"))
        self.addCleanup(self.cluster.stop)
        self.cluster.secure()  # for change_access
        self.cluster.__enter__()
        self.cluster.wait_ready()
        if self.history:
            self.cluster.enable_history("k/")
        self.node = self.cluster[1]
        self.connection = wire.Connection(self.node.address, timeout=60, tls=self.node.tls)
        self.addCleanup(self.connection.close)

    def send(self, *commands):
        return self.connection.call_many(
            [(wire.WRITE, HEADER, SCHEMA.encode("Command", command)) for command in commands]
        )

    def commit(self, *commands):
        replies = self.send(*commands)
        self.assertEqual([reply.message for reply in replies if not reply.ok], [])
        return replies[-1].mod_index

    def status(self):
        return wait_until(self.node.status, 30, self.cluster.logs)

    def open_session(self):
        return self.commit({"open_session": {"ttl_us": HOUR_US}})

    def fill(self):
        """Returns the size of the full database."""
        self.commit({"put": {"key": "k/value", "value": VALUE}})
        self.send(*({"put": {"key": f"k/fill{number}", "value": os.urandom(MIB)}} for number in range(5)))
        wait_until(lambda: self.node.says("database_full"), 30, self.cluster.logs)
        index = self.status()["applied"]
        wait_until(lambda: self.status()["flushed_index"] >= index, 30, self.cluster.logs)
        return self.status()["database_bytes"]


class WithoutHistory(FullDatabase):
    def flood(self, operation, arguments, in_sessions):
        """Returns the codes of the replies. The sessions acknowledge nothing."""
        codes = set()
        for _ in range(COPIES // BATCH):
            session = self.open_session() if in_sessions else None
            codes |= {
                reply.code
                for reply in self.send(
                    *(
                        {operation: arguments, "session": session and {"id": session, "seq": seq + 1}}
                        for seq in range(BATCH)
                    )
                )
            }
        return codes

    def writes(self, session):
        """For each operation, its arguments and the code of the reply outside a session. None: it depends on the reserve."""
        key, big = {"key": "k/value"}, {"key": "k/value", "value": VALUE}
        touch, everything = {**key, "ttl_us": HOUR_US}, {"range": {"first": "k/value"}}
        return [
            ("put", big, Code.DISK_FULL),
            ("append", big, Code.DISK_FULL),
            ("increment", {"key": "k/number", "by": 1}, Code.DISK_FULL),
            ("compare_and_set", {**big, "expected_value": VALUE}, Code.DISK_FULL if self.history else None),
            ("compare_and_set", {"key": "k/new", "value": VALUE, "mod_index": 0}, Code.DISK_FULL),
            ("touch", touch, Code.OK),
            ("delete", {"key": "k/absent", "return_previous": True}, Code.OK),
            ("delete_range", {"first": "k/x", "last": "k/y", "max_keys": 1}, Code.OK),
            ("transaction", {"then": [{"put": big}]}, Code.DISK_FULL),
            ("transaction", {"then": [{"touch": touch}, {"get": "k/value"}]}, Code.OK),
            ("range_transaction", {"then": [{"put": {**key, "keep_value": True}}]}, Code.DISK_FULL),
            ("range_transaction", {"then": [{"read": everything}]}, Code.OK),
            ("open_session", {"ttl_us": HOUR_US}, Code.OK),
            ("keep_session", {"id": session}, Code.OK),
            ("close_session", {"token": os.urandom(16)}, Code.OK),
            ("revoke_sessions", {"owner": "nobody"}, Code.OK),
            (
                "change_access",
                {"roles": [{"name": "role", "grants": [{"prefix": VALUE[:4096], "read": True}]}]},
                Code.OK,
            ),
            ("verify", {"first": "ka", "last": "kb"}, Code.OK),
            ("update_backups", {"current_at_us": 1}, Code.OK),
            ("change_global", {"remove": "k/"}, Code.OK),
            ("change_history", {"enable": "k/", "max_bytes": 0} if self.history else {"disable": True}, Code.OK),
            ("compact_history", {"index": 1 << 40}, Code.FUTURE_TOKEN if self.history else Code.INVALID),
            ("grant_lease", {"ttl_us": HOUR_US}, Code.DISK_FULL),
            ("keep_lease", {"id": LEASE}, Code.OK),
            ("revoke_lease", {"id": LEASE + 1}, Code.LEASE_NOT_FOUND),
            *((operation, {}, Code.INVALID) for operation in LEADERS_OWN),
        ]

    def test_every_operation(self):
        session = self.open_session()
        self.commit(
            {"put": {"key": "k/lock", "attach": True}, "session": {"id": session, "seq": 1}},
            {"grant_lease": {"id": LEASE, "ttl_us": HOUR_US}},
            {"put": {"key": "k/leased", "lease": LEASE}},
            {"put": {"key": "k/renewed", "ttl_us": HOUR_US}},
        )
        full_size = self.fill()
        writes = self.writes(session)
        self.assertEqual({operation for operation, _, _ in writes}, set(SCHEMA.oneof("Command", "operation")))
        for operation, arguments, code in writes:
            with self.subTest(operation):
                codes = self.flood(operation, arguments, in_sessions=False)
                self.assertLessEqual(codes, {code} if code is not None else {Code.OK, Code.DISK_FULL})
                self.flood(operation, arguments, in_sessions=True)
        for _ in range(COPIES):
            self.send(
                {"transaction": {"then": [{"get": "k/value"}]}, "opening": {"ttl_us": HOUR_US, "token": os.urandom(16)}}
            )
        index = self.commit({"keep_session": {"id": session}})
        wait_until(lambda: self.status()["flushed_index"] >= index, 30, self.cluster.logs)
        wait_until(
            lambda: self.status()["database_bytes"] < full_size + RESERVE + MIB,
            60,
            lambda: f"it grew from {full_size} to {self.node.says('database_bytes')} bytes",
        )

        self.commit(
            {"keep_lease": {"id": LEASE}},
            *(
                {"touch": {"key": "k/renewed", "ttl_us": HOUR_US}, "session": {"id": session, "seq": seq}}
                for seq in range(2, 200)
            ),
        )
        survivors = self.connection.get_many([b"k/lock", b"k/leased", b"k/renewed"], deadline_ms=60_000)
        self.assertTrue(all(reply.found for reply in survivors))
        self.commit(
            {
                "transaction": {"then": [{"delete": {"key": "k/lock"}}]},
                "session": {"id": session, "seq": 200, "acked_below": 200},
            }
        )
        self.cluster.administer("del", "--prefix", "k/", "--step", "1000")
        if self.history:  # The first floor may be the index of the delete, whose changes are then kept.
            self.cluster.administer("history", "compact")
            self.cluster.administer("history", "compact")
        wait_until(lambda: self.send({"put": {"key": "k/new"}})[0].ok, 60, self.cluster.logs, interval=0.2)


class WithHistory(WithoutHistory):
    history = True


class CachedResults(FullDatabase):
    """One result of 1 MiB uses up a session's half of the reserve."""

    def test_a_session_can_always_free_its_results(self):
        session = self.open_session()
        self.fill()

        def oldest(seq, **command):
            return {**command, "session": {"id": session, "seq": seq, "acked_below": seq}}

        fetch = {"then": [{"get": "k/fill0"}]}
        self.commit(oldest(1, transaction=fetch))
        for seq, release in (
            (3, oldest(2, delete={"key": "k/absent"})),
            (4, {"keep_session": {"id": session, "received": [3]}}),
        ):
            self.assertEqual(self.send(oldest(seq, transaction=fetch))[0].code, Code.DISK_FULL)
            self.commit(release)
            self.commit(oldest(seq, transaction=fetch))

    def test_a_client_is_not_blocked_by_its_previous_result(self):
        self.fill()
        connection = http.client.HTTPSConnection(self.node.host, self.node.http_port, timeout=60, context=self.node.tls)
        self.addCleanup(connection.close)
        fetch = json.dumps({"then": [{"operation": "del", "key": "k/absent"}, {"operation": "get", "key": "k/fill0"}]})
        for _ in range(5):  # The port's C++ client opens a session at the first write.
            connection.request("POST", "/v1/txn?deadline=10s", fetch, {"Content-Type": "application/json"})
            reply = connection.getresponse()
            text = reply.read()
            self.assertEqual(reply.status, 200, text[:300])
            self.assertGreater(len(text), MIB)
        self.assertTrue(self.status()["database_full"])


class Compression(FullDatabase):
    def test_values_of_the_same_size_cannot_grow_by_compressing_less(self):
        zeros, keys = bytes(MIB // 2), [f"zeros{number}" for number in range(6)]
        self.commit(*({"put": {"key": key, "value": zeros}} for key in keys), {"put": {"key": "small", "value": "v"}})
        self.cluster.administer("snapshot")  # It flushes, and so compresses, the values.
        self.fill()
        unchanged = {"compare_and_set": {"key": "small", "expected_value": "v", "value": "v"}}
        self.commit(unchanged)
        self.send(
            *(
                {"compare_and_set": {"key": key, "expected_value": zeros, "value": os.urandom(len(zeros))}}
                for key in keys
            )
        )
        wait_until(lambda: self.send(unchanged)[0].code == Code.DISK_FULL, 30, self.cluster.logs, interval=0.1)


if __name__ == "__main__":
    unittest.main()
