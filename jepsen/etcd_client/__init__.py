"""Small blocking clients for the etcd v3 API, over gRPC and over JSON. They work with Quorate's etcd port and with etcd."""

from etcd_client.calls import GrpcClient, GrpcError, Stream
from etcd_client.gateway import JsonClient, JsonError, JsonStream, b64, unb64
from proto_schema import Message

__all__ = [
    "GrpcClient",
    "GrpcError",
    "JsonClient",
    "JsonError",
    "JsonStream",
    "Message",
    "Stream",
    "b64",
    "prefix_end",
    "unb64",
]


def prefix_end(prefix: str) -> bytes:
    """Returns the `range_end` that selects all keys with this prefix."""
    start = prefix.encode()
    return start[:-1] + bytes([start[-1] + 1]) if start else b"\0"
