"""What nodes tell clients for choosing the nearest one, and the address map of the command line."""

import os
import socket
import unittest

import wire
from cluster import free_ports, wait_until
from support import OK, USAGE, ClusterTest

HELLO, PING = 1, 14


def header_of(data):
    header_length = wire.FRAME.unpack_from(data)[-1]
    return wire.decode(data[wire.FRAME.size : wire.FRAME.size + header_length])


class Routing(ClusterTest):
    def test_every_node_answers_a_ping_with_its_leader_and_confirmation_time(self):
        for node in self.cluster:
            with wire.Connection(node.address, timeout=20) as connection:

                def reported(connection=connection):
                    connection.socket.sendall(wire.frame(PING, 1, b""))
                    reply = header_of(connection.socket.recv(4096))
                    leader = wire.first(wire.decode(wire.first(reply, 1, b"")), 1)
                    return leader == self.cluster.leader_id() and wire.first(reply, 2) > 0

                wait_until(reported, 20, f"node {node.id} reports no confirmation time")

    def test_a_probe_is_answered_without_a_password_check_and_closed(self):
        hello = wire.encode((1, wire.VERSION), (4, b"nobody"), (5, b"wrong"), (7, 1))
        with socket.create_connection(self.cluster[2].address, timeout=20) as probe:
            probe.sendall(wire.frame(HELLO, 0, hello))
            with probe.makefile("rb") as stream:
                reply = header_of(stream.read())
        self.assertNotIn(1, reply)
        self.assertEqual((wire.first(reply, 5), wire.first(reply, 12)), (2, 1))

    def test_a_route_replaces_a_learned_address(self):
        route = f"{self.cluster[2].endpoint}=127.0.0.1:{free_ports(1)[0]}"
        read = ("--node", 2, "scan", "--read", "eventual")
        self.expect(OK, *read, ids=[1])
        self.assertIn("unreachable", self.quorate("--route", route, *read, ids=[1])[2].decode())
        self.assertIn(
            "unreachable", self.quorate(*read, ids=[1], env={**os.environ, "QUORATE_ROUTE": route})[2].decode()
        )
        self.assertIn("is not a route", self.error_of(USAGE, "--route", "db1:7001", "status"))


if __name__ == "__main__":
    unittest.main()
