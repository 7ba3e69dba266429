"""The operations on the etcd port, over gRPC."""

from collections.abc import Iterator
from typing import Any

from etcd_client import GrpcClient, prefix_end
from harness.everyday.port import value_of
from harness.everyday.recipes import RESULT_KEYS
from harness.everyday.scenario import MAX_WINDOW
from harness.everyday.script import Call


def _request(call: Call) -> tuple[str, dict[str, Any]]:
    key: dict[str, Any] = {"key": call.key}
    put: dict[str, Any] = {**key, "value": value_of(call)}
    exists = {**key, "target": "MOD", "result": "GREATER", "mod_revision": 0}
    differs = {**key, "target": "VALUE", "result": "NOT_EQUAL", "value": b"other"}
    prefix = {**key, "range_end": prefix_end(call.key)}
    mark = {"request_put": {**put, "key": f"{call.key}.seen"}}
    newest = {**prefix, "limit": RESULT_KEYS, "sort_target": "CREATE", "sort_order": "DESCEND"}
    version = {"request_put": {**put, "key": "cache-version"}}
    requests: dict[str, tuple[str, dict[str, Any]]] = {
        "put": ("Put", put),
        "get": ("Range", key),
        "eventual-get": ("Range", {**key, "serializable": True}),
        "list": ("Range", prefix),
        "delete": ("DeleteRange", key),
        "transaction": ("Txn", {"compare": [exists], "success": [{"request_put": put}]}),
        "clear": ("DeleteRange", prefix),
        "compare": ("Txn", {"compare": [differs], "success": [mark]}),
        "guarded": ("Txn", {"compare": [exists], "success": [mark]}),
        "newest": ("Txn", {"success": [{"request_range": newest}, mark]}),
        "clean-up": ("Txn", {"success": [{"request_delete_range": prefix}, version]}),
        "fetch": ("Txn", {"success": [{"request_range": key}, mark]}),
        "count": ("Txn", {"success": [{"request_range": {**prefix, "count_only": True}}, mark]}),
        "swap": ("Put", {**put, "prev_kv": True}),
        "take": ("DeleteRange", {**key, "prev_kv": True}),
    }
    return requests[call.operation]


class EtcdPort:
    held, in_order = "lock with its lease", False

    def __init__(self, address: tuple[str, int], deadline: int) -> None:
        self._address, self._deadline = address, deadline
        self._client: GrpcClient | None = None
        self._lease, self._lock_key = 0, b""

    def exchange(self, calls: list[Call]) -> Iterator[None]:
        for stream in [self._connect().start(method, **fields) for method, fields in map(_request, calls)]:
            stream.result()
            yield

    def acquire(self, ttl: int) -> None:
        self._lease = self._connect().call("LeaseGrant", TTL=ttl).ID
        self._lock_key = self._connect().call("Lock", name="held/etcd", lease=self._lease).key

    def renew(self, idempotency_key: str) -> bool:
        """The etcd API has no idempotency keys."""
        return bool(self._connect().call("LeaseKeepAlive", ID=self._lease).TTL > 0)

    def is_held(self) -> bool:
        return bool(self._connect().call("Range", key=self._lock_key).kvs)

    def close(self) -> None:
        if self._client:
            self._client.close()
        self._client = None

    def _connect(self) -> GrpcClient:
        # The longer timeout lets the node's own error arrive.
        self._client = self._client or GrpcClient(
            self._address,
            timeout=2 * self._deadline,
            window=MAX_WINDOW,
            metadata={"grpc-timeout": f"{self._deadline}S"},
        )
        return self._client
