"""Requests and replies as dictionaries, over gRPC or JSON."""

import http.client
import json
from collections.abc import Iterator
from typing import Any, NamedTuple

from etcd_client import GrpcClient, GrpcError, JsonClient, JsonError, b64, unb64
from etcd_client.calls import MESSAGE_NAMES, SCHEMA
from etcd_client.chunks import check_range_chunks
from etcd_client.routes import JSON_PATHS

Fields = dict[str, Any]
Address = tuple[str, int]

DEADLINE_EXCEEDED, UNAVAILABLE = 4, 14
ALL_KEYS = {"key": b"\0", "range_end": b"\0"}
UNUSED_KEY = {"key": b"unused"}
# The methods that may also be sent as JSON.
ROUTES = {
    method: JSON_PATHS[method]
    for method in "Range Put DeleteRange Txn Compact LeaseGrant LeaseRevoke LeaseTimeToLive LeaseLeases".split()
}


class Failure(NamedTuple):
    code: int
    message: str


Reply = Fields | Failure


def is_unavailable(reply: Reply) -> bool:
    return isinstance(reply, Failure) and reply.code in (UNAVAILABLE, DEADLINE_EXCEEDED)


def revision_of(reply: Reply) -> int:
    """Returns 0 for a failure."""
    return 0 if isinstance(reply, Failure) else reply["header"].get("revision", 0)


def operations(txn: Fields, depth: int = 0) -> Iterator[tuple[str, Fields, int]]:
    """Yields the kind, the request and the nesting depth of each operation in all branches."""
    for operation in txn.get("success", []) + txn.get("failure", []):
        ((kind, request),) = operation.items()
        yield from operations(request, depth + 1) if kind == "request_txn" else [(kind, request, depth)]


def may_write(method: str, request: Fields) -> bool:
    if method == "Txn":
        return any(kind != "request_range" for kind, _, _ in operations(request))
    return method in ("Put", "DeleteRange", "LeaseGrant", "LeaseRevoke", "Compact")


def is_serializable(method: str, request: Fields) -> bool:
    parts = [part for _, part, _ in operations(request)] if method == "Txn" else [request]
    return bool(parts) and all(part.get("serializable") for part in parts)


def from_json(kind: str, value: Any) -> Any:
    if kind not in SCHEMA.messages:
        return unb64(value) if kind == "bytes" else int(value) if kind.endswith("int64") else value
    fields = SCHEMA.messages[kind]
    return {
        name: [from_json(fields[name].kind, item) for item in one]
        if fields[name].repeated
        else from_json(fields[name].kind, one)
        for name, one in value.items()
    }


def stream_range(client: GrpcClient, request: Fields) -> Fields:
    """Checks each chunk of a RangeStream, and returns the equivalent reply of Range."""
    chunks = [message.range_response for message in client.start("RangeStream", **request)]
    check_range_chunks(request, chunks)
    return {**chunks[-1], "kvs": [record for chunk in chunks for record in chunk.kvs]}


class Endpoint:
    """Calls one node, for one thread. It connects again after a network error, which it reports as UNAVAILABLE."""

    def __init__(self, address: Address, metadata: dict[str, str] | None = None) -> None:
        self.address, self._metadata = address, metadata
        self._client: GrpcClient | None = None

    def call(self, method: str, request: Fields, as_json: bool = False) -> Reply:
        try:
            if as_json and method in ROUTES:
                reply = JsonClient(self.address).call(ROUTES[method], **json.loads(json.dumps(request, default=b64)))
                return from_json(f"{MESSAGE_NAMES.get(method, method)}Response", reply)
            self._client = self._client or GrpcClient(self.address, metadata=self._metadata)
            return (
                stream_range(self._client, request) if method == "RangeStream" else self._client.call(method, **request)
            )
        except GrpcError as error:
            if "grpc-status" in error.metadata:
                return Failure(error.code, error.message)
            cause: Exception = error
        except JsonError as error:
            body = json.loads(error.body)
            return Failure(body["code"], body["message"])
        except (OSError, http.client.HTTPException) as error:
            cause = error
        self.close()
        return Failure(UNAVAILABLE, f"connection lost: {cause}")

    def close(self) -> None:
        if self._client:
            self._client.close()
        self._client = None
