"""Sends each write in every encoding. The encoding must change neither its effect nor the rules that apply to it."""

import ssl
import unittest

import wire
from security_support import ADMIN, SHOP, SecureCluster
from wire import Code, encode

DEADLINE_MS = 20_000
GLOBAL_WAIT_US = 20_000
HOUR_US = 3_600_000_000


def writes(key, value=b"2"):
    """For each write: its form in a Command, in an Operation and in a RangeOperation, and what it leaves of the value 1."""

    def forms(in_command, in_operation, fields, in_range, result):
        body = encode((1, key), *fields)
        return encode((in_command, body)), encode((in_operation, body)), encode(in_range), result

    def range_put(*fields):
        return 1, encode((1, key), *fields)

    return {
        "put": forms(1, 1, [(2, value)], range_put((2, value)), value),
        "delete": forms(2, 2, [], (2, encode((1, encode((1, key))))), None),
        "increment": forms(4, 3, [(2, wire.zigzag(5))], range_put((10, 1), (11, wire.zigzag(5))), b"6"),
        "append": forms(5, 4, [(2, value)], range_put((2, value), (10, 2)), b"1" + value),
        "touch": forms(12, 6, [(2, HOUR_US)], range_put((5, HOUR_US), (10, 3)), b"1"),
    }


def encodings(alone, operation, range_operation):
    """The comparisons are false, and name a key that every user may read."""
    false_compare = encode((1, b"open/absent"), (3, 1))
    false_range_compare = encode((1, encode((1, b"open/absent"))), (3, 1))
    then = encode((2, range_operation))
    otherwise = encode((1, false_range_compare), (3, range_operation))
    return {
        "alone": alone,
        "then": encode((6, encode((2, operation)))),
        "otherwise": encode((6, encode((1, false_compare), (3, operation)))),
        "range then": encode((21, then)),
        "range otherwise": encode((21, otherwise)),
        "nested then": encode((21, encode((1, false_range_compare), (3, encode((4, then)))))),
        "nested otherwise": encode((21, encode((2, encode((4, otherwise)))))),
    }


class EveryEncoding(SecureCluster):
    size = 1

    def setUp(self):
        super().setUp()
        self.cluster.restrict()
        self.ok(ADMIN, "role", "set", "drop", "--grant", "write:drop/", "--grant", "read:open/")
        self.ok(ADMIN, "user", "set", SHOP, "--roles", "drop")
        self.admin, self.writer = self.connect(ADMIN), self.connect(SHOP)

    def connect(self, user):
        context = ssl.create_default_context(cafile=self.certs / "authority.crt")
        context.load_cert_chain(self.certs / f"{user}.crt", self.certs / f"{user}.key")
        connection = wire.Connection(self.cluster[1].address, timeout=30, tls=context)
        self.addCleanup(connection.close)
        return connection

    def send_all(self, connection, key):
        """Yields the write, its name with the encoding, the reply, and whether the key then has the write's result."""
        for write, (*forms, result) in writes(key).items():
            for encoding, command in encodings(*forms).items():
                self.assertTrue(self.admin.put(key, b"1", DEADLINE_MS).ok)
                reply = connection.write(command, DEADLINE_MS)
                stored = self.admin.get(key, "strong", DEADLINE_MS)
                yield write, f"{write}, {encoding}", reply, (stored.value if stored.found else None) == result

    def test_a_write_needs_its_permissions(self):
        for write, name, reply, done in self.send_all(self.writer, b"drop/k"):
            expected = (
                (Code.DENIED, False) if write == "increment" else (Code.OK, True)
            )  # An increment returns the value.
            self.assertEqual((reply.code, done), expected, name)
        for _, name, reply, _ in self.send_all(self.writer, b"open/k"):
            self.assertEqual(reply.code, Code.DENIED, name)

    def test_a_write_of_a_global_key_follows_its_notice(self):
        self.ok(ADMIN, "global", "add", "global/", "--wait", f"{GLOBAL_WAIT_US}us")
        before = self.admin.put(b"plain", b"", DEADLINE_MS).certificate.applied_index
        for _, name, reply, done in self.send_all(self.admin, b"global/k"):
            self.assertTrue(reply.ok and done, name)
            # The entries are the preparing put, this write, and a notice for each of them.
            self.assertGreaterEqual(reply.certificate.applied_index - before, 4, name)
            before = reply.certificate.applied_index

    def test_only_a_reader_learns_the_length_from_an_append(self):
        self.assertTrue(self.admin.put(b"drop/large", b"x" * 1_048_000, DEADLINE_MS).ok)
        for name, command in encodings(*writes(b"drop/large", b"y" * 1000)["append"][:3]).items():
            shown, hidden = self.admin.write(command, DEADLINE_MS), self.writer.write(command, DEADLINE_MS)
            self.assertEqual((shown.code, shown.have), (Code.VALUE_TOO_LARGE, 1_049_000), name)
            self.assertEqual((hidden.code, hidden.have), (Code.VALUE_TOO_LARGE, 0), name)
            self.assertNotIn("1049000", hidden.message, name)


if __name__ == "__main__":
    unittest.main()
