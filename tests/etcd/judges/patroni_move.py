"""Patroni, which authenticates with a password, keeps its primary through a move to Quorate, a restore and a move back."""

import contextlib
import json
import os
import secrets
import shutil

import faults
from cluster import free_ports, wait_until
from etcd_client import unb64
from patroni_faults import SAMPLE_PAUSE, SCOPE, await_output, role_problems, sql

# Patroni's defaults. The primary demotes itself if the store does not answer for `retry_timeout` seconds.
TIMING = {"ttl": 30, "retry_timeout": 10}
PREFIX = f"/service/{SCOPE}/"


def start_store(store, directory):
    """Returns the variables that let Patroni connect, as a user without access to other keys."""
    authority, password = shutil.copy(store.secure(), directory), secrets.token_hex(8)
    store.start_etcd()
    for words in (
        "role add patroni",
        f"role grant-permission patroni --prefix readwrite {PREFIX}",
        f"user add patroni:{password}",
        "user grant-role patroni patroni",
    ):
        store.etcdctl(*words.split())
    store.enable_auth()
    settings = {"PROTOCOL": "https", "CACERT": authority, "USERNAME": "patroni", "PASSWORD": password}
    return [f"PATRONI_ETCD3_{name}={value}" for name, value in settings.items()]


def leader_key(store):
    """Returns the holder, the creation revision and the lease, or None."""
    items = store.ask("get", f"{PREFIX}leader").get("kvs", [])
    return next(((unb64(item["value"]), item["create_revision"], item["lease"]) for item in items), None)


def await_running(store, name):
    """Patroni never applies a setting that arrives while it still considers PostgreSQL to be starting."""

    def is_running():
        member = store.etcdctl("get", f"{PREFIX}members/{name}", "--print-value-only")
        return json.loads(member.strip() or "{}").get("state") == "running"

    wait_until(is_running, faults.TIMEOUT, f"Patroni does not report {name} as running", 0.5)


def reconfigure(store, ports, work_mem):
    """The members notice the change only through their watches."""
    config = json.loads(store.etcdctl("get", f"{PREFIX}config", "--print-value-only"))
    store.etcdctl(
        "put", f"{PREFIX}config", json.dumps(config | TIMING | {"postgresql": {"parameters": {"work_mem": work_mem}}})
    )
    for port in ports:
        await_output(port, "show work_mem", work_mem)


def await_longer_lease(store):
    def granted():
        key = leader_key(store)
        return key and store.ask("lease", "timetolive", f"{key[2]:x}")["granted-ttl"] == TIMING["ttl"] and key

    return wait_until(granted, faults.TIMEOUT, "the primary does not use the new TTL", 0.5)


def judge(store, directory, checks):
    variables, endpoints = start_store(store, directory), ",".join(member.endpoint for member in store.members)
    # Patroni may run as the user postgres, who need not have access to the original.
    variables.append(f"PYTHONPATH={shutil.copytree(os.environ['JUDGE_PATRONI'], directory / 'modules')}")
    primary, replica = ports = free_ports(2)
    samples = []

    def member(number, port):
        command = [
            "env",
            *variables,
            faults.HERE / "serve_patroni.sh",
            directory,
            number,
            *free_ports(1),
            port,
            endpoints,
            SCOPE,
        ]
        return faults.running(command, directory / f"p{number}.log")

    def sample():
        samples.append([sql(port, f"insert into t values ({len(samples)})") is not None for port in ports])

    with contextlib.ExitStack() as stack:
        first = stack.enter_context(member(1, primary))
        wait_until(lambda: leader_key(store), faults.TIMEOUT, "the first member does not lead", 0.5)
        await_output(primary, "create table t (n int)", "")
        stack.enter_context(member(2, replica))
        await_output(replica, "select count(*) from t", "0")
        await_running(store, "p2")
        reconfigure(store, ports, "5MB")
        original = await_longer_lease(store)
        with faults.repeating(sample, SAMPLE_PAUSE):
            for name, move, work_mem in (
                ("Quorate", lambda: store.move_to_quorate(store.hide_etcd), "6MB"),
                ("restored", store.restore_quorate, "7MB"),  # Patroni rejects a lower term than it has seen.
                ("etcd", store.move_to_etcd, "8MB"),
            ):
                move()
                store.await_renewal(original[2])
                reconfigure(store, ports, work_mem)
                checks.empty(f"{name}: the primary renews its lease, and both members apply a new setting", [])
                faults.await_more(samples, 10, "the SQL client")
                checks.equal(f"{name}: the primary keeps its leader key", original, leader_key(store))
                checks.empty(f"{name}: only the primary has accepted writes, without a failure", role_problems(samples))
        checks.equal(
            "the timeline has not changed",
            "00000001",
            sql(primary, "select left(pg_walfile_name(pg_current_wal_lsn()), 8)"),
        )
        await_output(replica, "select count(*) from t", str(sum(accepted for accepted, _ in samples)))
        first.terminate()
        await_output(replica, "insert into t values (-1)", "")
        checks.empty("the replica has every acknowledged row, and takes over when the primary stops", [])
