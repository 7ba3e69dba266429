"""The HTTP API as standard clients use it: conditional requests, end markers, authentication and trace export."""

import base64
import http.client
import json
import socket
import ssl
import unittest
import urllib.request

from cluster import wait_until
from collector import Collector
from support import OK, Cluster, ClusterTest

JSON = ("Content-Type", "application/json")
DATE = "Tue, 14 Nov 2023 22:13:50 GMT"


def send(connection, method, target, body=b"", headers=()):
    """Returns the status, the headers and the body. `headers` is a list of pairs, so that names can repeat."""
    try:
        connection.putrequest(method, target)
        for name, value in (*headers, ("Content-Length", len(body))):
            connection.putheader(name, value)
        connection.endheaders(body)
        reply = connection.getresponse()
        return reply.status, reply.headers, reply.read()
    finally:
        connection.close()


class Requests(ClusterTest):
    size = 1

    def ask(self, method, target, *headers, body=b""):
        node = self.cluster[1]
        return send(http.client.HTTPConnection(node.host, node.http_port, timeout=15), method, target, body, headers)

    def put(self, key, value=b"1"):
        return self.ask("PUT", f"/v1/keys/{key}", body=value)[1]["ETag"]

    def lines(self, query):
        return [json.loads(line) for line in self.ask("GET", f"/v1/keys?{query}")[2].splitlines()]

    def test_no_write_ignores_a_header_that_restricts_it(self):
        etag = self.put("kept/1")
        delete = json.dumps({"then": [{"operation": "del", "key": "kept/1"}]}).encode()
        writes = (
            ("PUT", "/v1/keys/kept/1", b"2", 412),
            ("PATCH", "/v1/keys/kept/1?incr", b"", 412),
            ("DELETE", "/v1/keys/kept/1", b"", 412),
            ("DELETE", "/v1/keys?prefix=kept/", b"", 400),
            ("POST", "/v1/txn", delete, 400),
        )
        false = (
            ("If-Match", '"999999"'),
            ("if-match", '"999998", "999999"'),
            ("If-Match", 'W/"999999"'),
            ("If-Match", '"x"'),
            ("If-None-Match", "*"),
            ("If-None-Match", f'"999999", W/{etag}'),
        )
        unsupported = (
            ("If-Unmodified-Since", DATE),
            ("If-Range", etag),
            ("If", "([x])"),
            ("content-range", "bytes 6-9/10"),
            ("Range", "bytes=0-0"),
            ("X-HTTP-Method-Override", "GET"),
        )
        for method, target, body, if_false in writes:
            for header in (*false, *unsupported):
                with self.subTest(method=method, target=target, header=header):
                    self.assertEqual(
                        self.ask(method, target, JSON, header, body=body)[0], if_false if header in false else 400
                    )
        self.assertEqual(self.ask("GET", "/v1/keys/kept/1")[1]["ETag"], etag)

    def test_true_conditions_let_a_write_run(self):
        for headers in (
            [("If-Match", '"999999", {}')],
            [("If-Match", '"x"'), ("If-Match", '"999999"'), ("If-Match", "{}")],
            [("If-Match", "{}"), ("If-Unmodified-Since", DATE)],
            [("If-None-Match", '"999999", "x"')],
        ):
            with self.subTest(headers):
                etag = self.put("changed")
                filled = [(name, value.format(etag)) for name, value in headers]
                self.assertEqual(json.loads(self.ask("PATCH", "/v1/keys/changed?incr", *filled)[2])["number"], 2)

    def test_conditions_of_earlier_releases(self):
        self.assertEqual(self.ask("PUT", "/v1/keys/created", ("If-Match", '"0"'))[0], 200)
        self.assertEqual(self.ask("PUT", "/v1/keys/created", ("If-Match", self.put("created").strip('"')))[0], 200)
        self.assertEqual(self.ask("PUT", "/v1/keys/created", ("If-Match", "W/" + self.put("created")))[0], 200)
        self.assertEqual(self.ask("PUT", "/v1/keys/created", ("If-Modified-Since", DATE))[0], 200)
        self.assertEqual(self.ask("GET", "/v1/keys/created", ("If-None-Match", ""))[0], 200)

    def test_conditional_reads(self):
        etag = self.put("read")
        for method in ("GET", "HEAD"):
            for target, headers, status in (
                ("keys/read", [("If-Match", f'"999999", {etag}')], 200),
                ("keys/read", [("If-Match", "*")], 200),
                ("keys/read", [("If-Match", f"W/{etag}")], 200),
                ("keys/absent", [("If-Match", etag)], 404),
                ("keys/read", [("If-None-Match", '"999999"'), ("If-None-Match", f"W/{etag}")], 304),
                ("keys/read", [("If-None-Match", "*")], 304),
                ("keys/read", [("If-Modified-Since", DATE)], 200),
                ("keys/read", [("If-Match", '"999999"'), ("If-None-Match", etag)], 412),
                ("keys?prefix=read", [("If-Match", etag)], 412),
                ("keys?prefix=read", [("If-None-Match", etag)], 200),
                ("watch?key=read", [("If-Match", etag)], 412),
            ):
                with self.subTest(method=method, target=target, headers=headers):
                    self.assertEqual(self.ask(method, f"/v1/{target}", *headers)[0], status)

    def test_monitoring_pages_have_no_etag(self):
        self.assertEqual(self.ask("GET", "/status", ("If-Match", '"1"'))[0], 412)
        self.assertEqual(self.ask("GET", "/status", ("If-None-Match", '"1"'))[0], 200)

    def test_media_types_ignore_case(self):
        body = b'{"then": [{"operation": "get", "key": "k"}]}'
        for media_type, status in (
            ("Application/JSON", 200),
            ("application/json\t; Charset=UTF-8", 200),
            ("text/plain", 415),
        ):
            self.assertEqual(self.ask("POST", "/v1/txn", ("Content-Type", media_type), body=body)[0], status)

    def test_parameters_are_compared_after_decoding(self):
        status, _, body = self.ask("DELETE", "/v1/keys?prefix=none/&%70refix=other/")
        self.assertEqual(status, 400)
        self.assertIn(b"twice", body)
        self.assertEqual(len(self.lines("%6Bey=a&%6Bey=b")), 2)

    def test_every_route_takes_the_keys_of_the_other_ports(self):
        for key, status in (("", 400), ("k" * 4096, 200), ("%ff" * 4096, 200), ("k" * 4097, 413)):
            with self.subTest(key=key[:3], length=len(key)):
                stream = http.client.HTTPConnection(self.cluster[1].host, self.cluster[1].http_port, timeout=15)
                self.addCleanup(stream.close)
                stream.request("GET", f"/v1/watch?key={key}")
                events = stream.getresponse()
                self.assertEqual(events.status, status)
                self.assertEqual(self.ask("GET", f"/v1/keys?key={key}")[0], status)
                if status != 200:
                    continue
                self.put("k" * 4095 + "l", b"neighbour")
                self.put(key, b"watched")
                self.assertIn(b'"watched"', next(line for line in events if b'"value"' in line))
                self.assertEqual([line["value"] for line in self.lines(f"prefix={key}")], ["watched"])
                self.assertEqual(json.loads(self.ask("DELETE", f"/v1/keys?prefix={key}&yes")[2])["deleted"], 1)

    def test_a_transaction_ignores_no_field_that_changes_its_meaning(self):
        for comparison, status in (
            ({"key": "a", "is": ">", "index": -1}, 400),
            ({"key": "a", "key_base64": "Yg==", "exists": True}, 400),
            ({"key": "a", "key_base64": "YQ==", "exists": True}, 200),
            ({"key": "a", "key_base64": "", "index": 0}, 200),
        ):
            body = json.dumps({"if": [comparison]}).encode()
            self.assertEqual(self.ask("POST", "/v1/txn", JSON, body=body)[0], status, comparison)

    def test_dot_segments_are_part_of_a_key(self):
        self.put("dots%2F..%2Fb")
        self.assertEqual([line["key"] for line in self.lines("prefix=dots/")], ["dots/../b"])

    def test_the_end_marker_is_opt_in_and_says_how_to_continue(self):
        for key in ("a", "b", "%FF"):
            self.put(f"page/{key}")
        for query, end in (
            ("prefix=page/", {"count": 3}),
            ("prefix=page/&limit=3", {"count": 3}),
            ("prefix=none/", {"count": 0}),
            ("prefix=page/&count", {"count": 3}),
            ("key=page/a&key=none", {"count": 2}),
            ("prefix=page/&limit=1", {"count": 1, "more": True, "next": "page/b"}),
            ("prefix=page/&limit=2", {"count": 2, "more": True, "next_base64": "cGFnZS//"}),
        ):
            with self.subTest(query):
                self.assertEqual(
                    self.lines(f"{query}&end-marker"), [*self.lines(query), {"end": True, "more": False, **end}]
                )

    def test_a_limit_at_any_page_boundary(self):
        for number in range(6):
            self.put(f"large/{number}", b"x" * 400_000)
        for limit in range(1, 7):
            end = self.lines(f"prefix=large/&keys-only&limit={limit}&end-marker")[-1]
            self.assertEqual((end["count"], end.get("next")), (limit, f"large/{limit}" if limit < 6 else None))


class TruncatedRange(ClusterTest):
    size = 1

    def test_a_killed_node_does_not_end_an_http_1_0_range_cleanly(self):
        """Proxies such as nginx use HTTP/1.0, in which an orderly close is the end of the body."""
        node = self.cluster[1]
        for number in range(8):
            self.expect(OK, "put", f"key{number}", "--stdin", stdin=b"\x01" * 1_000_000)  # six times as long in JSON
        with socket.create_connection((node.host, node.http_port), timeout=15) as reader:
            reader.sendall(b"GET /v1/keys?prefix=key HTTP/1.0\r\n\r\n")
            self.assertIn(b"200 OK", reader.recv(100))
            node.kill()
            with self.assertRaises(ConnectionResetError):
                while reader.recv(1 << 20):
                    pass


class Authentication(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(1)
        cls.addClassCleanup(cls.cluster.stop)
        cls.certs = cls.cluster.secure("--clients", "client,stranger")
        cls.cluster[1].flags += ["--tls-clients", "any"]
        cls.cluster.__enter__()
        cls.cluster.wait_ready()
        cls.cluster.restrict()

    def administer(self, *arguments):
        return self.expect(OK, *arguments, env=self.cluster.operator).decode()

    def new_password(self, user):
        self.administer("role", "set", "shop", "--grant", "read,write,watch:shop/")
        return self.administer("user", "set", user, "--roles", "shop", "--new-secret").split()[-1]

    def context(self, certificate=None):
        context = ssl.create_default_context(cafile=self.certs / "authority.crt")
        if certificate:
            context.load_cert_chain(self.certs / f"{certificate}.crt", self.certs / f"{certificate}.key")
        return context

    def status(self, target, login=None, method="GET", certificate=None, scheme="Basic"):
        """Also checks that exactly the replies with status 401 have a challenge."""
        node = self.cluster[1]
        connection = http.client.HTTPSConnection(
            node.host, node.http_port, timeout=15, context=self.context(certificate)
        )
        headers = [("Authorization", f"{scheme} {base64.b64encode(login.encode()).decode()}")] if login else []
        status, reply, _ = send(connection, method, target, headers=headers)
        self.assertEqual(reply.get("WWW-Authenticate", "").startswith("Basic realm="), status == 401)
        return status

    def test_missing_and_wrong_credentials_get_a_challenge_on_every_route(self):
        self.new_password("guessed")
        for method, target in (
            ("GET", "keys/shop/a"),
            ("PUT", "keys/shop/a"),
            ("GET", "keys?prefix=shop/"),
            ("DELETE", "keys?prefix=shop/"),
            ("GET", "watch?prefix=shop/"),
        ):
            for login in (None, "guessed:wrong", "unknown:wrong", "guessed:", "no such name:wrong"):
                with self.subTest(method=method, target=target, login=login):
                    self.assertEqual(self.status(f"/v1/{target}", login, method), 401)

    def test_a_wrong_password_counts_as_one_attempt(self):
        password = self.new_password("clumsy")
        for attempt in range(9):  # one fewer than the lockout
            self.assertEqual(self.status("/v1/keys/shop/none", f"clumsy:wrong{attempt}"), 401)
        self.assertEqual(self.status("/v1/keys/shop/none", f"clumsy:{password}"), 404)

    def test_a_user_without_permission_is_forbidden_until_the_password_changes(self):
        login = f"authentication:{self.new_password('authentication')}"
        self.assertEqual(self.status("/v1/keys/shop/b", login, "PUT", scheme="bAsIc "), 200)
        self.assertEqual(self.status("/v1/keys/other", login), 403)
        self.new_password("authentication")
        self.assertEqual(self.status("/v1/keys/shop/b", login), 401)

    def test_urllib_answers_the_challenge(self):
        url = f"https://{self.cluster[1].host}:{self.cluster[1].http_port}/v1/keys/shop/c"
        passwords = urllib.request.HTTPPasswordMgrWithDefaultRealm()
        passwords.add_password(None, url, "anna", self.new_password("anna"))
        for certificate in (None, "stranger"):
            opener = urllib.request.build_opener(
                urllib.request.ProxyHandler({}),
                urllib.request.HTTPBasicAuthHandler(passwords),
                urllib.request.HTTPSHandler(context=self.context(certificate)),
            )
            with opener.open(urllib.request.Request(url, b"1", method="PUT"), timeout=15) as reply:
                self.assertEqual(reply.status, 200)

    def test_the_status_page_asks_for_no_password(self):
        self.assertEqual(self.status("/requests"), 403)


class TraceExport(unittest.TestCase):
    def test_interim_responses_and_resource_variables(self):
        with Collector() as collector:
            collector.interim = (100, 103)
            cluster = Cluster(1, flags=("--otlp-endpoint", collector.url, "--trace-sample", "1"))
            cluster[1].environment |= {
                "OTEL_SERVICE_NAME": "store",
                "OTEL_RESOURCE_ATTRIBUTES": "service.name=other, team = a%2Cb=c,service.namespace=shop",
            }
            with cluster:
                cluster.wait_ready()
                self.assertEqual(cluster.quorate("put", "k", "v")[0], OK)
                wait_until(lambda: "trace export succeeded" in cluster[1].log_text(), 15, cluster.logs)
            wanted = {"service.name": "store", "team": "a,b=c", "service.namespace": "shop", "service.instance.id": "1"}
            self.assertLessEqual(wanted.items(), collector.spans[0].resource.items())


if __name__ == "__main__":
    unittest.main()
