"""Loading a revocation ends the open connections of that certificate on every port, and no others."""

import base64
import http.client
import json
import shutil
import signal
import socket
import ssl
import subprocess
import unittest

import wire
from cluster import BIN, tls_environment, wait_until
from etcd_client import GrpcClient, b64
from support import OK, Cluster

TIMEOUT = 30


def ends(connection):
    """Discards the input until it ends. A connection that stays open raises TimeoutError."""
    try:
        while connection.recv(1 << 16):
            pass
    except (ConnectionError, ssl.SSLError):
        pass
    return True


class Revocation(unittest.TestCase):
    def start(self, size=1, etcd_files=False):
        self.cluster = Cluster(size)
        self.addCleanup(self.cluster.stop)
        self.cluster.serve_etcd()
        self.certs = self.cluster.secure("--clients", "client,leaver,stayer")
        self.node = self.cluster[1]
        if etcd_files:
            shutil.copy(self.certs / "authority.crt", self.certs / "etcd-ca")
            for name, file in ("authority", "etcd-ca"), ("certificate", "member1.crt"), ("key", "member1.key"):
                self.node.flags = [*self.node.flags, f"--etcd-tls-{name}", str(self.certs / file)]
        self.cluster.__enter__().wait_ready()
        self.cluster.enable_history("")

    def revoke(self, name, directory=None):
        subprocess.run(
            [BIN / "quorate", "certs", "revoke", directory or self.certs, name], check=True, stdout=subprocess.DEVNULL
        )

    def reload(self):
        for node in self.cluster:
            node.signal(signal.SIGHUP)

    def context(self, name, protocol="http/1.1"):
        context = ssl.create_default_context(cafile=self.certs / "authority.pem")
        context.load_cert_chain(self.certs / f"{name}.crt", self.certs / f"{name}.key")
        context.set_alpn_protocols([protocol])
        return context

    def native(self, name):
        return self.enterContext(wire.Connection(self.node.address, TIMEOUT, tls=self.context(name)))

    def grpc(self, name):
        client = GrpcClient(self.node.etcd_address, self.context(name, "h2"))
        self.addCleanup(client.close)
        return client

    def http(self, name, port, method, path, body=None):
        """Returns the socket of a request whose reply has begun."""
        connection = http.client.HTTPSConnection(self.node.host, port, timeout=TIMEOUT, context=self.context(name))
        self.addCleanup(connection.close)
        connection.request(method, path, body)
        opened = connection.sock
        self.assertEqual(self.enterContext(connection.getresponse()).status, 200)
        return opened

    def watches(self, name):
        """Returns the sockets of a watch of the key `k` on the HTTP port, and on the etcd port's JSON API."""
        creation = json.dumps({"create_request": {"key": b64("k")}})
        return [
            self.http(name, self.node.http_port, "GET", "/v1/watch?prefix=k"),
            self.http(name, self.node.etcd_port, "POST", "/v3/watch", creation),
        ]

    def test_only_the_revoked_client_loses_its_connections(self):
        self.start()
        idle = self.http("leaver", self.node.http_port, "GET", "/healthz")
        revoked = [self.native("leaver").socket, idle, *self.watches("leaver")]
        native, grpc, watches = self.native("stayer"), self.grpc("stayer"), self.watches("stayer")
        grpc.call("Put", key="other")
        self.revoke("leaver")
        self.reload()
        self.assertTrue(all(map(ends, revoked)))
        self.assertTrue(native.put(b"k", b"new", TIMEOUT * 1000).ok)
        self.assertEqual(grpc.call("Range", key="k").count, 1)
        for watch in watches:
            received = b""
            while b"new" not in received and b64("new").encode() not in received:
                self.assertTrue(chunk := watch.recv(1 << 16), received)
                received += chunk

    def test_the_etcd_port_follows_its_own_authority_and_drops_a_waiter(self):
        self.start(etcd_files=True)
        native, stayer, leaver = self.native("leaver"), self.grpc("stayer"), self.grpc("leaver")
        stayer.call("Lock", name="lock", lease=stayer.call("LeaseGrant", TTL=600).ID)
        leaver.start("Lock", name="lock", lease=leaver.call("LeaseGrant", TTL=600).ID)

        def contenders():
            return stayer.call("Range", key="lock/", range_end="lock0").count

        wait_until(lambda: contenders() == 2, TIMEOUT, self.cluster.logs)
        copy = shutil.copytree(self.certs, self.cluster.directory / "copy")
        self.revoke("leaver", copy)
        (copy / "authority.crt").replace(self.certs / "etcd-ca")
        self.reload()
        wait_until(lambda: contenders() == 1, TIMEOUT, self.cluster.logs)
        self.assertTrue(native.put(b"k", b"v", TIMEOUT * 1000).ok, "the members' file has no list")

    def test_a_revocation_includes_the_certificates_that_renewals_have_replaced(self):
        self.start()
        opened, contexts = [], []
        for _ in range(3):
            contexts.append(self.context("leaver"))
            opened.append(self.native("leaver").socket)
            self.cluster.certify("--clients", "leaver,stayer", "--renew")
        stayer = self.native("stayer")
        self.revoke("leaver")
        self.reload()
        self.assertTrue(all(map(ends, opened)))
        for context in contexts:
            with self.assertRaises((wire.NotSent, wire.Lost)):
                self.enterContext(wire.Connection(self.node.address, TIMEOUT, tls=context)).put(b"k", b"v")
        self.assertTrue(stayer.put(b"k", b"v", TIMEOUT * 1000).ok)

    def test_a_node_that_is_revoked_itself_still_rejects_a_revoked_client(self):
        self.start()
        opened = self.native("leaver").socket
        self.revoke("member1")
        self.revoke("leaver")
        self.reload()
        self.assertTrue(ends(opened))
        with self.assertRaises((wire.NotSent, wire.Lost)):
            self.native("leaver").put(b"k", b"v")

    def test_a_list_in_der_applies_beside_an_unusable_part_and_a_wrong_key(self):
        self.start()
        opened, stayer = self.native("leaver").socket, self.native("stayer")
        copy = shutil.copytree(self.certs, self.cluster.directory / "copy")
        self.revoke("leaver", copy)
        der = base64.b64decode((copy / "authority.crt").read_text().split("-----")[-3])
        trusted = (self.certs / "authority.pem").read_bytes()
        (copy / "authority.crt").write_bytes(trusted + b"-----BEGIN X509 CRL-----\nMIIB\n" + der)
        shutil.copy(self.certs / "stayer.key", self.certs / "member1.key")
        (copy / "authority.crt").replace(self.certs / "authority.crt")
        self.reload()
        self.assertTrue(ends(opened))
        self.assertTrue(stayer.put(b"k", b"v", TIMEOUT * 1000).ok)
        self.node.wait_logged("a part of the CA file is unusable.*openssl crl")

        self.node.terminate()
        shutil.copy(copy / "member1.key", self.certs)
        self.node.start()
        self.cluster.wait_ready()
        with self.assertRaises((wire.NotSent, wire.Lost)):
            self.native("leaver").put(b"k", b"v")
        wait_until(lambda: b"openssl crl" in self.cluster.quorate("doctor")[1], TIMEOUT, self.cluster.logs)
        self.assertIn(b"warning: ", self.cluster.quorate("get", "k")[2])

    def test_no_session_can_be_resumed(self):
        self.start()
        for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
            context, session = self.context("leaver"), None
            context.maximum_version = version
            for _ in range(2):
                plain = socket.create_connection(self.node.etcd_address, TIMEOUT)
                with context.wrap_socket(plain, server_hostname=self.node.host, session=session) as secure:
                    secure.sendall(b"GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n")
                    self.assertIn(b" 200 ", secure.recv(1 << 16))
                    self.assertFalse(secure.session_reused)
                    session = secure.session

    def test_a_revoked_member_is_cut_off_until_it_is_renewed(self):
        self.start(size=3)
        leader = self.cluster.leader()
        others = [node.id for node in self.cluster if node is not leader]
        for node in self.cluster:  # The gateways connect to the leader.
            self.node = node
            self.grpc("stayer").call("Put", key="k")
        self.revoke(f"member{leader.id}")
        self.reload()
        self.cluster.wait_another_leader(leader, TIMEOUT)
        self.assertEqual(self.cluster.quorate("put", "k", "new", ids=others)[0], OK)
        self.cluster.certify("--renew", "--hosts", f"{leader.id}={leader.host}")
        self.reload()
        self.cluster.wait_ready()
        for node in self.cluster:
            self.node = node
            self.grpc("stayer").call("Put", key="k")

    def test_a_renewed_client_keeps_its_watch(self):
        self.start()
        output = self.cluster.directory / "watched"
        command = [BIN / "quorate", "--endpoints", self.node.endpoint, "watch", "k"]
        environment = self.cluster.environment | tls_environment(self.certs, "leaver")
        watch = self.enterContext(
            subprocess.Popen(command, env=environment, stdout=self.enterContext(output.open("w")))
        )
        self.addCleanup(watch.kill)

        def sees(value):
            self.assertEqual(self.cluster.quorate("put", "k", value)[0], OK)
            return value in output.read_text()

        wait_until(lambda: sees("before"), TIMEOUT, self.cluster.logs)
        old = self.native("leaver").socket
        self.revoke("leaver")
        self.cluster.certify("--renew", "--clients", "leaver")
        self.reload()
        self.assertTrue(ends(old))
        wait_until(lambda: sees("after"), TIMEOUT, self.cluster.logs)


if __name__ == "__main__":
    unittest.main()
