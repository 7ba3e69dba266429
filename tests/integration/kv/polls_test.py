"""Strong reads on a node whose nearest majority is closer than its leader."""

import unittest

from cluster import wait_until
from support import Cluster
from wire import STRONG, Connection


class DistantLeader(unittest.TestCase):
    def test_a_poll_confirms_strong_reads(self):
        flags = ("--segment-bytes", "4MiB", "--election-timeout", "2s")
        with Cluster(3, flags=flags, network="proxy") as cluster:
            cluster.wait_ready()
            leader = cluster.leader()
            far = next(node for node in cluster if node is not leader)
            cluster.network.slow(leader.id, far.id, ms=100)
            cluster.network.slow(far.id, leader.id, ms=100)
            with Connection(leader.address) as writer, Connection(far.address) as reader:

                def polled():
                    reply = reader.get(b"key", STRONG)
                    return reply.ok and not reply.certificate.via_leader

                wait_until(polled, 20, "a read that a poll confirms")
                # The nearer voter holds each write long before the reader's node does.
                for value in (b"1", b"2", b"3"):
                    self.assertTrue(writer.put(b"key", value).ok)
                    reply = reader.get(b"key", STRONG)
                    self.assertEqual((reply.value, reply.certificate.basis), (value, "read_index"))

            def explained():
                _, out, err = cluster.quorate("get", "key", "--explain", "--node", str(far.id))
                return "a poll of the nearest majority" in str(out) + str(err)

            wait_until(explained, 20, "an explanation that names the poll")


if __name__ == "__main__":
    unittest.main()
