"""The fields that identify a member in the peer handshake. They are encoded by number, as a peer of another release does."""

import socket
import unittest

import wire
from cluster import Cluster
from previous_release import FEATURE_VERSION

PEER_HELLO = 32  # a type of frame
NONE, WRONG_CLUSTER, RELEASE_TOO_OLD, DUPLICATE = 0, 2, 8, 12
REFUSAL, CLUSTER_HASH, CLUSTER, BOOT_ID, PENDING = 1, 8, 13, 14, 15  # fields of the reply


class PeerHello(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(2))
        cls.cluster.wait_ready()

    def replies(self, hello):
        """Returns the replies up to the verdict."""
        with socket.create_connection(("127.0.0.1", self.cluster[1].peer_port), 30) as peer, peer.makefile(
            "rb"
        ) as stream:
            peer.sendall(wire.frame(PEER_HELLO, 0, wire.encode((1, wire.VERSION), (6, 1), (15, 1)) + hello))
            replies = []
            while not replies or PENDING in replies[-1]:
                replies.append(wire.decode(stream.read(wire.FRAME.unpack(stream.read(wire.FRAME.size))[-1])))
            return replies

    def refusals(self, member, *fields):
        cluster_hash = wire.first(self.replies(b"")[0], CLUSTER_HASH)
        hello = wire.fixed64(2, cluster_hash) + wire.fixed64(4, member) + wire.fixed64(8, 7)
        return [
            wire.first(reply, REFUSAL) for reply in self.replies(hello + wire.encode((3, member), (10, 1000), *fields))
        ]

    def test_a_reply_names_the_cluster_and_the_process(self):
        [reply] = self.replies(b"")
        self.assertNotEqual(wire.first(reply, BOOT_ID), 0)
        with wire.Connection(self.cluster[1].address, 30) as client:
            self.assertEqual(wire.decode(wire.first(reply, CLUSTER)), {1: [client.cluster_id], 2: [client.incarnation]})

    def test_another_incarnation_is_rejected(self):
        self.assertEqual(self.refusals(2, (22, wire.fixed64(1, 2) + wire.fixed64(2, 2))), [WRONG_CLUSTER])

    def test_an_unconfirmed_sender_gets_a_pending_reply(self):
        self.assertEqual(self.refusals(2, (23, 1), (25, b"127.0.0.1:1")), [NONE, DUPLICATE])
        self.cluster[1].wait_logged("stranger.{1,3}127.0.0.1:1")

    def test_an_older_release_is_rejected_at_once(self):
        for member, version in (2, FEATURE_VERSION - 1), (5, 0):
            self.assertEqual(self.refusals(member, (10, version)), [RELEASE_TOO_OLD])
            self.cluster[1].wait_logged(f"the release of node {member} is too old: it does not support feature version")

    def test_a_low_hold_does_not_matter_once_the_version_has_risen(self):
        self.assertEqual(self.refusals(2, (10, 19), (19, 1000)), [NONE, DUPLICATE])


if __name__ == "__main__":
    unittest.main()
