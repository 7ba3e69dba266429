"""The systems that Quorate is compared with: an etcd cluster and one Redis server. Both fsync a write before they reply."""

import json
import os
import pathlib
import shutil
import ssl
import subprocess
import urllib.request
from argparse import Namespace
from typing import Any

from cluster import BIN, DIE_WITH_PARENT, ClusterError, free_ports, own_directory, wait_until
from etcd_launcher import EtcdLauncher
from perf.rounds import Figures
from perf.systems import WARMUP_SHARE, Usage, add_cpu, figures, run
from perf.threads import ThreadTimes
from processes import spawn

PEER_LOAD = BIN / "quorate-peer-load"
WORKLOADS = {"get strong": "get", "get eventual": "sget"}  # The others have the same name as in `quorate bench`.
EXTERNAL_KINDS = ("put", *WORKLOADS)  # All that a program for --etcd-load has to support.
HTTP_URLS_FLAG = "--listen-client-http-urls"


class Peer:
    """A temporary installation, with the same calls as systems.Quorate."""

    name = ""
    programs: tuple[str, ...] = ()
    packages = ""

    def __init__(self, options: Namespace) -> None:
        self.options = options
        self.directory: pathlib.Path = own_directory(options.dir)
        self.processes: list[subprocess.Popen[bytes]] = []

    def start(self) -> None:
        raise NotImplementedError

    def ports_for(self, kind: str) -> list[int]:
        raise NotImplementedError

    def __enter__(self) -> Any:
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
        os.sync()

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)

    def spawn(self, *command: object) -> None:
        """Like a `quorated`, the process gets its own session, and so its own share of the CPU under autogroups."""
        with open(self.directory / f"{len(self.processes)}.log", "wb") as log:
            self.processes.append(spawn([*DIE_WITH_PARENT, *map(str, command)], stdout=log, stderr=log))

    @property
    def usage(self) -> Usage:
        return Usage([process.pid for process in self.processes])

    def supports(self, kind: str) -> bool:
        return bool(PEER_LOAD.is_file())

    def generator(self, kind: str, seconds: float) -> list[object]:
        """The start of the load generator's command line."""
        return [PEER_LOAD, self.name, ",".join(map(str, self.ports_for(kind)))]

    def arguments(
        self, kind: str, clients: int, connections: int, seconds: float, keys: int | None, value_size: int | None
    ) -> list[object]:
        return [
            WORKLOADS.get(kind, kind),
            clients,
            seconds,
            value_size or self.options.value_size,
            keys or self.options.keys,
            connections,
        ]

    def preload(self, keys: int | None = None, value_size: int | None = None, kind: str = "put") -> None:
        """Writes the keys in batches."""
        run([*self.generator(kind, 0), *self.arguments(kind, 8, 2, 0, keys, value_size)])

    def load(
        self,
        kind: str,
        clients: int,
        connections: int,
        seconds: float,
        keys: int | None = None,
        value_size: int | None = None,
    ) -> Figures:
        command = [
            *self.generator(kind, seconds),
            *self.arguments(kind, clients, connections, seconds, keys, value_size),
        ]
        threads, before = ThreadTimes(self.usage.pids), self.usage.cpu()
        out, client_cpu = run(command)
        server_cpu = self.usage.cpu() - before
        got = figures(out)
        if got.get("not_found"):
            raise ClusterError(f"{self.name}, {kind}: {got['not_found']:.0f} reads missed keys that were loaded")
        return add_cpu(
            {
                "ops_per_sec": got["ops/s"],
                "p50_us": got["p50us"],
                "p99_us": got["p99us"],
                "p999_us": got["p999us"],
                "errors": int(got["errors"]),
            },
            server_cpu,
            client_cpu,
            seconds * (1 + WARMUP_SHARE),
            threads,
        )


def etcd_separates_http() -> bool:
    """Without a separate port for HTTP, etcd serves gRPC over TLS through Go's HTTP server, which is much slower."""
    usage = subprocess.run(["etcd", "--help"], capture_output=True, text=True, check=False)
    return HTTP_URLS_FLAG in usage.stdout + usage.stderr


class Etcd(Peer):
    """Three nodes with the default settings, except for a larger quota."""

    name = "etcd"
    programs = ("etcd", "etcdctl")
    packages = "etcd-server etcd-client"
    size = 3
    extra_flags: tuple[str, ...] = ()

    def __init__(self, options: Namespace, tls: bool = False) -> None:
        super().__init__(options)
        self.certificates = self.directory / "certs" if tls else None
        self.context: ssl.SSLContext | None = None
        self.http_ports: dict[int, int] = {}  # By gRPC port, if they differ.

    def start(self) -> None:
        ports = free_ports(2 * self.size)
        self.ports: list[int] = ports[: self.size]
        if self.certificates:
            self.secure(self.certificates)
        scheme = "https" if self.certificates else "http"
        urls = [f"{scheme}://127.0.0.1:{port}" for port in ports]
        advertised = [f"{scheme}://{self.advertised(port)}" for port in ports[self.size :]]
        members = ",".join(f"n{i}={url}" for i, url in enumerate(advertised))
        for i, (client, peer) in enumerate(zip(urls[: self.size], urls[self.size :])):
            member = EtcdLauncher(
                self.directory / f"n{i}", client, peer, name=f"n{i}", members=members, advertised_peer_url=advertised[i]
            )
            flags = (*self.tls_flags(self.ports[i]), *self.extra_flags)
            self.spawn(*member.command(f"--quota-backend-bytes={8 << 30}", "--log-level=error", *flags))
        wait_until(self.accepts_writes, 30, "etcd does not accept writes", interval=0.2)

    def secure(self, certificates: pathlib.Path) -> None:
        """Uses the same kind of keys as Quorate. All members share one certificate."""
        run([BIN / "quorate", "certs", "create", certificates, "--cluster", "test", "--hosts", "1=127.0.0.1"])
        self.context = ssl.create_default_context(cafile=certificates / "authority.crt")
        self.context.load_cert_chain(certificates / "client.crt", certificates / "client.key")
        if etcd_separates_http():
            self.http_ports = dict(zip(self.ports, free_ports(self.size)))

    def tls_flags(self, port: int) -> list[str]:
        if not self.certificates:
            return []
        settings = (
            f"cert-file={self.certificates}/member1.crt",
            f"key-file={self.certificates}/member1.key",
            f"trusted-ca-file={self.certificates}/authority.crt",
            "client-cert-auth",
        )
        http = [f"{HTTP_URLS_FLAG}=https://127.0.0.1:{self.http_ports[port]}"] if self.http_ports else []
        return [f"--{side}{setting}" for side in ("", "peer-") for setting in settings] + http

    def advertised(self, peer_port: int) -> str:
        return f"127.0.0.1:{peer_port}"

    def accepts_writes(self) -> bool:
        try:
            return all(self.ask_member(port, "kv/put", b'{"key": "AA=="}') for port in self.ports)
        except OSError:
            return False

    @staticmethod
    def ask(
        port: int, path: str, body: bytes = b"{}", timeout: float = 5, context: ssl.SSLContext | None = None
    ) -> Any:
        direct = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context)
        )
        url = f"{'https' if context else 'http'}://127.0.0.1:{port}/v3/{path}"
        with direct.open(url, body, timeout=timeout) as reply:
            return json.load(reply)

    def ask_member(self, port: int, path: str, body: bytes = b"{}") -> Any:
        """`port` is the member's gRPC port."""
        return self.ask(self.http_ports.get(port, port), path, body, context=self.context)

    def leader_port(self) -> int:
        for port in self.ports:
            status = self.ask_member(port, "maintenance/status")
            if status.get("leader") == status["header"]["member_id"]:
                return port
        raise ClusterError("etcd has no leader")

    def ports_from_leader(self) -> list[int]:
        leader = self.leader_port()
        return sorted(self.ports, key=lambda port: port != leader)

    def ports_for(self, kind: str) -> list[int]:
        """Requests that need the leader go straight to it, which saves etcd the forwarding."""
        return self.ports if kind == "get eventual" else [self.leader_port()]

    def is_external(self, kind: str) -> bool:
        return self.options.etcd_load is not None and kind in EXTERNAL_KINDS

    def supports(self, kind: str) -> bool:
        return self.is_external(kind) or super().supports(kind)

    def generator(self, kind: str, seconds: float) -> list[object]:
        if seconds > 0 and self.is_external(kind):
            return [self.options.etcd_load.resolve(), ",".join(f"127.0.0.1:{port}" for port in self.ports)]
        return super().generator(kind, seconds)

    def preload_external(self) -> None:
        """The program of --etcd-load names its own keys. After this many random puts, few of them are missing."""
        self.load("put", 256, 8, max(2, self.options.keys / 2000))


class SingleEtcd(Etcd):
    size = 1


class Redis(Peer):
    """One server without replicas."""

    name = "redis"
    programs = ("redis-server", "redis-cli")
    packages = "redis-server"

    def start(self) -> None:
        self.port: int = free_ports(1)[0]
        self.spawn(
            "redis-server",
            "--port",
            self.port,
            "--bind",
            "127.0.0.1",
            "--dir",
            self.directory,
            "--save",
            "",
            "--appendonly",
            "yes",
            "--appendfsync",
            "always",
        )
        wait_until(
            lambda: b"PONG" in subprocess.run([*self.cli(), "ping"], capture_output=True, check=False).stdout,
            30,
            "Redis does not answer",
        )

    def cli(self) -> list[str]:
        return ["redis-cli", "-h", "127.0.0.1", "-p", str(self.port)]

    def ports_for(self, kind: str) -> list[int]:
        return [self.port]


PEERS: dict[str, type[Peer]] = {"etcd": Etcd, "redis": Redis}


def why_unavailable(name: str, options: Namespace) -> str | None:
    peer = PEERS[name]
    if not all(map(shutil.which, peer.programs)):
        return f"{name} is not installed (Debian: {peer.packages})"
    if not PEER_LOAD.is_file() and not (peer is Etcd and options.etcd_load):
        return (
            "quorate-peer-load is not built. ./run bench builds it if libnghttp2 is installed (Debian: libnghttp2-dev)"
        )
    return None
