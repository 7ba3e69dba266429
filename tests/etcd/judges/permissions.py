"""Users with unusual grants try the same calls in etcd, in Quorate, and in etcd again."""

import contextlib
import itertools

from etcd_client import GrpcError

DENIED = 7
READ, WRITE, BOTH = "READ", "WRITE", "READWRITE"
GRANTS = {  # Each grant is in a role of its own.
    "adjacent": [(BOTH, b"a", b"c"), (BOTH, b"c", b"e")],
    "gap": [(BOTH, b"a", b"b"), (BOTH, b"b\0", b"e")],
    "single": [(BOTH, b"b", b""), (READ, b"b\0", b"c")],
    "unbounded": [(READ, b"c", b"\0"), (WRITE, b"\xff", b"\0")],
    "edges": [(BOTH, b"a\xff", b"b"), (BOTH, b"\0", b"")],
    "overlapping": [(READ, b"a", b""), (WRITE, b"a", b"c"), (READ, b"a", b"c")],
    "reader": [(READ, b"\0", b"\0")],
    "writer": [(WRITE, b"\0", b"\0")],
    "nobody": [],
}
KEYS = [b"\0", b"a", b"a\xff", b"b", b"b\0", b"c", b"e", b"\xff"]
SPANS = [{"key": key, "range_end": end} for key in KEYS for end in (b"", b"\0", *(end for end in KEYS if end > key))]
# The differences that docs/reference/etcd-api.md lists. None gives access to a key.
WIDER = {"Compact", "LeaseTimeToLive with keys"}
NARROWER = {"LeaseGrant", "LeaseTimeToLive"}


def add_users(root):
    for user, grants in GRANTS.items():
        root.call("UserAdd", name=user, password=user)
        for number, (kind, key, end) in enumerate(grants):
            role = f"{user}{number}"
            root.call("RoleAdd", name=role)
            root.call("RoleGrantPermission", name=role, perm={"permType": kind, "key": key, "range_end": end})
            root.call("UserGrantRole", user=user, role=role)


def calls(root):
    """Yields labels, methods and requests. The administrator prepares each call's state."""
    for method, span in itertools.product(("Range", "DeleteRange"), SPANS):
        yield method, method, span
    # etcd checks only the first key of a watch without an end.
    yield from (("Watch", "Watch", {"create_request": span}) for span in SPANS if span["range_end"] != b"\0")
    for key, previous in itertools.product(KEYS, (False, True)):
        yield "Put", "Put", {"key": key, "prev_kv": previous}
    root.call("Put", key="b")
    for option in ("ignore_value", "ignore_lease"):
        yield f"Put with {option}", "Put", {"key": "b", option: True}
    yield "Txn", "Txn", {"compare": [{"key": "b"}], "success": [{"request_put": {"key": "b"}}]}
    yield "LeaseGrant", "LeaseGrant", {"TTL": 900}
    lease = root.call("LeaseGrant", TTL=900, ID=7).ID
    root.call("Put", key="b", lease=lease)
    yield "LeaseTimeToLive with keys", "LeaseTimeToLive", {"ID": lease, "keys": True}
    yield from ((method, method, {"ID": lease}) for method in ("LeaseTimeToLive", "LeaseKeepAlive", "LeaseRevoke"))
    with contextlib.suppress(GrpcError):
        root.call("LeaseRevoke", ID=lease)
    yield "Compact", "Compact", {"revision": root.call("Put", key="b").header.revision}
    yield from (
        (method, method, {}) for method in ("Alarm", "HashKV", "Defragment", "Snapshot", "UserList", "RoleList")
    )


def is_allowed(client, token, method, request):
    stream = client.stream(method, token)
    try:
        stream.send(last=method != "Watch", **request)
        response = stream.receive()
    except GrpcError as error:
        if error.code != DENIED and "permission denied" not in error.message:
            raise
        return False
    stream.cancel()
    return method != "Watch" or not response.canceled


def allowed_calls(store):
    allowed = set()
    with contextlib.closing(store.client()) as client:
        for user in GRANTS:
            token = {"token": client.call("Authenticate", name=user, password=user).token}
            allowed |= {
                (label, user, str(request) if label != "Compact" else "")
                for label, method, request in calls(client)
                if is_allowed(client, token, method, request)
            }
    return allowed


def judge(store, directory, checks):
    store.secure()
    store.start_etcd()
    with contextlib.closing(store.client()) as client:
        add_users(client)
    store.enable_auth()
    in_etcd = allowed_calls(store)
    store.move_to_quorate()
    in_quorate = allowed_calls(store)
    print(f"NOTE  etcd allows {len(in_etcd)} calls, and Quorate {len(in_quorate)}")
    for word, changed, listed in (("wider", in_quorate - in_etcd, WIDER), ("narrower", in_etcd - in_quorate, NARROWER)):
        checks.equal(f"only the listed permissions are {word}", listed, {label for label, _, _ in changed})
    checks.empty(
        "every user who may read sees a lease's TTL",
        set(GRANTS) - {"nobody"} - {user for label, user, _ in in_quorate if label == "LeaseTimeToLive"},
    )
    store.move_to_etcd()
    checks.empty("all decisions are etcd's again after the way back", sorted(allowed_calls(store) ^ in_etcd))
