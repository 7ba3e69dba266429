#!/usr/bin/env python3
"""The etcd port's connections: both HTTP versions on one port, limits, TLS and shutdown."""

import http.client
import json
import socket
import ssl
import unittest

from etcd_client import GrpcClient, b64
from etcd_client.http2 import PING, PREFACE, SETTINGS, Connection, frame
from etcd_support import EtcdTest, open_json

UNAVAILABLE, RESOURCE_EXHAUSTED, UNAUTHENTICATED = 14, 8, 16
PROTOCOL_ERROR, ENHANCE_YOUR_CALM = 1, 11


class Plaintext(EtcdTest):
    def connect(self):
        connection = socket.create_connection(self.cluster[1].etcd_address, 30)
        self.addCleanup(connection.close)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return connection

    def http(self):
        connection = http.client.HTTPConnection(*self.cluster[1].etcd_address, timeout=30)
        self.addCleanup(connection.close)
        return connection

    def test_the_preface_may_arrive_in_parts(self):
        connection = self.connect()
        for byte in PREFACE + frame(SETTINGS, 0, 0):
            connection.sendall(bytes([byte]))
        self.assertEqual(connection.makefile("rb").read(9)[3], SETTINGS)

    def test_large_messages_pass_in_both_directions(self):
        client, value = self.grpc(window=65_535), b"v" * 1_500_000
        client.call("Put", key="large", value=value)
        self.assertEqual(client.call("Range", key="large").kvs[0].value, value)
        self.grpc_error(RESOURCE_EXHAUSTED, client.call, "Put", key="large", value=value * 2)
        self.gateway().call("kv/put", key=b64("large"), value=b64(b"w" * 1_572_840))  # above 2 MiB in base64

    def test_rejected_calls_do_not_end_their_connection(self):
        """Each leaves a window of DATA frames for a closed stream, of which nghttp2 1.67 and 1.68 tolerate 1,000."""
        client = self.grpc()
        for _ in range(40):
            self.grpc_error(RESOURCE_EXHAUSTED, client.call, "Put", key="rejected", value=bytes(3 << 20))
        client.call("Put", key="accepted", value="v")

    def test_long_headers_end_only_their_call(self):
        connection = self.grpc().connection
        headers = {":method": "GET", ":scheme": "http", ":authority": "a", ":path": "/", "a": "b" * 17_000}
        stream = connection.open(headers.items())
        version = open_json(connection, "/v3/maintenance/status", {})
        connection.wait(lambda: stream.ended and version.ended, 30)
        self.assertEqual((stream.reset, version.headers[":status"]), (ENHANCE_YOUR_CALM, "200"))

    def test_the_authority_of_the_go_client_3_5_0_is_accepted(self):
        client = self.grpc(metadata={":authority": "#initially=[http://127.0.0.1:1;http://127.0.0.1:2]"})
        self.assertEqual(client.call("Range", key="absent").count, 0)

    def test_the_empty_authority_of_jetcd_is_accepted(self):
        self.assertEqual(self.grpc(metadata={":authority": ""}).call("Range", key="absent").count, 0)

    def test_malformed_headers_end_only_their_call(self):
        connection = self.grpc().connection
        start = [(":method", "GET"), (":scheme", "http"), (":authority", "localhost")]
        path = (":path", "/version")
        for rest in (
            [],
            [path, path],
            [("a", "b"), path],
            [(":path", "/a b")],
            [path, (":status", "200")],
            [path, ("a", "b\ntoken\nc")],
            [path, ("a\nb", "c")],
            [path, ("", "c")],
        ):
            with self.subTest(rest):
                stream = connection.open(start + rest)
                version = open_json(connection, "/v3/maintenance/status", {})
                connection.wait(lambda: stream.ended and version.ended, 30)
                self.assertEqual((stream.reset, version.headers[":status"]), (PROTOCOL_ERROR, "200"))

    def test_one_connection_carries_many_streams_and_may_cancel_them_at_once(self):
        client = self.grpc()
        streams = [client.stream("Watch") for _ in range(1_100)]
        for stream in streams:
            stream.send(create_request={"key": "many"})
        for stream in streams:
            self.assertTrue(stream.receive().created)
        client.call("Put", key="many", value="1")
        for stream in streams:
            self.assertEqual(len(stream.receive().events), 1)
        for stream in streams:
            stream.cancel()
        client.connection.socket.sendall(frame(PING, 0, 0, b"12345678") * 20)
        self.assertEqual(client.call("Range", key="many").count, 1)
        self.assertIsNone(client.connection.goaway)

    def test_a_client_that_does_not_read_delays_no_other(self):
        client, stalled = self.grpc(), self.grpc(window=1 << 30)
        client.call("Put", key="unread", value=b"v" * 1_000_000)
        calls = [stalled.start("Range", key="unread") for _ in range(12)]
        self.assertEqual(client.call("Range", key="unread").count, 1)
        for call in calls:
            self.assertEqual(len(call.result().kvs[0].value), 1_000_000)

    def test_json_watch_over_http2(self):
        client = self.grpc()
        stream = open_json(client.connection, "/v3/watch", {"create_request": {"key": b64("h2")}})
        client.connection.wait(lambda: b"created" in stream.data, 30)
        client.call("Put", key="h2", value="seen")
        client.connection.wait(lambda: b64("seen").encode() in stream.data, 30)

    def test_chunked_body_after_100_continue(self):
        connection = self.connect()
        replies = connection.makefile("rb")
        connection.sendall(
            b"POST /v3/maintenance/status HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n"
            b"Transfer-Encoding: chunked\r\n\r\n"
        )
        self.assertEqual(replies.readline() + replies.readline(), b"HTTP/1.1 100 Continue\r\n\r\n")
        connection.sendall(b"1\r\n{\r\n1\r\n}\r\n0\r\n\r\n")
        self.assertEqual(replies.readline(), b"HTTP/1.1 200 OK\r\n")

    def test_a_connection_is_reused_after_a_streamed_reply(self):
        lease, connection = self.grpc().call("LeaseGrant", TTL=600).ID, self.http()
        connection.connect()
        first = connection.sock
        for _ in range(3):
            connection.request("POST", "/v3/lease/keepalive", json.dumps({"ID": lease}))
            self.assertEqual(json.load(connection.getresponse())["result"]["TTL"], "600")
        self.assertIs(connection.sock, first)

    def test_a_disconnect_abandons_a_waiting_json_lock(self):
        client = self.grpc()
        holder, waiter = (client.call("LeaseGrant", TTL=600).ID for _ in range(2))
        client.call("Lock", name="door", lease=holder)
        watch = client.stream("Watch")
        watch.send(create_request={"key": "door/", "range_end": "door0"})
        watch.receive()
        request = {"name": b64("door"), "lease": waiter}
        old, new = self.http(), self.grpc()
        for start, leave in (
            (lambda: old.request("POST", "/v3/lock/lock", json.dumps(request)), old.close),
            (lambda: open_json(new.connection, "/v3/lock/lock", request), new.close),
        ):
            start()
            self.assertEqual(watch.receive().events[0].kv.lease, waiter)
            leave()
            self.assertEqual(watch.receive().events[0].type, "DELETE")


class FewConnections(EtcdTest):
    flags = ("--max-etcd-connections", "2")

    def watching(self):
        stream = self.grpc().stream("Watch")
        stream.send(create_request={"key": "a"})
        stream.receive()
        return stream

    def test_limit_and_shutdown(self):
        idle = self.grpc()
        idle.call("Status")
        self.cluster[1].http("/metrics")  # This waits until each thread has ended its turn.
        watches = [self.watching(), self.watching()]
        self.assertRaises(OSError, idle.call, "Status")
        self.assertRaises(OSError, self.watching)
        self.assertEqual(self.cluster[1].terminate(), 0)
        for watch in watches:
            self.assertEqual(self.grpc_error(UNAVAILABLE, watch.receive).message, "etcdserver: server stopped")


class Tls(EtcdTest):
    tls = True

    def negotiate(self, address, *protocols):
        context = self.tls_context("client", protocols[0])
        context.set_alpn_protocols(protocols)
        with context.wrap_socket(socket.create_connection(address, 30), server_hostname=address[0]) as connection:
            return connection.selected_alpn_protocol()

    def test_only_this_port_offers_http2(self):
        node = self.cluster[1]
        self.assertEqual(self.negotiate(node.etcd_address, "http/1.1", "h2"), "h2")
        self.assertEqual(self.negotiate(node.etcd_address, "http/1.1"), "http/1.1")
        self.assertIsNone(self.negotiate(node.etcd_address, "other"))
        self.assertIsNone(self.negotiate((node.host, node.http_port), "h2", "http/1.1"))

    def test_only_this_port_accepts_tls_1_2(self):
        def connect(address, user="client", ciphers="DEFAULT"):
            context = self.tls_context(user, "h2")
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            context.set_ciphers(ciphers)
            client = GrpcClient(address, context)
            self.addCleanup(client.close)
            return client

        node = self.cluster[1]
        connect(node.etcd_address).call("Put", key="old", value=b"v" * 100_000)
        self.grpc_error(UNAUTHENTICATED, connect(node.etcd_address, user=None).call, "Range", key="old")
        self.assertRaises(ssl.SSLError, connect, node.etcd_address, ciphers="ECDHE-ECDSA-AES128-SHA256")
        self.assertRaises(ssl.SSLError, connect, (node.host, node.http_port))
        self.assertRaises(ssl.SSLError, connect, (node.host, node.client_port))

    def test_large_messages(self):
        client, value = self.grpc(), b"v" * 1_000_000
        client.call("Put", key="large", value=value)
        self.assertEqual(client.call("Range", key="large").kvs[0].value, value)

    def test_only_probes_work_without_a_certificate(self):
        anonymous = self.grpc(user=None)
        self.grpc_error(UNAUTHENTICATED, anonymous.call, "Range", key="a")
        stream = open_json(anonymous.connection, "/v3/kv/range", {"key": b64("a")})
        anonymous.connection.wait(lambda: stream.ended, 30)
        self.assertEqual(stream.headers[":status"], "403")
        self.assertEqual(self.gateway(user=None).request("/v3/kv/range", b"{}")[0], 403)
        self.assertEqual(self.gateway(user=None).request("/version", None, method="GET")[0], 200)

    def test_plaintext_is_rejected(self):
        connection = Connection(self.cluster[1].etcd_address, None, 30, 1 << 20)
        self.addCleanup(connection.socket.close)
        stream = connection.open(
            {
                ":method": "POST",
                ":scheme": "http",
                ":authority": "a",
                ":path": "/etcdserverpb.KV/Range",
                "content-type": "application/grpc",
            }.items()
        )
        connection.wait(lambda: stream.ended, 30)
        self.assertEqual(stream.headers["grpc-status"], str(UNAUTHENTICATED))


if __name__ == "__main__":
    unittest.main()
