"""Starts the lab from an online backup of another cluster. Faults in the lab cannot affect that cluster."""

import subprocess

import wire
from cluster import Cluster
from harness import HarnessError
from lab.reader import KEY
from processes import BIN

MAX_BACKUP_BYTES = 100 << 20  # the lab's disks are small


def restore_from(cluster: Cluster, endpoints: str) -> None:
    """Must be called before the nodes start. `endpoints` are those of the other cluster, or "" for the local one."""
    backup = cluster.directory / "copied.backup"
    where = ["--endpoints", endpoints] if endpoints else []
    done = subprocess.run([BIN / "quorate", *where, "backup", backup], capture_output=True, text=True, check=False)
    if done.returncode:
        raise HarnessError(f"cannot copy the cluster's data: {done.stderr.strip()}")
    size = backup.stat().st_size
    if size > MAX_BACKUP_BYTES:
        raise HarnessError(
            f"the cluster is too large for the lab: {size >> 20} MiB, limit {MAX_BACKUP_BYTES >> 20} MiB"
        )
    for node in cluster:  # the flags are passed at every start, but take effect only at the first
        node.flags += ["--bootstrap", "--restore", str(backup)]


def delete_counter_key(cluster: Cluster) -> None:
    """The copied data may contain the counter's key with a value that is not a number."""
    with wire.Connection(cluster.leader().address) as connection:
        connection.write(wire.delete_command(KEY), 5000)
