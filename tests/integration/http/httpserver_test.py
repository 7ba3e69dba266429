"""The HTTP port under many event streams, under other host names and behind nginx."""

import base64
import http.client
import http.server
import json
import os
import re
import resource
import selectors
import signal
import socket
import ssl
import struct
import subprocess
import threading
import unittest
from pathlib import Path

from cluster import free_ports, wait_until
from support import OK, Cluster, ClusterTest
from web_support import NGINX, needs_nginx

DEPLOYMENT = Path(__file__).parents[3] / "docs" / "operations" / "deployment.md"
EVENT_SOURCE = {"Accept": "text/event-stream"}
TIMEOUT = 30


def setUpModule():
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 8192), hard))


def events(reply):
    """Yields the name and the data of each server-sent event."""
    fields = {}
    while line := reply.readline().decode():
        name, _, value = line.rstrip("\n").partition(": ")
        fields[name] = value
        if line == "\n":
            yield fields.get("event"), json.loads(fields.get("data", "{}"))
            fields = {}


def next_change(stream):
    name, data = next(event for event in stream if event[0] in ("change", "error"))
    assert name == "change", data
    return data


def metric(node, name):
    return float(re.search(rf"^quorate_{re.escape(name)} (\S+)", node.http("/metrics", TIMEOUT)[1], re.MULTILINE)[1])


class HttpTest(unittest.TestCase):
    def send(self, port, target, method="GET", body=None, headers=None, **options):
        """Returns the reply, whose close() also closes the connection."""
        kind = http.client.HTTPSConnection if "context" in options else http.client.HTTPConnection
        connection = kind("127.0.0.1", port, timeout=TIMEOUT, **options)
        connection.request(method, target, body, {"Connection": "close", **(headers or {})})
        reply = connection.getresponse()
        self.addCleanup(reply.close)
        return reply

    def watch(self, port, query, **options):
        """Returns the events of a stream after its first one."""
        reply = self.send(port, f"/v1/watch?{query}", **options)
        self.assertEqual(reply.status, 200)
        stream = events(reply)
        next(stream)
        return stream

    def stalled_get(self, target):
        """Returns a socket that has read only the start of a successful reply."""
        peer = socket.socket()
        self.addCleanup(peer.close)
        peer.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        peer.settimeout(TIMEOUT)
        peer.connect(("127.0.0.1", self.port))
        peer.sendall(f"GET {target} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        self.assertIn(b" 200 ", peer.recv(4096))
        return peer

    def raw_watch(self, query):
        return self.stalled_get(f"/v1/watch?{query}")

    def start(self, cluster):
        self.addCleanup(cluster.stop)
        cluster.__enter__()
        cluster.wait_ready()
        return cluster


class ManyStreams(HttpTest, ClusterTest):
    size = 1
    LIMIT = 1010  # more than the limits on other requests and on spare connections
    flags = ("--max-http-streams", str(LIMIT))

    def setUp(self):
        self.node = self.cluster[1]
        self.port = self.node.http_port
        wait_until(lambda: metric(self.node, "http_streams") == 0, TIMEOUT, "streams are still open")

    def test_streams_have_their_own_limit(self):
        streams = [self.watch(self.port, "key=flag") for _ in range(self.LIMIT)]
        rejected = self.send(self.port, "/v1/watch?key=flag")
        self.assertEqual(rejected.status, 503)
        self.assertIn(b"--max-http-streams", rejected.read())
        self.assertEqual(metric(self.node, 'http_rejections_total{limit="streams"}'), 1)
        self.assertEqual(self.send(self.port, "/v1/keys/flag", "PUT", "on").status, 200)
        self.assertEqual(self.send(self.port, "/v1/keys/flag").read(), b"on")
        self.assertEqual({next_change(stream)["value"] for stream in streams}, {"on"})

    def test_a_large_value_reaches_every_stream(self):
        """The streams with their own range cannot share a watch, so their replies overrun the connection to the node."""
        queries = ["key=large"] * 30 + [f"from-key=large&to=large{n}" for n in range(24)]
        streams = [self.watch(self.port, query) for query in queries]
        value = "x" * 1_000_000
        self.expect(OK, "put", "large", "--stdin", stdin=value.encode())
        for stream in streams:
            self.assertEqual(next_change(stream)["value"], value)

    def test_stuck_readers_share_one_copy_and_delay_nobody(self):
        stuck = [self.raw_watch(f"from-key=stuck&to=stuck{n % 25}") for n in range(50)]
        healthy = self.watch(self.port, "key=stuck")
        for digit in "123":
            self.expect(OK, "put", "stuck", "--stdin", stdin=digit.encode() * 1_000_000)
            self.assertEqual(next_change(healthy)["value"][0], digit)
        self.assertTrue(0 < metric(self.node, "http_stream_queued_bytes") < 20_000_000)
        for peer in stuck:
            peer.close()
        wait_until(lambda: metric(self.node, "http_stream_queued_bytes") == 0, TIMEOUT, "events are still queued")

    def test_a_reader_may_shut_down_its_sending_side(self):
        peer = self.raw_watch("key=half")
        peer.setsockopt(
            socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)
        )  # so that the node notices the close
        peer.shutdown(socket.SHUT_WR)
        self.assertEqual(metric(self.node, "http_streams"), 1)
        self.expect(OK, "put", "half", "closed")
        self.assertTrue(any(b'"closed"' in line for line in peer.makefile("rb")))

    def test_an_entry_larger_than_a_page_arrives_whole(self):
        for key in "abc":
            self.expect(OK, "put", f"whole/{key}", "--stdin", stdin=b"x" * 900_000)
        stream = self.watch(self.port, "prefix=whole/")
        appends = json.dumps({"then": [{"operation": "append", "key": f"whole/{key}", "value": "y"} for key in "abc"]})
        self.assertEqual(
            self.send(self.port, "/v1/txn", "POST", appends, {"Content-Type": "application/json"}).status, 200
        )
        first = next_change(stream)
        rest = [next(stream) for _ in range(3)]
        self.assertEqual([name for name, _ in rest], ["change", "change", "complete"])
        self.assertEqual({len(data["value"]) for data in (first, rest[0][1], rest[1][1])}, {900_001})


class SmallBudget(HttpTest, ClusterTest):
    size = 1
    flags = ("--memory", "512MiB")

    def setUp(self):
        self.node = self.cluster[1]
        self.port = self.node.http_port

    def test_stuck_readers_of_different_events_are_disconnected_when_memory_is_full(self):
        value = b"\x01" * 1_000_000  # six times as long in JSON

        def put(key):
            """A large write is rejected until the stalled readers have been disconnected."""
            try:
                return self.send(self.port, f"/v1/keys/{key}?deadline=20s", "PUT", value).status == 200
            except ConnectionError:
                return False

        for n in range(14):
            self.raw_watch(f"key=full{n}")
            wait_until(lambda: put(f"full{n}"), TIMEOUT, "no memory was freed")
        healthy = self.watch(self.port, "key=full")
        wait_until(lambda: put("full"), TIMEOUT, "no memory was freed")
        self.assertEqual(next_change(healthy)["value"], value.decode())
        self.assertLess(metric(self.node, "http_stream_queued_bytes"), 90 << 20)
        wait_until(lambda: metric(self.node, "http_streams_stalled_total") > 0, TIMEOUT, "no reader was disconnected")

    def test_stalled_range_reads_make_room_for_others(self):
        for n in range(600):
            self.assertEqual(self.send(self.port, f"/v1/keys/row{n}?deadline=20s", "PUT", "v" * 1000).status, 200)
        rows = b"x" * 100_000
        for n in range(60):  # more than the socket buffers hold
            self.assertEqual(self.send(self.port, f"/v1/keys/wide{n}?deadline=20s", "PUT", rows).status, 200)
        for _ in range(64):
            self.stalled_get("/v1/keys?prefix=wide&deadline=20s")
        self.assertEqual(self.send(self.port, "/v1/keys?prefix=row1").read().count(b"\n"), 111)
        wait_until(
            lambda: self.send(self.port, "/v1/keys?prefix=row").read().count(b"\n") == 600, 10, "no room was made"
        )

    def test_unfinished_bodies_leave_room_for_small_requests(self):
        peers = selectors.DefaultSelector()
        self.addCleanup(peers.close)
        for _ in range(100):
            peer = socket.create_connection(("127.0.0.1", self.port), TIMEOUT)
            self.addCleanup(peer.close)
            peer.sendall(b"PUT /v1/keys/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000000\r\n\r\n")
            peers.register(peer, selectors.EVENT_READ)
        # With several threads, the rejected request need not be the last one.
        (rejected, _), *_ = peers.select(TIMEOUT)
        self.assertIn(b"--memory", rejected.fileobj.recv(4096))
        self.assertEqual(self.send(self.port, "/v1/keys/small", "PUT", "v").status, 200)
        self.assertEqual(self.send(self.port, "/v1/keys/small").read(), b"v")
        self.assertGreater(metric(self.node, 'http_rejections_total{limit="memory"}'), 0)

    def test_a_body_of_many_json_values_is_not_parsed(self):
        reply = self.send(
            self.port, "/v1/txn", "POST", json.dumps({"if": [0] * 70_000}), {"Content-Type": "application/json"}
        )
        self.assertEqual(reply.status, 400)
        self.assertIn(b"JSON values", reply.read())


class Failures(HttpTest):
    def test_a_stream_leaves_a_cut_off_node_and_reports_when_none_is_fresh(self):
        cluster = self.start(Cluster(3, network="proxy"))
        leader = cluster.leader()
        lost, other = (node for node in cluster if node is not leader)
        stream = self.watch(lost.http_port, "key=k&max-age=500ms")
        for node in leader, other:  # Raft's messages are lost, while forwarded requests pass
            cluster.network.lossy(lost.id, node.id, 1)
            cluster.network.lossy(node.id, lost.id, 1)
        self.assertEqual(self.send(leader.http_port, "/v1/keys/k?deadline=20s", "PUT", "new").status, 200)
        self.assertEqual(next_change(stream)["value"], "new")
        other.kill()
        self.assertEqual(next(name for name, data in stream if "trouble" in data), "complete")

        lost.kill()
        lost.start()
        wait_until(lambda: lost.http("/status")[0] == 200, TIMEOUT, cluster.logs)
        index = wait_until(leader.status, TIMEOUT, cluster.logs)["applied"]
        reply = self.send(lost.http_port, f"/v1/watch?key=k&from={index}&max-age=500ms", headers=EVENT_SOURCE)
        self.assertEqual(reply.status, 200)
        resumed = events(reply)
        self.assertIn("trouble", next(resumed)[1])
        cluster.network.heal()
        cluster.leader()
        self.assertEqual(self.send(leader.http_port, "/v1/keys/k?deadline=20s", "PUT", "healed").status, 200)
        self.assertEqual(next_change(resumed)["value"], "healed")
        self.assertEqual(lost.terminate(), 0)


class OwnNames(HttpTest):
    def test_an_address_may_have_a_fully_qualified_name(self):
        node = self.start(Cluster(1, flags=("--advertise-client-addr", "Node1.example.:7001")))[1]
        hosts = ("node1.example.:7201", "node1.example", "node2.example.")
        self.assertEqual(
            [self.send(node.http_port, "/log", headers={"Host": host}).status for host in hosts], [200, 200, 403]
        )


class Secure(HttpTest, ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(1, flags=("--tls-clients", "any", "--http-allowed-hosts", "kv.example,*.pool.example"))
        cls.addClassCleanup(cls.cluster.stop)
        cls.certs = cls.cluster.secure()
        cls.cluster.__enter__()
        cls.cluster.wait_ready()
        cls.cluster.restrict()
        cls.node = cls.cluster[1]
        cls.port = cls.node.http_port
        cls.anonymous = ssl.create_default_context(cafile=cls.certs / "authority.crt")

    def new_user(self, name, *flags):
        out = self.expect(
            OK,
            "user",
            "set",
            name,
            "--roles",
            "clients",
            "--new-secret",
            *flags,
            env={**os.environ, **self.cluster.operator},
        )
        return out.split()[-1].decode()

    def login(self, user, password, source="127.0.0.1"):
        basic = base64.b64encode(f"{user}:{password}".encode()).decode()
        return {
            "context": self.anonymous,
            "headers": {"Authorization": f"Basic {basic}"},
            "source_address": (source, 0),
        }

    def status_for(self, host, path):
        return self.send(self.port, path, headers={"Host": host}, context=self.node.tls).status

    def test_pages_with_keys_or_logs_need_an_allowed_name(self):
        for path in (
            "/",
            "/v1/keys",
            "/log",
            "/requests",
            "/requests/1",
            "/history",
            "/history/5",
            "/settings",
            "/entries/1",
            "/global",
        ):
            statuses = [self.status_for(host, path) for host in ("other.example", "KV.example:443", "a.pool.example")]
            self.assertEqual(statuses, [403, 200, 200], path)
        for path in ("/metrics", "/healthz", "/readyz"):
            self.assertEqual(self.status_for("other.example", path), 200)
        for path in ("/log", "/v1/keys"):
            reply = self.send(self.port, f"https://other.example{path}", context=self.node.tls)
            self.assertIn(b"--http-allowed-hosts", reply.read())

    def test_the_names_of_a_reloaded_certificate_are_allowed(self):
        self.assertEqual(self.status_for("renewed.example", "/log"), 403)
        for suffix in ("crt", "key"):
            (self.certs / f"member1.{suffix}").unlink()
        self.cluster.certify("--hosts", "1=127.0.0.1+renewed.example")
        self.node.signal(signal.SIGHUP)
        wait_until(lambda: self.status_for("renewed.example", "/log") == 200, TIMEOUT, self.cluster.logs)

    def test_a_closed_stream_releases_its_quota(self):
        login = self.login("limited", self.new_user("limited", "--limits", "watches=2"))
        for _ in range(2):
            replies = [self.send(self.port, "/v1/watch?key=a", **login) for _ in range(2)]
            self.assertEqual([reply.status for reply in replies], [200, 200])
            wait_until(
                lambda: b"2 watches" in self.send(self.port, "/v1/watch?key=a", **login).readline(), TIMEOUT, "no limit"
            )
            self.doCleanups()
            wait_until(lambda: metric(self.node, "http_streams") == 0, TIMEOUT, "streams are still open")

    def test_a_revoked_user_loses_its_streams_and_no_other_user_does(self):
        def administer(*arguments):
            self.expect(OK, *arguments, env={**os.environ, **self.cluster.operator})

        logins = {user: self.login(user, self.new_user(user)) for user in ("kept", "revoked", "rotated")}
        streams = {
            user: [self.watch(self.port, "key=secret", **login) for _ in range(2)] for user, login in logins.items()
        }
        administer("role", "set", "elsewhere", "--grant", "watch:elsewhere/")
        administer("user", "set", "revoked", "--roles", "elsewhere")
        self.new_user("rotated")
        value = "x" * 10_000  # large enough for streams to share its event
        self.assertEqual(self.send(self.port, "/v1/keys/secret", "PUT", value, **logins["kept"]).status, 200)
        self.assertEqual([next_change(stream)["value"] for stream in streams["kept"]], [value, value])
        for user, status in (("revoked", 403), ("rotated", 401)):
            for stream in streams[user]:
                self.assertEqual(next(name for name, _ in stream if name != "complete"), "error")
            self.assertEqual(self.send(self.port, "/v1/watch?key=secret", **logins[user]).status, status)

    def test_a_stream_does_not_retry_a_wrong_password(self):
        password = self.new_user("mistyped")
        login = self.login("mistyped", "wrong")
        login["headers"] |= EVENT_SOURCE
        for _ in range(2):
            self.assertEqual(self.send(self.port, "/v1/watch?key=a", **login).status, 401)
        self.watch(self.port, "key=a", **self.login("mistyped", password))

    def test_many_addresses_share_one_client(self):
        password = self.new_user("device")
        accepted = metric(self.node, "connections_accepted_total")
        for n in range(270):
            login = self.login("device", password, f"127.0.{1 + n // 200}.{1 + n % 200}")
            self.assertEqual(self.send(self.port, "/v1/keys/d?deadline=20s", "PUT", "1", **login).status, 200)
        self.assertLess(metric(self.node, "connections_accepted_total") - accepted, 10)

    def test_a_shared_password_does_not_bypass_a_lockout(self):
        password = self.new_user("guessed")

        def get(secret, source):
            return self.send(self.port, "/v1/keys/none?deadline=20s", **self.login("guessed", secret, source))

        self.assertEqual(get(password, "127.0.3.1").status, 404)
        guesses = (get(f"guess{n}", "127.0.3.2").read() for n in range(30))
        self.assertTrue(any(b"Retry in a minute" in body for body in guesses))
        self.assertEqual([get(password, f"127.0.3.{n}").status for n in (2, 1, 3)], [401, 404, 404])


class DyingNode(http.server.BaseHTTPRequestHandler):
    """Records each request in its server's `seen`, and closes the connection without a reply."""

    def handle(self):
        self.raw_requestline = self.rfile.readline()
        self.parse_request()
        self.server.seen.append((self.command, self.path))


@needs_nginx
class BehindNginx(HttpTest):
    def start_nginx(self, cluster, servers):
        """`servers` is the content of the http block, with "listen 80". Returns the port that is used instead."""
        (port,) = free_ports(1)
        temporary = " ".join(f"{kind}_temp_path tmp;" for kind in ("proxy", "client_body", "fastcgi", "uwsgi", "scgi"))
        servers = servers.replace("listen 80;", f"listen 127.0.0.1:{port};")
        (cluster.directory / "nginx.conf").write_text(
            f"daemon off; master_process off; pid nginx.pid; events {{}} http {{ access_log off; {temporary}\n{servers}\n}}"
        )
        nginx = subprocess.Popen([NGINX, "-e", "nginx.log", "-p", cluster.directory, "-c", "nginx.conf"])
        self.addCleanup(nginx.wait)
        self.addCleanup(nginx.kill)
        wait_until((cluster.directory / "nginx.pid").exists, TIMEOUT, "nginx did not start")
        return port

    def test_default_settings(self):
        cluster = self.start(Cluster(1))
        upstream = f"http://127.0.0.1:{cluster[1].http_port}"
        port = self.start_nginx(cluster, f"server {{ listen 80; location / {{ proxy_pass {upstream}; }} }}")
        stream = self.watch(port, "key=k")
        self.assertEqual(self.send(port, "/v1/keys/k", "PUT", "v").status, 200)
        self.assertEqual(next_change(stream)["value"], "v")

        rows = 30  # more bytes than the socket buffers hold
        for n in range(rows):
            self.assertEqual(self.send(port, f"/v1/keys/r{n}?deadline=20s", "PUT", b"\x01" * 200_000).status, 200)
        self.assertEqual(self.send(port, "/v1/keys?prefix=r&limit=8").read().count(b"\n"), 8)
        cut_short = self.send(port, "/v1/keys?prefix=r")
        cluster[1].kill()
        with self.assertRaises(http.client.IncompleteRead):
            cut_short.read()

    def test_the_configuration_in_the_manual(self):
        cluster = self.start(Cluster(1, flags=("--http-api", "--http-allowed-hosts", "kv.example.com")))
        servers = re.search(r"```nginx\n(.*?)```", DEPLOYMENT.read_text(encoding="utf-8"), re.DOTALL)[1]
        port = self.start_nginx(cluster, re.sub(r"10\.0\.0\.\d:7201", f"127.0.0.1:{cluster[1].http_port}", servers))
        browser = {"Host": "kv.example.com", "Origin": "http://kv.example.com"}
        stream = self.watch(port, "key=k", headers=browser)
        self.assertEqual(self.send(port, "/v1/keys/k", "PUT", "v" * (1 << 20), browser).status, 200)
        self.assertEqual(len(next_change(stream)["value"]), 1 << 20)
        self.assertEqual(
            [self.send(port, f"/v1/keys/{key}", headers=browser).status for key in ("k", "absent")], [200, 404]
        )
        cluster[1].kill()
        reply = self.send(port, "/v1/watch?key=k", headers=browser | EVENT_SOURCE)
        self.assertEqual((reply.status, reply.headers["Content-Type"]), (200, "text/event-stream"))
        self.assertEqual(reply.read(), b"retry: 1000\n\n")

    def test_the_manual_repeats_reads_but_never_writes(self):
        cluster = Cluster(1)  # only for its directory
        self.addCleanup(cluster.stop)
        node = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), DyingNode))
        threading.Thread(target=node.serve_forever).start()
        self.addCleanup(node.shutdown)
        servers = re.search(r"```nginx\n(.*?)```", DEPLOYMENT.read_text(encoding="utf-8"), re.DOTALL)[1]
        port = self.start_nginx(
            cluster, re.sub(r"10\.0\.0\.\d:7201", f"127.0.0.1:{node.server_port} max_fails=0", servers)
        )
        path = "/v1/keys/a%2Fb//c%20d?deadline=1s"
        for method, attempts in {"GET": 3, "HEAD": 3, "PUT": 1, "DELETE": 1, "PATCH": 1, "POST": 1}.items():
            node.seen = []
            self.assertEqual(self.send(port, path, method).status, 502)
            self.assertEqual(node.seen, [(method, path)] * attempts)


if __name__ == "__main__":
    unittest.main()
