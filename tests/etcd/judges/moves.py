"""Three addresses that etcd serves first, then Quorate, and then etcd again. The moves use the commands of the manual."""

import json
import os
import secrets
import shutil
import ssl
import subprocess
import time

from cluster import Cluster, ClusterError, Node, free_ports, tls_environment, wait_until
from etcd_client import GrpcClient
from etcd_launcher import EtcdLauncher
from faults import TIMEOUT
from processes import BIN

REVISION_BUMP = 1_000_000_000
QUORATE_FLAGS = {
    "--trusted-ca-file": "--etcd-tls-authority",
    "--cert-file": "--etcd-tls-certificate",
    "--key-file": "--etcd-tls-key",
}


def run(*command, stdin="", **options):
    """Returns the standard output of a command that must succeed."""
    try:
        done = subprocess.run(
            list(map(str, command)), input=stdin, capture_output=True, text=True, timeout=TIMEOUT, **options
        )
    except subprocess.TimeoutExpired as error:
        raise ClusterError(str(error)) from None
    if done.returncode:
        raise ClusterError(f"{os.path.basename(command[0])} exited with code {done.returncode}: {done.stderr[-2000:]}")
    return done.stdout


def as_flags(values):
    return [f"{flag}={value}" for flag, value in values.items()]


def stop(nodes):
    for node in nodes:
        if not node.running:
            raise ClusterError(f"node {node.id} exited before the move\n{node.log_tail()}")
        node.process.terminate()
    wait_until(lambda: not any(node.running for node in nodes), TIMEOUT, "a node does not stop")


class EtcdMember(Node):
    scheme, token = "http", "original"

    @property
    def url(self):
        return f"{self.scheme}://{self.endpoint}"

    @property
    def peer_url(self):
        return f"http://{self.host}:{self.peer_port}"

    @property
    def launcher(self):
        return EtcdLauncher(
            self.data_dir, self.url, self.peer_url, name=f"e{self.id}", members=self.members, token=self.token
        )

    def command(self):
        return self.launcher.command(*self.flags)


class Store:
    """`members` are etcd's, and `cluster` is Quorate. Neither runs at first."""

    def __init__(self, keep=False):
        self.cluster = Cluster(3, keep=keep)
        self.cluster.serve_etcd()
        self.directory = self.cluster.directory / "etcd"
        self.directory.mkdir()
        self.members = [
            EtcdMember(node.id, self.directory, (node.etcd_port, port, None), "", ())
            for node, port in zip(self.cluster, free_ports(3))
        ]
        for member in self.members:
            member.members = ",".join(f"e{other.id}={other.peer_url}" for other in self.members)
            self.cluster.at_stop.append(member.kill)
        self.password = secrets.token_hex(8)
        self.credentials = {}  # etcdctl's flags
        self.abort_bump = None  # from the converter

    def close(self):
        self.cluster.stop()

    @property
    def urls(self):
        return [member.url for member in self.members]

    def use_certificates(self, server, client):
        """Both stores get the same files. `server` maps etcd's flags to them, and `client` etcdctl's."""
        self.credentials |= client
        for member, node in zip(self.members, self.cluster):
            member.scheme = "https"
            member.flags += as_flags(server | {"--client-cert-auth": "--trusted-ca-file" in server})
            node.flags += as_flags({QUORATE_FLAGS[flag]: path for flag, path in server.items()})
        self.cluster.secure()
        self.cluster.operator = self.cluster.environment | tls_environment(
            self.cluster.certify("--clients", "root"), "root"
        )

    def secure(self):
        """Uses TLS without client certificates, which suits passwords. Returns the certificate that clients must trust."""
        certificate, key = self.directory / "server.crt", self.directory / "server.key"
        run(
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "rsa:2048",
            "-nodes",
            "-days",
            2,
            "-subj",
            "/CN=etcd",
            "-addext",
            "subjectAltName=IP:127.0.0.1",
            "-keyout",
            key,
            "-out",
            certificate,
        )
        self.use_certificates({"--cert-file": certificate, "--key-file": key}, {"--cacert": certificate})
        return certificate

    def enable_auth(self):
        for words in (f"user add root:{self.password}", "role add root", "user grant-role root root", "auth enable"):
            self.etcdctl(*words.split())
        self.credentials["--user"] = f"root:{self.password}"

    def etcdctl_command(self, *words, url=None):
        return [
            "etcdctl",
            "--endpoints",
            url or ",".join(self.urls),
            "--dial-timeout=30s",
            "--command-timeout=30s",
            *as_flags(self.credentials),
            *words,
        ]

    def etcdctl(self, *words, stdin="", url=None):
        return run(*self.etcdctl_command(*words, url=url), stdin=stdin)

    def ask(self, *words):
        return json.loads(self.etcdctl("--write-out=json", *words))

    def client(self):
        """Returns a GrpcClient with etcdctl's credentials. Its connection ends with the next move."""
        tls = None
        if "--cacert" in self.credentials:
            tls = ssl.create_default_context(cafile=self.credentials["--cacert"])
            tls.set_alpn_protocols(["h2"])
        if "--cert" in self.credentials:
            tls.load_cert_chain(self.credentials["--cert"], self.credentials["--key"])
        client = GrpcClient(self.members[0].address, tls)
        if "--user" in self.credentials:
            client.metadata["token"] = client.call("Authenticate", name="root", password=self.password).token
        return client

    def await_renewal(self, lease):
        """Waits until the lease's holder has sent a keep-alive to the store that runs now."""
        remaining = []

        def rose():
            remaining.append(self.ask("lease", "timetolive", f"{lease:x}")["ttl"])
            return remaining[-1] > min(remaining)

        wait_until(rose, TIMEOUT, lambda: f"lease {lease:x} is not renewed: its TTL is {remaining[-1]}", 0.3)

    def start_etcd(self):
        for member in self.members:
            member.start()

        def healthy():
            for member in self.members:
                if not member.running:
                    raise ClusterError(f"etcd exited\n{member.log_tail()}")
            return subprocess.run(self.etcdctl_command("endpoint", "health"), capture_output=True).returncode == 0

        wait_until(healthy, TIMEOUT, "etcd is not healthy", 0.2)

    def status(self, member):
        return json.loads(self.etcdctl("--write-out=json", "endpoint", "status", url=member.url))[0]["Status"]

    def etcd_roles(self):
        """Returns the leader and the followers."""

        def leads(member):
            status = self.status(member)
            return status.get("leader") == status["header"]["member_id"]

        leader = wait_until(lambda: next(filter(leads, self.members), None), TIMEOUT, "etcd has no leader")
        return leader, [member for member in self.members if member is not leader]

    def stop_etcd(self):
        """Returns the converter's input. The leader stops last, because a follower may lack the last writes."""
        leader, followers = self.etcd_roles()
        stop(followers)
        stop([leader])
        return [leader.data_dir]

    def kill_etcd(self):
        """Is much quicker than stop_etcd(). Without followers, the leader accepts no write that its snapshot could lack."""
        leader, followers = self.etcd_roles()
        for member in followers:
            member.kill()

        def settled():
            status = self.status(leader)
            return status["raftAppliedIndex"] == status["raftIndex"]

        wait_until(settled, TIMEOUT, "etcd's leader does not apply its log")
        return self.take_last_snapshot(leader)

    def hide_etcd(self):
        """Replaces kill_etcd() if etcd needs its quorum to check a password: it restarts on ports that no client knows."""
        for member, port in zip(self.members, free_ports(3)):
            member.kill()
            member.client_port = port
        self.start_etcd()
        source = self.take_last_snapshot(self.members[0])
        for member, node in zip(self.members, self.cluster):
            member.client_port = node.etcd_port
        return source

    def take_last_snapshot(self, source):
        snapshot, cluster_id = self.directory / "last.db", self.status(source)["header"]["cluster_id"]
        self.etcdctl("snapshot", "save", snapshot, url=source.url)
        for member in self.members:
            member.kill()
        return ["--cluster-id", cluster_id, snapshot]

    def move_to_quorate(self, end_etcd=None, stagger=0):
        """`end_etcd` replaces stop_etcd(). The nodes start `stagger` seconds apart."""
        begun, backup = time.monotonic(), self.directory / "converted.backup"
        source = (end_etcd or self.stop_etcd)()
        stopping = time.monotonic() - begun
        self.abort_bump = json.loads(run(BIN / "quorate-convert", "--json", "--force", *source, backup))["abort_bump"]
        for node in self.cluster:
            node.start(bootstrap=True, backup=backup)
            time.sleep(stagger)
        self.cluster.wait_ready(TIMEOUT)
        print(
            f"NOTE  the move to Quorate took {time.monotonic() - begun:.1f} s, of which etcd needed {stopping:.1f} s to stop"
        )

    def restore_quorate(self):
        """Holds elections after a backup, and then restores that backup."""
        backup = self.directory / "quorate.backup"
        self.cluster.administer("backup", str(backup))
        for node in self.cluster:
            self.cluster.administer("leader", "move", str(node.id))
        stop(self.cluster)
        for node in self.cluster:
            shutil.rmtree(node.data_dir)
            node.start(bootstrap=True, backup=backup)
        self.cluster.wait_ready(TIMEOUT)

    def abort_move(self, database):
        """Returns to etcd's own data. `database` is the snapshot that was converted, or the leader's database."""
        stop(self.cluster)
        copy = shutil.copy(database, self.directory / "abort.db")
        for member in self.members:
            shutil.rmtree(member.data_dir)
            member.token = "aborted"
            run(
                "etcdutl",
                "snapshot",
                "restore",
                copy,
                "--skip-hash-check",
                *member.launcher.identity(),
                "--bump-revision",
                self.abort_bump,
                "--mark-compacted",
            )
        self.start_etcd()

    def move_to_etcd(self, bump=True):
        """Without `bump`, a client may have seen a revision above the snapshot's, and its watch may then miss changes."""
        begun, snapshot = time.monotonic(), self.directory / "snapshot.db"
        self.cluster.administer("freeze", "on")
        self.etcdctl("snapshot", "save", snapshot, url=self.urls[0])
        stop(self.cluster)
        for member in self.members:
            shutil.rmtree(member.data_dir)
            member.token = "restored"  # The term starts again, which clients may accept only with a new cluster ID.
            run(
                "etcdutl",
                "snapshot",
                "restore",
                snapshot,
                *member.launcher.identity(),
                *(["--bump-revision", REVISION_BUMP, "--mark-compacted"] if bump else []),
            )
        self.start_etcd()
        print(f"NOTE  the move back to etcd took {time.monotonic() - begun:.1f} s")
