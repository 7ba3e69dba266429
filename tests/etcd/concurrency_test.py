"""The Lock and Election services."""

import subprocess
import unittest

from cluster import wait_until
from etcd_client import prefix_end
from etcd_support import EtcdTest


class QueueTest(EtcdTest):
    prefix = "etcd/"

    def setUp(self):
        self.client = self.grpc()

    def lease(self):
        return self.client.call("LeaseGrant", TTL=600).ID

    def queue(self, name):
        reply = self.client.call("Range", key=f"{name}/", range_end=prefix_end(f"{name}/"), sort_target="CREATE")
        return [record.key for record in reply.kvs]

    def join(self, name, method="Lock", metadata=None, **fields):
        """Returns the call, its lease and its key, once the key is in the queue."""
        lease = self.lease()
        call = self.client.start(method, metadata, name=name, lease=lease, **fields)
        key = f"{name}/{lease:x}".encode()
        wait_until(lambda: key in self.queue(name), 30, "the contender's key")
        return call, lease, key

    def assert_waits(self, call):
        self.assertRaises(TimeoutError, call.receive, 0.05)

    def unknown_error(self, function, *arguments, **fields):
        return self.grpc_error(2, function, *arguments, **fields).message


class LockTest(QueueTest):
    def test_waiters_are_served_in_order(self):
        waiters = [self.join("order") for _ in range(4)]
        for number, (call, _, key) in enumerate(waiters):
            self.assertEqual(call.result().key, key)
            for later, _, _ in waiters[number + 1 :]:
                self.assert_waits(later)
            self.client.call("Unlock", key=key)

    def test_keys_and_errors(self):
        self.client.call("LeaseGrant", ID=-26, TTL=600)
        for _ in range(2):
            self.assertEqual(self.client.call("Lock", name="sign", lease=-26).key, b"sign/-1a")
        key = self.client.call("Lock", name="default").key
        self.assertEqual(self.client.call("LeaseTimeToLive", ID=int(key.split(b"/")[1], 16)).grantedTTL, 60)
        self.assertEqual(
            self.unknown_error(self.client.call, "Lock", name="x", lease=404), "etcdserver: requested lease not found"
        )
        self.assertEqual(self.unknown_error(self.client.call, "Unlock"), "etcdserver: key is not provided")

    def test_a_waiter_that_gives_up_leaves_the_queue(self):
        (_, _, holder), (cancelled, _, _), (last, _, last_key) = (self.join("cancel") for _ in range(3))
        cancelled.cancel()
        self.grpc_error(4, self.client.call, "Lock", {"grpc-timeout": "50m"}, name="cancel", lease=self.lease())
        wait_until(lambda: self.queue("cancel") == [holder, last_key], 30, "the removal of two keys")
        self.assert_waits(last)
        self.client.call("Unlock", key=holder)
        last.result()

    def test_a_waiter_whose_lease_has_ended_gets_no_lock(self):
        (_, held, _), (lost, ended, _), (last, _, _) = (self.join("ended") for _ in range(3))
        self.client.call("LeaseRevoke", ID=ended)
        self.assert_waits(last)
        self.client.call("LeaseRevoke", ID=held)
        self.assertEqual(self.unknown_error(lost.result), "mutex: session is expired")
        last.result()

    def test_keys_of_the_greatest_length(self):
        for lease in 1, 2:
            self.client.call("LeaseGrant", ID=lease, TTL=600)
        name = "n" * (4096 - len(self.prefix) - len("/1"))
        held = self.client.call("Lock", name=name, lease=1).key
        waiter, observer = self.client.start("Campaign", name=name, lease=2), self.client.start("Observe", name=name)
        self.assertEqual(observer.receive().kv.key, held)
        self.assertRaises(TimeoutError, waiter.receive, 0.3)
        self.client.call("Unlock", key=held)
        self.assertEqual(waiter.result().leader.key, observer.receive().kv.key)

    def test_a_queue_longer_than_one_page(self):
        _, _, holder = self.join("long")
        waiter, _, _ = self.join("long")
        for start in range(0, 1_200, 120):
            self.client.call(
                "Txn", success=[{"request_put": {"key": f"long/{number}"}} for number in range(start, start + 120)]
            )
        self.assertEqual(self.client.call("Leader", name="long").kv.key, holder)
        revision = self.client.call("Unlock", key=holder).header.revision
        self.assertGreaterEqual(waiter.result().header.revision, revision)

    def test_many_locks_are_handed_over_at_once(self):
        held, waiting = self.lease(), self.lease()
        names = [f"many{number}" for number in range(40)]
        for name in names:
            self.client.call("Lock", name=name, lease=held)
        waiters = [self.client.start("Lock", name=name, lease=waiting) for name in names]
        for leader in [self.client.start("Leader", name=name) for name in names]:
            self.assertEqual(leader.result().kv.lease, held)
        self.client.call("LeaseRevoke", ID=held)
        for waiter in waiters:
            waiter.result()

    def test_etcdctl_shares_the_queue(self):
        _, _, holder = self.join("shared")
        with subprocess.Popen(self.etcdctl_command("lock", "shared"), stdout=subprocess.PIPE) as etcdctl:
            try:
                wait_until(lambda: len(self.queue("shared")) == 2, 30, "etcdctl's key")
                waiter, _, _ = self.join("shared")
                self.client.call("Unlock", key=holder)
                self.assertEqual(etcdctl.stdout.readline().strip(), self.queue("shared")[0])
                self.assert_waits(waiter)
            finally:
                etcdctl.terminate()
        waiter.result()


class ElectionTest(QueueTest):
    def test_campaign_proclaim_observe_and_resign(self):
        self.assertEqual(self.unknown_error(self.client.call, "Leader", name="e"), "election: no leader")
        observer = self.client.start("Observe", name="e")
        call, lease, key = self.join("e", "Campaign", value="one")
        first = call.result().leader
        self.assertEqual((first.name, first.key, first.lease), (b"e", key, lease))
        self.assertEqual(observer.receive().kv, self.client.call("Leader", name="e").kv)
        second, _, _ = self.join("e", "Campaign", value="next")
        self.client.call("Proclaim", leader=first, value="two")
        self.assertEqual(self.client.call("Campaign", name="e", lease=lease, value="three").leader, first)
        # The repeated Campaign first raises the key's version.
        self.assertEqual([observer.receive().kv.value for _ in range(3)], [b"two", b"two", b"three"])
        self.client.call("Resign", leader={**first, "rev": first.rev + 1})
        self.assert_waits(second)
        self.client.call("Resign", leader=first)
        self.assertEqual(observer.receive().kv.create_revision, second.result().leader.rev)
        self.assertEqual(self.unknown_error(self.client.call, "Proclaim", leader=first), "election: not leader")
        self.assertEqual(self.unknown_error(self.client.call, "Resign"), '"leader" field must be provided')

    def test_a_candidate_whose_lease_has_ended_does_not_lead(self):
        (_, held, _), (lost, ended, _) = (self.join("ended", "Campaign") for _ in range(2))
        for lease in (ended, held):
            self.client.call("LeaseRevoke", ID=lease)
        self.assertEqual(self.unknown_error(lost.result), "election: not leader")


class FailoverTest(QueueTest):
    size = 3

    def test_open_calls_survive_a_compaction_and_the_loss_of_the_leader(self):
        leader = self.cluster.leader()
        follower, other = (node for node in self.cluster if node is not leader)
        self.client = self.grpc(follower)
        (_, lease, holder), (waiter, _, key) = self.join("f"), self.join("f")
        observer = self.client.start("Observe", name="f")
        self.assertEqual(observer.receive().kv.key, holder)
        keeper = self.client.stream("LeaseKeepAlive")
        self.client.call("Compact", revision=self.client.call("Put", key="later").header.revision)
        leader.kill()
        keeper.send(ID=lease)
        self.assertEqual(keeper.receive().TTL, 600)
        self.assert_waits(waiter)
        self.client.call("Unlock", key=holder)
        self.assertEqual((waiter.result().key, observer.receive().kv.key), (key, key))

        required = self.client.stream("LeaseKeepAlive", {"hasleader": "true"})
        required.send(ID=lease)
        required.receive()
        other.kill()
        self.assertEqual(self.grpc_error(14, required.receive).message, "etcdserver: no leader")


if __name__ == "__main__":
    unittest.main()
