"""A random store moves from etcd to Quorate and back. Set QUORATE_SEED to repeat a run."""

import contextlib
import os
import random

from etcd_client import GrpcError

ALL = {"key": b"\0", "range_end": b"\0"}
DENIED = 7
PASSWORDS = {"app": "word", "ops@example.org": "p\N{LATIN SMALL LETTER A WITH DIAERESIS}ss w0rd"}
PROBES = [first + rest for first in "abcde" for rest in ("", "/x")]


def random_key(rng):
    return rng.choice([b"a/", b"b", b"\0", b"\xff" * 7, b"c" * 4000]) + bytes(
        rng.choices(b"\0x\xff", k=rng.randrange(5))
    )


def write_keys(client, rng, count):
    """Returns the last revision that changed a key."""
    leases = [
        client.call("LeaseGrant", ID=rng.choice([0, rng.randrange(1, 2**63)]), TTL=rng.randrange(3600, 10**9)).ID
        for _ in range(8)
    ]

    def put(key):
        (size,) = rng.choices([0, 20, 5000, 1_400_000], [50, 400, 50, 1])
        return {"key": key, "value": rng.randbytes(size), "lease": rng.choice([0, rng.choice(leases)])}

    for _ in range(count):
        key, kind = random_key(rng), rng.random()
        if kind < 0.7:
            client.call("Put", **put(key))
        elif kind < 0.8:
            client.call("DeleteRange", key=key + b"x", range_end=key + b"y")
        else:
            client.call("Txn", success=[{"request_put": put(key + b"x")}, {"request_delete_range": {"key": key}}])
    client.call("LeaseRevoke", ID=leases[0])
    return client.call("Put", key="last").header.revision


def add_users(store, rng):
    roles = ["one", "two", "three"]
    for role in roles:
        store.etcdctl("role", "add", role)
        for key in rng.sample("abcd", 3):
            scope = rng.choice([[], ["--prefix"], ["--from-key"], [key + "z"]])
            store.etcdctl("role", "grant-permission", role, rng.choice(["read", "write", "readwrite"]), key, *scope)
    store.etcdctl("user", "add", "certified", "--no-password")
    for user, password in PASSWORDS.items():
        store.etcdctl("user", "add", f"{user}:{password}")
        for role in rng.sample(roles, rng.randint(1, 2)):
            store.etcdctl("user", "grant-role", user, role)


def is_allowed(client, token, operation, key):
    """A put is also checked in the branch that does not run, where it changes nothing."""
    branch = "failure" if operation == "request_put" else "success"
    try:
        client.call("Txn", {"token": token}, **{branch: [{operation: {"key": key}}]})
    except GrpcError as error:
        if error.code != DENIED:
            raise
        return False
    return True


def read_state(store, client):
    leases = [client.call("LeaseTimeToLive", ID=lease.ID, keys=True) for lease in client.call("LeaseLeases").leases]
    tokens = {
        user: client.call("Authenticate", name=user, password=password).token for user, password in PASSWORDS.items()
    }
    return {
        "keys and revisions": {pair.key: pair for pair in client.call("Range", **ALL).kvs},
        "leases": {lease.ID: (lease.grantedTTL, sorted(lease.field("keys"))) for lease in leases},
        "users": {user: store.ask("user", "get", user).get("roles", []) for user in store.ask("user", "list")["users"]},
        "roles": {role: store.ask("role", "get", role).get("perm", []) for role in store.ask("role", "list")["roles"]},
        "permissions": {
            (user, operation, key): is_allowed(client, token, operation, key)
            for user, token in tokens.items()
            for operation in ("request_range", "request_put")
            for key in PROBES
        },
    }


def read_past(client, first, last):
    stream, events = client.stream("Watch"), []
    stream.send(create_request={**ALL, "start_revision": first, "prev_kv": True})
    while not events or events[-1].kv.mod_revision < last:
        events += stream.receive().events
    stream.cancel()
    return {
        "past events": dict(enumerate(events)),
        "past states": {at: client.call("Range", **ALL, revision=at).kvs for at in range(first, last, 40)},
        "cluster IDs": {"header": client.call("Range", key="last").header.cluster_id},
    }


def differences(expected, seen):
    return [
        f"{name!r:.60}: expected {expected.get(name)!r:.200}, saw {seen.get(name)!r:.200}"
        for name in expected | seen
        if expected.get(name) != seen.get(name)
    ]


def compare(checks, where, expected, seen):
    for part, values in expected.items():
        checks.empty(f"{where}: equal {part} ({len(values)})", differences(values, seen[part]))


def judge(store, directory, checks):
    seed = int(os.environ.get("QUORATE_SEED", random.randrange(10**6)))
    print(f"NOTE  QUORATE_SEED={seed}")
    rng = random.Random(seed)
    store.secure()
    store.start_etcd()
    add_users(store, rng)
    store.enable_auth()
    with contextlib.closing(store.client()) as client:
        floor, last = write_keys(client, rng, 300), write_keys(client, rng, 300)
        client.call("Compact", revision=floor)
        state = read_state(store, client) | read_past(client, floor, last)

    store.move_to_quorate()
    with contextlib.closing(store.client()) as client:
        compare(checks, "in Quorate", state, read_state(store, client) | read_past(client, floor, last))
        store.cluster.administer("verify")
        write_keys(client, rng, 100)
        state = read_state(store, client)

    store.move_to_etcd()
    with contextlib.closing(store.client()) as client:
        compare(checks, "back in etcd", state, read_state(store, client))
        client.call("Put", key="last")
        part = "keys and revisions"
        checks.equal(
            "the comparison detects a rewritten key", 1, len(differences(state[part], read_state(store, client)[part]))
        )
