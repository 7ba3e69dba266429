"""Lists show one state, fail, or say that they do not."""

import json
import os
import subprocess
import unittest

from cluster import BIN, tls_environment
from security_support import ADMIN, SHOP, SecureCluster
from support import OK, ClusterTest

# Far more than a pipe, a socket's buffers and a prefetched page hold.
KEYS = 24_000
VALUE = b"v" * 1000


def records(prefix: str, count: int = KEYS) -> bytes:
    return b"".join(b"%s%05d\t%s\n" % (prefix.encode(), number, VALUE) for number in range(count))


def restart(cluster, *ids: int) -> None:
    for node in [cluster[number] for number in ids] or cluster:
        node.terminate()
        node.start()
        cluster.wait_ready()


def interrupted(cluster, words: list[str], meanwhile, env=None) -> tuple[int, bytes, str]:
    """Calls `meanwhile` while a command waits for its output to be read."""
    command = [BIN / "quorate", "--endpoints", cluster.endpoints(), "--deadline", "30s", *words]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0, env=env) as process:
        first = process.stdout.read(1)
        meanwhile()
        out, error = process.communicate(timeout=120)
    return process.returncode, first + out, error.decode()


class Scans(ClusterTest):
    def fill(self, prefix: str) -> None:
        self.expect(OK, "--deadline", "30s", "import", "--format", "lines", "-", stdin=records(prefix), timeout=120)

    def across_restarts(self, words: list[str], *writes: str) -> tuple[int, bytes, str]:
        def write_and_restart() -> None:
            for write in writes:
                self.cluster.administer(*write.split())
            restart(self.cluster)

        return interrupted(self.cluster, words, write_and_restart)

    def test_a_scan_continues_only_if_the_rest_is_unchanged(self):
        self.fill("a/")
        code, out, error = self.across_restarts(["--json", "scan", "a/"], "put a/00000 new", "put a0 elsewhere")
        lines = [json.loads(line) for line in out.splitlines()]
        self.assertEqual((code, len(lines)), (OK, KEYS), error)
        self.assertEqual(len({(line["applied_index"], line["value"]) for line in lines}), 1)
        self.expect(OK, "put", "a/00000", VALUE.decode())
        for command, write in ("scan", "put a/z inserted"), ("export", "del a/z"):
            code, out, error = self.across_restarts([command, "a/"], write)
            self.assertNotEqual(code, OK)
            self.assertIn("the rest of the range has changed", error)
            self.assertTrue(records("a/").startswith(out.removeprefix(b"# quorate export: begin\n")))

    def test_a_descending_scan_continues_below_its_last_key(self):
        self.fill("d/")
        expected = b"".join(reversed(records("d/").splitlines(keepends=True)))
        code, out, error = self.across_restarts(["scan", "d/", "--descending"], "put d/z passed")
        self.assertEqual(code, OK, error)
        self.assertTrue(out == expected)
        code, _, error = self.across_restarts(["scan", "d/", "--descending"], "put d/00000 ahead")
        self.assertNotEqual(code, OK)
        self.assertIn("the rest of the range has changed", error)

    def test_history_preserves_the_state_of_an_export(self):
        self.cluster.enable_history("h/")
        self.fill("h/")
        self.expect(OK, "put", "h/z", "old", "--ttl", "1h")
        code, out, error = self.across_restarts(["export", "h/", "--format", "jsonl"], "put h/z new", "del h/23999")
        lines = out.splitlines()
        self.assertEqual((code, len(lines)), (OK, KEYS + 1), error)
        self.assertEqual(json.loads(lines[-1])["value"], "old")
        self.assertIn("ttl_ms", json.loads(lines[-1]))

    def test_an_http_range_continues_only_if_the_rest_is_unchanged(self):
        self.fill("w/")
        for key, continues in ("w0", True), ("w/z", False):
            connection = self.cluster[1].connection(120)
            self.addCleanup(connection.close)
            connection.request("GET", "/v1/keys?prefix=w/&node=2&deadline=30s&end-marker")
            reply = connection.getresponse()
            self.cluster.administer("put", key, "new")
            restart(self.cluster, 2)
            last = next(line for line in map(json.loads, reply) if "key" not in line)
            if continues:
                self.assertEqual(last, {"end": True, "count": KEYS, "more": False})
            else:
                self.assertEqual(last["error"]["code"], "CURSOR_EXPIRED")


class OtherLists(ClusterTest):
    size = 1

    def test_versions_end_at_the_state_of_the_first_page(self):
        self.cluster.enable_history("")
        for _ in range(12):
            self.expect(OK, "put", "k", "--stdin", stdin=b"v" * 400_000)
        words = ["history", "show", "k"]
        code, out, _ = interrupted(self.cluster, words, lambda: self.expect(OK, "put", "k", "later"))
        self.assertEqual((code, len(out.splitlines())), (OK, 12))
        last = self.json("put", "k", "last")["index"]
        code, _, error = interrupted(self.cluster, words, lambda: self.expect(OK, "history", "compact", last))
        self.assertNotEqual(code, OK)
        self.assertIn("compacted while it was listed", error)

    def test_a_list_of_leases_says_if_it_has_several_states(self):
        connection = self.cluster[1].connection(30)
        self.addCleanup(connection.close)
        for _ in range(2500):
            connection.request(
                "POST", "/v1/leases?deadline=30s", '{"ttl_ms": 3600000}', {"Content-Type": "application/json"}
            )
            self.assertIn(b"lease", connection.getresponse().read())
        words = ["--json", "lease", "list"]
        code, out, error = interrupted(self.cluster, words, lambda: self.expect(OK, "lease", "grant", "1h"))
        self.assertEqual(code, OK)
        self.assertGreaterEqual(len(out.splitlines()), 2500)
        self.assertIn("may not show one state", error)


class Permissions(SecureCluster):
    size = 1

    def test_reading_is_enough_to_continue(self):
        self.cluster.restrict()
        self.ok(ADMIN, "role", "set", "audit", "--grant", "read:a/")
        self.ok(ADMIN, "user", "set", SHOP, "--roles", "audit")
        self.ok(ADMIN, "import", "--format", "lines", "-", stdin=records("a/", 3000))
        env = {**os.environ, **tls_environment(self.certs, SHOP)}
        code, out, error = interrupted(self.cluster, ["scan", "a/"], lambda: restart(self.cluster), env)
        self.assertEqual((code, out == records("a/", 3000)), (OK, True), error)


if __name__ == "__main__":
    unittest.main()
