"""Checks each message of a RangeStream or a Snapshot. Consumers act on single messages, so a right sum is not enough."""

from collections.abc import Mapping, Sequence
from typing import Any

Chunks = Sequence[Mapping[str, Any]]

DIGEST_BYTES, MAX_BLOB_BYTES = 32, 32 << 10


class ChunkError(ValueError):
    """A stream divides its response in a way that etcd does not."""


def check_range_chunks(request: Mapping[str, Any], chunks: Chunks) -> None:
    """`chunks` are the RangeResponses of the whole stream."""
    if not chunks or not chunks[-1].get("header", {}).get("revision"):
        raise ChunkError("the last chunk has no revision")
    records = 0
    for chunk in chunks[:-1]:
        if set(chunk) != {"kvs"}:
            raise ChunkError(f"a chunk before the last has the fields {sorted(chunk)}")
        records += len(chunk["kvs"])
    if 0 < request.get("limit", 0) <= records:
        raise ChunkError(f"the chunk that reaches the limit of {request['limit']} is not the last")


def check_snapshot_chunks(chunks: Chunks) -> None:
    """`chunks` may lack the beginning of the stream. The digest does not count as remaining bytes."""
    if not chunks or len(chunks[-1].get("blob", b"")) != DIGEST_BYTES or chunks[-1].get("remaining_bytes"):
        raise ChunkError("the last chunk is not the digest alone")
    remaining = 0
    for chunk in reversed(chunks[:-1]):
        size, announced = len(chunk.get("blob", b"")), chunk.get("remaining_bytes", 0)
        if not 0 < size <= MAX_BLOB_BYTES or announced != remaining:
            raise ChunkError(f"a chunk of {size} bytes announces {announced} more, and {remaining} follow")
        if chunk.get("version") != chunks[-1].get("version"):
            raise ChunkError("the chunks name different versions")
        remaining += size
