"""Streams of the etcd API survive a stall of their node, and quiet watches resume after a planned restart."""

import base64
import time
import unittest

from etcd_client import GrpcError
from etcd_support import EtcdTest

UNAVAILABLE = 14
HAS_LEADER = {"hasleader": "true"}


class ThreeNodes(EtcdTest):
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


if __name__ == "__main__":
    unittest.main()
