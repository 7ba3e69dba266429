"""Opening writes against real nodes. The field numbers are spelled out, because they must never change."""

import os
import unittest

from cluster import wait_until
from session_support import TTL, read, write
from support import ClusterTest
from wire import Code, encode, in_session, increment_command, open_session_command, put_command, transaction_command


def opening(command, token, ttl_us=TTL):
    return command + encode((20, encode((1, ttl_us), (2, token))))


def acquire(key, token, ttl_us=TTL):
    # A put has the same field number in a command and in a transaction's operation.
    return opening(transaction_command([(key, 0)], [put_command(key, b"held", attach=True)]), token, ttl_us)


def close_by_token(token):
    return encode((10, encode((3, token))))


class OpeningWrites(ClusterTest):
    def test_a_retry_at_a_new_leader_gets_the_same_session(self):
        token = os.urandom(16)
        first = write(self.cluster, acquire(b"lock", token))
        self.assertTrue(first.ok, first)
        self.cluster.leader().terminate()
        again = write(self.cluster, acquire(b"lock", token))
        self.assertEqual((again.repeated, again.mod_index), (True, first.mod_index))
        guarded = in_session(increment_command(b"count"), first.mod_index, 2, acked_below=2, guard_key=b"lock")
        self.assertEqual(write(self.cluster, guarded).number, 1)
        self.assertEqual(write(self.cluster, acquire(b"lock", token)).code, Code.SESSION_SEQ_GONE)
        self.assertTrue(write(self.cluster, close_by_token(token)).ok)
        self.assertEqual(write(self.cluster, acquire(b"lock", token)).code, Code.SESSION_EXPIRED)
        self.assertIsNone(read(self.cluster, b"lock"))

    def test_the_session_expires(self):
        self.assertTrue(write(self.cluster, acquire(b"brief", os.urandom(16), 1_000_000)).ok)
        wait_until(lambda: read(self.cluster, b"brief") is None, 20, "the key outlived its session")

    def test_invalid_commands_are_rejected(self):
        token = os.urandom(16)
        for command in (
            acquire(b"k", b"short"),
            acquire(b"k", token, 1),
            in_session(acquire(b"k", token), 1, 1),
            opening(put_command(b"k", b""), token),
            opening(open_session_command(TTL), token),
            close_by_token(b"short"),
        ):
            self.assertEqual(write(self.cluster, command).code, Code.INVALID)


if __name__ == "__main__":
    unittest.main()
