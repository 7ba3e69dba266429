"""TLS between real processes: who gets in, who does not and why, new certificates, and a cluster that is switched over."""

import contextlib
import os
import resource
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import time
import unittest

from cluster import BIN, ROOT, tls_environment, tls_flags, wait_until
from security_support import issue_expiring, needs_faketime, shifted_clock
from support import CANNOT_CONNECT, OK, OTHER, Cluster, ClusterTest
from wire import Connection, NotSent


def ends(node):
    """When the certificate ends that the node shows now."""
    with socket.create_connection((node.host, node.http_port), timeout=2) as plain:
        with node.tls.wrap_socket(plain, server_hostname=node.host) as tls:
            return ssl.cert_time_to_seconds(tls.getpeercert()["notAfter"])


def client_hello(node):
    output = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        node.tls.wrap_bio(ssl.MemoryBIO(), output, server_hostname=node.host).do_handshake()
    return output.read()


def revoke(certs, name):
    subprocess.run([BIN / "quorate", "certs", "revoke", certs, name], check=True, stdout=subprocess.DEVNULL)


class Secure(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.addClassCleanup(cls.cluster.stop)
        cls.certs = cls.cluster.secure("--days", 10)
        cls.other = cls.cluster.directory / "other"  # another cluster's, whose authority is trusted here as well
        subprocess.run(
            [BIN / "quorate", "certs", "create", cls.other, "--cluster", "staging", "--hosts", "1=127.0.0.1"],
            check=True,
            stdout=subprocess.DEVNULL,
        )
        with (cls.certs / "authority.crt").open("ab") as trusted:
            trusted.write((cls.other / "authority.crt").read_bytes())
        cls.cluster.__enter__()
        cls.cluster.wait_ready()

    def refused(self, says, node_says, *flags, env=None, code=CANNOT_CONNECT):
        """A client that gets nothing: what it is told, and what the node writes down."""
        node = self.cluster[1]
        environment = {**os.environ, **(self.cluster.environment if env is None else env)}

        def ask():
            got, _, error = self.quorate("--deadline", "1s", *flags, "get", "x", ids=(1,), env=environment)
            self.assertEqual(got, code, error)
            self.assertIn(says, error.decode())
            return node_says in node.log_text()

        # More than once: a node writes only so many such lines a second.
        wait_until(ask, 10, lambda: f"node 1 does not say {node_says!r}\n" + node.log_tail(), interval=0.3)

    def test_it_serves(self):
        self.expect(OK, "put", "colour", "green")
        for node in self.cluster:
            self.assertEqual(self.expect(OK, "get", "colour", "--node", node.id), b"green")
            self.assertEqual(node.http("/v1/keys/colour"), (200, "green"))

    @unittest.skipUnless(shutil.which("curl"), "no curl here")
    def test_curl_gets_in_with_tls_1_3_only(self):
        node = self.cluster[1]
        curl = [
            "curl",
            "-sS",
            "--noproxy",
            "*",
            "-m",
            "10",
            "--cacert",
            self.certs / "authority.crt",
            "--cert",
            self.certs / "client.crt",
            "--key",
            self.certs / "client.key",
            f"https://{node.host}:{node.http_port}/v1/keys/by-curl",
        ]
        subprocess.run([*curl, "-f", "-X", "PUT", "-d", "yes"], check=True, stdout=subprocess.DEVNULL)
        self.assertEqual(subprocess.check_output(curl), b"yes")
        self.assertNotEqual(subprocess.run([*curl, "--tls-max", "1.2"], capture_output=True, check=False).returncode, 0)

    def test_the_harness_tests_it(self):
        self.expect(OK, "del", "--from", "", "--yes")
        words = (
            "-w",
            "register",
            "--time",
            "1s",
            "--timeout",
            "5s",
            "--out",
            self.cluster.directory / "test",
            "--endpoints",
            self.cluster.endpoints(1),
            *tls_flags(self.certs, "client"),
        )
        done = subprocess.run(
            [ROOT / "jepsen" / "run", "test", *words], capture_output=True, text=True, timeout=60, check=False
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_http_without_a_certificate_is_for_probes(self):
        node = self.cluster[1]
        stranger = ssl.create_default_context(cafile=self.certs / "authority.crt")
        known, node.tls = node.tls, stranger
        try:
            self.assertEqual(node.http("/readyz")[0], 200)
            for date in ("certificate_ends", "certificate_warning", "authority_ends", "authority_warning"):
                self.assertIn(f"quorate_{date}_seconds", node.http("/metrics")[1])
            for path in ("/status", "/v1/keys/colour"):
                self.assertEqual(node.http(path)[0], 403, path)
            node.tls = None
            self.assertIn("requires TLS", node.http("/readyz")[1])
        finally:
            node.tls = known

    @needs_faketime
    def test_an_expired_client_certificate(self):
        old = self.cluster.directory / "old"
        shutil.copytree(self.certs, old)
        subprocess.run(
            [
                *shifted_clock(-3),
                BIN / "quorate",
                "certs",
                "create",
                old,
                "--cluster",
                "test",
                "--clients",
                "late",
                "--days",
                "1",
            ],
            check=True,
            stdout=subprocess.DEVNULL,
        )
        self.refused("it has expired", "its certificate has expired", env=tls_environment(old, "late"))

    def test_the_wrong_clients(self):
        foreign = self.cluster.directory / "foreign"
        subprocess.run([BIN / "quorate", "certs", "create", foreign], check=True, stdout=subprocess.DEVNULL)
        stranger = tls_environment(foreign, "client")
        here, there = "is signed by an untrusted CA", "the peer does not trust its CA"
        self.refused(here, there, env=stranger)
        ours = {"QUORATE_TLS_AUTHORITY": str(self.certs / "authority.crt")}
        self.refused(there, here, env=stranger | ours)

        self.refused("not for db.example", "its identity is not accepted", "--tls-name", "db.example")
        self.refused("requires a client certificate", "did not present the required certificate", env=ours)
        self.refused("this port requires TLS, but the connection is plaintext", "requires TLS", env={}, code=OTHER)

    def test_revoked_certificates(self):
        here, there = "its certificate has been revoked", "rejected the local certificate: it has been revoked"

        def gets_in(env):
            return self.quorate("--deadline", "1s", "get", "x", ids=(1,), env=os.environ | env)[0] != CANNOT_CONNECT

        self.cluster.certify("--clients", "thief", "--hosts", "4=127.0.0.1")
        for name in ("thief", "member4"):
            env = tls_environment(self.certs, name)
            self.assertTrue(gets_in(env))
            revoke(self.certs, name)
            wait_until(lambda env=env: not gets_in(env), 15, f"{name} still gets in")
            self.refused(there, here, env=env)
        self.expect(OK, "put", "still", "here")

        theirs = self.cluster.directory / "theirs"  # whose client knows more than the nodes
        shutil.copytree(self.certs, theirs)
        revoke(theirs, "member1")
        self.refused(here, there, env=tls_environment(theirs, "client"))

    def test_who_is_of_another_cluster_or_no_member(self):
        node = self.cluster[2]
        self.cluster.certify("--clients", "app")
        other = self.other
        ours = {"QUORATE_TLS_AUTHORITY": str(self.certs / "authority.crt")}
        self.refused(
            "its identity is not accepted",
            "belongs to cluster staging, not to test",
            env=tls_environment(other, "client") | ours,
        )
        foreign = ssl.create_default_context(cafile=self.certs / "authority.crt")
        foreign.load_cert_chain(other / "client.crt", other / "client.key")
        with socket.create_connection((node.host, node.http_port), timeout=5) as plain:
            with self.assertRaises(OSError), foreign.wrap_socket(plain, server_hostname=node.host) as tls:
                tls.sendall(b"GET /v1/keys/colour HTTP/1.0\r\n\r\n")
                self.assertEqual(tls.recv(1), b"never reached")
        for directory, name, reason in (
            (self.certs, "app", "is not a member certificate"),
            (other, "member1", "belongs to cluster staging, not to test"),
        ):
            context = ssl.create_default_context(cafile=self.certs / "authority.crt")
            context.load_cert_chain(directory / f"{name}.crt", directory / f"{name}.key")
            with socket.create_connection((node.host, node.peer_port), timeout=5) as plain:
                with self.assertRaises(OSError), context.wrap_socket(plain, server_hostname=node.host) as tls:
                    self.assertEqual(tls.recv(1), b"never reached")
            wait_until(
                lambda reason=reason: reason in node.log_text(), 5, lambda: "no line in the log\n" + node.log_tail()
            )

    def test_half_a_handshake_costs_others_nothing(self):
        node = self.cluster.leader()
        waiting = [socket.create_connection(node.address, timeout=10) for _ in range(200)]
        for number, one in enumerate(waiting):
            one.sendall(b"\x16\x03\x01\x02\x00\x01\x00"[: number % 8])
        began = time.monotonic()
        for _ in range(10):
            self.expect(OK, "put", "quick", "yes")
        self.assertLess(time.monotonic() - began, 5)
        for one in waiting:
            one.close()

    def test_every_handshake_of_a_burst_is_answered(self):
        """The burst exceeds the HTTP port's limit of 1,000 unfinished handshakes."""
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 4096), hard))
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, (soft, hard))
        leader = self.cluster.leader()
        node = next(node for node in self.cluster if node is not leader)
        hello, clients = client_hello(node), []
        node.pause()
        try:
            for _ in range(1500):
                clients.append(self.enterContext(socket.create_connection((node.host, node.http_port), timeout=30)))
                clients[-1].sendall(hello)
        finally:
            node.resume()
        self.assertEqual({client.recv(1) for client in clients}, {b"\x16"})  # the type of a handshake record
        self.cluster.wait_ready()

    @needs_faketime
    def test_expiry_is_said_and_new_files_are_taken_over(self):
        node = self.cluster[3]
        self.assertNotIn("certificate expires soon", node.log_text())
        self.assertNotIn(b"CERT", self.quorate("doctor")[1])
        issue_expiring(self.certs, 10, "--hosts", f"3={node.host}")
        node.signal(signal.SIGHUP)
        wait_until(lambda: "certificate expires soon" in node.log_text(), 10, "no warning in the log")
        wait_until(
            lambda: b"its certificate expires in 9 days" in self.quorate("doctor")[1], 5, "the doctor does not see it"
        )
        before = ends(node)
        self.cluster.certify("--hosts", f"3={node.host}", "--renew", "--days", 100)
        wait_until(
            lambda: ends(node) > before + 80 * 86400, 15, "the node still shows the old certificate", interval=0.2
        )
        (self.certs / "member3.crt").write_text("no certificate", encoding="ascii")
        wait_until(lambda: "the new certificate is not good" in node.log_text(), 15, "no error in the log")
        self.assertGreater(ends(node), before)

    def test_the_wrong_certificate_for_a_node(self):
        command = [argument.replace("member1.", "member2.") for argument in self.cluster[1].command()]
        done = subprocess.run(command, capture_output=True, timeout=20, check=False)
        self.assertIn(b"the certificate identifies quorate://test/member/2", done.stderr)


class Writer(threading.Thread):
    """One write after the other, each of which must be acknowledged."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster, self.over, self.written, self.trouble = cluster, threading.Event(), 0, []

    def run(self):
        while not self.over.is_set():
            code, _, error = self.cluster.quorate("--deadline", "10s", "put", f"n/{self.written}", "x")
            if code != OK:
                self.trouble.append(error.decode())
            self.written += 1


class Switch(unittest.TestCase):
    def test_from_plain_to_tls_under_writes(self):
        with Cluster(3) as cluster:
            cluster.wait_ready()
            certs = cluster.secure()
            code, _, error = cluster.quorate("--deadline", "1s", "get", "x")
            self.assertEqual(code, CANNOT_CONNECT)
            self.assertIn("is not using TLS", error.decode())
            wait_until(lambda: "a TLS handshake, but this node has no certificate" in cluster.logs(), 30, cluster.logs)
            cluster.environment = {}  # not yet
            flags = {node.id: node.flags for node in cluster}
            writer = Writer(cluster)
            writer.start()
            try:
                for mode in ("mixed", "only"):
                    for node in cluster:
                        node.terminate()
                        node.flags = [*flags[node.id], "--tls", mode]
                        node.start()
                        wait_until(node.ready, 20, lambda: "not ready\n" + cluster.logs())
                        # Its own client finds the leader, whatever that speaks.
                        self.assertEqual(node.http("/v1/keys/gone", method="DELETE", timeout=10)[0], 404)
                    cluster.environment = tls_environment(certs, "client")
            finally:
                writer.over.set()
                writer.join(30)
            self.assertEqual(writer.trouble, [])
            code, out, error = cluster.quorate("scan", "n/", "--count")
            self.assertEqual(code, OK, error)
            self.assertIn(str(writer.written).encode(), out)
            with self.assertRaises(NotSent):
                Connection(cluster[1].address)


if __name__ == "__main__":
    unittest.main(verbosity=2)
