"""The nodes whose directories data-*.tar.xz keep: what make_data.py starts to make them, and data_test.py to open them."""

import json
import pathlib
import subprocess
import tarfile
import tempfile
import time

from cluster import Cluster, wait_until
from harness import verification

HERE = pathlib.Path(__file__).parent
# Made into the cluster's identity by 2ad2723, so no real addresses: the directories open on any ports.
MEMBERS = ("1=first:7101", "2=second:7101", "3=third:7101")
# The fields of the CLI's output that depend on neither the time nor the node.
STABLE_FIELDS = (
    "key",
    "value",
    "index",
    "create_revision",
    "version",
    "deleted",
    "lease",
    "keys",
    "enabled",
    "prefix",
    "floor",
    "retention_ms",
    "max_bytes",
)


def unpack(test, name):
    """Returns a directory with the contents of NAME.tar.xz, which lasts as long as the test."""
    directory = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory(prefix="quorate-compat-")))
    with tarfile.open(HERE / f"{name}.tar.xz") as archive:
        archive.extractall(directory)
    return directory


def kept_cluster(directories, size=3):
    """Nodes that are not started yet, on directories/node1 and so on."""
    cluster = Cluster(
        size,
        flags=[
            "--cluster-name",
            "kept",
            "--segment-bytes",
            "256KiB",
            "--log-retain",
            "256KiB",
            "--log-max",
            "1MiB",
            "--cache-bytes",
            "8MiB",
        ],
    )
    for node in cluster:
        node.members = ",".join(MEMBERS[:size])
        node.data_dir = directories / f"node{node.id}"
        node.flags += ["--peer-addr", f"127.0.0.1:{node.peer_port}"]
        node.routes = {other.id: f"127.0.0.1:{other.peer_port}" for other in cluster if other is not node}
    return cluster


def pack(directory, archive):
    """Archives the stopped nodes of kept_cluster(directory), and directory/backup."""
    for lock in directory.glob("node*/LOCK"):
        lock.unlink()
    subprocess.run(
        ["tar", "-C", directory, "-S", "--owner=0", "--group=0", "-cJf", archive, "node1", "node2", "node3", "backup"],
        check=True,
    )


def output_of(cluster, *arguments, stdin=b""):
    """The output of a command that must succeed. It goes to a file, because stdio cannot wait for a full pipe on virtual time."""
    with tempfile.TemporaryFile() as file:
        code, _, err = cluster.quorate("--deadline", "10s", *arguments, stdin=stdin, stdout=file)
        file.seek(0)
        out = file.read()
    assert code == 0, f"{arguments}: {out.decode()}{err.decode()}"
    return out


def stable_output(cluster, *arguments, stdin=b""):
    """The JSON lines of a command that must succeed, reduced to STABLE_FIELDS."""
    out = output_of(cluster, "--json", *arguments, stdin=stdin)
    return [{name: line[name] for name in STABLE_FIELDS if name in line} for line in map(json.loads, out.splitlines())]


def wait_version(nodes, version):
    wait_until(
        lambda: all(node.says("feature_version") == version for node in nodes),
        30,
        lambda: f"the feature versions are {[node.says('feature_version') for node in nodes]} instead of {version}",
    )


def check_history_can_be_enabled(test, cluster, key):
    """`key` exists, and was written by an older release. It counts as version 1, created by its last write."""
    old = stable_output(cluster, "get", key)[0]
    cluster.enable_history("")
    floor = stable_output(cluster, "history", "status")[0]["floor"]
    first = {**old, "create_revision": old["index"], "version": 1}
    test.assertEqual(stable_output(cluster, "get", key), [first])
    index = stable_output(cluster, "put", key, "new")[0]["index"]
    for node in cluster:
        test.assertEqual(stable_output(cluster, "--node", node.id, "get", key, "--read", f"as-of:{floor}"), [first])
    versions = [
        (one["index"], one["create_revision"], one["version"]) for one in stable_output(cluster, "history", "show", key)
    ]
    test.assertEqual(versions, [(old["index"], old["index"], 1), (index, old["index"], 2)])
    check_identical(test, cluster)


def check_identical(test, cluster, patience=30):
    """`quorate verify`, which is incomplete until every member has caught up."""
    deadline = time.monotonic() + patience
    while (result := verification.run_once(cluster, wait=10)).verdict == "incomplete" and time.monotonic() < deadline:
        time.sleep(0.2)
    test.assertEqual((result.verdict, result.members), ("identical", len(cluster.nodes)), result.detail)
