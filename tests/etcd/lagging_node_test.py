"""A node that lags behind the leader, or has restarted, does not contradict what its clients have been told."""

import os
import time
import unittest

from cluster import wait_until
from etcd_support import EtcdTest

INVALID_ARGUMENT, NOT_FOUND, OUT_OF_RANGE, UNAVAILABLE = 3, 5, 11, 14
LAG_MS = 150


class LaggingNodeTest(EtcdTest):
    size = 3
    network = "proxy"

    def setUp(self):
        self.leader = self.cluster.leader()
        self.follower = self.cluster[self.leader.id % 3 + 1]
        self.addCleanup(self.cluster.network.heal)

    def lag(self):
        """Delays the log, but not the connections that the follower opens to forward calls."""
        self.cluster.network.slow(self.leader.id, self.follower.id, LAG_MS)


class LargeResults(LaggingNodeTest):
    """A result above the limit of one reply is read from history, after its write."""

    def take_during_compaction(self, keys, method, **request):
        """The leader compacts before the follower has heard of the write."""
        at_leader = self.grpc(self.leader).call
        records = [(key, key[-1:] * 700_000) for key in keys]
        for key, value in records:
            at_leader("Put", key=key, value=value)
        client = self.grpc(self.follower)
        client.call("Range", key="absent")
        self.lag()
        self.cluster.network.slow(self.follower.id, self.leader.id, LAG_MS)
        taking = client.start(method, **request)
        wait_until(lambda: at_leader("Range", key=keys[0], count_only=True).count == 0, 30, "the keys were not deleted")
        self.follower.pause()
        self.addCleanup(self.follower.resume)
        at_leader("Compact", revision=at_leader("Put", key="later").header.revision)
        time.sleep(2 * LAG_MS / 1000)  # so that the follower receives both entries at once
        self.follower.resume()
        return records, taking.result()

    def test_a_range_delete_returns_every_record(self):
        keys = [b"jobs/%d" % number for number in range(5)]
        records, reply = self.take_during_compaction(keys, "DeleteRange", key="jobs/", range_end="jobs0", prev_kv=True)
        self.assertTrue([(kv.key, kv.value) for kv in reply.prev_kvs] == records)

    def test_a_transaction_returns_every_record(self):
        keys = [b"tasks/%d" % number for number in range(4)]
        deletes = [{"request_delete_range": {"key": key, "prev_kv": True}} for key in keys]
        records, reply = self.take_during_compaction(keys, "Txn", success=deletes)
        self.assertTrue(
            [(kv.key, kv.value) for part in reply.responses for kv in part.response_delete_range.prev_kvs] == records
        )


class Reads(LaggingNodeTest):
    def setUp(self):
        super().setUp()
        self.write, self.call = self.grpc(self.leader).call, self.grpc(self.follower).call

    def count(self, key, **fields):
        return self.call("Range", key=key, serializable=True, **fields).count

    def leased(self, key):
        lease = self.call("LeaseGrant", TTL=600).ID
        self.call("Put", key=key, lease=lease)
        self.assertEqual(self.count(key), 1)
        return lease

    def test_a_serializable_read_includes_what_the_leader_answered(self):
        self.assertEqual(self.count("k"), 0)
        self.lag()
        for fields in {}, {"range_end": "l"}, {"revision": None}:
            self.write("Put", key="k", value=str(fields))
            first = self.call("Range", key="k")
            fields = {name: value or first.header.revision for name, value in fields.items()}
            self.assertEqual(self.call("Range", key="k", serializable=True, **fields).kvs, first.kvs)

    def test_a_session_read_includes_a_revision(self):
        self.lag()
        keys = {"key": "session", "serializable": True}
        for number, fields in enumerate((keys, keys | {"range_end": "sessioo"}, None)):
            revision = self.write("Put", key="session", value=str(number)).header.revision
            level = {"quorate-read": f"bounded:1h,session:{revision}" if number == 1 else f"session:{revision}"}
            if fields:
                page = self.call("Range", level, **fields)
            else:
                page = self.call("Txn", level, success=[{"request_range": keys}]).responses[0].response_range
            self.assertEqual([kv.mod_revision for kv in page.kvs], [revision])
        self.call("Range", {"quorate-read": "session:0"}, **keys)
        for text, code in (revision + 10**9, OUT_OF_RANGE), (2**64 - 1, OUT_OF_RANGE), (-1, INVALID_ARGUMENT):
            self.grpc_error(code, self.call, "Range", {"quorate-read": f"session:{text}"}, **keys)

    def test_a_serializable_read_includes_leases_and_locks(self):
        revoked, reported, rejected = map(self.leased, ("revoked", "reported", "rejected"))
        self.lag()
        self.call("LeaseRevoke", ID=revoked)
        self.assertEqual(self.count("revoked"), 0)
        self.write("LeaseRevoke", ID=reported)
        self.assertEqual(self.call("LeaseTimeToLive", ID=reported).TTL, -1)
        self.assertEqual(self.count("reported"), 0)
        self.write("LeaseRevoke", ID=rejected)
        self.grpc_error(NOT_FOUND, self.call, "Put", key="other", lease=rejected)
        self.assertEqual(self.count("rejected"), 0)
        key = self.call("Lock", name="door").key
        self.assertEqual(self.count(key), 1)
        self.call("Unlock", key=key)
        self.assertEqual(self.count(key), 0)

    def test_headers_do_not_go_backwards(self):
        self.lag()
        written = self.call("Put", key="header").header.revision
        self.assertGreaterEqual(self.call("Status").header.revision, written)
        keep_alive = self.grpc(self.follower).stream("LeaseKeepAlive")
        keep_alive.send(ID=404)
        self.assertGreaterEqual(keep_alive.receive().header.revision, written)

    def test_a_restarted_node_serves_only_an_explicit_level_before_it_has_caught_up(self):
        self.call("Put", key="primary", value="old")
        self.assertEqual(self.count("primary"), 1)
        self.follower.terminate()
        self.write("Put", key="primary", value="new")
        self.cluster.network.partition(
            [self.follower.id], [node.id for node in self.cluster if node is not self.follower]
        )
        self.follower.start()
        wait_until(lambda: self.follower.says("applied"), 30, self.cluster.logs)
        client = self.grpc(self.follower)
        self.assertEqual(client.call("Range", {"quorate-read": "eventual"}, key="primary").kvs[0].value, b"old")
        for keys in {}, {"range_end": "q"}:
            self.grpc_error(
                UNAVAILABLE, client.call, "Range", {"grpc-timeout": "400m"}, key="primary", serializable=True, **keys
            )
        self.assertEqual(self.gateway(self.follower).request("/health", method="GET")[0], 503)
        # kubeadm restarts a member that fails this probe, so it must not depend on a quorum.
        self.assertEqual(self.gateway(self.follower).request("/health?serializable=true", method="GET")[0], 200)
        self.cluster.network.heal()
        self.cluster.wait_ready()
        self.assertEqual(client.call("Range", key="primary", serializable=True).kvs[0].value, b"new")
        self.assertEqual(self.gateway(self.follower).request("/health?serializable=true", method="GET")[0], 200)


class Watches(LaggingNodeTest):
    @classmethod
    def setUpClass(cls):
        """Forwarded calls get links of their own, so that the leader's replies overtake its log."""
        super().setUpClass()
        cls.cluster.network.carry_client_ports(cls.cluster)
        for node in cls.cluster:
            node.terminate()
            node.start()
        cls.cluster.wait_ready()

    def compact_and_watch(self, lag_ms):
        """Watches an unchanged key at the follower, from before a compaction that the leader has acknowledged."""
        write, stream = self.grpc(self.leader).call, self.grpc(self.follower).stream("Watch")
        start = write("Put", key="other").header.revision
        floor = self.grpc(self.follower).call("Put", key="other").header.revision  # Strong reads then go to the leader.
        stream.send(create_request={"key": "first"})
        stream.receive()
        self.cluster.network.slow(self.leader.id, self.follower.id, lag_ms)
        write("Compact", revision=floor)
        stream.send(create_request={"key": "unchanged", "start_revision": start})
        self.assertTrue(stream.receive().created)
        return stream, floor

    def test_a_compaction_cancels_a_watch_at_a_node_that_has_not_applied_it(self):
        stream, floor = self.compact_and_watch(2 * LAG_MS)
        stream.send(progress_request={})
        self.assertEqual(stream.receive().compact_revision, floor)

    def test_a_node_that_lags_far_still_creates_watches(self):
        stream, _ = self.compact_and_watch(60_000)
        written = self.grpc(self.leader).call("Put", key="first").header.revision
        while not (events := stream.receive().events):
            pass
        self.assertEqual([event.kv.mod_revision for event in events], [written])


class Tokens(LaggingNodeTest):
    tls = True

    def test_a_new_token_is_not_rejected(self):
        self.cluster.administer("role", "set", "all", "--grant-all-keys", "read,write")
        self.cluster.restrict()
        self.grpc(self.follower).call("Range", key="a", range_end="b")
        self.cluster.network.slow(self.leader.id, self.follower.id, 600)
        for _ in "a new user", "a new password":
            code, password, error = self.cluster.quorate(
                "user",
                "set",
                "anna",
                "--roles",
                "all",
                "--new-secret",
                ids=(self.leader.id,),
                env={**os.environ, **self.cluster.operator},
            )
            self.assertEqual(code, 0, error)
            token = self.grpc(self.leader).call("Authenticate", name="anna", password=password.decode().strip()).token
            self.grpc(self.follower).call("Put", {"token": token}, key="a")


if __name__ == "__main__":
    unittest.main()
