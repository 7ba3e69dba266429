"""Streams of the etcd API survive a stall of their node, and quiet watches resume after a restart."""

import base64
import os
import re
import time
import unittest

from cluster import wait_until
from etcd_client import GrpcError, b64
from etcd_support import EtcdTest, keys_under
from support import Cluster

OUT_OF_RANGE, UNAVAILABLE = 11, 14
HAS_LEADER = {"hasleader": "true"}


class WatchTest(EtcdTest):
    size = 3

    def watch(self, node, metadata=None, **fields):
        """Returns the stream, and the revision of its creation."""
        stream = self.grpc(node).stream("Watch", metadata)
        stream.send(create_request=fields)
        return stream, stream.receive().header.revision

    def last_position(self, stream, position):
        try:
            while True:
                position = stream.receive().header.revision
        except GrpcError as error:
            self.assertEqual((error.code, error.message), (UNAVAILABLE, "etcdserver: server stopped"))
        return position

    def put(self, key, value="v"):
        return self.grpc(self.cluster.leader()).call("Put", key=key, value=value).header.revision

    def restart(self, node):
        node.terminate()
        node.start()
        self.cluster.wait_ready()

    def check_resumes(self, node, position, key, keys=None):
        """Writes `key`, which must be the next event of a watch of that key or of the range `keys`."""
        stream, _ = self.watch(node, start_revision=position + 1, **(keys or {"key": key}))
        written = self.put(key)
        self.assertEqual([event.kv.mod_revision for event in stream.receive().events], [written])

    def check_cancelled(self, node, position, key):
        stream, _ = self.watch(node, start_revision=position + 1, key=key)
        self.assertGreater(stream.receive().compact_revision, position + 1)


class ThreeNodes(WatchTest):
    def test_only_a_watch_that_asked_for_progress_gets_it_at_a_restart(self):
        node, position = self.cluster[1], self.put("plain")
        plain, _ = self.watch(node, key="plain")
        asking, _ = self.watch(node, key="plain", progress_notify=True)
        newest = self.put("other")
        self.restart(node)
        self.assertIsNone(self.last_position(plain, None))
        self.assertGreaterEqual(self.last_position(asking, 0), newest)
        self.check_resumes(node, position, "plain")

    def test_a_compaction_cancels_a_quiet_watch_at_every_node(self):
        position = self.put("other")
        self.put("other")
        self.grpc().call("Compact", revision=self.put("other"))
        for node in self.cluster:
            self.check_cancelled(node, position, "unchanged")

    def test_quiet_watches_resume_after_a_compaction_and_a_restart(self):
        leader = self.cluster.leader()
        follower = next(node for node in self.cluster if node is not leader)
        streams = [self.watch(node, key="quiet") for node in (leader, follower)]
        lines = self.gateway(follower).stream("watch", {"create_request": {"key": base64.b64encode(b"quiet").decode()}})
        self.addCleanup(lines.close)
        lines.receive()
        writer = self.grpc(leader)
        floor = max(writer.call("Put", key="other").header.revision for _ in range(3))
        writer.call("Compact", revision=floor)
        for node in (follower, *(node for node in self.cluster if node is not follower)):
            node.terminate()
            node.start()
            self.cluster.wait_ready()
        positions = [self.last_position(*stream) for stream in streams]
        positions.append(int(lines.receive()["result"]["header"]["revision"]))
        written = self.grpc().call("Put", key="quiet").header.revision
        for position in positions:
            stream, _ = self.watch(follower, key="quiet", start_revision=position + 1)
            self.assertEqual([event.kv.mod_revision for event in stream.receive().events], [written])

    def test_a_stall_of_all_nodes_ends_no_stream_that_requires_one(self):
        leader = self.cluster.leader()
        client = self.grpc(leader)
        lease = client.call("LeaseGrant", TTL=600).ID
        keeper = client.stream("LeaseKeepAlive", HAS_LEADER)
        keeper.send(ID=lease)
        keeper.receive()
        watch, _ = self.watch(leader, HAS_LEADER, key="stalled")
        for node in self.cluster:
            node.pause()
        time.sleep(3.5)  # longer than the staleness at which these streams end without a leader
        for node in self.cluster:
            node.resume()
        keeper.send(ID=lease)
        self.assertEqual(keeper.receive().TTL, 600)
        self.cluster.wait_ready()
        written = client.call("Put", key="stalled").header.revision
        self.assertEqual([event.kv.mod_revision for event in watch.receive().events], [written])


class ShortRetentionTest(WatchTest):
    flags = ("--watch-bytes", "256KiB", "--segment-bytes", "64KiB", "--log-retain", "64KiB", "--log-max", "256KiB")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.enable_history("", retention="4s")

    def put_keys(self, keys):
        client = self.grpc(self.cluster.leader())
        for first in range(0, len(keys), 100):
            client.call("Txn", success=[{"request_put": {"key": key}} for key in keys[first : first + 100]])

    def displace_recent_changes(self):
        """Nodes drop their changes in blocks of up to 1 MiB. Returns the revisions of the writes."""
        return [self.put("other", b"v" * 100_000) for _ in range(16)]

    def pass_the_retention(self):
        written = self.displace_recent_changes()
        client = self.grpc(self.cluster.leader())

        def is_compacted():
            try:
                client.call("Range", key="absent", revision=written[0])
            except GrpcError as error:
                return error.code == OUT_OF_RANGE
            return False

        wait_until(is_compacted, 30, "the floor does not rise", interval=0.2)


class ShortRetention(ShortRetentionTest):
    def count_compacted(self, node):
        counts = re.findall(r'quorate_refusals_total\{reason="COMPACTED"} (\d+)', node.http("/metrics")[1])
        return sum(map(int, counts))

    def install_a_snapshot(self, node):
        node.terminate()
        leader, missed = self.cluster.leader(), self.put("other")

        def log_is_compacted():
            self.put("filler", os.urandom(100_000))
            self.cluster.quorate("snapshot", ids=(leader.id,))
            return leader.says("log_first_index") > missed

        wait_until(log_is_compacted, 30, self.cluster.logs)
        node.start()
        wait_until(lambda: node.says("snapshots_installed"), 30, self.cluster.logs)
        self.cluster.wait_ready()

    def test_only_an_unchanged_range_resumes_after_a_crash(self):
        position = self.put("deleted")
        self.put("changed")
        self.grpc().call("DeleteRange", key="deleted")
        self.pass_the_retention()
        self.cluster[1].kill()
        self.cluster[1].start()
        self.cluster.wait_ready()
        for node in self.cluster:
            self.check_cancelled(node, position, "changed")
            self.check_cancelled(node, position, "deleted")
            self.check_resumes(node, position, f"key{node.id}")
            self.check_resumes(node, position, f"prefix{node.id}/a", keys_under(f"prefix{node.id}"))
        creation = {"key": b64("json/a"), "range_end": b64("json/m"), "start_revision": position + 1}
        lines = self.gateway().stream("watch", {"create_request": creation})
        self.addCleanup(lines.close)
        lines.receive()
        self.put("json/b")
        self.assertEqual([event["kv"]["key"] for event in lines.receive()["result"]["events"]], [b64("json/b")])

    def test_a_quiet_watch_gets_a_change_that_is_made_while_its_node_is_down(self):
        leader = self.cluster.leader()
        follower = next(node for node in self.cluster if node is not leader)
        watches = [
            (node, keys, *self.watch(node, **keys))
            for node in (follower, leader)
            for keys in ({"key": f"down{node.id}/key"}, keys_under(f"down{node.id}"))
        ]
        self.pass_the_retention()
        self.cluster.enable_history("", retention="1h")  # The changes below stay above the floor.
        self.addCleanup(self.cluster.enable_history, "", retention="4s")
        written = {}
        for node in (follower, leader):
            node.terminate()
            written[node] = self.put(f"down{node.id}/key")
            self.displace_recent_changes()
            node.start()
            self.cluster.wait_ready()
        for node, keys, stream, position in watches:
            resumed, _ = self.watch(node, start_revision=self.last_position(stream, position) + 1, **keys)
            self.assertEqual([event.kv.mod_revision for event in resumed.receive().events], [written[node]])

    def test_a_watch_among_busy_neighbours_is_told_its_position(self):
        node = self.cluster[1]
        stream, position = self.watch(node, key="jobs/1500x")
        self.put_keys([f"jobs/{number:04}" for number in range(3000)])
        self.pass_the_retention()
        self.restart(node)
        self.check_cancelled(node, position, "jobs/1500x")
        self.check_resumes(node, self.last_position(stream, position), "jobs/1500x")

    def test_a_frozen_member_does_not_hold_up_each_cancellation(self):
        leader, position = self.cluster.leader(), self.put("other")
        asking, frozen = (node for node in self.cluster if node is not leader)
        keys = [f"lost/{number}" for number in range(200)]
        self.put_keys(keys)
        self.install_a_snapshot(asking)
        self.pass_the_retention()
        self.check_cancelled(asking, position, keys[0])  # opens the connections to the members
        before = self.count_compacted(frozen)
        frozen.pause()
        self.addCleanup(frozen.resume)
        stream = self.grpc(asking).stream("Watch")
        for key in keys:
            stream.send(create_request={"key": key, "start_revision": position + 1})
        cancelled = sum(stream.receive().canceled for _ in range(2 * len(keys)))
        self.assertEqual(cancelled, len(keys))
        frozen.resume()
        self.cluster.quorate("history", "status", ids=(frozen.id,))
        self.assertLess(self.count_compacted(frozen) - before, len(keys) // 2)

    def test_a_node_that_has_seen_the_changes_asks_no_other_member(self):
        position = self.put("other")
        self.put("seen")
        self.pass_the_retention()
        asked, *others = self.cluster
        before = [self.count_compacted(node) for node in others]
        self.check_cancelled(asked, position, "seen")
        self.assertEqual([self.count_compacted(node) for node in others], before)

    def test_a_raft_snapshot_cancels_no_watch_that_another_member_knows_about(self):
        leader = self.cluster.leader()
        follower = next(node for node in self.cluster if node is not leader)
        position = self.put("other")
        self.install_a_snapshot(follower)
        self.pass_the_retention()
        self.check_resumes(follower, position, "confirmed")


class Restore(ShortRetentionTest):
    size = 1

    def restore(self, backup, *flags):
        """The test continues with the new cluster."""
        self.cluster = Cluster(3, flags=(*self.flags, "--restore", str(backup), *flags))
        self.addCleanup(self.cluster.stop)
        self.cluster.serve_etcd()
        self.cluster.__enter__()
        self.cluster.wait_ready()
        for node in self.cluster:
            node.flags = [flag for flag in node.flags if flag not in ("--restore", str(backup))]

    def test_only_a_watch_of_the_new_cluster_resumes(self):
        backup = self.cluster.directory / "backup"
        saved = self.put("other")
        self.cluster.administer("backup", backup)
        lost = self.put("lost")
        for flags in ((), ("--short-revisions=false",)):
            self.restore(backup, *flags)
            position = self.put("other")
            self.pass_the_retention()
            self.restart(self.cluster[1])
            for node in self.cluster:
                self.check_cancelled(node, saved, "unchanged")
                self.check_cancelled(node, lost, "lost")
                self.check_resumes(node, position, f"quiet{node.id}")


if __name__ == "__main__":
    unittest.main()
