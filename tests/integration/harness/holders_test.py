"""The relay of the user's program, the nemesis `holders` and the count of handovers, without a cluster."""

import random
import resource
import signal
import socket
import subprocess
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import nemesis
import proto_schema
import wire
from cluster import wait_until
from etcd_client import hpack, http2
from harness.program import handovers, process_tree
from harness.program.cluster_view import Change, HolderState
from harness.program.holdings import Holdings
from harness.program.tap.calls import LEASE, SESSION, Call, HolderId
from harness.program.tap.native import NativeDecoder
from harness.program.tap.relay import Relay
from harness.program.tap.traffic import Link, Traffic
from harness.program.tap.web import WebDecoder

NATIVE, ETCD = proto_schema.load("client/proto/wire.proto"), proto_schema.load("src/etcd_api/proto/etcd.proto")
LEASE_7, SESSION_7 = HolderId(LEASE, 7), HolderId(SESSION, 7)
CLAIM = Call({LEASE_7}, {LEASE_7}, writes=True)


def bytewise(decoder, data):
    return [call for at in range(len(data)) for call in decoder.requests(data[at : at + 1])]


class Decoders(unittest.TestCase):
    def write(self, command):
        header = NATIVE.encode("RequestHeader", {"request_id": "k3f9a-2.1c"})
        return wire.frame(wire.WRITE, 1, header, NATIVE.encode("Command", command))

    def test_native_calls(self):
        nested = {"otherwise": [{"transaction": {"then": [{"put": {"key": "k", "lease": 7}}]}}]}
        for command, expected in (
            ({"range_transaction": nested}, Call({LEASE_7}, {LEASE_7}, writes=True)),
            ({"put": {"key": "k", "attach": True}, "session": {"id": 7}}, Call({SESSION_7}, {SESSION_7}, writes=True)),
            ({"delete": {"key": "k"}, "session": {"id": 7}}, Call({SESSION_7}, writes=True)),
            ({"keep_session": {"id": 7}}, Call({SESSION_7}, renews=True)),
            ({"revoke_lease": {"id": 7}}, Call({LEASE_7}, ends=True)),
        ):
            expected.client = "k3f9a-2."
            self.assertEqual(bytewise(NativeDecoder({}, None), wire.hello_frame() + self.write(command)), [expected])

    def test_a_lock_that_opens_its_session(self):
        decoder = NativeDecoder({}, attached := mock.Mock())
        decoder.requests(self.write({"transaction": {"then": [{"put": {"key": "k", "attach": True}}]}, "opening": {}}))
        decoder.replies(wire.frame(wire.WRITE, 1, NATIVE.encode("ReplyHeader", {"mod_index": 7})))
        attached.assert_called_once_with(SESSION_7, 7, [b"k"])

    def test_replies_lead_a_client_to_the_relay(self):
        def replies(address):
            hint = {"node_id": 1, "client_address": address}
            hello = NATIVE.encode("HelloReply", {"leader": hint, "members": [{"client_address": "a:10"}, hint]})
            error = NATIVE.encode("ReplyHeader", {"error": {"leader": hint}})
            return wire.frame(wire.HELLO, 0, hello) + wire.frame(wire.GET, 1, error, b"a:1")

        self.assertEqual(NativeDecoder({b"a:1": b"relay:2"}, None).replies(replies("a:1")), replies("relay:2"))

    def test_http_calls(self):
        requests = (
            b"GET /readyz HTTP/1.1\r\n\r\nPUT /v1/keys/k?lease=7 HTTP/1.1\r\nContent-Length: 4\r\n\r\n\r\n\r\n"
            b'POST /v3/lease/keepalive HTTP/1.1\r\ntransfer-encoding: chunked\r\n\r\na\r\n{"ID":"7"}\r\n0\r\n\r\n'
            b"GET /v1/watch?prefix=a HTTP/1.1\r\n\r\n"
        )
        self.assertEqual(bytewise(WebDecoder(), requests), [CLAIM, Call({LEASE_7}, renews=True), Call(watches=True)])

    def test_grpc_calls(self):
        def stream(number, path, *messages):
            data = b"".join(b"\0" + len(one).to_bytes(4, "big") + one for one in messages)
            headers = http2.frame(http2.HEADERS, http2.END_HEADERS, number, hpack.encode([(":path", path)]))
            return headers + http2.frame(http2.DATA, 0, number, data)

        renewal = ETCD.encode("LeaseKeepAliveRequest", {"ID": 7})
        transaction = ETCD.encode("TxnRequest", {"success": [{"request_put": {"key": "k", "lease": 7}}]})
        requests = stream(1, "/etcdserverpb.KV/Txn", transaction)
        requests += stream(3, "/etcdserverpb.Lease/LeaseKeepAlive", renewal, renewal)
        self.assertEqual(bytewise(WebDecoder(), http2.PREFACE + requests), [CLAIM, *[Call({LEASE_7}, renews=True)] * 2])


class Scenes(unittest.TestCase):
    """Three clients hold one session each. The cluster is a dictionary."""

    def start(self, ttl=2, processes=(None, None, None), share=1):
        self.traffic, self.states = Traffic(lambda: 0), {}
        self.holdings = Holdings(self.traffic, SimpleNamespace(state_of=self.states.get))
        self.links = [self.connect(f"client {number}", process) for number, process in enumerate(processes)]
        for number, link in enumerate(self.links):
            self.states[HolderId(SESSION, number)] = HolderState(ttl, True)
            self.traffic.on_attached(link, HolderId(SESSION, number), number, [b"key"])
        self.enterContext(mock.patch("nemesis.holders.AT_WRITE_SHARE", share))
        self.nemesis = nemesis.REGISTRY["holders"]()
        self.fault = self.nemesis.start(SimpleNamespace(holdings=self.holdings), None, random.Random(1), 1000)
        self.nemesis.step()

    def connect(self, client, process=None):
        link = Link(lambda: process)
        self.traffic.on_open(link)
        self.traffic.on_call(link, Call(client=client))
        return link

    def test_the_sender_of_a_write_is_cut_off_until_its_session_has_expired(self):
        self.start()
        self.traffic.on_call(self.links[1], Call(writes=True))
        self.assertTrue(all(self.nemesis.step() for _ in range(10)))
        self.assertFalse(self.fault.missed)
        self.links += [self.connect("client 1"), self.connect("client 2")]
        self.assertEqual([link.is_stalled for link in self.links], [False, True, False, True, False])
        del self.states[HolderId(SESSION, 1)]
        self.assertGreaterEqual(self.nemesis.step(), 1)
        self.assertTrue(self.links[1].is_stalled)
        self.assertIsNone(self.nemesis.step())
        self.nemesis.stop()
        self.assertFalse(any(link.is_stalled for link in self.links))
        self.assertEqual(self.holdings.summary()["expired"], 1)

    def test_a_process_is_frozen_only_if_another_can_take_over(self):
        process = mock.Mock()
        self.start(processes=[process] * 3, share=0)
        process.freeze.assert_not_called()
        processes = [mock.Mock(**{"freeze.return_value": [process]}) for _ in range(3)]
        self.start(processes=processes, share=0)
        self.assertEqual(sum(one.freeze.call_count for one in processes), 1)
        self.nemesis.stop()
        process.send.assert_called_once_with(signal.SIGCONT)

    def test_a_long_ttl_is_not_tried(self):
        self.start(ttl=3600, share=0)
        self.assertTrue(self.fault.missed)
        self.assertRegex("; ".join(self.holdings.caveats()), "^none of .* changed hands; .* 3600s were not tried")


class Processes(unittest.TestCase):
    def test_the_owner_of_a_connection_is_found_and_frozen(self):
        with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()) as own:
            child = self.enterContext(subprocess.Popen(["sleep", "600"], pass_fds=[own.fileno()]))
            self.addCleanup(child.kill)
            parent = process_tree.parent_of(child.pid)
            found = process_tree.owner_of_connection(parent, own.getsockname()[1], server.getsockname()[1])
        self.assertEqual((found.pid, found.freeze([])), (child.pid, [found]))
        wait_until(lambda: ") T " in Path(f"/proc/{child.pid}/stat").read_text(), 60, "it did not stop")


class Descriptors(unittest.TestCase):
    def test_the_relay_raises_the_limit_of_open_files(self):
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (256, limits[1]))
        cluster = SimpleNamespace(directory=Path(), all_nodes=[], network=SimpleNamespace(client_routes={}))
        Relay(cluster, Traffic(lambda: 0), None).close()
        self.assertEqual(resource.getrlimit(resource.RLIMIT_NOFILE)[0], limits[1])


class Handovers(unittest.TestCase):
    def count(self, *changes, owners=()):
        """A change is a key and its lease, or only a key for a deletion."""
        traffic = Traffic(lambda: 0)
        traffic.leases, traffic.key_owners = {10, 11, 12}, dict(owners)
        history = [Change(key, index, not lease, sum(lease)) for index, (key, *lease) in enumerate(changes)]
        return dict(handovers.count(history, traffic))

    def test_leases(self):
        changes = (b"a", 10), (b"a", 10), (b"a",), (b"a", 11), (b"b", 11), (b"foreign", 1), (b"foreign", 2)
        self.assertEqual(self.count(*changes), {b"a": 1, b"b": 0})

    def test_only_the_front_of_a_queue_holds_an_etcd_lock(self):
        changes = (b"l/a", 10), (b"l/b", 11), (b"l/b",), (b"l/c", 12)
        self.assertEqual(self.count(*changes), {b"l/": 0})
        self.assertEqual(self.count(*changes, (b"l/a",)), {b"l/": 1})

    def test_a_client_that_takes_its_lock_again_is_no_new_holder(self):
        waiter = b"l\0lock/waiter/last"
        owners = {(b"l", 0): "one", (b"l", 1): "one", (waiter, 2): "two", (b"l", 3): "two"}
        self.assertEqual(self.count((b"l", 0), (b"l", 0), (waiter, 0), (b"l", 0), owners=owners), {b"l": 1})


if __name__ == "__main__":
    unittest.main()
