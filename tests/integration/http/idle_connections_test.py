"""The etcd port keeps idle JSON connections while it has room for them."""

import http.client
import time
import unittest

import simulated
from support import Cluster

LIMIT = 40
BEYOND_TIMEOUT = 65  # seconds


@unittest.skipUnless(simulated.ACTIVE, "the timeouts take minutes on real time")
class IdleConnections(unittest.TestCase):
    def setUp(self):
        # With several threads, any of the connections that have timed out may be closed first.
        self.cluster = Cluster(1, flags=("--max-etcd-connections", str(LIMIT), "--gateway-threads", "1"))
        self.addCleanup(self.cluster.stop)
        self.cluster.serve_etcd()
        self.cluster.__enter__()
        self.cluster.wait_ready()
        self.cluster.enable_history("")

    def connect(self):
        connection = http.client.HTTPConnection(*self.cluster[1].etcd_address, timeout=10)
        self.addCleanup(connection.close)
        connection.connect()
        return connection

    def answers(self, connection):
        try:
            connection.request("POST", "/v3/kv/range", '{"key": "aw=="}')
            return b"header" in connection.getresponse().read()
        except ConnectionError:
            return False

    def test_a_client_that_polls_rarely_keeps_its_connection(self):
        connection = self.connect()
        for _ in range(2):
            self.assertTrue(self.answers(connection))
            time.sleep(BEYOND_TIMEOUT)
        connection.sock.sendall(b"GET /version HTTP/1.1\r\n")
        time.sleep(5)  # The header has its own timeout.
        connection.sock.sendall(b"Host: localhost\r\n\r\n")
        self.assertIn(b" 200 ", connection.sock.recv(100))

    def test_an_unfinished_header_still_times_out(self):
        connection = self.connect()
        connection.sock.sendall(b"GET /version HTTP/1.1\r\n")
        time.sleep(BEYOND_TIMEOUT)
        self.assertEqual(connection.sock.recv(100), b"")

    def test_idle_connections_take_at_most_half_of_the_limit(self):
        connections = [self.connect() for _ in range(LIMIT - 5)]
        self.assertTrue(all(map(self.answers, connections)))
        time.sleep(BEYOND_TIMEOUT)
        self.assertEqual([self.answers(connection) for connection in connections], [False] * 15 + [True] * 20)


if __name__ == "__main__":
    unittest.main()
