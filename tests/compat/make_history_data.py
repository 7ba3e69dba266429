#!/usr/bin/env python3
"""Creates what history_data_test.py opens: a killed cluster with history and leases, its backup, and the output of some reads.

Run it once for each release that changes the format of history or leases.

    PYTHONPATH=jepsen python3 tests/compat/make_history_data.py NAME
"""

import argparse
import json
import pathlib
import tempfile

from harness.neighbours import native_requests
from harness.neighbours.channels import NativeChannel
from kept import HERE, kept_cluster, pack, stable_output

LEASES = ("7", str(2**64 - 1))
# The database gets the first list. The second one is only in the logs.
FLUSHED = [
    "put h/counter 1",
    "put h/gone a",
    "put h/old replaced",
    "incr h/counter",
    "del h/gone",
    f"put h/leased a --lease {LEASES[0]}",
    f"put plain/leased b --lease {LEASES[0]}",
    f"put h/moved c --lease {LEASES[0]}",
    "put h/mortal d --ttl 87000h",
    *(f"put {key} {letter * 2048}" for key, letter in (("h/long", "a"), ("h/long", "b"), ("plain/long", "c"))),
]
LOGGED = ["incr h/counter", "put h/gone again", f"put h/moved e --lease {LEASES[1]}", "append h/leased f"]
TRANSACTION = b"then\n del --from h/gone --to h/h\n put h/inserted g\n"


def write(cluster):
    """Returns the revisions of the writes that are above the floor."""

    def revision(command):
        return stable_output(cluster, *command.split())[0]["index"]

    for key in ("h/old", "h/untouched", "plain/key"):
        revision(f"put {key} before")
    cluster.enable_history("h/", "unlimited")
    for lease in LEASES:
        revision(f"lease grant 87000h --id {lease}")
    revisions = [revision(command) for command in FLUSHED]
    revision(f"history compact {revisions[1]}")
    stable_output(cluster, "snapshot")
    revisions += [revision(command) for command in LOGGED]
    revision(f"lease keep-alive {LEASES[0]} --once")
    return [*revisions[1:], stable_output(cluster, "txn", "-", stdin=TRANSACTION)[0]["index"]]


def write_deferred(cluster):
    """Leaves a deferred attempt in the logs. A release that executed it would increment the counter twice."""
    for number in range(12):
        stable_output(cluster, "put", f"large/{number}", "--stdin", stdin=b"x" * 1_000_000)
    stable_output(cluster, "txn", "-", stdin=b"then\n incr plain/deferred\n del --from large/ --to large0\n")
    assert "\nquorate_deferred_writes_total 0" not in cluster.leader().http("/metrics")[1]


def write_carried(cluster):
    """Leaves a write in the logs that needs its chain's balance. A release that ignored the balance would lose an increment."""
    stable_output(cluster, "put", "large", "--stdin", stdin=b"x" * 1_000_000)
    increment = {"key": "plain/carried", "by": 1}
    guarded = {
        "compare": [{"key": "large", "relation": "NOT_EQUAL", "value": b"other"}] * 8,
        "then": [{"increment": increment}],
    }
    requests = [*[native_requests.write("increment", increment)] * 20, native_requests.write("transaction", guarded)]
    channel = NativeChannel(cluster.leader().address, None)
    channel.send(requests)
    channel.receive(requests, lambda *_: None)
    assert "\nquorate_deferred_writes_total 0" in cluster.leader().http("/metrics")[1]
    stable_output(cluster, "del", "large")


def write_visiting(cluster):
    """Leaves a write in the logs that fits its allowance only because it uses no value. Higher prices would lose it."""
    stable_output(cluster, "put", "large", "--stdin", stdin=b"x" * 1_000_000)
    stable_output(cluster, "txn", "-", stdin=b"if\n" + b" exists large\n" * 100 + b"then\n incr plain/visiting\n")
    assert "\nquorate_deferred_writes_total 0" in cluster.leader().http("/metrics")[1]
    stable_output(cluster, "del", "large")


def record(cluster, revisions):
    """A backup keeps only the present."""
    parts = {
        "present": ["scan", "lease list", *(f"lease show {lease} --keys" for lease in LEASES)],
        "past": [
            "history status",
            *(f"history show h/{key}" for key in ("counter", "gone", "old", "moved", "long")),
            *(f"scan h/ --read as-of:{revision}" for revision in revisions[::3]),
        ],
    }
    return {
        part: {command: stable_output(cluster, *command.split()) for command in commands}
        for part, commands in parts.items()
    }


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name", help="name the files after this release")
    name = f"data-{parser.parse_args().name}-history"
    with tempfile.TemporaryDirectory(prefix="quorate-compat-") as temporary:
        directory = pathlib.Path(temporary)
        with kept_cluster(directory) as cluster:
            cluster.wait_ready()
            revisions = write(cluster)
            write_carried(cluster)
            write_visiting(cluster)
            write_deferred(cluster)
            recorded = record(cluster, revisions)
            stable_output(cluster, "backup", directory / "backup")
        (HERE / f"{name}.json").write_text(json.dumps(recorded, indent=1) + "\n", encoding="utf-8")
        pack(directory, HERE / f"{name}.tar.xz")


if __name__ == "__main__":
    main()
