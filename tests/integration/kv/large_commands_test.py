"""The largest commands stay within --memory, on the leader and on a follower."""

import re
import unittest

import sanitizers
import wire
from history_wire import EVENTUAL, Client, as_of, delete_operation, grant, put, put_operation, revoke, transaction
from perf.command import peak_mib
from support import ClusterTest

MIB = 1 << 20
BUDGET_MIB = 512
# Caches and client buffers are almost empty here, so the commands must leave their part of the budget free.
LIMIT_MIB = BUDGET_MIB - 128
# The leader rests after each of the largest commands, and waits for its flush. A pipeline of them shares one deadline.
HEADER = wire.encode((1, 60_000))


def write_all(connection, commands):
    return connection.call_many([(wire.WRITE, HEADER, command) for command in commands])


@unittest.skipIf(sanitizers.ACTIVE, "sanitizers multiply resident memory")
class LargeCommands(ClusterTest):
    size = 2
    flags = ("--memory", f"{BUDGET_MIB}MiB")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.enable_history("h/")

    def setUp(self):
        self.client = Client(self.cluster.leader())
        self.addCleanup(self.client.close)

    def fill(self, prefix, count, value, lease=None):
        keys = [b"h/%s/%06d" % (prefix, number) for number in range(count)]
        step = min(2000, 4 * MIB // len(value))
        for start in range(0, count, step):
            replies = write_all(self.client, (put(key, value, lease) for key in keys[start : start + step]))
            self.assertEqual({reply.message for reply in replies if not reply.ok}, set())
        return keys

    def commit_within_budget(self, commands):
        """Returns the index of the last command."""
        replies = write_all(self.client, commands)
        self.assertEqual({reply.message for reply in replies if not reply.ok}, set())
        index = replies[-1].certificate.applied_index
        for node in self.cluster:
            with Client(node) as client:
                self.assertEqual(client.read(b"h/", as_of(index)).code, wire.Code.OK)
            self.assertLess(peak_mib(node.process.pid), LIMIT_MIB, f"node {node.id}")
        return index

    def assert_deleted_at(self, index, key, value):
        self.assertIsNone(self.client.read(key, EVENTUAL).record)
        self.assertTrue(self.client.read(key, as_of(index - 1)).body == value)

    def test_short_transactions_that_rewrite_and_delete_long_values(self):
        value = b"v" * MIB
        keys = self.fill(b"long", 63, value)
        keep = transaction(*(put_operation(key, keep_value=True) for key in keys))
        index = self.commit_within_budget([keep] * 3 + [transaction(delete_operation(b"h/long/", b"h/long0"))])
        self.assert_deleted_at(index, keys[-1], value)

    def test_a_revocation_of_many_keys(self):
        value = b"v" * 640
        self.client.commit(grant(1))
        keys = self.fill(b"many", 99_000, value, lease=1)
        self.assert_deleted_at(self.commit_within_budget([revoke(1)]), keys[-1], value)

    def test_unacknowledged_session_writes_are_slowed_when_their_memory_is_full(self):
        rejected, sessions = [], 0
        while not rejected:
            session = self.client.commit(wire.open_session_command(600_000_000))
            replies = write_all(
                self.client, (wire.in_session(put(b"k", b""), session, seq, 1) for seq in range(1, 1001))
            )
            rejected = [reply for reply in replies if not reply.ok]
            sessions += 1
            self.assertLess(sessions, 200, "their responses exceed 1/32 of the budget")
        self.assertEqual({reply.code for reply in rejected}, {wire.Code.OVERLOADED})
        self.client.commit(wire.in_session(put(b"k", b""), session, 1001, 1001))

    def test_the_metric_shows_the_use_by_purpose(self):
        self.client.commit(put(b"h/metric", b"v"))
        self.client.commit(wire.open_session_command(600_000_000))
        use = self.memory_use()
        for purpose in ("record_cache", "block_cache", "memtables", "recent_changes", "sessions", "replication"):
            self.assertGreater(use[purpose], 0, purpose)

    def memory_use(self):
        lines = re.findall(
            r'^quorate_memory_bytes\{.*purpose="(\w+)".*\} (\S+)', self.cluster.leader().http("/metrics")[1], re.M
        )
        return {purpose: float(size) for purpose, size in lines}


if __name__ == "__main__":
    unittest.main()
