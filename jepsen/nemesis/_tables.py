"""Locates the blocks of RocksDB's tables, in format version 5. A uniformly random offset would miss the small ones."""

import contextlib
import random
import struct
from dataclasses import dataclass
from pathlib import Path

from wire import read_varint

MAGIC = struct.pack("<Q", 0x88E241B785F4CFF7)
FOOTER_BYTES = (
    53  # the type of the checksums, the handles of the metaindex and the index, padding, the version and MAGIC
)
TRAILER_BYTES = 5  # after each block: its type of compression and its checksum
MIN_BLOCK_BYTES = 16  # No data block is shorter. Their exact bounds are in the index, which is compressed.


@dataclass(frozen=True)
class Table:
    path: Path
    family: str
    blocks: dict[str, range]  # by kind, offsets that belong to such a block


@dataclass(frozen=True)
class Place:
    table: Table
    kind: str
    offset: int

    def __str__(self) -> str:
        return f"byte {self.offset} of {self.table.path.name} ({self.kind}, column family {self.table.family})"


def _handle(data: bytes, at: int = 0) -> tuple[range, int]:
    """Returns a block with its trailer, and the position after the handle."""
    offset, at = read_varint(data, at)
    size, at = read_varint(data, at)
    return range(offset, offset + size + TRAILER_BYTES), at


def _entries(data: bytes, block: range) -> dict[bytes, bytes]:
    """Decodes an uncompressed block, which ends with its 32-bit restart points and their number."""
    count_at = block.stop - TRAILER_BYTES - 4
    end = count_at - 4 * struct.unpack_from("<I", data, count_at)[0]
    entries, key, at = {}, b"", block.start
    while at < end:
        shared, at = read_varint(data, at)
        unshared, at = read_varint(data, at)
        size, at = read_varint(data, at)
        key = key[:shared] + data[at : at + unshared]
        at += unshared + size
        entries[key] = data[at - size : at]
    return entries


def _parse(path: Path, data: bytes) -> Table:
    footer = range(len(data) - FOOTER_BYTES, len(data))
    metaindex, at = _handle(data, footer.start + 1)
    top_index, _ = _handle(data, at)
    named = {name: _handle(value)[0] for name, value in _entries(data, metaindex).items()}
    properties = _entries(data, named[b"rocksdb.properties"])
    records = range(read_varint(properties[b"rocksdb.data.size"], 0)[0])
    bloom = next((block for name, block in named.items() if name.startswith(b"fullfilter.")), range(0))
    blocks = {
        "first data block": records[:MIN_BLOCK_BYTES],
        "last data block": records[-MIN_BLOCK_BYTES:],
        "any data block": records,
        "filter": bloom,
        "index": range(max(records.stop, bloom.stop), top_index.stop),
        "properties": named[b"rocksdb.properties"],
        "metaindex": metaindex,
        "footer": footer,
    }
    return Table(
        path, properties[b"rocksdb.column.family.name"].decode(), {kind: one for kind, one in blocks.items() if one}
    )


def tables_in(data_dir: Path) -> list[Table]:
    """The complete tables, oldest first. A running node may remove them at any time."""
    tables = []
    with contextlib.suppress(FileNotFoundError):
        for path in sorted(data_dir.glob("db-*/*.sst")):
            if (data := path.read_bytes()).endswith(MAGIC):
                tables.append(_parse(path, data))
    return tables


def choose_place(data_dir: Path, chance: random.Random) -> Place | None:
    """Each column family and each kind of block is equally likely. The newest table is preferred, because requests read it."""
    if not (tables := tables_in(data_dir)):
        return None
    family = chance.choice(sorted({table.family for table in tables}))
    tables = [table for table in tables if table.family == family]
    table = chance.choice((tables[-1], chance.choice(tables)))
    kind = chance.choice(list(table.blocks))
    return Place(table, kind, chance.choice(table.blocks[kind]))
