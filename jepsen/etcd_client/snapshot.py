"""Receives and parses the snapshots of the etcd port. It does not support the inline buckets of etcd's own files."""

import hashlib
import struct
from collections.abc import Iterator

import proto_schema
from etcd_client.calls import Stream
from etcd_client.chunks import check_snapshot_chunks
from proto_schema import Message

STORED = proto_schema.load("src/etcd_format/stored.proto")
TRAILER_BYTES, REVISION_BYTES, BRANCH_PAGE = 32, 17, 1


def receive_blobs(stream: Stream) -> bytes:
    chunks = list(stream)
    check_snapshot_chunks(chunks)
    return b"".join(chunk.blob for chunk in chunks)


class Snapshot:
    def __init__(self, data: bytes) -> None:
        if hashlib.sha256(data[:-TRAILER_BYTES]).digest() != data[-TRAILER_BYTES:]:
            raise ValueError("the snapshot has a wrong trailer")
        self.data = data
        self._page_size, root = struct.unpack_from("<I4xQ", data, 24)
        self.buckets = {
            name.decode(): dict(self._rows(int.from_bytes(value[:8], "little"))) for name, value in self._rows(root)
        }
        self.revision = int.from_bytes(self.buckets["meta"][b"finishedCompactRev"][:8], "big")

    def messages(self, bucket: str, name: str) -> list[Message]:
        return [STORED.decode(name, value) for value in self.buckets[bucket].values()]

    def keys(self, deleted: bool = False) -> dict[bytes, Message]:
        rows = zip(self.buckets["key"], self.messages("key", "KeyValue"))
        return {record.key: record for revision, record in rows if (len(revision) > REVISION_BYTES) == deleted}

    def _rows(self, page: int) -> Iterator[tuple[bytes, bytes]]:
        start = page * self._page_size
        flags, count = struct.unpack_from("<8xHH", self.data, start)
        for element in range(start + 16, start + 16 * (count + 1), 16):
            if flags == BRANCH_PAGE:
                yield from self._rows(*struct.unpack_from("<8xQ", self.data, element))
            else:
                offset, key_size, value_size = struct.unpack_from("<4xIII", self.data, element)
                value = element + offset + key_size
                yield self.data[element + offset : value], self.data[value : value + value_size]
