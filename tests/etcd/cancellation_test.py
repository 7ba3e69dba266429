"""A write whose client has left is not sent to a later leader."""

import json
import socket
import time
import unittest

from cluster import wait_until
from etcd_client import b64
from etcd_support import EtcdTest


class WithoutLeader(EtcdTest):
    size = 2

    def send(self, port, method, path, body):
        peer = socket.create_connection((self.cluster[1].host, port), timeout=30)
        self.addCleanup(peer.close)
        peer.sendall(
            f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
        )
        return peer

    def http_puts(self, key):
        """Starts a put on the etcd port and one on the HTTP port."""
        node = self.cluster[1]
        return [
            self.send(node.etcd_port, "POST", "/v3/kv/put", json.dumps({"key": b64(f"{key}/json")})),
            self.send(node.http_port, "PUT", f"/v1/keys/{key}/http?deadline=30s", "v"),
        ]

    def test_only_the_writes_of_waiting_clients_are_executed(self):
        client = self.grpc()
        lease = client.call("LeaseGrant", TTL=600).ID
        kept = client.call("Put", key="kept", lease=lease).header.revision
        client.call("Put", key="kept", lease=lease)
        self.cluster[2].kill()
        wait_until(lambda: not client.call("Status").leader, 30, self.cluster.logs)

        calls = [
            client.start("Put", key="left/put"),
            client.start("Txn", success=[{"request_put": {"key": "left/txn"}}]),
            client.start("DeleteRange", key="kept"),
            client.start("LeaseRevoke", ID=lease),
            client.start("LeaseGrant", ID=77, TTL=600),
            client.start("Lock", name="left/lock", lease=lease),
            client.start("Compact", revision=kept + 1),
        ]
        leaving, half_closed = self.http_puts("left"), self.http_puts("stayed")
        time.sleep(0.2)  # The calls reach their retries.
        for call in calls:
            call.cancel()
        for peer in leaving:
            peer.close()
        for peer in half_closed:
            peer.shutdown(socket.SHUT_WR)
        time.sleep(0.2)
        self.cluster[2].start()
        for peer in half_closed:
            with peer.makefile("rb") as reply:
                self.assertRegex(reply.readline(), rb"^HTTP/1.1 20")
        time.sleep(0.5)  # The other calls would have been retried by now.

        watch = client.stream("Watch")
        watch.send(create_request={"key": "\0", "range_end": "\0", "start_revision": kept})
        client.call("Put", key="end")
        changed = []
        while b"end" not in changed:
            response = watch.receive()
            self.assertFalse(response.canceled, response)
            changed += [event.kv.key for event in response.events]
        self.assertEqual(sorted(changed), [b"end", b"kept", b"kept", b"stayed/http", b"stayed/json"])
        self.assertEqual([one.ID for one in client.call("LeaseLeases").leases], [lease])


class WithLostReply(EtcdTest):
    size = 3
    network = "proxy"

    def test_a_cancelled_waiter_leaves_no_key(self):
        leader, network = self.cluster.leader(), self.cluster.network
        follower = self.cluster[leader.id % 3 + 1]
        client, observer = self.grpc(follower), self.grpc(leader)
        lease = client.call("LeaseGrant", TTL=600).ID
        client.call("Lock", name="door", lease=client.call("LeaseGrant", TTL=600).ID)

        def keys():
            return observer.call("Range", key="door/", range_end="door0").count

        network.blackhole(leader.id, follower.id)
        call = client.start("Lock", name="door", lease=lease)
        wait_until(lambda: keys() == 2, 30, "the key of the waiter")
        call.cancel()
        client.call("Status")  # The node has seen the cancellation.
        network.reset(follower.id, leader.id)
        network.heal()
        wait_until(lambda: keys() == 1, 15, "the removal of the key")

    def test_a_late_withdrawal_does_not_release_the_lock_of_a_repeated_call(self):
        leader = self.cluster.leader()
        stalled = self.cluster[leader.id % 3 + 1]
        first, second = self.grpc(stalled), self.grpc(leader)
        held, lease, third = (second.call("LeaseGrant", TTL=600).ID for _ in range(3))
        second.call("Lock", name="gate", lease=held)
        call = first.start("Lock", name="gate", lease=lease)
        wait_until(lambda: first.call("Range", key="gate/", range_end="gate0").count == 2, 30, "the waiter's key")
        stalled.pause()
        try:
            call.cancel()
            second.call("LeaseRevoke", ID=held)
            key = second.call("Lock", name="gate", lease=lease).key
        finally:
            stalled.resume()
        rival = first.start("Lock", name="gate", lease=third)
        self.assertRaises(TimeoutError, rival.receive, 2)
        self.assertEqual(second.call("Range", key=key).count, 1)
        second.call("Unlock", key=key)
        rival.result()


if __name__ == "__main__":
    unittest.main()
