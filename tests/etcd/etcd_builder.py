"""Builds etcd database files, including those that a real etcd writes only in rare cases."""

import hashlib
import json
import struct

import proto_schema

STORED = proto_schema.load("src/etcd_format/stored.proto")
BRANCH, LEAF, META = 1, 2, 4
FAN_OUT = 8


def revision_key(main, sub=0):
    return struct.pack(">QcQ", main, b"_", sub)


def with_trailer(data):
    return data + hashlib.sha256(data).digest()


def crc32c(data, crc=0):
    crc ^= 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


def snap_file(index, *paths):
    """Returns a file of member/snap whose v2 store has these keys."""
    root = {"Path": "/", "Children": {"1": {"Path": "/1", "Children": {}}}}
    for path in paths:
        parent = root
        for name in path.split("/")[1:]:
            parent["Children"] = parent["Children"] or {}
            parent = parent["Children"].setdefault(
                name, {"Path": f"{parent['Path'].rstrip('/')}/{name}", "Children": None}
            )
    data = STORED.encode("SnapData", {"store": json.dumps({"Root": root}), "position": {"index": index}})
    return STORED.encode("SnapFile", {"crc": crc32c(data), "data": data})


def wal_segment(*records):
    """Each record is its type, the name of its message, and the fields."""
    segment, crc = b"", 0
    for kind, name, fields in records:
        data = STORED.encode(name, fields)
        crc = crc32c(data, crc)
        record = STORED.encode("WalRecord", {"type": kind, "crc": crc, "data": data})
        segment += struct.pack("<Q", len(record)) + record + bytes(-len(record) % 8)
    return segment


def node(kind, pairs, flags=0):
    """Returns a page without its header. The values of a branch are page numbers."""
    elements, data = b"", b""
    for number, (key, value) in enumerate(pairs):
        offset = 16 * (len(pairs) - number) + len(data)
        if kind == LEAF:
            elements, data = elements + struct.pack("<4I", flags, offset, len(key), len(value)), data + key + value
        else:
            elements, data = elements + struct.pack("<IIQ", offset, len(key), value), data + key
    return elements + data


class Pages:
    def __init__(self, size):
        self.size, self.data = size, bytearray(2 * size)

    def add(self, kind, pairs, flags=0):
        number, body = len(self.data) // self.size, node(kind, pairs, flags)
        self.data += struct.pack("<QHHI", number, kind, len(pairs), (15 + len(body)) // self.size) + body
        self.data += bytes(-len(self.data) % self.size)
        return number

    def bucket(self, pairs):
        if len(pairs) < 3:  # inline
            return bytes(16) + struct.pack("<QHHI", 0, LEAF, len(pairs), 0) + node(LEAF, pairs)
        kind = LEAF
        while len(pairs) > 1:
            pairs = [(pairs[at][0], self.add(kind, pairs[at : at + FAN_OUT])) for at in range(0, len(pairs), FAN_OUT)]
            kind = BRANCH
        return struct.pack("<QQ", pairs[0][1], 0)

    def write_meta(self, number, root, transaction):
        meta = struct.pack(
            "<4I5Q", 0xED0CDAED, 2, self.size, 0, root, 0, 2**64 - 1, len(self.data) // self.size, transaction
        )
        checksum = 0xCBF29CE484222325
        for byte in meta:
            checksum = (checksum ^ byte) * 0x100000001B3 % 2**64
        struct.pack_into("<QHHI56sQ", self.data, number * self.size, number, META, 0, 0, meta, checksum)


class EtcdBuilder:
    """Each put and deletion takes a revision of its own, unless `sub` adds it to the last one."""

    def __init__(self):
        self.buckets = {name: {} for name in ("auth", "authRoles", "authUsers", "key", "lease", "meta")}
        self.revision, self.current = 1, {}

    def put(self, key, value=b"v", lease=0, sub=0):
        self.revision += not sub
        before = self.current.get(key, {"create_revision": self.revision, "version": 0})
        self.current[key] = {
            **before,
            "key": key,
            "value": value,
            "lease": lease,
            "mod_revision": self.revision,
            "version": before["version"] + 1,
        }
        self.buckets["key"][revision_key(self.revision, sub)] = STORED.encode("KeyValue", self.current[key])
        return self.revision

    def delete(self, key, sub=0):
        self.revision += not sub
        self.current.pop(key, None)
        self.buckets["key"][revision_key(self.revision, sub) + b"t"] = STORED.encode("KeyValue", {"key": key})
        return self.revision

    def grant(self, lease, ttl):
        self.buckets["lease"][struct.pack(">q", lease)] = STORED.encode("Lease", {"id": lease, "ttl": ttl})

    def encode(self, page_size=4096):
        pages = Pages(page_size)
        buckets = [(name.encode(), pages.bucket(sorted(pairs.items()))) for name, pairs in sorted(self.buckets.items())]
        root = pages.add(LEAF, buckets, flags=1)
        for number in (0, 1):
            pages.write_meta(number, root, transaction=number)
        return bytes(pages.data)
