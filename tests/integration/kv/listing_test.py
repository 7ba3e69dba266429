"""One-level listings through the command line and HTTP."""

import base64
import itertools
import json
import unittest
import urllib.parse
import urllib.request

import wire
from cluster import wait_until
from support import OK, USAGE, ClusterTest

KEYS = [bytes(key) for size in range(1, 5) for key in itertools.product(b"/0:\xff", repeat=size)]


def one_level(prefix, separator):
    parts = (key[len(prefix) :].partition(separator) for key in KEYS if key.startswith(prefix))
    return sorted({(prefix + head + found, bool(found)) for head, found, _ in parts})


def bytes_of(line, name):
    return line[name].encode() if name in line else base64.b64decode(line[name + "_base64"])


def entries(lines):
    return [(bytes_of(line, "key"), line.get("prefix", False)) for line in lines]


class Listings(ClusterTest):
    size = 1

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        assert cls.cluster.quorate("history", "on", "--yes")[0] == OK
        cls.index = cls.put(KEYS)

    @classmethod
    def put(cls, keys):
        with wire.Connection(cls.cluster[1].address, 60) as connection:
            replies = connection.call_many(
                [(wire.WRITE, wire.encode((1, 30_000)), wire.put_command(key, b"v")) for key in keys]
            )
        assert all(reply.ok for reply in replies)
        return max(reply.mod_index for reply in replies)

    def get(self, query):
        node = self.cluster[1]
        url = f"http://{node.host}:{node.http_port}/v1/keys?deadline=30s&{urllib.parse.urlencode(query)}"
        with urllib.request.urlopen(url, timeout=60) as reply:
            return [json.loads(line) for line in reply]

    def test_http_lists_counts_and_continues(self):
        for prefix, separator, read in itertools.product(
            (b"", b"/", b"0:", b"\xff"), (b"/", b"::", b"\xff"), ("strong", f"as-of:{self.index}")
        ):
            query, expected = {"prefix": prefix, "separator": separator, "read": read}, one_level(prefix, separator)
            with self.subTest(**query):
                self.assertEqual(entries(self.get(query)), expected)
                self.assertEqual(self.get({**query, "count": ""}), [{"count": len(expected)}])
                found, end = [], {"more": True, "next": ""}
                while end["more"]:
                    *lines, end = self.get(
                        {**query, "from": bytes_of(end, "next"), "limit": 7, "end-marker": "", "keys-only": ""}
                    )
                    found += entries(lines)
                self.assertEqual(found, expected)

    def test_every_level_lists_in_pages(self):
        token = self.json("get", "0")["token"]
        for read in ("strong", "strong-local", "bounded:10s", "eventual", f"session:{token}", f"as-of:{token}"):
            out = self.expect(OK, "--json", "scan", "/", "--separator", "/", "--page", 2, "--read", read)
            self.assertEqual(entries(map(json.loads, out.splitlines())), one_level(b"/", b"/"), read)

    def test_bounds_do_not_change_the_level(self):
        self.assertEqual(self.expect(OK, "scan", "--separator", "/", "--from", "0/0", "--to", "0/:"), b"0/\n")

    def test_a_group_exists_only_while_it_has_a_key(self):
        def listed(*flags):
            return self.expect(OK, "scan", "d/", "--separator", "/", *flags)

        self.addCleanup(self.expect, OK, "del", "--prefix", "d/", "--yes")
        before = self.put([b"d/key", b"d/old/z"])
        self.put(
            [b"d/old/%d" % number for number in range(2500)]
        )  # more absent keys than a page of a past state visits
        self.expect(OK, "del", "--prefix", "d/old/", "--yes")
        self.expect(OK, "put", "d/brief/1", "v", "--ttl", "1s")
        self.put([b"d/new/1"])
        wait_until(lambda: listed() == b"d/key\tv\nd/new/\n", 30, "the key to expire")
        self.assertEqual(listed("--read", f"as-of:{before}"), b"d/key\tv\nd/old/\n")

    def test_the_separator_has_a_limit(self):
        self.assertIn("256", self.error_of(USAGE, "scan", "--separator", "/" * 257))


if __name__ == "__main__":
    unittest.main()
