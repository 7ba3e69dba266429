"""A new cluster serves revisions from 1, unless that would hide a key."""

import unittest

from etcd_support import EtcdTest

ALL_KEYS = {"key": b"\0", "range_end": b"\0"}


def watch_from(client, revision):
    """Returns the first reply that has events or ends the watch."""
    stream = client.stream("Watch")
    stream.send(create_request={**ALL_KEYS, "start_revision": revision})
    created = stream.receive()
    return created if created.canceled else stream.receive()


class NewCluster(EtcdTest):
    flags = ("--watch-bytes", "256KiB")

    def check_first_revision(self, written):
        client = self.grpc()
        self.assertEqual(client.call("Range", revision=1, **ALL_KEYS).count, 0)
        self.assertEqual(watch_from(client, 1).events[0].kv.mod_revision, written)
        self.assertIn("compacted", watch_from(client, -1).cancel_reason)

    def test_revision_1_is_served_until_history_is_switched_off(self):
        client = self.grpc()
        written = client.call("Put", key="a").header.revision
        self.check_first_revision(written)
        for _ in range(8):  # The first change then exists only in the history rows.
            client.call("Put", key="a", value=b"v" * 200_000)
        self.cluster[1].terminate()
        self.cluster[1].start()
        self.cluster.wait_ready()
        self.check_first_revision(written)
        self.grpc().call("DeleteRange", key="a")
        self.cluster.administer("history", "off")
        self.cluster.enable_history("")
        self.grpc_error(11, self.grpc().call, "Range", key="a", revision=1)


class EarlierKey(EtcdTest):
    prefix = None

    def test_a_deleted_key_is_not_hidden(self):
        self.cluster.administer("put", "a", "v")
        self.cluster.administer("del", "a")
        self.cluster.enable_history("")
        self.grpc_error(11, self.grpc().call, "Range", key="a", revision=1)
        self.assertGreater(watch_from(self.grpc(), 1).compact_revision, 1)


if __name__ == "__main__":
    unittest.main()
