#!/usr/bin/env python3
"""Writes the archive for tests/etcd/convert_test.py with the etcd and etcdctl on PATH.

    PYTHONPATH=jepsen tests/compat/make_etcd_data.py tests/compat/etcd-3.5.tar.xz
"""

import lzma
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from cluster import free_ports
from etcd_launcher import EtcdLauncher

SETUP = (
    "put gone 1",
    "put app/a 1",
    "del gone",
    "put app/a 2",
    "compaction --physical 4",
    "put app/large " + "x" * 9000,
    "role add root",
    "role add app",
    "role grant-permission app readwrite app/ --prefix",
    "role grant-permission app read single",
    "user add root:secret",
    "user add app:word",
    "user add client --no-password",
    "user grant-role root root",
    "user grant-role app app",
    "user grant-role client root",
    "auth enable",
)


def fill(url):
    def etcdctl(line):
        return subprocess.check_output(
            ["etcdctl", "--endpoints", url, "--command-timeout=30s", *line.split()], text=True
        )

    lease = etcdctl("lease grant 600").split()[1]
    for line in (f"put app/leased 1 --lease {lease}", *SETUP):
        etcdctl(line)
    Path("expected.json").write_text(etcdctl("--user root:secret get a --from-key -w json"))
    etcdctl("--user root:secret snapshot save snapshot.db")


def main(archive):
    client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        with subprocess.Popen(EtcdLauncher("data", client, peer).command("--bcrypt-cost=4")) as etcd:
            try:
                fill(client)
            finally:
                etcd.terminate()
        for segment in Path("data/member/wal").glob("*.wal"):
            os.truncate(segment, 64 << 10)  # The rest is preallocated.
        archive.write_bytes(lzma.compress(subprocess.check_output(["tar", "c", *os.listdir()])))


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
