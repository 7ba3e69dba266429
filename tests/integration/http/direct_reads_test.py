"""Reads that the HTTP port serves on its own thread have the same results, permissions and records as native ones."""

import base64
import http.client
import json
import unittest

from cluster import wait_until
from metrics_support import parse_metrics, total
from security_support import ADMIN, GUEST, SHOP, SecureCluster
from support import OK, ClusterTest

DIRECT = "quorate_direct_reads_total"
LEVELS = "strong", "eventual"


def ask(node, target, method="GET", body=None, headers=None):
    connection = http.client.HTTPConnection(node.host, node.http_port, timeout=30)
    try:
        connection.request(method, target, body, headers or {})
        reply = connection.getresponse()
        return reply.status, reply.headers, reply.read()
    finally:
        connection.close()


def when_direct(count, read):
    """Repeats the read until the port serves it itself, which needs a known caller and a healthy node."""

    def attempt():
        before = count()
        reply = read()
        return reply if count() > before else None

    return wait_until(attempt, 30, "the read is never direct")


class Reads(ClusterTest):
    flags = ("--segment-bytes", "64KiB", "--log-retain", "128KiB", "--log-max", "1MiB")

    def setUp(self):
        self.leader = self.cluster.leader()
        self.follower = self.cluster[self.leader.id % 3 + 1]

    def direct(self, node, target, **options):
        return when_direct(lambda: total(node, DIRECT), lambda: ask(node, target, **options))

    def put(self, key, value):
        status, headers, _ = ask(self.leader, f"/v1/keys/{key}", "PUT", value)
        self.assertEqual(status, 200)
        return headers

    def test_each_level_has_its_certificate(self):
        self.cluster.enable_history("levels/")
        old = self.put("levels/k", "old")["Quorate-Token"]
        written = self.put("levels/k", "new")
        levels = {
            "strong": (b"new", "read_index"),
            f"session:{written['Quorate-Token']}": (b"new", "anchor"),
            "bounded:1m": (b"new", "anchor"),
            "eventual": (b"new", "anchor"),
            f"as-of:{old}": (b"old", "as-of"),
        }
        for node in self.leader, self.follower:
            for level, (value, basis) in levels.items():
                with self.subTest(level=level, node=node.id):
                    query = f"read={level}&node={node.id}"
                    _, headers, body = self.direct(node, f"/v1/keys/levels/k?{query}")
                    self.assertEqual((body, headers["Quorate-Basis"]), (value, basis))
                    self.assertEqual(headers["Quorate-Node"], str(node.id))
                    scan = f"/v1/keys?prefix=levels/&{query}"
                    self.assertEqual(self.direct(node, scan + "&limit=5")[2], ask(node, scan)[2])
        self.assertEqual(self.direct(self.follower, f"/v1/keys/levels/k?read=as-of:{old}")[1]["Quorate-Token"], old)
        self.assertEqual(self.direct(self.follower, "/v1/keys/levels/none?read=eventual")[0], 404)

    def test_a_strong_read_sees_every_acknowledged_write(self):
        self.direct(self.follower, f"/v1/keys/counter?node={self.follower.id}")
        for number in range(50):
            self.put("counter", str(number))
            self.assertEqual(ask(self.follower, "/v1/keys/counter")[2], b"%d" % number)

    def test_the_remaining_ttl(self):
        self.put("expiring?ttl=1h", "v")
        left = int(self.direct(self.leader, "/v1/keys/expiring")[1]["Quorate-Ttl-Ms"])
        self.assertTrue(3_500_000 < left <= 3_600_000, left)

    def test_a_read_is_counted_and_can_be_traced(self):
        node, target = self.follower, "/v1/keys/traced?read=eventual"
        self.direct(node, target, headers={"X-Request-Id": "direct-1"})
        counts = lambda: (  # noqa: E731
            total(node, "quorate_reads_total", level="eventual", path="local"),
            total(node, "quorate_request_duration_seconds_count", operation="get", level="eventual"),
        )
        before = counts()
        ask(node, target, headers={"X-Request-Id": "direct-2"})
        self.assertEqual(counts(), (before[0] + 1, before[1] + 1))
        (record,) = json.loads(node.http("/requests/direct-2")[1])["requests"]
        self.assertEqual((record["operation"], record["key"]), ("get", "traced"))

    def test_a_snapshot_replaces_the_database_under_the_reader(self):
        node, target = self.follower, "/v1/keys?prefix=swap&limit=1&read=eventual"
        self.put("swap", "old")
        self.direct(node, target)
        had = node.says("last_index")
        node.pause()
        try:
            self.put("swap", "new")
            lines = "".join(f"fill{n:06}\t{'x' * 2000}\n" for n in range(8000)).encode()
            self.expect(OK, "import", "--format", "lines", "-", stdin=lines, ids=(self.leader.id,), timeout=120)
            wait_until(lambda: (self.leader.says("log_first_index") or 0) > had + 10, 60, "the log is not cut")
        finally:
            node.resume()
        wait_until(lambda: ask(node, target) and node.says("snapshots_installed"), 60, node.log_tail)
        self.assertIn(b'"new"', self.direct(node, target)[2])
        wait_until(lambda: len(list(node.files.glob("db-*"))) == 1, 30, "the old database is still in use")


class Permissions(SecureCluster):
    size = 1

    def count(self):
        samples = parse_metrics(self.request(ADMIN, "GET", "/metrics")[1])[2]
        return sum(value for name, _, value in samples if name == DIRECT)

    def statuses(self, who, headers=None):
        targets = [f"/v1/keys{what}read={level}" for what in ("/s/k?", "?prefix=s/&limit=1&") for level in LEVELS]
        return {self.request(who, "GET", target, headers=headers)[0] for target in targets}

    def warm(self, who, headers=None):
        read = lambda: self.request(who, "GET", "/v1/keys/s/k?read=eventual", headers=headers)  # noqa: E731
        self.assertEqual(when_direct(self.count, read), (200, "v"))
        self.assertEqual(self.statuses(who, headers), {200})

    def new_password(self):
        secret = self.ok(ADMIN, "user", "set", "page", "--roles", "shop", "--new-secret").splitlines()[-1]
        return {"Authorization": "Basic " + base64.b64encode(f"page:{secret}".encode()).decode()}

    def test_every_change_of_users_and_roles_takes_effect_at_once(self):
        self.cluster.restrict()
        self.ok(ADMIN, "put", "s/k", "v")
        self.ok(ADMIN, "role", "set", "shop", "--grant", "read:s/")
        self.ok(ADMIN, "user", "set", SHOP, "--roles", "shop")
        old = self.new_password()
        self.warm(GUEST, old)
        for target in "/v1/keys/other?read=eventual", "/v1/keys?prefix=s&limit=1&read=eventual":
            self.assertEqual(self.request(GUEST, "GET", target, headers=old)[0], 403)
        self.assertEqual(self.statuses(GUEST), {401})

        new = self.new_password()
        self.assertEqual(self.statuses(GUEST, old), {401})
        self.warm(GUEST, new)
        self.ok(ADMIN, "user", "remove", "page")
        self.assertEqual(self.statuses(GUEST, new), {401})

        self.warm(SHOP)
        self.ok(ADMIN, "role", "set", "shop", "--grant", "read:t/")
        self.assertEqual(self.statuses(SHOP), {403})

        self.ok(ADMIN, "role", "set", "shop", "--grant", "read:s/")
        self.warm(SHOP)
        self.ok(ADMIN, "user", "set", SHOP, "--roles", "shop", "--limits", "requests=1000")
        before = self.count()
        for _ in range(10):
            self.assertEqual(self.statuses(SHOP), {200})
        self.assertEqual(self.count(), before)


if __name__ == "__main__":
    unittest.main()
