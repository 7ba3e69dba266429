"""Patroni keeps its primary, which keeps accepting writes, while Quorate's nodes fail."""

import contextlib
import os
import subprocess
import time

import faults
from cluster import free_ports, wait_until
from etcd_client import GrpcClient

SCOPE = "judge"
SAMPLE_PAUSE = 0.5
SAMPLES_PER_FAULT = (
    44  # They take longer than the leader's lease of 20 s, so a lease that is no longer renewed expires.
)


def sql(port, statement):
    """Returns the output, or None after a failure."""
    command = [
        f"{os.environ['PG_BIN']}/psql",
        "-XAtq",
        "-h",
        "127.0.0.1",
        "-p",
        str(port),
        "-U",
        "postgres",
        "-c",
        statement,
    ]
    done = subprocess.run(command, capture_output=True, text=True, timeout=faults.TIMEOUT)
    return done.stdout.strip() if done.returncode == 0 else None


def await_output(port, statement, expected):
    wait_until(
        lambda: sql(port, statement) == expected, faults.TIMEOUT, f"`{statement}` does not return '{expected}'", 0.5
    )


def leader_key(cluster):
    """Returns the holder, the creation revision and the lease."""
    with contextlib.closing(GrpcClient(cluster.leader().etcd_address)) as client:
        items = client.call("Range", key=f"/service/{SCOPE}/leader").kvs
    return [(item.value, item.create_revision, item.lease) for item in items]


def role_problems(samples):
    """Each sample says for both servers whether they accepted a write."""
    return [
        f"sample {number}: the primary {'accepted' if first else 'rejected'} a write, "
        f"and the replica {'accepted' if second else 'rejected'} one"
        for number, (first, second) in enumerate(samples)
        if not first or second
    ]


def judge(cluster, directory, checks):
    rest_ports, (primary, replica) = free_ports(2), free_ports(2)
    endpoints, samples = ",".join(node.etcd_endpoint for node in cluster), []

    def member(number, port):
        command = [faults.HERE / "serve_patroni.sh", directory, number, rest_ports[number - 1], port, endpoints, SCOPE]
        return faults.running(command, directory / f"p{number}.log")

    def sample():
        samples.append([sql(port, f"insert into t values ({len(samples)})") is not None for port in (primary, replica)])

    with contextlib.ExitStack() as stack:
        first = stack.enter_context(member(1, primary))
        wait_until(lambda: leader_key(cluster), faults.TIMEOUT, "the first member does not lead", 0.5)
        await_output(primary, "create table t (n int)", "")
        stack.enter_context(member(2, replica))
        await_output(replica, "select count(*) from t", "0")
        original, checked = leader_key(cluster), 0
        with faults.repeating(sample, SAMPLE_PAUSE):
            for fault in faults.inject(
                cluster, lambda: faults.await_more(samples, SAMPLES_PER_FAULT, "the SQL client")
            ):
                fresh, key = samples[checked:], leader_key(cluster)
                checked += len(fresh)
                checks.empty(f"only the primary accepts writes, without a failure, when {fault}", role_problems(fresh))
                checks.empty(
                    f"the primary keeps its leader key and lease when {fault}", [] if key == original else [key]
                )
        await_output(replica, "select count(*) from t", str(sum(accepted for accepted, _ in samples)))
        checks.empty("the replica has every acknowledged row", [])
        begun = time.monotonic()
        first.terminate()
        await_output(replica, "insert into t values (-1)", "")
        checks.empty(
            "the replica takes over when the primary stops", [] if sql(primary, "select 1") is None else ["both run"]
        )
        print(f"NOTE  {len(samples)} samples were taken. The final failover took {time.monotonic() - begun:.1f} s")
