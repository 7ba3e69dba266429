"""The wire messages, metrics and JSON fields that describe the progress of transfers."""

import json
import socket
import time
import unittest

import wire
from cluster import Cluster, wait_until
from metrics_support import samples_of

REPLY, RECEIPTS = 1, 2  # flags of a frame
PING = 14  # a type of frame


def read_frame(stream):
    """Returns the type, the flags and the request ID."""
    length, _, kind, flags, request_id, _ = wire.FRAME.unpack(stream.read(wire.FRAME.size))
    stream.read(length + 4 - wire.FRAME.size)
    return kind, flags, request_id


class Links(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.cluster.wait_ready()
        cls.node = cls.cluster[1]

    def begin_write(self, flags):
        """Sends all of a request but its last byte, and returns the stream and that byte."""
        connection = self.enterContext(socket.create_connection(self.node.address, 30))
        stream = self.enterContext(connection.makefile("rwb"))
        request = wire.frame(wire.WRITE, 7, wire.encode((1, 10_000)), wire.put_command(b"key", b"value"))
        connection.sendall(wire.frame(wire.HELLO, 0, wire.encode((1, wire.VERSION)), flags=flags))
        self.assertEqual(read_frame(stream), (wire.HELLO, REPLY | flags, 0))
        connection.sendall(request[:-1])
        return stream, request[-1:]

    def test_a_client_that_asks_gets_receipts(self):
        stream, _ = self.begin_write(RECEIPTS)
        self.assertEqual(read_frame(stream), (PING, REPLY, 0))

    def test_an_older_client_gets_only_its_reply(self):
        stream, rest = self.begin_write(0)
        time.sleep(0.3)
        stream.write(rest)
        stream.flush()
        self.assertEqual(read_frame(stream), (wire.WRITE, REPLY, 7))

    def test_metrics(self):
        series = [(name, labels) for name, labels, _ in samples_of(self.node)]
        self.assertIn(("quorate_peer_entry_bytes_total", {"direction": "received"}), series)
        self.assertIn(("quorate_peer_entry_bytes_total", {"direction": "appended"}), series)
        self.assertIn(("quorate_leader_transfers_total", {"because": "replication"}), series)

    def test_statistics(self):
        seconds = wait_until(lambda: json.loads(self.node.http("/history/1", 30)[1])["seconds"], 30, "no sample")
        self.assertLessEqual(
            {"sent_packets", "resent_packets", "delivered_bytes", "queued_bytes"}, seconds[0]["peers"][0].keys()
        )


if __name__ == "__main__":
    unittest.main()
