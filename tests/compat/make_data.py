#!/usr/bin/env python3
"""Makes what data_test.py opens: directories of a small cluster, a backup of it, and a list of all that is in them.

To be run once for a release whose formats are to stay readable; then data_test.py gets a class for it.

    PYTHONPATH=jepsen python3 tests/compat/make_data.py NAME [--killed]
"""

import argparse
import base64
import json
import pathlib
import subprocess
import sys
import tempfile

from cluster import BIN, wait_until
from kept import HERE, kept_cluster, pack

TRANSACTION = b"then\n put txn/a 1\n append txn/a 2\n put txn/b 3\n del txn/b\n"


def records():
    """Keys and values of every length and form that a format could get wrong."""
    yield from ((b"text/%04d" % i, b"value %d " % i * (i % 9 + 1)) for i in range(300))
    yield from ((b"binary/" + bytes([i, 0, 255 - i]), bytes(range(i))) for i in range(256))
    yield from ((b"deleted/%d" % i, b"gone") for i in range(50))
    yield "unicode/\u00e9\u4e16\U0001f511".encode(), "\u00fc".encode()
    yield b"long/key" + b"k" * 4088, b"a key of 4096 bytes"
    yield b"long/value", b"0123456789abcdef" * 4096
    yield b"empty/value", b""
    yield b"\x00", b"the first key"
    yield b"\xff" * 20, b"the last key"


def as_json(key, value):
    return json.dumps({"key_base64": base64.b64encode(key).decode(), "value_base64": base64.b64encode(value).decode()})


def quorate(cluster, *arguments, stdin=b""):
    code, out, err = cluster.quorate("--deadline", "10s", *arguments, stdin=stdin)
    if code:
        sys.exit(f"quorate {' '.join(map(str, arguments))}: {err.decode()}")
    return out.decode()


def write_database(cluster):
    """What is in the databases; all later writes are in the logs only."""
    quorate(
        cluster, "import", "--format", "jsonl", "-", stdin="\n".join(as_json(*record) for record in records()).encode()
    )
    quorate(cluster, "del", "--prefix", "deleted/", "--step", 20)
    quorate(cluster, "incr", "number/up", 41)
    quorate(cluster, "incr", "number/up")
    quorate(cluster, "incr", "number/down", "--", -7)
    quorate(cluster, "append", "text/0001", "and more")
    quorate(cluster, "snapshot")


def write_logs(cluster):
    """In two terms, and a session that stays open since its owner dies."""
    leader = cluster.leader()
    leader.kill()
    quorate(cluster, "incr", "number/terms")
    leader.start()
    cluster.wait_ready()
    for i in range(40):
        quorate(cluster, "put", f"late/{i}", f"{i:0{max(1, i * 40)}}")
    quorate(cluster, "cas", "text/0002", "--expect-value", quorate(cluster, "get", "text/0002").rstrip("\n"), "swapped")
    quorate(cluster, "txn", "-", stdin=TRANSACTION)
    lock = [
        BIN / "quorate",
        "--endpoints",
        cluster.endpoints(),
        "lock",
        "held/lock",
        "--ttl",
        "1h",
        "--",
        "sleep",
        "60",
    ]
    with subprocess.Popen(lock) as owner:
        wait_until(lambda: cluster.quorate("get", "held/lock")[0] == 0, 10, "nobody holds the lock")
        owner.kill()


def list_contents(cluster):
    """As `scan` shows them, without what depends on the moment."""
    found = [json.loads(line) for line in quorate(cluster, "--json", "scan").splitlines()]
    for record in found:
        del record["applied_index"]
        if record.get("key") == "held/lock":
            record["attached"] = True  # to the session, with which it is not in a backup
    return "[\n" + ",\n".join(map(json.dumps, found)) + "\n]\n"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name", help="of the release, for the files' names")
    parser.add_argument("--killed", action="store_true", help="end the nodes by SIGKILL, for upgrades after a crash")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="quorate-compat-") as directory:
        directory = pathlib.Path(directory)
        cluster = kept_cluster(directory)
        with cluster:
            cluster.wait_ready()
            write_database(cluster)
            write_logs(cluster)
            quorate(cluster, "backup", directory / "backup")
            (HERE / f"data-{options.name}.json").write_text(list_contents(cluster), encoding="utf-8")
            for node in cluster:
                if options.killed:
                    node.kill()
                else:
                    node.terminate()
        pack(directory, HERE / f"data-{options.name}.tar.xz")


if __name__ == "__main__":
    main()
