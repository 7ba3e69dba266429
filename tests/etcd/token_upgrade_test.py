"""Tokens during a rolling upgrade from a release that does not sign them. `./run platform upgrade` runs this test."""

import unittest

from cluster import BIN, wait_until
from etcd_support import EtcdTest
from release_support import old_server
from support import Cluster

RELEASE = "40d7a68"


class TokenUpgrade(EtcdTest):
    tls = True

    @classmethod
    def setUpClass(cls):
        old_binary = old_server(RELEASE)
        cls.cluster = Cluster(3)
        cls.cluster[3].binary = old_binary
        cls.cluster.serve_etcd()
        cls.certs = cls.cluster.secure()
        cls.enterClassContext(cls.cluster).wait_ready()
        cls.cluster.enable_history("")
        cls.password = (
            cls.cluster.quorate("user", "set", "an.na", "--roles", "clients", "--new-secret")[1].decode().strip()
        )
        cls.cluster.restrict()

    def token(self, node):
        return {"token": self.grpc(node).call("Authenticate", name="an.na", password=self.password).token}

    def test_unsigned_tokens_work_until_the_last_member_is_upgraded(self):
        old = self.cluster[3]
        unsigned = [self.token(self.cluster[1]), self.token(old)]
        for node in self.cluster:
            for token in unsigned:
                self.grpc(node).call("Put", token, key="a")
        old.terminate()
        old.binary = BIN / "quorated"
        old.start()
        wait_until(
            lambda: all((node.says("feature_version") or 0) >= 14 for node in self.cluster), 30, self.cluster.logs
        )
        signed = self.token(old)
        old.terminate()  # The token outlasts its issuer.
        for node in self.cluster.running():
            self.grpc_error(16, self.grpc(node).call, "Range", unsigned[0], key="a")
            self.grpc(node).call("Range", signed, key="a")


if __name__ == "__main__":
    unittest.main()
