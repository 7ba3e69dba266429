"""Clients with wrong passwords do not lock out their neighbours at the same address, on any port."""

import http.client
import os
import socket
import unittest

import proto_schema
import wire
from etcd_client import GrpcError, b64
from etcd_support import EtcdTest

SCHEMA = proto_schema.load("client/proto/wire.proto")
PORTS = ("native", "http", "etcd")


class OldPasswords(EtcdTest):
    tls = True

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.restrict()

    def new_password(self, user):
        code, out, error = self.cluster.quorate(
            "user", "set", user, "--roles", "clients", "--new-secret", env={**os.environ, **self.cluster.operator}
        )
        self.assertEqual(code, 0, error)
        return out.decode().strip()

    def accepts(self, port, user, password):
        node = self.cluster[1]
        if port == "native":
            hello = SCHEMA.encode("HelloRequest", {"protocol": wire.VERSION, "user": user, "secret": password})
            plain = socket.create_connection(node.address, timeout=30)
            with self.tls_context("client", "h2").wrap_socket(plain, server_hostname=node.host) as stream:
                stream.sendall(wire.frame(wire.HELLO, 0, hello))
                with stream.makefile("rb") as reply:
                    header_bytes = wire.FRAME.unpack(reply.read(wire.FRAME.size))[-1]
                    return SCHEMA.decode("HelloReply", reply.read(header_bytes)).error is None
        if port == "http":
            connection = http.client.HTTPSConnection(
                node.host, node.http_port, timeout=30, context=self.tls_context("client", "http/1.1")
            )
            self.addCleanup(connection.close)
            connection.request(
                "GET", "/v1/keys/absent", headers={"Authorization": "Basic " + b64(f"{user}:{password}")}
            )
            return connection.getresponse().status == 404
        try:
            return bool(self.grpc().call("Authenticate", name=user, password=password).token)
        except GrpcError:
            return False

    def assert_all_rejected(self, port, logins):
        self.assertFalse(any(self.accepts(port, *login) for login in logins))

    def test_repeating_old_passwords_locks_nobody_out(self):
        for port in PORTS:
            with self.subTest(port):
                user, other = f"sensor-{port}", f"other-{port}"
                first = self.new_password(user)
                self.assertTrue(self.accepts(port, user, first))
                old = [(user, first), (user, self.new_password(user)), (other, self.new_password(other))]
                current = [(name, self.new_password(name)) for name in (user, other)]
                self.assert_all_rejected(port, old * 6)
                self.assertEqual([self.accepts(port, *login) for login in current], [True, True])

    def test_different_passwords_still_do(self):
        for port in PORTS:
            with self.subTest(port):
                user = f"guessed-{port}"
                password = self.new_password(user)
                self.assert_all_rejected(port, [(user, f"guess{number}") for number in range(10)])
                self.assertFalse(self.accepts(port, user, password))

    def test_a_flood_does_not_make_a_right_password_fail(self):
        password = self.new_password("bystander")
        for user in ("target1", "target2"):
            self.new_password(user)
        client = self.grpc()
        names = ["target1", "target2"] * 20 + [f"invented{number}" for number in range(20)]
        flood = [
            client.start("Authenticate", name=name, password=f"guess{number}") for number, name in enumerate(names)
        ]
        self.assertTrue(client.call("Authenticate", name="bystander", password=password).token)
        for call in flood:
            self.assertRaises(GrpcError, call.result)


if __name__ == "__main__":
    unittest.main()
