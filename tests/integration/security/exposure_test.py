"""A node is closed to other machines unless its operator sets `insecure`. The tests run in their own network namespace."""

import contextlib
import http.client
import itertools
import os
import shutil
import signal
import ssl
import subprocess
import sys
import unittest
from unittest import mock

import wire
from cluster import BIN, tls_flags, wait_until
from etcd_client import GrpcClient, GrpcError, b64
from support import Cluster

ISOLATE = ["unshare", "--map-root-user", "--net"]
ISOLATED = "EXPOSURE_TEST_IS_ISOLATED"
LOOPBACK, PUBLIC = "127.0.0.1", "192.0.2.2"
FAILED = 1

# What a port asks of a caller, and what becomes of one without credentials.
NOTHING, TLS, CERTIFICATE = "nothing", "TLS", "a certificate"
REFUSES_TO_START, DENIES, SERVES = "refuses to start", "denies", "serves"

# The flags of each mode, where MEMBER stands for the member's certificates. Then the demands of the peer port, of the
# client and HTTP ports, and of the etcd port. The modes with the etcd port's own files are tried on that port only.
ETCD_KEYS = "--etcd-tls-certificate CERTS/member1.crt --etcd-tls-key CERTS/member1.key"
ETCD_CA = f"{ETCD_KEYS} --etcd-tls-authority CERTS/authority.crt"
MODES = (
    ("", NOTHING, NOTHING, NOTHING),
    ("MEMBER --tls mixed", NOTHING, NOTHING, NOTHING),
    ("MEMBER --tls-clients any", CERTIFICATE, TLS, TLS),
    ("MEMBER", CERTIFICATE, CERTIFICATE, CERTIFICATE),
    (ETCD_KEYS, None, None, TLS),
    (ETCD_CA, None, None, CERTIFICATE),
    (f"{ETCD_CA} --tls-clients any", None, None, TLS),
    (f"MEMBER {ETCD_KEYS}", None, None, TLS),
    (f"MEMBER {ETCD_KEYS} --tls mixed", None, None, TLS),
    (f"MEMBER {ETCD_CA}", None, None, CERTIFICATE),
    (f"MEMBER {ETCD_CA} --tls-clients any", None, None, TLS),
)


def expected_outcome(port, host, flags, demand, access_control, insecure):
    if host == PUBLIC and port == "metrics":
        return DENIES
    must_be_closed = host == PUBLIC and not insecure
    if must_be_closed and (demand == NOTHING or (demand == TLS and "MEMBER" not in flags)):
        return REFUSES_TO_START
    return DENIES if must_be_closed or access_control or demand == CERTIFICATE else SERVES


def gateway_hello(_cluster_id):
    """The peer port serves only gateways. The last field must give a caller no advantage."""
    return wire.frame(wire.HELLO, 0, wire.encode((1, wire.VERSION), (9, 1), (10, 1)))


def files_of(node):
    return {path: (path.stat().st_size, path.stat().st_mtime_ns) for path in node.data_dir.rglob("*")}


@unittest.skipUnless(ISOLATED in os.environ, "SKIPPED: this user cannot create a network namespace")
@unittest.skipUnless(shutil.which("ip"), "SKIPPED: needs ip")
class ExposureTest(unittest.TestCase):
    def setUp(self):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        subprocess.run(["ip", "address", "replace", f"{PUBLIC}/32", "dev", "lo"], check=True)

    def new_cluster(self, size=1, host=LOOPBACK, flags=(), spares=0):
        """Returns a cluster with mutual TLS that is not started yet. No node is insecure."""
        cluster = Cluster(size, flags=flags, spares=spares)
        self.addCleanup(cluster.stop)
        cluster.serve_etcd()
        for node in cluster:
            node.host = host
            node.environment["QUORATE_INSECURE"] = "false"
        cluster.certify("--hosts", ",".join(f"{node.id}={LOOPBACK}+{PUBLIC}" for node in cluster))
        self.certs = cluster.secure()
        return cluster

    def start(self, cluster):
        cluster.__enter__().wait_ready()
        cluster.enable_history("")
        cluster.administer("put", "key", "hidden")

    def tls(self, protocol=None, user=None):
        context = ssl.create_default_context(cafile=self.certs / "authority.crt")
        if protocol:
            context.set_alpn_protocols([protocol])
        if user:
            context.load_cert_chain(self.certs / f"{user}.crt", self.certs / f"{user}.key")
        return context

    def open_http(self, address, path, secure=True, method="GET", password=None, body=None, user=None):
        if secure:
            connection = http.client.HTTPSConnection(*address, timeout=30, context=self.tls(user=user))
        else:
            connection = http.client.HTTPConnection(*address, timeout=30)
        self.addCleanup(connection.close)
        headers = {"Authorization": "Basic " + b64(f"root:{password}")} if password else {}
        connection.request(method, path, body, headers)
        return connection.getresponse()

    def http(self, *arguments, **options):
        with self.open_http(*arguments, **options) as response:
            return response.status, response.read().decode()

    def grpc(self, address, secure=True, user=None):
        client = GrpcClient(address, self.tls("h2", user) if secure else None)
        return self.enterContext(contextlib.closing(client))


class Rule(ExposureTest):
    def test_every_port_with_every_address_and_protection(self):
        for access_control in (False, True):
            cluster = self.new_cluster()
            self.start(cluster)
            if access_control:
                cluster.restrict()
            node = cluster[1]
            node.terminate()
            for flags, peer, client, etcd in MODES:
                demands = {"peer": peer, "client": client, "http": client, "metrics": client, "etcd": etcd}
                for port, host, insecure in itertools.product(demands, (LOOPBACK, PUBLIC), (False, True)):
                    if not demands[port]:
                        continue
                    with self.subTest(port=port, host=host, flags=flags, users=access_control, insecure=insecure):
                        self.assertEqual(
                            self.outcome(node, port, host, flags, demands[port], insecure),
                            expected_outcome(port, host, flags, demands[port], access_control, insecure),
                            node.log_tail(),
                        )
                    node.kill()

    def outcome(self, node, port, host, flags, demand, insecure):
        """Starts the node with only `port` at `host`. "metrics" is the HTTP port without --http-api."""
        numbers = {"peer": node.peer_port, "client": node.client_port, "http": node.http_port, "etcd": node.etcd_port}
        flag = "http" if port == "metrics" else port
        addresses = {name: (host if name == flag else LOOPBACK, number) for name, number in numbers.items()}
        command = [BIN / "quorated", "--id=1", f"--cluster={node.members}", f"--data-dir={node.data_dir}"]
        command += [f"--{name}-addr={address[0]}:{address[1]}" for name, address in addresses.items()]
        for word in flags.split():
            command += (
                tls_flags(self.certs, "member1") if word == "MEMBER" else [word.replace("CERTS", str(self.certs))]
            )
        command += ["--http-api"] * (port == "http") + ["--insecure"] * insecure
        node.command = lambda: list(map(str, command))
        before = files_of(node)
        node.start(excused=True)
        wait_until(
            lambda: not node.running or self.has_started(addresses["http"], "MEMBER" in flags), 60, node.log_tail, 0.01
        )
        if node.running:
            return SERVES if self.reads_key(flag, addresses[flag], demand != NOTHING) else DENIES
        self.assertEqual((node.process.returncode, files_of(node)), (FAILED, before))
        self.assertRegex(node.log_tail(1), f"--{flag}-addr {PUBLIC}.*quorate certs create.*`insecure = true`")
        return REFUSES_TO_START

    def has_started(self, address, secure):
        try:
            status, reason = self.http(address, "/readyz", secure)
        except (OSError, http.client.HTTPException):
            return False
        return status == 200 or "nobody can authenticate" in reason

    def reads_key(self, port, address, secure):
        if port == "http":
            return self.http(address, "/v1/keys/key", secure)[1] == "hidden"
        try:
            if port == "etcd":
                with contextlib.closing(GrpcClient(address, self.tls("h2") if secure else None)) as client:
                    return client.call("Range", key="key").count == 1
            with mock.patch.object(wire, "hello_frame", gateway_hello):
                with wire.Connection(address, 30, tls=self.tls() if secure else None) as connection:
                    return connection.get(b"key", deadline_ms=30_000).value == b"hidden"
        except (GrpcError, wire.NotSent):
            return False


class Starts(ExposureTest):
    def test_every_kind_of_start_is_checked_before_it_touches_the_data(self):
        cluster = self.new_cluster()
        self.start(cluster)
        backup = cluster.directory / "backup"
        cluster.administer("backup", str(backup))
        node = cluster[1]
        node.terminate()
        node.host, node.flags = PUBLIC, []
        used, empty = node.data_dir, cluster.directory / "empty"
        for node.data_dir, flags in (
            (used, []),
            (used, ["--recover-alone", "?"]),
            (empty, ["--bootstrap"]),
            (empty, ["--bootstrap", "--restore", str(backup)]),
            (empty, ["--join", f"{LOOPBACK}:1"]),
        ):
            with self.subTest(flags):
                before = files_of(node)
                done = subprocess.run(node.command(*flags), capture_output=True, text=True, timeout=60)
                self.assertEqual((done.returncode, files_of(node), empty.exists()), (FAILED, before, False))
                self.assertIn("`insecure = true`", done.stderr)

    def test_a_reload_that_would_open_a_port_keeps_the_settings(self):
        cluster = self.new_cluster(host=PUBLIC)
        node, config = cluster[1], cluster.directory / "quorated.conf"
        tls = "".join(f"{flag[2:]} = {value}\n" for flag, value in zip(node.flags[::2], node.flags[1::2]))
        config.write_text(tls)
        node.flags = ["--config", str(config)]
        node.environment["QUORATE_INSECURE"] = ""
        cluster.__enter__().wait_ready()
        for settings, logged in (
            ("", "keeping the current settings.*`insecure = true`"),
            (tls + "tls = mixed\n", "keeping the current settings.*--tls mixed"),
            (tls + "tls-clients = any\n", "requires a restart.*tls-clients"),
        ):
            self.assertNotIn("flag=slow-request", node.log_text())
            config.write_text(settings + "slow-request = 1m\n")
            node.signal(signal.SIGHUP)
            node.wait_logged(logged)
        node.wait_logged("setting changed.*flag=slow-request")


class Passwords(ExposureTest):
    """Only node 2 admits callers without a certificate, so the leader cannot rely on its own settings."""

    def setUp(self):
        super().setUp()
        self.cluster = self.new_cluster(2, PUBLIC, ["--http-api"], spares=1)
        self.cluster[1].flags += ["--leader-priority", "1"]
        self.node, self.spare = self.cluster[2], self.cluster[3]
        for node in (self.node, self.spare):
            node.flags += ["--tls-clients", "any"]
        self.spare.flags += ["--peer-addr", f"{LOOPBACK}:{self.spare.peer_port}"]
        self.start(self.cluster)
        wait_until(
            lambda: self.cluster.leader_id() == 1 or self.cluster.administer("leader", "move", "1"),
            60,
            self.cluster.logs,
        )
        self.cluster.administer("role", "set", "root", "--admin")
        self.cluster.administer("user", "set", "operator", "--roles", "root")
        environment = {**os.environ, **self.cluster.operator}
        _, password, _ = self.cluster.quorate("user", "set", "root", "--roles", "root", "--new-secret", env=environment)
        self.password = password.decode().strip()

    def switch(self, state):
        self.cluster.administer("access", state)
        self.cluster.administer("--node", "2", "get", "key")

    def cli_command(self, node, password, *words):
        command = [BIN / "quorate", "--endpoints", node.endpoint, "--tls-authority", self.certs / "authority.crt"]
        return [*command, "--node", str(node.id), *(["--user", "root"] if password else []), *words]

    def cli(self, node, password, *words):
        environment = {"QUORATE_SECRET": password or ""}
        command = self.cli_command(node, password, *words)
        return subprocess.run(command, capture_output=True, text=True, timeout=60, env=environment)

    def assert_closed(self, node, password):
        backup = self.cluster.directory / "backup"
        for words in ("get key", "scan k", "put key x", "user list", "access on", "doctor", f"backup {backup}"):
            done = self.cli(node, password, *words.split())
            self.assertNotEqual(done.returncode, 0, words)
            self.assertNotIn("hidden", done.stdout)
        self.assertIn("access control is off", self.cli(node, password, "get", "key").stderr)
        address = (PUBLIC, node.http_port)
        for method, path in (("GET", "/v1/keys/key"), ("PUT", "/v1/keys/key"), ("GET", "/v1/watch?prefix=k")):
            self.assertEqual(self.http(address, path, method=method, password=password)[0], 401, path)
        self.assertEqual(self.http(address, "/requests", password=password)[0], 403)
        metadata = {"authorization": "Basic " + b64(f"root:{password}")} if password else {}
        client = self.grpc(node.etcd_address)
        for method, fields in (
            ("Range", {"key": "key"}),
            ("Put", {"key": "key"}),
            ("UserAdd", {"name": "intruder", "password": "x"}),
            ("AuthEnable", {}),
            ("Snapshot", {}),
            ("HashKV", {}),
            ("Defragment", {}),
        ):
            self.assertRaisesRegex(GrpcError, "access control is off", client.call, method, metadata, **fields)
        self.assertTrue(client.call("MemberList").members)
        self.assertFalse(node.status()["open_to_all"])

    def test_a_certificate_switches_access_control_on(self):
        self.node.wait_logged("while access control is off")
        for password in (None, self.password):
            self.assert_closed(self.node, password)
        address = (PUBLIC, self.node.http_port)
        self.assertEqual(self.http(address, "/v1/keys/key", user="client"), (200, "hidden"))
        self.grpc(self.node.etcd_address, user="operator").call("AuthEnable")
        self.assertEqual(self.cli(self.node, self.password, "get", "key").stdout.strip(), "hidden")
        self.assertEqual(self.http(address, "/v1/keys/key", password=self.password), (200, "hidden"))

    def test_every_node_and_the_ports_own_thread_deny_an_anonymous_read(self):
        address = (PUBLIC, self.node.http_port)
        for query in ("node=1", "read=eventual") * 3:  # The port serves weak reads itself once it knows the caller.
            status, body = self.http(address, f"/v1/keys/key?{query}")
            self.assertEqual((status, "access control is off" in body), (401, True), body)
        for path in ("/v1/openapi.json", "/v1/members"):
            self.assertEqual(self.http(address, path)[0], 200)

    def test_a_node_joins_before_it_knows_the_policy(self):
        self.switch("on")
        self.spare.start()
        self.cluster.administer("member", "add", f"3={LOOPBACK}:{self.spare.peer_port}")
        wait_until(self.spare.ready, 60, self.spare.log_tail)
        self.assertNotEqual(self.cli(self.spare, None, "get", "key").returncode, 0)
        self.assertEqual(self.cli(self.spare, self.password, "get", "key").stdout.strip(), "hidden")

    def test_switching_it_off_ends_open_connections_and_watches(self):
        self.switch("on")
        client = self.grpc(self.node.etcd_address)
        token = {"token": client.call("Authenticate", name="root", password=self.password).token}
        etcd_watch = client.stream("Watch", token)
        etcd_watch.send(create_request={"key": "key"})
        self.assertFalse(etcd_watch.receive().canceled)
        http_watch = self.open_http((PUBLIC, self.node.http_port), "/v1/watch?prefix=k", password=self.password)
        self.assertEqual(http_watch.status, 200)
        command = self.cli_command(self.node, self.password, "watch", "k", "--from", "0")
        native_watch = subprocess.Popen(
            command, stdout=subprocess.PIPE, text=True, env={"QUORATE_SECRET": self.password}
        )
        self.enterContext(native_watch)
        self.addCleanup(native_watch.kill)
        self.assertIn("hidden", native_watch.stdout.readline())

        client.call("AuthDisable", token)
        self.cluster.administer("put", "key", "later")
        self.assertNotIn("later", native_watch.communicate(timeout=60)[0])
        with self.assertRaises(http.client.IncompleteRead) as aborted:
            http_watch.read()
        self.assertEqual((b"DENIED" in aborted.exception.partial, b"later" in aborted.exception.partial), (True, False))
        ending = etcd_watch.receive()
        self.assertEqual((ending.canceled, list(ending.events)), (True, []))
        self.assertRaisesRegex(GrpcError, "access control is off", client.call, "Range", token, key="key")
        self.assert_closed(self.node, self.password)


if __name__ == "__main__":
    if ISOLATED not in os.environ and subprocess.run([*ISOLATE, "true"], check=False).returncode == 0:
        os.execvpe(ISOLATE[0], [*ISOLATE, sys.executable, "-B", *sys.argv], {**os.environ, ISOLATED: "1"})
    unittest.main(verbosity=2)
