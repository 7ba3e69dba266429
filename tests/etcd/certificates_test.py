"""The etcd port with certificates of its own, as they are made for etcd."""

import http.client
import json
import re
import shutil
import signal
import ssl
import subprocess
import time
import unittest

import wire
from cluster import free_ports, wait_until
from etcd_client import GrpcClient, GrpcError
from nemesis import clocks
from security_support import shifted_clock
from support import Cluster

EC_KEY = ("ec", "-pkeyopt", "ec_paramgen_curve:P-256")
HOSTS = "IP:127.0.0.1,DNS:etcd.example"
ONLY_FOR_ETCD = {
    "openssl-recipe": {"key": ("rsa:2048",), "extensions": ["keyUsage=keyEncipherment,dataEncipherment"]},
    "cfssl": {"subject": "/CN=ca", "extensions": ["authorityKeyIdentifier=none"]},
    "any-usage": {"extensions": ["extendedKeyUsage=anyExtendedKeyUsage"]},
    "netscape": {"extensions": ["nsCertType=server"]},
}


@unittest.skipUnless(shutil.which("openssl"), "the openssl program is not installed")
class Certificates(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1)
        self.addCleanup(self.cluster.stop)
        self.cluster.serve_etcd()
        self.node = self.cluster[1]
        self.certs = self.cluster.directory / "certs"
        self.certs.mkdir()
        self.issue("ca", ca=None, is_ca=True, days=300)
        self.issue("server", names=HOSTS, days=200)
        self.add_flags("--etcd-tls-certificate", self.certs / "server.crt", "--etcd-tls-key", self.certs / "server.key")

    def add_flags(self, *flags):
        self.node.flags = [*self.node.flags, *map(str, flags)]

    def issue(self, name, subject=None, ca="ca", names=None, is_ca=False, days=100, key=EC_KEY, extensions=(), age=0):
        """The certificate was issued `age` days ago, and has `days` left."""
        if age and not clocks.LIBRARY:
            self.skipTest("SKIPPED: needs faketime")
        days += age
        command = [
            "openssl",
            "req",
            "-config",
            "/dev/null",
            "-x509",
            "-utf8",
            "-nodes",
            "-newkey",
            *key,
            "-days",
            str(days),
            "-keyout",
            f"{name}.key",
            "-out",
            f"{name}.crt",
            "-subj",
            subject or f"/CN={name}",
            "-addext",
            f"basicConstraints=critical,CA:{str(is_ca).upper()}",
        ]
        command += ["-addext", "keyUsage=critical,digitalSignature,keyCertSign"] if is_ca else []  # as kubeadm's CA has
        command += ["-CA", f"{ca}.crt", "-CAkey", f"{ca}.key"] if ca else []
        command += ["-addext", f"subjectAltName={names}"] if names else []
        command += [word for extension in extensions for word in ("-addext", extension)]
        clock = shifted_clock(-age) if age else []
        subprocess.run(clock + command, cwd=self.certs, check=True, capture_output=True, timeout=60)
        return name

    def start(self, *flags):
        self.add_flags(*flags)
        self.cluster.__enter__().wait_ready()
        self.cluster.enable_history("")

    def context(self, holder, protocol="h2", ca="ca"):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.certs / f"{ca}.crt")
        if holder:
            context.load_cert_chain(self.certs / f"{holder}.crt", self.certs / f"{holder}.key")
        context.set_alpn_protocols([protocol])
        return context

    def grpc(self, holder=None):
        client = GrpcClient(self.node.etcd_address, self.context(holder))
        self.addCleanup(client.close)
        return client

    def put(self, holder, **metadata):
        """Returns the error message, or "ok"."""
        try:
            self.grpc(holder).call("Put", metadata, key="a")
        except GrpcError as error:
            return error.message
        return "ok"

    def request(self, holder, path="/v3/cluster/member/list", port=None, ca="ca", **headers):
        connection = http.client.HTTPSConnection(
            self.node.host, port or self.node.etcd_port, timeout=30, context=self.context(holder, "http/1.1", ca)
        )
        self.addCleanup(connection.close)
        connection.request(*(("POST", path, "{}") if path.startswith("/v3") else ("GET", path)), headers=headers)
        return connection.getresponse()

    def days_left(self, kind):
        found = re.search(rf"^quorate_{kind}_ends_seconds (\S+)", self.node.http("/metrics", timeout=30)[1], re.M)
        return found and round((float(found[1]) - time.time()) / 86400)

    def test_doctor_names_expiring_clients_until_they_are_replaced(self):
        def findings():
            lines = map(json.loads, self.cluster.quorate("--json", "doctor")[1].splitlines())
            return [line["what"] for line in lines if line["finding"] == "CLIENT CERT"]

        self.start("--etcd-tls-authority", self.certs / "ca.crt")
        old = self.grpc(self.issue("old", "/CN=apiserver", days=5, age=100))
        old.call("Put", key="a")
        self.assertEqual(self.put(self.issue("new", "/CN=apiserver")), "ok")
        (finding,) = findings()
        self.assertRegex(finding, "'apiserver'.* expires in [45] days.* etcd port .* 1 open connection")
        old.close()
        wait_until(lambda: not findings(), 30, "the replaced certificate is still reported")

    def test_client_certificates_without_member_certificates(self):
        self.start("--etcd-tls-authority", self.certs / "ca.crt", "--etcd-version", "3.6.7")
        client = self.issue("client", "/O=system:masters/CN=kube-apiserver-etcd-client")
        self.assertEqual(self.put(client), "ok")
        self.assertIn("a client certificate is required", self.put(None))
        self.assertRaises(OSError, self.request, self.issue("stranger", ca=None))
        plain = GrpcClient(self.node.etcd_address)
        self.addCleanup(plain.close)
        self.assertRaisesRegex(GrpcError, "requires TLS", plain.call, "Range", key="a")
        members = json.load(self.request(client, Host="etcd.example"))["members"]
        self.assertEqual(members[0]["clientURLs"], [f"https://{self.node.etcd_endpoint}"])
        self.assertEqual(self.request(client, Host="other.example").status, 403)
        self.assertEqual(
            json.load(self.request(None, "/version")),
            {"etcdserver": "3.6.7", "etcdcluster": "3.6.0", "storage": "3.6.0"},
        )
        self.assertEqual(self.request(None, "/readyz/serializable_read").status, 200)
        self.assertEqual(self.grpc(client).call("Status").version, "3.6.7")

    def is_accepted(self, holder):
        try:
            return self.request(holder).status == 200
        except OSError:
            return False

    def test_certificates_that_only_etcd_accepts(self):
        self.cluster.secure()
        self.start("--etcd-tls-authority", self.certs / "ca.crt")
        for name, options in ONLY_FOR_ETCD.items():
            with self.subTest(name):
                self.assertTrue(self.is_accepted(self.issue(name, **options)))
                if "subject" not in options:  # The other ports keep OpenSSL's rules.
                    self.issue(name, ca="authority", names="URI:quorate://test/client/client", **options)
                    self.assertRaises(OSError, self.request, name, "/healthz", self.node.http_port, "authority")

    def test_their_signatures_chains_and_dates_are_still_verified(self):
        self.start("--etcd-tls-authority", self.certs / "ca.crt")
        self.issue("impostor", "/CN=ca", ca=None, is_ca=True)
        self.issue("leaf")
        for name, options in ONLY_FOR_ETCD.items():
            with self.subTest(name):
                self.assertFalse(self.is_accepted(self.issue(name, ca="impostor", **options)), "signature")
                self.assertFalse(self.is_accepted(self.issue(name, ca=None, **options)), "self-signed")
                self.issue(name, ca="leaf", **options)
                self.append(f"{name}.crt", "leaf.crt")
                self.assertFalse(self.is_accepted(name), "the issuer is no CA")
                self.sign_again(self.issue(name, **options), 1)
                self.assertTrue(self.is_accepted(name))
                self.sign_again(name, 0)
                self.assertFalse(self.is_accepted(name), "expired")
        for options in ({}, ONLY_FOR_ETCD["cfssl"]):
            extensions = (*options.get("extensions", ()), "extendedKeyUsage=serverAuth")
            self.assertFalse(self.is_accepted(self.issue("server-only", **{**options, "extensions": extensions})))

    def sign_again(self, name, days):
        """With 0 days, the certificate has expired afterwards."""

        def openssl(words, stdin=b""):
            return subprocess.run(
                ["openssl", "x509", "-copy_extensions", "copy", *words.split()],
                input=stdin,
                cwd=self.certs,
                check=True,
                capture_output=True,
                timeout=60,
            ).stdout

        (self.certs / "extensions").write_text("authorityKeyIdentifier=none\n")
        request = openssl(f"-x509toreq -in {name}.crt -key {name}.key")
        signed = openssl(f"-req -CA ca.crt -CAkey ca.key -days {days} -extfile extensions", request)
        (self.certs / f"{name}.crt").write_bytes(signed)
        time.sleep(0 if days else 1.1)

    def test_doctor_names_the_reason_for_rejected_handshakes(self):
        def reported():
            self.assertFalse(self.is_accepted("server-only"))
            return [line for line in self.cluster.quorate("doctor")[1].decode().splitlines() if "TLS" in line]

        self.start("--etcd-tls-authority", self.certs / "ca.crt")
        self.issue("server-only", extensions=["extendedKeyUsage=serverAuth"])
        self.assertRegex(wait_until(reported, 60, self.cluster.logs)[0], "etcd port: .*extendedKeyUsage")

    def test_the_common_name_is_a_user_and_never_a_member(self):
        self.cluster.secure()
        self.start("--etcd-tls-authority", self.certs / "authority.crt")  # the cluster's own CA
        anonymous, denied = "etcdserver: user name is empty", "etcdserver: permission denied"
        cases = (
            ("/CN=client", None, "ok"),
            ("/CN=*", None, anonymous),
            ("/O=none", None, anonymous),
            ("/CN=client/CN=Zoë b:c@d", None, denied),
            ("/CN=x", "URI:quorate://test/client/client", denied),
            ("/CN=x", "URI:quorate://test/member/1", denied),
            ("/O=none", "URI:quorate://test/member/1", anonymous),
        )
        holders = [self.issue(f"holder{number}", case[0], "authority", case[1]) for number, case in enumerate(cases)]
        self.assertEqual([self.put(holder) for holder in holders], ["ok"] * len(cases))
        self.cluster.restrict()
        self.assertEqual([self.put(holder) for holder in holders], [case[2] for case in cases])
        self.assertEqual(self.request("client", "/healthz", self.node.http_port, "authority").status, 200)
        self.assertRaises(OSError, self.request, holders[0], "/healthz", self.node.http_port, "authority")
        for port in self.node.client_port, self.node.peer_port:
            with self.assertRaises((OSError, wire.NotSent)):
                wire.Connection((self.node.host, port), timeout=30, tls=self.context(holders[0], ca="authority"))

    def test_passwords_with_a_server_certificate_only(self):
        self.cluster.secure()
        self.start()
        self.cluster.administer("role", "set", "clients", "--grant-all-keys", "read")
        password = self.cluster.quorate("user", "set", "anna", "--roles", "clients", "--new-secret")[1].decode().strip()
        self.cluster.restrict()
        self.assertEqual(self.put(self.issue("unasked", "/CN=client")), "etcdserver: user name is empty")
        tokens = []
        self.issue("root", ca=None, is_ca=True)
        self.issue("middle", ca="root", is_ca=True)
        self.append("authority.crt", "root.crt")
        self.node.tls.load_verify_locations(self.certs / "root.crt")
        for key in "rsa:2048", "ed25519":  # Tokens work with any member certificate, and outlast its replacement.
            self.node.kill()
            self.issue("member1", ca="middle", names="URI:quorate://test/member/1,IP:127.0.0.1", key=(key,))
            self.append("member1.crt", "middle.crt")
            self.node.start()
            self.cluster.wait_ready()
            tokens.append(self.grpc().call("Authenticate", name="anna", password=password).token)
            self.assertEqual({self.put(None, token=token) for token in tokens}, {"ok"})

    def append(self, target, source):
        with open(self.certs / target, "ab") as file:
            file.write((self.certs / source).read_bytes())

    def revoke(self, *names):
        """Appends a list that the CA has signed to its file."""
        (self.certs / "index").touch()
        (self.certs / "settings").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n")
        for words in *(f"-revoke {name}.crt" for name in names), "-gencrl -crldays 1 -out list":
            command = f"openssl ca -config settings -cert ca.crt -keyfile ca.key {words}".split()
            subprocess.run(command, cwd=self.certs, check=True, capture_output=True, timeout=60)
        self.append("ca.crt", "list")

    def test_a_revocation_closes_connections_of_any_chain(self):
        self.start("--etcd-tls-authority", self.certs / "ca.crt")
        self.issue("middle", is_ca=True)
        self.issue("below", ca="middle")
        self.append("below.crt", "middle.crt")
        self.issue("cfssl", **ONLY_FOR_ETCD["cfssl"])
        kept, *revoked = clients = [self.grpc(holder) for holder in (self.issue("kept"), "below", "cfssl")]
        for client in clients:
            client.call("Put", key="a")
        self.revoke("middle", "cfssl")
        self.node.signal(signal.SIGHUP)
        self.node.wait_logged("certificate reloaded")
        for client in revoked:
            self.assertRaises(OSError, client.call, "Put", key="a")
        self.assertFalse(self.is_accepted("below"))
        kept.call("Put", key="a")

    def test_a_reload_keeps_exactly_the_connections_that_a_handshake_accepts(self):
        self.issue("removed", ca=None, is_ca=True)
        self.issue("middle", is_ca=True)
        for name in "ca.crt", "removed.crt", "middle.crt":
            self.append("trusted.crt", name)
        self.start("--etcd-tls-authority", self.certs / "trusted.crt")
        kept = [self.issue(name, **options) for name, options in ONLY_FOR_ETCD.items()]
        ended = [
            self.issue(f"of-{ca}", f"/CN={ca}", ca, extensions=["authorityKeyIdentifier=none"])
            for ca in ("removed", "middle")
        ]
        clients = {holder: self.grpc(holder) for holder in kept + ended}
        for client in clients.values():
            client.call("Put", key="a")
        self.revoke("middle")
        (self.certs / "next").write_bytes(
            b"".join((self.certs / name).read_bytes() for name in ("ca.crt", "middle.crt"))
        )
        (self.certs / "next").replace(self.certs / "trusted.crt")
        self.node.signal(signal.SIGHUP)
        self.node.wait_logged("certificate reloaded")
        for holder in kept:
            clients[holder].call("Put", key="a")
            self.assertTrue(self.is_accepted(holder), holder)
        for holder in ended:
            self.assertRaises(OSError, clients[holder].call, "Put", key="a")
            self.assertFalse(self.is_accepted(holder), holder)

    def test_users_need_member_certificates(self):
        flags = self.node.flags
        self.cluster.secure()
        self.start()
        self.cluster.restrict()
        self.node.terminate()
        self.node.flags, self.node.tls = flags, None
        self.node.start()
        wait_until(lambda: "nobody can authenticate" in self.node.log_text(), 30, self.cluster.logs)
        wait_until(
            lambda: "serving the etcd API" in self.node.log_text().rpartition("nobody can")[2], 30, self.cluster.logs
        )
        wait_until(lambda: self.node.status()["leader"], 30, self.cluster.logs)
        status, reason = self.node.http("/readyz", timeout=30)
        self.assertEqual((status, "--tls-certificate" in reason), (503, True))
        self.assertEqual(
            [self.request(None, path).status for path in ("/health", "/readyz", "/livez")], [503, 503, 200]
        )
        self.assertRaisesRegex(
            GrpcError, "quorate certs create", self.grpc().call, "Authenticate", name="a", password="b"
        )
        self.assertIn("--tls-certificate", self.put(None))  # etcdctl would take a denial for health

    def test_reload_and_expiry(self):
        self.cluster.secure()
        self.start(
            "--etcd-tls-authority",
            self.certs / "ca.crt",
            "--tls-clients",
            "any",
            "--advertise-etcd-addr",
            "a.example:1",
        )
        self.node.wait_logged("not for a.example")
        wait_until(
            lambda: (self.days_left("certificate"), self.days_left("authority")) == (200, 300), 30, self.cluster.logs
        )
        (self.certs / "server.key").write_text("damaged")
        self.node.signal(signal.SIGHUP)
        wait_until(lambda: "certificate reload failed" in self.node.log_text(), 30, self.cluster.logs)
        self.assertEqual(self.request(None, Host="renewed.example").status, 403)
        self.issue("server", names=HOSTS + ",DNS:renewed.example", days=3, age=100)
        self.node.signal(signal.SIGHUP)
        wait_until(lambda: re.search("expires soon.*server.crt", self.node.log_text()), 30, self.cluster.logs)
        self.assertEqual(self.days_left("certificate"), 3)
        self.assertEqual(self.request(None, Host="renewed.example").status, 200)

    def test_exposure_is_judged_for_each_port(self):
        def refusal(*flags):
            return subprocess.run(
                self.node.command("--bootstrap", *flags), capture_output=True, text=True, timeout=60
            ).stderr

        self.node.etcd_port = None
        self.add_flags("--etcd-addr", f"0.0.0.0:{free_ports(1)[0]}")
        self.assertIn("must demand a certificate of --etcd-tls-authority", refusal())
        self.add_flags("--etcd-tls-authority", self.certs / "ca.crt")
        self.assertIn("insecure settings", refusal("--tls-clients", "any"))
        self.assertIn("protect only the etcd port", refusal("--peer-addr", f"0.0.0.0:{self.node.peer_port}"))
        self.node.environment["QUORATE_INSECURE"] = "false"
        self.start()
        self.assertFalse(self.node.status().get("open_to_all"))


if __name__ == "__main__":
    unittest.main()
