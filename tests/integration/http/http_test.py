"""/v1/ over HTTP: the manual's examples as they stand there, and what programs in other languages rely on."""

import base64
import http.client
import json
import re
import resource
import select
import shlex
import shutil
import socket
import subprocess
import threading
import unittest
from pathlib import Path

from cluster import wait_until
from support import OK, ClusterTest

ROOT = Path(__file__).parents[3]
MANUAL = ROOT / "docs" / "guides" / "http-api.md"


def examples(text):
    """(command, what it prints) of each line that begins with "$ "."""
    for block in re.findall(r"^```console\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        for example in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:]:
            yield tuple(example.split("\n", 1))


def pattern(printed):
    """Numbers are others each time, and so is what an ellipsis stands for."""
    return re.sub(r"\d+", r"\\d+", re.escape(printed.strip())).replace("…", ".*")


class Http(ClusterTest):
    def ask(self, method, target, body=None, node=None, **fields):
        """(status, header, body) of the node's answer, by default the first one's."""
        node = node or self.cluster[1]
        connection = http.client.HTTPConnection(node.host, node.http_port, timeout=15)
        try:
            connection.request(method, target, body, {name.replace("_", "-"): value for name, value in fields.items()})
            reply = connection.getresponse()
            return reply.status, reply.headers, reply.read()
        finally:
            connection.close()

    def refuse(self, status, *request, **fields):
        """The error of a request that must be refused so."""
        got, _, body = self.ask(*request, **fields)
        self.assertEqual(got, status, body)
        error = json.loads(body)["error"]
        self.assertTrue(error["code"] and error["message"], error)
        return error

    def raw(self, request):
        """All that comes back until the node closes."""
        with socket.create_connection((self.cluster[1].host, self.cluster[1].http_port), timeout=15) as peer:
            peer.sendall(request)
            return b"".join(iter(lambda: peer.recv(65536), b""))

    @unittest.skipUnless(shutil.which("curl"), "SKIPPED: needs curl")
    def test_the_manual_shows_what_happens(self):
        ran = 0
        for command, printed in examples(MANUAL.read_text(encoding="utf-8")):
            command = re.sub(
                r"127\.0\.0\.1:720(\d)", lambda at: f"127.0.0.1:{self.cluster[int(at[1])].http_port}", command
            )
            done = subprocess.run(
                ["curl", "-sS", *shlex.split(command)[1:]], capture_output=True, text=True, timeout=15, check=True
            )
            self.assertRegex(done.stdout.replace("\r", "").strip(), re.compile(f"^{pattern(printed)}$"), command)
            ran += 1
        self.assertGreater(ran, 5)

    def test_a_manual_that_shows_something_else_is_found(self):
        ((command, printed),) = examples('```console\n$ curl x\n{"index":17,"token":"…"}\n```\n')
        self.assertEqual(command, "curl x")
        self.assertRegex('{"index":3,"token":"q1"}', f"^{pattern(printed)}$")
        self.assertNotRegex('{"index":3,"found":"q1"}', f"^{pattern(printed)}$")

    def test_bytes_of_any_kind_come_back_as_they_went(self):
        value = bytes(range(256)) * 4000
        for key, path in (
            (b"plain", "plain"),
            (b"a/b c", "a/b%20c"),
            (b"\xff\x00%", "%FF%00%25"),
            (b"/", "/"),
            (b"a+b?", "a+b%3F"),
        ):
            with self.subTest(path):
                self.assertEqual(self.ask("PUT", f"/v1/keys/{path}", value)[0], 200)
                status, header, body = self.ask("GET", f"/v1/keys/{path}", node=self.cluster[2])
                self.assertEqual((status, body), (200, value))
                self.assertEqual(header["Content-Type"], "application/octet-stream")
                line = json.loads(self.ask("GET", f"/v1/keys?limit=1&from={path.replace('+', '%2B')}")[2])
                told = line["key"].encode() if "key" in line else base64.b64decode(line["key_base64"])
                self.assertEqual((told, base64.b64decode(line["value_base64"])), (key, value))
        self.expect(OK, "put", "by/hand", "x")
        self.assertEqual(self.ask("GET", "/v1/keys/by/hand")[2], b"x")

    def test_conditions(self):
        def put(value, **fields):
            return self.ask("PUT", "/v1/keys/etag", value, **fields)

        self.assertEqual(put(b"1", If_Match="*")[0], 412)
        _, header, _ = put(b"1", If_None_Match="*")
        first = header["ETag"]
        self.assertEqual(self.refuse(412, "PUT", "/v1/keys/etag", b"2", If_None_Match="*")["maybe_applied"], False)
        self.assertEqual(self.ask("GET", "/v1/keys/etag", If_None_Match=first)[0], 304)
        self.assertEqual(put(b"2", If_Match=first)[0], 200)
        self.assertEqual(put(b"3", If_Match=first)[0], 412)
        self.assertEqual(put(b"3", If_Match="three")[0], 400)
        self.assertEqual(self.ask("PATCH", "/v1/keys/etag?incr", If_Match=first)[0], 412)
        self.assertEqual(self.ask("DELETE", "/v1/keys/etag", If_Match=first)[0], 412)
        self.assertEqual(self.ask("GET", "/v1/keys/etag")[2], b"2")
        self.assertEqual(json.loads(self.ask("PATCH", "/v1/keys/etag?incr=40", If_Match="*")[2])["number"], 42)
        self.assertEqual(self.ask("DELETE", "/v1/keys/etag", If_Match="*")[0], 200)
        self.assertEqual(self.refuse(404, "DELETE", "/v1/keys/etag")["code"], "KEY_NOT_FOUND")

    def test_keys_go_by_themselves(self):
        self.assertEqual(self.ask("PUT", "/v1/keys/mortal?ttl=700ms", b"1")[0], 200)
        self.assertEqual(self.ask("PUT", "/v1/keys/touched?ttl=700ms", b"1", If_None_Match="*")[0], 200)
        _, header, _ = self.ask("GET", "/v1/keys/touched", node=self.cluster[2])
        self.assertLessEqual(int(header["Quorate-Ttl-Ms"]), 700)
        self.assertEqual(self.ask("PATCH", "/v1/keys/touched?ttl=1h")[0], 200)
        line = json.loads(self.ask("GET", "/v1/keys?key=touched")[2])
        self.assertTrue(3_500_000 < line["ttl_ms"] <= 3_600_000, line)
        self.assertEqual(self.ask("PATCH", "/v1/keys/touched?ttl=forever", If_Match=header["ETag"])[0], 200)
        operations = [
            {"operation": "put", "key": "mortal/2", "value": "x", "ttl_ms": 500},
            {"operation": "touch", "key": "touched", "ttl_ms": 0},
        ]
        self.assertEqual(
            self.ask("POST", "/v1/txn", json.dumps({"then": operations}), Content_Type="application/json")[0], 200
        )
        for key in ("mortal", "mortal/2"):
            wait_until(lambda key=key: self.ask("GET", f"/v1/keys/{key}")[0] == 404, 15, f"{key} to go")
        status, header, _ = self.ask("GET", "/v1/keys/touched")
        self.assertEqual((status, header["Quorate-Ttl-Ms"]), (200, None))
        self.assertEqual(self.refuse(404, "PATCH", "/v1/keys/mortal?ttl=1s")["code"], "KEY_NOT_FOUND")
        self.assertIn("ttl", self.refuse(400, "PUT", "/v1/keys/mortal?ttl=30", b"")["message"])

    def test_a_long_scan_is_one_state_and_ends_properly(self):
        count = 3000
        for begin in range(0, count, 100):
            operations = [
                {"operation": "put", "key": f"long/{n:05}", "value": "x" * 1000} for n in range(begin, begin + 100)
            ]
            status, _, body = self.ask(
                "POST", "/v1/txn", json.dumps({"then": operations}), Content_Type="application/json"
            )
            self.assertEqual(status, 200, body)
        _, header, body = self.ask("GET", "/v1/keys?prefix=long/")
        self.assertEqual(header["Transfer-Encoding"], "chunked")
        self.assertEqual(
            [json.loads(line)["key"] for line in body.splitlines()], [f"long/{n:05}" for n in range(count)]
        )
        self.assertEqual(json.loads(self.ask("GET", "/v1/keys?prefix=long/&count")[2]), {"count": count})
        self.assertEqual(len(self.ask("GET", "/v1/keys?prefix=long/&limit=1234&keys-only")[2].splitlines()), 1234)
        for _ in range(40):  # more than a node keeps scans for one client
            self.assertEqual(self.ask("GET", "/v1/keys?prefix=long/&limit=1")[0], 200)
        old = self.raw(b"GET /v1/keys?prefix=long/&keys-only HTTP/1.0\r\n\r\n")
        self.assertEqual(old.count(b'"long/'), count)
        self.assertNotIn(b"chunked", old)
        self.assertEqual(json.loads(self.ask("DELETE", "/v1/keys?prefix=long/")[2])["deleted"], count)

    def test_wrong_requests_say_what_is_wrong(self):
        as_json = {"Content_Type": "application/json"}
        for status, request, fields, told in (
            (404, ("GET", "/v1/keys/nothing"), {}, "key not found"),
            (404, ("GET", "/v1/no/such"), {}, "/v1/txn"),
            (405, ("POST", "/v1/keys/a", b""), {}, "PATCH"),
            (400, ("GET", "/v1/keys/a?raed=strong"), {}, "raed"),
            (400, ("GET", "/v1/keys/a?read=fresh"), {}, "fresh"),
            (400, ("GET", "/v1/keys/%4"), {}, "%"),
            (400, ("PATCH", "/v1/keys/a"), {}, "incr"),
            (400, ("DELETE", "/v1/keys"), {}, "yes"),
            (413, ("GET", "/v1/keys/" + "k" * 4097), {}, "4096"),
            (413, ("PUT", "/v1/keys/a", b"x" * ((1 << 20) + 1)), {}, "1048576"),
            (413, ("PUT", "/v1/keys/a", b"x" * (3 << 20)), {}, "body"),
            (415, ("POST", "/v1/txn", b"{}"), {}, "application/json"),
            (400, ("POST", "/v1/txn", b"{"), as_json, "JSON"),
            (400, ("POST", "/v1/txn", b'{"when":[]}'), as_json, "when"),
            (400, ("POST", "/v1/txn", b'{"if":[{"key":"a","indx":1}]}'), as_json, "indx"),
            (400, ("POST", "/v1/txn", b"[" * 100_000), as_json, "JSON"),
            (400, ("POST", "/v1/txn", b'{"if":[{"key":"a","index":1,"value":"x"}]}'), as_json, "exactly one"),
            (400, ("POST", "/v1/txn", b'{"if":[{"key":"a","index":1}],"if":[]}'), as_json, "twice"),
            (400, ("POST", "/v1/txn", b'{"then":[{"operation":"incr","key":"a","value":"5"}]}'), as_json, "value"),
            (400, ("PATCH", "/v1/keys/a?incr", b"5"), {}, "body"),
            (400, ("PUT", "/v1/keys/a", b"x"), {"If_Match": ""}, "If-Match"),
            (400, ("DELETE", "/v1/keys?prefix=a/&prefix=b/"), {}, "twice"),
            (400, ("GET", "/v1/keys?key=a&prefix=b/"), {}, "key"),
            (400, ("GET", "/v1/keys?count&limit=5"), {}, "limit"),
            (501, ("PUT", "/v1/keys/a", iter([b"x"])), {"Transfer_Encoding": "gzip, chunked"}, "chunked"),
            (403, ("GET", "/v1/keys/a"), {"Host": "evil.example"}, "name"),
            (403, ("PUT", "/v1/keys/a", b"x"), {"Origin": "http://evil.example"}, "cross-origin"),
        ):
            with self.subTest(request[:2], told=told):
                self.assertIn(told, self.refuse(status, *request, **fields)["message"])
        self.ask("PUT", "/v1/keys/word", b"x")
        self.assertEqual(self.refuse(409, "PATCH", "/v1/keys/word?incr")["code"], "NOT_A_NUMBER")
        self.assertEqual(self.ask("GET", "/v1/keys/a")[0], 404)

    def test_connections(self):
        self.ask("PUT", "/v1/keys/c", b"value")
        get = b"GET /v1/keys/c HTTP/1.1\r\nHost: localhost\r\n"
        piped = self.raw((get + b"\r\n") * 5 + get + b"Connection: close\r\n\r\n")
        self.assertEqual(piped.count(b"\r\n\r\nvalue"), 6)
        head = self.raw(b"HEAD /v1/keys/c HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
        self.assertIn(b"Content-Length: 5", head)
        self.assertTrue(head.endswith(b"\r\n\r\n"))
        put = self.raw(
            b"PUT /v1/keys/c HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n"
            b"3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n"
        )
        self.assertIn(b"200 OK", put)
        self.assertEqual(self.ask("GET", "/v1/keys/c")[2], b"abcde")
        with socket.create_connection((self.cluster[1].host, self.cluster[1].http_port), timeout=15) as peer:
            peer.sendall(
                b"PUT /v1/keys/c HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n"
            )
            self.assertIn(b"100 Continue", peer.recv(1000))
            peer.sendall(b"ok")
            self.assertIn(b"200 OK", peer.recv(1000))

    def test_endless_requests_come_to_an_end(self):
        chunked = b"PUT /v1/keys/endless HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n"
        for begin, more in (
            (b"GET /v1/keys/endless HTTP/1.1\r\n", b"X-More: %s\r\n" % (b"x" * 1000)),
            (b"GET /v1/keys/", b"x" * 1000),
            (chunked, b"3e8\r\n%s\r\n" % (b"x" * 1000)),
            (chunked + b"1;", b"x" * 1000),
            (chunked + b"0\r\n", b"X-More: %s\r\n" % (b"x" * 1000)),
        ):
            with self.subTest(begin), socket.create_connection(
                (self.cluster[1].host, self.cluster[1].http_port), 15
            ) as peer:
                peer.sendall(begin)
                sent = 0
                while not select.select([peer], [], [], 0)[0]:
                    peer.sendall(more)
                    sent += len(more)
                    self.assertLess(sent, 64 << 20)
                self.assertIn(b" 413 ", peer.recv(1000))
        self.assertEqual(self.ask("GET", "/v1/keys/endless")[0], 404)

    def test_a_request_keeps_its_name(self):
        self.assertEqual(self.ask("GET", "/v1/keys/a", X_Request_Id="mine-7")[1]["X-Request-Id"], "mine-7")
        given = [self.ask("GET", "/v1/keys/a")[1]["X-Request-Id"] for _ in range(2)]
        self.assertEqual(len(set(given)), 2)
        self.assertEqual(
            self.refuse(413, "GET", "/v1/keys/" + "k" * 4097, X_Request_Id="mine-8")["request_id"], "mine-8"
        )

    def test_more_connections_than_there_may_be_shut_nobody_out(self):
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 4096), hard))
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, (soft, hard))
        node = self.cluster[3]
        idle = [socket.create_connection((node.host, node.http_port), timeout=15) for _ in range(1100)]
        try:
            self.assertEqual(self.ask("GET", "/healthz", node=node)[0], 200)
        finally:
            for connection in idle:
                connection.close()

    def test_without_a_quorum_nothing_is_made_up(self):
        self.ask("PUT", "/v1/keys/kept", b"here")
        node, *others = self.cluster
        wait_until(lambda: self.ask("GET", "/v1/keys/kept?read=eventual", node=node)[2] == b"here", 10, "it never came")
        for other in others:
            other.pause()
        try:
            # Of what may have gone into a log nobody knows yet; of what came later it is known that it did not.
            status, header, body = self.ask("PUT", "/v1/keys/kept?deadline=500ms", b"new", node=node)
            self.assertIn(status, (503, 504), body)
            self.assertEqual(json.loads(body)["error"]["maybe_applied"], status == 504)
            self.assertEqual("Retry-After" in header, status == 503)
            self.assertEqual(self.ask("GET", "/v1/keys/kept?deadline=500ms", node=node)[0], 503)
            self.assertEqual(self.ask("GET", "/v1/keys/kept?read=eventual&node=1", node=node)[2], b"here")
        finally:
            for other in others:
                other.resume()
            self.cluster.wait_ready()

    def test_writes_are_executed_once_while_the_leader_dies(self):
        leader = self.cluster.leader()
        others = [node for node in self.cluster if node is not leader]
        for node in others:  # from now on it has a session
            self.ask("PUT", "/v1/keys/sum", b"0", node=node)
        wait_until(lambda: (leader.says("sessions") or 0) >= len(others), 10, "no sessions")
        done, failures, counts = threading.Event(), [], []

        def increment(node):
            count = 0
            while not done.is_set():
                status, _, body = self.ask("PATCH", "/v1/keys/sum?incr&deadline=10s", node=node)
                if status != 200:
                    failures.append(body)
                count += 1
            counts.append(count)

        threads = [threading.Thread(target=increment, args=(node,)) for node in others * 5]
        for thread in threads:
            thread.start()
        wait_until(lambda: int(self.ask("GET", "/v1/keys/sum", node=others[0])[2]) > 100, 10, "no increments")
        leader.kill()
        try:
            before = int(self.ask("GET", "/v1/keys/sum?deadline=10s", node=others[0])[2])
            wait_until(
                lambda: int(self.ask("GET", "/v1/keys/sum", node=others[0])[2]) > before + 100, 10, "no more increments"
            )
        finally:
            done.set()
            for thread in threads:
                thread.join()
            leader.start()
            self.cluster.wait_ready()
        self.assertEqual(failures, [])
        self.assertEqual(int(self.ask("GET", "/v1/keys/sum")[2]), sum(counts))


if __name__ == "__main__":
    unittest.main()
