"""Watches of the etcd API on a real cluster."""

import re
import unittest

from cluster import wait_until
from etcd_client import GrpcError, prefix_end
from etcd_support import EtcdTest
from kv import history_wire
from metrics_support import total

DENIED = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"


def under(prefix):
    return {"key": prefix, "range_end": prefix_end(prefix)}


def put(client, key, value="v"):
    """Repeats the put while the cluster has no leader, and returns its revision."""

    def attempt():
        try:
            return client.call("Put", key=key, value=value).header.revision
        except GrpcError as error:
            if error.code != 14:
                raise
            return 0

    return wait_until(attempt, 30, lambda: f"no put of {key} succeeded")


def until_progress(stream):
    """Requests progress, and returns the responses before the answer, and its revision."""
    stream.send(progress_request={})
    responses = []
    while (response := stream.receive()).watch_id != -1:
        responses.append(response)
    return responses, response.header.revision


def revisions(responses):
    return [event.kv.mod_revision for response in responses for event in response.events]


class WatchTest(EtcdTest):
    def watch(self, client, metadata=None, **fields):
        stream = client.stream("Watch", metadata)
        stream.send(create_request=fields)
        response = stream.receive()
        self.assertTrue(response.created and not response.canceled, response)
        return stream


class Watches(WatchTest):
    size = 3
    prefix = "etcd/"
    flags = ("--watch-bytes", "1MiB")  # so that watches which fall behind need the history rows

    def test_progress_follows_the_events_of_a_slow_reader(self):
        writer = self.grpc(self.cluster[2])
        stream = self.watch(self.grpc(window=1 << 16), prev_kv=True, **under("slow/"))
        written = [put(writer, "slow/a", bytes([number]) * (200 << 10)) for number in range(16)]
        elsewhere = put(writer, "elsewhere")
        responses, progress = until_progress(stream)
        self.assertEqual(revisions(responses), written)
        self.assertGreaterEqual(progress, elsewhere)
        events = [event for response in responses for event in response.events]
        self.assertEqual([event.prev_kv for event in events[1:]], [event.kv for event in events[:-1]])

    def test_compaction_cancels_a_slow_reader(self):
        writer = self.grpc()
        stream = self.watch(self.grpc(window=1 << 16), **under("compacted/"))
        written = [put(writer, "compacted/a", b"v" * (400 << 10)) for _ in range(16)]
        writer.call("Compact", revision=written[-1])
        responses = [stream.receive()]
        while not responses[-1].canceled:
            responses.append(stream.receive())
        seen = revisions(responses)
        self.assertEqual(seen, written[: len(seen)])
        self.assertEqual(responses[-1].compact_revision, written[-1])

        below = self.watch(writer, start_revision=written[-1] - 1, **under("compacted/")).receive()
        self.assertEqual((below.canceled, below.compact_revision), (True, written[-1]))
        at_floor = self.watch(writer, start_revision=written[-1], prev_kv=True, **under("compacted/")).receive()
        self.assertEqual(revisions([at_floor]), written[-1:])
        self.assertNotIn("prev_kv", at_floor.events[0])

    def test_many_watches_are_counted_and_released(self):
        def counted():
            return int(re.search(r"^quorate_etcd_watches (\d+)", self.cluster[3].http("/metrics")[1], re.M)[1])

        client = self.grpc(self.cluster[3])
        stream = client.stream("Watch")
        for number in range(300):
            stream.send(create_request={"key": f"many/{number}"})
        self.assertEqual([stream.receive().watch_id for _ in range(300)], list(range(300)))
        put(client, "many/277")
        self.assertEqual([response.watch_id for response in until_progress(stream)[0]], [277])
        wait_until(lambda: counted() >= 300, 20, counted)
        client.close()
        wait_until(lambda: counted() == 0, 20, counted)

    def test_a_watch_survives_the_leader_and_ends_only_if_it_requires_one(self):
        leader = self.cluster.leader()
        node, other = (node for node in self.cluster if node is not leader)
        client = self.grpc(node)
        stream = self.watch(client, **under("leader/"))
        before = put(client, "leader/a")
        leader.kill()
        self.addCleanup(self.cluster.wait_ready)
        self.addCleanup(leader.start)
        after = put(client, "leader/b")
        seen = revisions(until_progress(stream)[0])
        self.assertEqual((seen[0], seen[-1]), (before, after))

        strict = self.watch(client, {"hasleader": "true"}, **under("leader/"))
        other.kill()
        try:
            self.assertEqual(self.grpc_error(14, strict.receive).message, "etcdserver: no leader")
        finally:
            other.start()
        last = put(client, "leader/c")
        self.assertEqual(revisions(until_progress(stream)[0])[-1], last)


class Permissions(WatchTest):
    tls = True

    def test_permissions_and_the_quota(self):
        self.cluster.certify("--clients", "anna")
        self.cluster.administer("role", "set", "shop", "--grant", "watch:a/", "--grant", "watch:b/")
        self.cluster.administer("user", "set", "anna", "--roles", "shop", "--limits", "watches=2")
        self.cluster.restrict()
        stream = self.grpc(user="anna").stream("Watch")
        for prefix in ("a/", "b/", "c/", "a/"):
            stream.send(create_request=under(prefix))
        self.assertEqual(
            [stream.receive().cancel_reason for _ in range(4)],
            ["", "", DENIED, "user anna has reached the quota of 2 watches on this node"],
        )

        self.cluster.administer("role", "set", "shop", "--grant", "watch:a/")
        writer = self.grpc()
        put(writer, "b/secret")
        response = stream.receive()
        self.assertEqual((response.watch_id, response.canceled, response.cancel_reason), (1, True, DENIED))
        allowed = put(writer, "a/public")
        self.assertEqual(revisions(until_progress(stream)[0]), [allowed])


class ChangedPermissions(WatchTest):
    tls = True

    def test_a_new_watch_has_the_current_revision_and_permissions(self):
        self.cluster.certify("--clients", "anna")
        self.cluster.administer("role", "set", "shop", "--grant", "watch:a/")
        self.cluster.administer("user", "set", "anna", "--roles", "shop")
        self.cluster.restrict()
        stream, writer = self.grpc(user="anna").stream("Watch"), self.grpc()

        def create(prefix):
            written = put(writer, "other")
            stream.send(create_request=under(prefix))
            response = stream.receive()
            self.assertGreaterEqual(response.header.revision, written)
            if not response.canceled:
                stream.send(cancel_request={"watch_id": response.watch_id})
                self.assertTrue(stream.receive().canceled)
            return response.cancel_reason

        def direct_reads():
            return total(self.cluster[1], "quorate_direct_reads_total")

        for allowed, denied in (("b/", "a/"), ("a/", "b/")):
            # The port keeps the permissions only while it reads on its own thread.
            before = direct_reads()
            wait_until(lambda: create("c/") == DENIED and direct_reads() >= before + 6, 30, lambda: "no direct reads")
            self.cluster.administer("role", "set", "shop", "--grant", f"watch:{allowed}")
            self.assertEqual([create(denied), create(allowed)], [DENIED, ""])


class SharedQuota(WatchTest):
    tls = True

    def test_a_watch_ends_with_a_reason_while_native_clients_hold_the_quota(self):
        self.cluster.certify("--clients", "anna")
        self.cluster.administer("role", "set", "shop", "--grant", "watch:a/")
        self.cluster.administer("user", "set", "anna", "--roles", "shop", "--limits", "watches=1")
        self.cluster.restrict()
        native = history_wire.Client(self.cluster[1], self.tls_context("anna", "h2"))
        self.addCleanup(native.close)
        native.start_watch(b"a/native", b"a/nativf", put(self.grpc(), "other"))
        native.history()  # the node has then received the watch
        response = self.watch(self.grpc(user="anna"), **under("a/")).receive()
        self.assertTrue(response.canceled)
        self.assertEqual(response.cancel_reason, "other clients of user anna hold its quota of 1 watches")


if __name__ == "__main__":
    unittest.main()
