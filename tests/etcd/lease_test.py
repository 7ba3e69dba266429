"""The Lease service."""

import unittest

from cluster import wait_until
from etcd_support import EtcdTest


class LeaseTest(EtcdTest):
    prefix = "etcd/"

    def setUp(self):
        self.client = self.grpc()

    def test_chosen_ids(self):
        for lease in (5, -1, -(2**63), 2**63 - 1):
            self.assertEqual(self.client.call("LeaseGrant", ID=lease, TTL=600).ID, lease)
            self.assertEqual(
                self.grpc_error(9, self.client.call, "LeaseGrant", ID=lease, TTL=600).message,
                "etcdserver: lease already exists",
            )
            self.assertIn(lease, [status.ID for status in self.client.call("LeaseLeases").leases])
            self.client.call("Put", key="chosen", lease=lease)
            self.assertEqual(self.client.call("Range", key="chosen").kvs[0].lease, lease)
            revoked = self.client.call("LeaseRevoke", ID=lease).header.revision
            self.assertEqual(self.client.call("Range", key="chosen", revision=revoked).count, 0)
            self.assertEqual(self.client.call("Range", key="chosen", revision=revoked - 1).count, 1)

    def test_ttl_bounds(self):
        granted = [self.client.call("LeaseGrant", TTL=ttl).TTL for ttl in (-(2**63), 0, 1, 3, 9 * 10**9)]
        self.assertEqual(granted, [2, 2, 2, 3, 9 * 10**9])
        for ttl in (9 * 10**9 + 1, 2**63 - 1):
            self.assertEqual(
                self.grpc_error(11, self.client.call, "LeaseGrant", TTL=ttl).message, "etcdserver: too large lease TTL"
            )

    def test_unknown_leases(self):
        for lease in (0, 404):
            self.assertEqual(
                self.grpc_error(5, self.client.call, "LeaseRevoke", ID=lease).message,
                "etcdserver: requested lease not found",
            )
            for method, ttl in (("LeaseTimeToLive", -1), ("LeaseKeepAlive", 0)):
                reply = self.client.call(method, ID=lease)
                self.assertEqual((reply.ID, reply.TTL), (lease, ttl))
                self.assertGreater(reply.header.revision, 0)

    def test_time_to_live_lists_all_keys_of_the_key_space(self):
        lease = self.client.call("LeaseGrant", TTL=600).ID
        keys = [b"k%04d" % number for number in range(1_200)]
        for start in range(0, len(keys), 120):
            self.client.call(
                "Txn", success=[{"request_put": {"key": key, "lease": lease}} for key in keys[start : start + 120]]
            )
        for outside in ("a", "z"):
            self.expect(0, "put", outside, "x", "--lease", str(lease))
        reply = self.client.call("LeaseTimeToLive", ID=lease, keys=True)
        self.assertEqual((reply.grantedTTL, reply["keys"]), (600, keys))
        self.assertIn(reply.TTL, range(1, 601))
        self.assertNotIn("keys", self.client.call("LeaseTimeToLive", ID=lease))

    def test_many_leases_share_a_stream_and_keep_their_order(self):
        grants = [self.client.start("LeaseGrant", TTL=600 + number) for number in range(50)]
        leases = [(reply.ID, reply.TTL) for reply in (grant.result() for grant in grants)] + [(404, 0)]
        stream = self.client.stream("LeaseKeepAlive", {"hasleader": "true"})
        for lease, _ in leases * 12:
            stream.send(ID=lease)
        stream.close_send()
        self.assertEqual([(reply.ID, reply.TTL) for reply in (stream.receive() for _ in leases * 12)], leases * 12)
        self.assertRaises(EOFError, stream.receive)

    def test_a_renewal_has_a_revision_before_the_revocation(self):
        """The answer for the unknown lease needs a read, and holds back the renewal's while the lease is revoked."""
        stream, margins = self.client.stream("LeaseKeepAlive"), []
        for _ in range(30):
            lease = self.client.call("LeaseGrant", TTL=600).ID
            stream.send(ID=404)
            stream.send(ID=lease)
            revoked = self.client.call("LeaseRevoke", ID=lease).header.revision
            margins += [revoked - reply.header.revision for reply in (stream.receive(), stream.receive()) if reply.TTL]
        self.assertGreater(min(margins), 0)

    def test_a_lease_expires(self):
        lease = self.client.call("LeaseGrant", TTL=2).ID
        wait_until(lambda: self.client.call("LeaseTimeToLive", ID=lease).TTL == -1, 30, "the expiry", interval=0.2)


if __name__ == "__main__":
    unittest.main()
