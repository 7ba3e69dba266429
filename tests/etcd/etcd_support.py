"""A cluster with the etcd port for a test class, and clients for it."""

import http.client
import json
import shutil
import ssl
import subprocess

from etcd_client import GrpcClient, GrpcError, JsonClient, b64
from support import Cluster, ClusterTest

OBJECT = b"v" * 11_000
OBJECTS = 400  # five pages of a scan


def open_json(connection, path, body):
    """Starts a JSON request over HTTP/2."""
    stream = connection.open({":method": "POST", ":scheme": "http", ":authority": "localhost", ":path": path}.items())
    connection.send(stream, json.dumps(body).encode(), True, 30)
    return stream


def keys_under(name):
    return {"key": f"{name}/", "range_end": f"{name}0"}


def put_objects(client, name):
    for put in [client.start("Put", key=f"{name}/{number:03}", value=OBJECT) for number in range(OBJECTS)]:
        put.result()


def start_http_list(test, port, name, context=None, login=None):
    """Returns the response, whose body is unread."""
    if context:
        connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=60, context=context)
    else:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    test.addCleanup(connection.close)
    headers = {"Authorization": f"Basic {b64(login)}"} if login else {}
    connection.request("GET", f"/v1/keys?prefix={name}/&deadline=60s", headers=headers)
    return connection.getresponse()


class EtcdTest(ClusterTest):
    """One cluster for all tests of the class. Clients connect to node 1 unless they are given a node."""

    size = 1
    flags = ()
    prefix = ""  # of history; None leaves history off
    tls = False
    spares = 0
    network = None

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(cls.size, flags=cls.flags, spares=cls.spares, network=cls.network)
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.serve_etcd()
        cls.certs = cls.cluster.secure() if cls.tls else None
        cls.cluster.__enter__()
        cls.cluster.wait_ready()
        if cls.prefix is not None:
            cls.cluster.enable_history(cls.prefix)
            for node in cls.cluster:  # A strong read waits until the node has applied the command.
                cls.cluster.quorate("history", "status", ids=(node.id,))

    def tls_context(self, user, protocol):
        """`user` names a certificate of Cluster.certify(); None presents no certificate."""
        if not self.tls:
            return None
        context = ssl.create_default_context(cafile=self.certs / "authority.crt")
        if user:
            context.load_cert_chain(self.certs / f"{user}.crt", self.certs / f"{user}.key")
        context.set_alpn_protocols([protocol])
        return context

    def grpc(self, node=None, user="client", **options):
        """Returns a GrpcClient on a new connection, which is closed after the test."""
        client = GrpcClient((node or self.cluster[1]).etcd_address, self.tls_context(user, "h2"), **options)
        self.addCleanup(client.close)
        return client

    def gateway(self, node=None, user="client", **options):
        return JsonClient((node or self.cluster[1]).etcd_address, self.tls_context(user, "http/1.1"), **options)

    def grpc_error(self, code, function, *arguments, **fields):
        """Checks that the function raises a GrpcError with this code, and returns the error."""
        with self.assertRaises(GrpcError) as caught:
            function(*arguments, **fields)
        self.assertEqual(caught.exception.code, code, caught.exception)
        return caught.exception

    def etcdctl_command(self, *arguments, node=None, user="client"):
        """Skips the test if etcdctl is not installed."""
        if not shutil.which("etcdctl"):
            self.skipTest("etcdctl is not installed (Debian: etcd-client)")
        flags = [
            f"--endpoints={'https' if self.tls else 'http'}://{(node or self.cluster[1]).etcd_endpoint}",
            "--dial-timeout=20s",
            "--command-timeout=20s",
        ]
        if self.tls:
            flags.append(f"--cacert={self.certs}/authority.crt")
        if self.tls and user:
            flags += [f"--cert={self.certs}/{user}.crt", f"--key={self.certs}/{user}.key"]
        return ["env", "ETCDCTL_API=3", "etcdctl", *flags, *map(str, arguments)]

    def etcdctl(self, *arguments, stdin="", succeeds=True, **options):
        """Returns the standard output, or the standard error of a command that is expected to fail."""
        command = self.etcdctl_command(*arguments, **options)
        done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode == 0, succeeds, f"etcdctl {arguments}\n{done.stdout}\n{done.stderr}")
        return done.stdout if succeeds else done.stderr
