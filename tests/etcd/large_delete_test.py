#!/usr/bin/env python3
"""A large range delete is atomic or fails, unless it asks for steps. The largest native one ends no watch."""

import unittest

from etcd_support import EtcdTest, keys_under
from support import OK, USAGE

INVALID_ARGUMENT = 3
MOST_KEYS = 100_000  # of a DeleteRange
NATIVE_KEY_BYTES, BYTES_PER_KEY = 4 << 20, 96
PATIENT = ("--deadline", "60s")
STEPS = {"quorate-steps": "true"}


class LargeDeleteTest(EtcdTest):
    def fill(self, keys):
        lines = b"".join(key + b"\tv\n" for key in keys)
        self.expect(OK, *PATIENT, "import", "--format", "lines", "-", stdin=lines, timeout=120)

    def fill_long_values(self, call):
        """Writes more than 64 MiB, and returns the range."""
        for number in range(46):
            call("Put", key=f"long/{number}", value=bytes(1_500_000))
        return keys_under("long")


class Port(LargeDeleteTest):
    def test_values_count_only_if_they_are_returned(self):
        call = self.grpc(timeout=60).call
        large = self.fill_long_values(call)
        self.assertIn("64 MiB", self.grpc_error(INVALID_ARGUMENT, call, "DeleteRange", prev_kv=True, **large).message)
        reply = call("DeleteRange", **large)
        self.assertEqual(reply.deleted, 46)
        self.assertEqual(call("Range", revision=reply.header.revision - 1, count_only=True, **large).count, 46)

    def test_too_many_keys_need_steps(self):
        call, many = self.grpc(timeout=60).call, keys_under("many")
        self.fill(b"many/%d" % number for number in range(MOST_KEYS + 1))
        self.assertIn("quorate-steps", self.grpc_error(INVALID_ARGUMENT, call, "DeleteRange", **many).message)
        self.assertEqual(call("DeleteRange", STEPS, **many).deleted, MOST_KEYS + 1)

    def test_steps_accept_every_request(self):
        call = self.grpc().call
        for request in {"key": "k"}, {"key": "k", "range_end": "l"}, {"key": "k", "range_end": "l", "prev_kv": True}:
            call("Put", key="k")
            self.assertEqual(call("DeleteRange", STEPS, key="l", range_end="a").deleted, 0)
            reply = call("DeleteRange", STEPS, **request)
            self.assertEqual((reply.deleted, len(reply.prev_kvs)), (1, int("prev_kv" in request)))


class UnderAHold(LargeDeleteTest):
    flags = ("--hold-feature-version", "23")

    def test_long_values_need_steps(self):
        call = self.grpc(timeout=60).call
        large = self.fill_long_values(call)
        self.assertIn("quorate-steps", self.grpc_error(INVALID_ARGUMENT, call, "DeleteRange", **large).message)
        self.assertEqual(call("DeleteRange", STEPS, **large).deleted, 46)


class SmallestNode(LargeDeleteTest):
    flags = ("--memory", "384MiB")

    def test_a_watch_receives_the_largest_native_delete(self):
        for name, key_bytes in ("a", 8), ("b", 4096):
            most = NATIVE_KEY_BYTES // (key_bytes + BYTES_PER_KEY)
            keys = [f"{name}/{number}".ljust(key_bytes, "k").encode() for number in range(most + 1)]
            self.fill(keys)
            self.expect(USAGE, *PATIENT, "del", "--prefix", f"{name}/")
            self.grpc().call("DeleteRange", key=keys.pop())
            stream = self.grpc(timeout=60).stream("Watch")
            stream.send(create_request=keys_under(name))
            stream.receive()
            self.expect(OK, *PATIENT, "del", "--prefix", f"{name}/")
            reply = stream.receive()
            self.assertEqual(len(reply.events), most, reply.cancel_reason)


if __name__ == "__main__":
    unittest.main()
