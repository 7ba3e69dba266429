"""For window_test.py: the cheap forms of each row of kOperations, on each port that offers it."""

from collections.abc import Callable
from typing import NamedTuple

from harness.neighbours import gateway_requests as gateway
from harness.neighbours.native_requests import STRONG, range_write, read, watch, write
from harness.neighbours.stock import HOUR, bounds, end_of

# For operators and diagnostics. No application sends them in bursts.
ADMINISTRATIVE = {
    "change_access",
    "revoke_sessions",
    "verify",
    "change_history",
    "compact_history",
    "update_backups",
    "change_global",
    "status",
    "observe",
    "snapshot",
    "snapshot_read",
    "members",
    "lead",
    "access",
}
KEY, SESSION, OWN_LEASE, OWNERLESS_LEASE = "a key", "a session", "an own lease", "a lease without an owner"
LEASES = (OWN_LEASE, OWNERLESS_LEASE)


class Target(NamedTuple):
    """What one call works on. The prefix has one key, with the value 1, which is attached to the lease or session."""

    prefix: str
    id: int  # of the lease or session. Otherwise, a log index at which the key exists

    @property
    def key(self):
        return f"{self.prefix}key"

    @property
    def etcd_key(self):
        return gateway.etcd_key(self.key)

    @property
    def etcd_range(self):
        return gateway.etcd_range(self.prefix)


class Case(NamedTuple):
    operation: str
    port: str
    form: str
    needs: str
    request: Callable  # takes a Target


def cases(operation, form="", needs=(KEY,), **by_port):
    return [Case(operation, port, form, one, request) for port, request in by_port.items() for one in needs]


def http(method, path, query="", body=b"", header=""):
    return gateway.http(f"{method} /v1/{path}", f"/v1/{path}?deadline=60s{query and '&'}{query}", body, header)


def etcd(method, **fields):
    return gateway.etcd("etcd", method, fields)


def etcd_update(target):
    return etcd(
        "Txn",
        compare=[{"key": target.etcd_key, "target": "VERSION", "version": 1}],
        success=[{"request_put": {"key": target.etcd_key}}],
        failure=[{"request_range": {"key": target.etcd_key}}],
    )


def http_puts(target, count):
    return [{"operation": "put", "key": f"{target.key}{number}", "value": "2"} for number in range(count)]


WRITES = [
    *cases(
        "put",
        native=lambda t: write("put", {"key": t.key, "value": b"2"}),
        http=lambda t: http("PUT", f"keys/{t.key}", body=b"2"),
        etcd=lambda t: etcd("Put", key=t.etcd_key, value=b"2"),
    ),
    *cases(
        "put",
        "previous value",
        native=lambda t: write("put", {"key": t.key, "return_previous": True}),
        http=lambda t: http("PUT", f"keys/{t.key}", "return-previous"),
        etcd=lambda t: etcd("Put", key=t.etcd_key, prev_kv=True),
    ),
    *cases(
        "put",
        needs=LEASES,
        native=lambda t: write("put", {"key": f"{t.key}2", "lease": t.id}),
        http=lambda t: http("PUT", f"keys/{t.key}2", f"lease={t.id}"),
        etcd=lambda t: etcd("Put", key=t.etcd_key + b"2", lease=t.id),
    ),
    *cases(
        "delete",
        native=lambda t: write("delete", {"key": t.key}),
        http=lambda t: http("DELETE", f"keys/{t.key}"),
        etcd=lambda t: etcd("DeleteRange", key=t.etcd_key),
    ),
    *cases("delete", "unlock", etcd=lambda t: etcd("Unlock", key=t.etcd_key)),
    *cases(
        "cas",
        native=lambda t: write("cas", {"key": t.key, "expected_value": b"1"}),
        http=lambda t: http("PUT", f"keys/{t.key}2", header="If-None-Match: *\r\n"),
        etcd=etcd_update,
    ),
    *cases(
        "increment",
        native=lambda t: write("increment", {"key": t.key, "by": 1}),
        http=lambda t: http("PATCH", f"keys/{t.key}", "incr=1"),
    ),
    *cases(
        "increment",
        "idempotent",
        native=lambda t: write("increment", {"key": t.key, "by": 1}, idempotency={"key": t.key}),
        http=lambda t: http("PATCH", f"keys/{t.key}", "incr=1", header=f"Idempotency-Key: {t.key}\r\n"),
    ),
    *cases(
        "append",
        native=lambda t: write("append", {"key": t.key, "value": b"2"}),
        http=lambda t: http("PATCH", f"keys/{t.key}", "append", b"2"),
    ),
    *cases(
        "touch",
        native=lambda t: write("touch", {"key": t.key, "ttl_us": HOUR}),
        http=lambda t: http("PATCH", f"keys/{t.key}", "ttl=1h"),
    ),
    *cases(
        "transaction",
        native=lambda t: write(
            "transaction",
            {"compare": [{"key": t.key, "value": b"1"}], "then": [{"get": t.key}, {"put": {"key": f"{t.key}2"}}]},
        ),
        http=lambda t: http("POST", "txn", body={"then": [{"operation": "get", "key": t.key}, *http_puts(t, 2)]}),
        etcd=lambda t: etcd(
            "Txn", success=[{"request_put": {"key": t.etcd_key + b"%d" % number}} for number in range(8)]
        ),
    ),
    *cases(
        "delete_range",
        native=lambda t: write("delete_range", {**bounds(t.prefix), "max_keys": 1000}),
        http=lambda t: http("DELETE", "keys", f"prefix={t.prefix}"),
        etcd=lambda t: etcd("DeleteRange", **t.etcd_range),
    ),
    *cases(
        "range_transaction",
        native=lambda t: range_write([{"put": {"key": t.key}}], [{"range": bounds(t.prefix), "count": 1}]),
        http=lambda t: http(
            "POST", "txn", "range", {"then": [{"operation": "get", "prefix": t.prefix}, *http_puts(t, 1)]}
        ),
        etcd=lambda t: etcd("Txn", success=[{"request_put": {"key": t.etcd_key}}, {"request_range": t.etcd_range}]),
    ),
    *cases("range_transaction", "lock", (OWN_LEASE,), etcd=lambda t: etcd("Lock", name=t.etcd_key, lease=t.id)),
    *cases("open_session", native=lambda _: write("open_session", {"ttl_us": HOUR})),
    *cases("keep_session", needs=(SESSION,), native=lambda t: write("keep_session", {"id": t.id})),
    *cases("close_session", needs=(SESSION,), native=lambda t: write("close_session", {"id": t.id})),
    *cases(
        "grant_lease",
        native=lambda _: write("grant_lease", {"ttl_us": HOUR}),
        http=lambda _: http("POST", "leases", body={"ttl_ms": 3_600_000}),
        etcd=lambda _: etcd("LeaseGrant", TTL=3600),
    ),
    *cases(
        "keep_lease",
        needs=LEASES,
        native=lambda t: write("keep_lease", {"id": t.id}),
        http=lambda t: http("PATCH", f"leases/{t.id}"),
        etcd=lambda t: etcd("LeaseKeepAlive", ID=t.id),
    ),
    *cases(
        "revoke_lease",
        needs=LEASES,
        native=lambda t: write("revoke_lease", {"id": t.id}),
        http=lambda t: http("DELETE", f"leases/{t.id}"),
        etcd=lambda t: etcd("LeaseRevoke", ID=t.id),
    ),
]

READS = [
    *cases(
        "get",
        native=lambda t: read("get", t.key, freshness=STRONG),
        http=lambda t: http("GET", f"keys/{t.key}"),
        etcd=lambda t: etcd("Range", key=t.etcd_key),
    ),
    *cases(
        "multi_get",
        native=lambda t: read("multi_get", freshness=STRONG, keys=[t.key, f"{t.key}2"]),
        http=lambda t: http("GET", "keys", f"key={t.key}&key={t.key}2"),
        etcd=lambda t: etcd("Txn", success=[{"request_range": {"key": t.etcd_key + end}} for end in (b"", b"2")]),
    ),
    *cases(
        "scan",
        native=lambda t: read("scan", freshness=STRONG, **bounds(t.prefix)),
        http=lambda t: http("GET", "keys", f"prefix={t.prefix}"),
        etcd=lambda t: etcd("Range", **t.etcd_range),
    ),
    *cases(
        "history",
        native=lambda t: read("history", freshness=STRONG, key=t.key),
        http=lambda t: http("GET", f"history/keys/{t.key}"),
    ),
    *cases(
        "leases",
        needs=LEASES,
        native=lambda t: read("leases", freshness=STRONG, id=t.id, with_keys=True),
        http=lambda t: http("GET", f"leases/{t.id}", "keys"),
        etcd=lambda t: etcd("LeaseTimeToLive", ID=t.id, keys=True),
    ),
    *cases(
        "watch",
        native=lambda t: watch(t.prefix, end_of(t.prefix), t.id),
        http=lambda t: gateway.http("GET /v1/watch", f"/v1/watch?prefix={t.prefix}"),
        etcd=lambda t: etcd("Watch", create_request=t.etcd_range),
    ),
]
