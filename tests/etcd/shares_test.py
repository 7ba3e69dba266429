#!/usr/bin/env python3
"""The node-wide limits keep a share for a user who holds little."""

import contextlib
import unittest

from etcd_client import GrpcError
from etcd_support import EtcdTest

CONNECTIONS = 48


class Shares(EtcdTest):
    tls = True
    flags = ("--max-etcd-connections", str(CONNECTIONS))

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.certify("--clients", "guest,shop")
        for user in ("guest", "shop"):
            cls.cluster.administer("role", "set", user, "--grant", f"read,write,watch:{user}/")
            cls.cluster.administer("user", "set", user, "--roles", user)
        cls.cluster.restrict()

    def watch(self, client):
        stream = client.stream("Watch")
        stream.send(create_request={"key": "guest/key"})
        self.assertFalse(stream.receive().canceled)
        return stream

    def test_busy_connections_do_not_lock_out_another_user(self):
        first = self.grpc(user="guest")
        watches = [self.watch(first), *(self.watch(self.grpc(user="guest")) for _ in range(CONNECTIONS - 1))]
        shop = self.grpc(user="shop")
        shop.call("Put", key="shop/key")
        for _ in range(5):
            with contextlib.suppress(OSError, GrpcError):
                self.watch(self.grpc(user="guest"))
        self.assertEqual(shop.call("Range", key="shop/key").count, 1)
        first.call("Put", key="guest/key")
        for watch in watches[:-1]:
            self.assertEqual(len(watch.receive().events), 1)
        with self.assertRaises((OSError, EOFError, GrpcError)):
            watches[-1].receive()


if __name__ == "__main__":
    unittest.main()
