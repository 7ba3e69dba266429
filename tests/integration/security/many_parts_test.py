"""A request with far too many parts is rejected before it is built, with the code of a small excess."""

import pathlib
import ssl
import unittest

import sanitizers
import wire
from security_support import ADMIN, SHOP, SecureCluster
from wire import Code, encode

MANY = 900_000
MAX_GROWTH_KIB = 20 << 10  # building the parts takes at least twice as much
DEADLINE_MS = 20_000
PUT = wire.put_command(b"key", b"value")
GROUP = b"\xfb\x07\xfc\x07"  # field 127


def inside(*path, items):
    for field in reversed(path):
        items = encode((field, items))
    return items


def empty(field, count=MANY):
    return encode((field, b"")) * count


def commands():
    """Each command, and its code for a user who is no administrator."""
    transaction = inside(6, items=empty(2))
    return {
        "transaction": (transaction, Code.TOO_LARGE),
        "merged transactions": (inside(6, items=empty(1, 100)) * (MANY // 100), Code.TOO_LARGE),
        "replaced transaction": (transaction + PUT, Code.TOO_LARGE),
        "alternating operations": ((empty(1, 1) + empty(2, 1)) * (MANY // 2) + PUT, Code.TOO_LARGE),
        "nested range transaction": (inside(21, 2, 4, 3, 4, items=empty(2)), Code.TOO_LARGE),
        "nested too deeply": (inside(21, *[2, 4] * 60, items=empty(2)), Code.INVALID),
        "packed results": (inside(9, 3, items=b"\x01" * 2 * MANY), Code.INVALID),
        "packed sessions": (inside(19, 1, items=b"\x01" * 2 * MANY), Code.TOO_LARGE),
        "unpacked sessions": (inside(19, items=encode((1, 1)) * MANY), Code.TOO_LARGE),
        "the leader's sessions": (inside(11, 1, items=b"\x01" * 2 * MANY), Code.INVALID),
        "the leader's keys": (inside(13, items=empty(1)), Code.UNSUPPORTED),
        "after an unknown field": (encode((127, 1)) + transaction, Code.UNSUPPORTED),
        "after a group": (GROUP + transaction, Code.UNSUPPORTED),
        "with a tag of over 32 bits": (b"\xb2\x80\x80\x80\x10" + transaction[1:], Code.UNSUPPORTED),
        "malformed at the end": (inside(6, items=empty(2) + b"\x12"), Code.INVALID),
        "users without names": (inside(17, items=empty(2)), Code.INVALID),
        "users": (inside(17, items=inside(2, 1, items=b"u") * (MANY // 3)), Code.DENIED),
        "removed users": (inside(17, items=empty(4)), Code.DENIED),
        "roles of a user": (inside(17, 2, items=empty(2)), Code.TOO_LARGE),
        "grants of a role": (inside(17, 3, items=empty(3)), Code.TOO_LARGE),
    }


class ManyParts(SecureCluster):
    size = 1

    def setUp(self):
        super().setUp()
        self.cluster.restrict()
        self.ok(ADMIN, "user", "set", SHOP, "--roles", "clients")
        self.process = pathlib.Path(f"/proc/{self.cluster[1].process.pid}")

    def connect(self, user):
        context = ssl.create_default_context(cafile=self.certs / "authority.crt")
        context.load_cert_chain(self.certs / f"{user}.crt", self.certs / f"{user}.key")
        connection = wire.Connection(self.cluster[1].address, timeout=30, tls=context)
        self.addCleanup(connection.close)
        return connection

    def peak_kib(self):
        return int((self.process / "status").read_text().split("VmHWM:")[1].split()[0])

    def test_commands(self):
        connection = self.connect(SHOP)
        for name, (command, code) in commands().items():
            with self.subTest(name):
                (self.process / "clear_refs").write_text("5")  # resets the peak
                before = self.peak_kib()
                self.assertEqual(connection.write(command, DEADLINE_MS).code, code)
                if not sanitizers.ACTIVE:  # they keep freed memory
                    self.assertLess(self.peak_kib() - before, MAX_GROWTH_KIB)

    def test_headers(self):
        connection = self.connect(SHOP)
        for start in (b"", GROUP):
            for kind, field, code in ((wire.MULTI_GET, 3, Code.TOO_LARGE), (wire.MEMBERS, 2, Code.INVALID)):
                reply = connection.call_many([(kind, start + empty(field, 30_000), b"")])[0]
                self.assertEqual(reply.code, code)
                self.assertIn("30000", reply.message)

    def test_the_largest_valid_requests_pass(self):
        connection = self.connect(ADMIN)
        read = encode((1, encode((1, b"a"), (2, b"b"))), *((field, 1) for field in range(2, 11)))
        grants = inside(4, 1, items=b"key") * 1024
        roles = b"".join(inside(3, items=encode((1, b"role%d" % number)) + grants) for number in range(20))
        for command in (
            inside(21, items=inside(2, 3, items=read) * 4096),
            inside(19, 1, items=wire.varint(1 << 40) * 10_000),
            inside(17, items=roles),
        ):
            reply = connection.write(command, DEADLINE_MS)
            self.assertTrue(reply.ok, reply.message)
        self.assertTrue(connection.multi_get([b"key"] * 1000, deadline_ms=DEADLINE_MS)[0].ok)
        self.assertEqual(connection.write(inside(17, items=empty(4)), DEADLINE_MS).code, Code.TOO_MANY)


if __name__ == "__main__":
    unittest.main()
