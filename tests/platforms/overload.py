#!/usr/bin/env python3
"""Recovery from overload, on all three ports with TLS and passwords. It takes about five minutes, and needs two idle cores.

The capacity is measured first, with the same clients on this machine: reads per second, and new connections per second.
A fleet then offers half of those reads, through as many connections as the cluster admits in ten seconds. It must be back at
99 % of its reads within 30 s after a restart of all nodes, a kill of the leader, and a spike of ten times as many clients.
QUORATE_BIN names a directory with the programs, which are otherwise built.
Examples:
  ./run platform overload
  ./run platform overload --ports native --events restart
"""

import argparse
import contextlib
import json
import os
import resource
import shutil
import statistics
import subprocess
import sys
import threading
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "jepsen"))

from cluster import BIN, Cluster  # noqa: E402
from overload_fleet import KEY  # noqa: E402
from processes import DIE_WITH_PARENT  # noqa: E402

PORTS = ("native", "HTTP", "etcd")
LIMIT, WINDOW, SPIKE, CONNECTING = 30, 5, 5, 10  # seconds
SUCCESS = 0.99
MAX_CLIENTS = 1000  # of `quorate bench`
# On shared cores, busy nodes would slow the fleet down until it no longer overloads them.
NODE_CORE, *FLEET_CORES = sorted(os.sched_getaffinity(0))


class Fleet:
    """One process of clients, and the reads that succeeded in each of its seconds."""

    def __init__(self, cluster, port, clients, rate=0, more=()):
        command = [
            sys.executable,
            "-B",
            Path(__file__).with_name("overload_fleet.py"),
            port,
            ",".join(node.etcd_endpoint if port == "etcd" else f"{node.host}:{node.http_port}" for node in cluster),
        ]
        if port == "native":
            command = [
                BIN / "quorate",
                "--json",
                "--endpoints",
                cluster.endpoints(),
                "bench",
                "--connections",
                clients,
                "--prefix",
                "",
                *"--workload get --keys 1 --no-preload --warmup 0s --duration 1h --interval 1s".split(),
            ]
        environment = {
            **os.environ,
            **cluster.environment,
            "QUORATE_TLS_CERTIFICATE": "",
            "QUORATE_TLS_KEY": "",
            "QUORATE_USER": "fleet",
            "QUORATE_SECRET": (cluster.directory / "secret").read_text(),
        }
        self.rate, self.seconds, self.errors = rate, [], None
        command = [
            "taskset",
            "-c",
            ",".join(map(str, FLEET_CORES)),
            *command,
            "--clients",
            clients,
            "--rate",
            rate,
            *more,
        ]
        self.process = subprocess.Popen(
            [*DIE_WITH_PARENT, *map(str, command)], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=environment
        )
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            second = json.loads(line)
            self.errors = second.get("errors_by_code")
            self.seconds.append((time.monotonic(), second.get("ops_per_sec", 0)))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.reader.join()
        self.process.communicate()

    def await_recovery(self):
        """Returns the seconds from now until the start of the first good window, or None."""
        begun = time.monotonic()
        while time.monotonic() < begun + LIMIT + WINDOW + 1:
            time.sleep(0.2)
            window = [(at, reads) for at, reads in self.seconds if at - 1 >= begun][-WINDOW:]
            # A burst of late reads must not hide a second in which few succeeded.
            shares = [reads / self.rate for _, reads in window]
            if len(window) == WINDOW and statistics.mean(shares) >= SUCCESS and min(shares) >= 0.8:
                return window[0][0] - 1 - begun
        return None


def measure(cluster, port, clients, *more):
    with Fleet(cluster, port, clients, more=more) as fleet:
        time.sleep(WINDOW + 2)
        capacity = statistics.median([reads for _, reads in fleet.seconds] or [0])
    return capacity or sys.exit(f"no read succeeds through the {port} port\n{cluster.logs()}")


def restart(cluster, _):
    for node in cluster:
        node.kill()
    for node in cluster:
        node.start()


def kill_leader(cluster, _):
    cluster.leader().kill()


def spike(_, start_fleet):
    with contextlib.ExitStack() as fleets:
        for _ in range(9):
            fleets.enter_context(start_fleet())
        time.sleep(SPIKE)


EVENTS = {"restart": restart, "leader-kill": kill_leader, "spike": spike}


def check_port(cluster, port, events):
    """Yields whether the fleet recovered from its own start, and from each event, until the first failure."""
    # A machine may prefer a costly key exchange, with which Python's threads would overload their own process.
    more = () if port == "native" else ("--curve", "prime256v1")
    reads, connections = measure(cluster, port, 16, *more), measure(cluster, "HTTP", 8, "--reconnect", *more)
    per_client = len(cluster.nodes) if port == "native" else 1  # The library connects to every node.
    clients = min(MAX_CLIENTS, round(connections * CONNECTING / per_client))
    print(
        f"{port}: capacity {reads:.0f} reads/s and {connections:.0f} connections/s. "
        f"The fleet has {clients} clients and offers {reads / 2:.0f} reads/s",
        flush=True,
    )

    def start_fleet():
        return Fleet(cluster, port, clients, round(reads / 2), more)

    with start_fleet() as fleet:
        for event in ("start", *events):
            EVENTS.get(event, lambda *_: None)(cluster, start_fleet)
            took = fleet.await_recovery()
            last = statistics.mean([reads for _, reads in fleet.seconds[-WINDOW:]] or [0]) / fleet.rate
            failure = f"FAILED with {last:.0%} after {LIMIT} s. Errors in the last second: {fleet.errors}"
            verdict = failure if took is None else f"recovered in {took:.0f} s"
            print(f"{port}: {event}: {verdict}", flush=True)
            yield took is not None
            if took is None:
                return
            for node in cluster:
                if not node.running:
                    node.start()
            cluster.wait_ready()


def give_rsa_keys(certs):
    """Signing with such a key costs far more than verifying, so a handshake loads the node more than the fleet."""

    def openssl(*words):
        subprocess.run(["openssl", *words], cwd=certs, check=True, capture_output=True)

    openssl("genrsa", "-out", "rsa.key", "4096")
    for certificate in list(certs.glob("member*.crt")):
        openssl(
            "x509",
            "-x509toreq",
            "-in",
            certificate,
            "-key",
            "rsa.key",
            "-copy_extensions",
            "copy",
            "-out",
            "rsa.request",
        )
        openssl(
            "x509",
            "-req",
            "-in",
            "rsa.request",
            "-CA",
            "authority.crt",
            "-CAkey",
            "authority.key",
            "-copy_extensions",
            "copy",
            "-out",
            certificate,
        )
        shutil.copyfile(certs / "rsa.key", certificate.with_suffix(".key"))


def start_cluster(stack):
    cluster = Cluster(3, flags=["--http-api", "--tls-clients", "any"])
    stack.callback(cluster.stop)
    give_rsa_keys(cluster.secure("--clients", "client"))
    cluster.serve_etcd()
    cluster.__enter__().wait_ready()
    cluster.enable_history("")
    cluster.administer("put", KEY, "value")
    cluster.restrict()
    secret = cluster.directory / "secret"
    secret.write_text(os.urandom(12).hex())
    cluster.administer("user", "set", "fleet", "--roles", "clients", "--new-secret-file", str(secret))
    return cluster


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ports", nargs="+", choices=PORTS, default=PORTS, help="default: all")
    parser.add_argument("--events", nargs="+", choices=EVENTS, default=list(EVENTS), help="default: all")
    options = parser.parse_args()
    if not FLEET_CORES:
        sys.exit("overload: this test needs two cores")
    if "QUORATE_BIN" not in os.environ:
        subprocess.run([ROOT / "run", "build"], check=True)
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    os.sched_setaffinity(0, {NODE_CORE})  # The nodes inherit it.
    with contextlib.ExitStack() as stack:
        cluster = start_cluster(stack)
        results = [recovered for port in options.ports for recovered in check_port(cluster, port, options.events)]
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
