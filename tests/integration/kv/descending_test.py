"""Descending scans on the wire, through the command line and over HTTP."""

import base64
import itertools
import json
import random
import unittest
import urllib.parse

import history_wire
import wire
from cluster import wait_until
from history_wire import HEADER, STRONG, as_of, delete_operation, put_operation, transaction
from support import OK, ClusterTest
from wire import Code, decode, encode, first

MANY = 20_000  # more deleted rows than one job of a scan passes


def prefix_end(prefix):
    return prefix[:-1] + bytes([prefix[-1] + 1])


def expected_items(state, begin, end, separator=b"", prefix_bytes=0):
    items = {}
    for key in sorted(state, reverse=True):
        if begin <= key and (not end or key < end):
            at = key.find(separator, prefix_bytes) if separator else -1
            items.update({key: state[key]} if at < 0 else {key[: at + len(separator)]: b""})
    return list(items.items())


class Descending(ClusterTest):
    size = 1

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.enable_history("")

    def setUp(self):
        self.client = self.enterContext(history_wire.Client(self.cluster[1]))

    def put(self, keys, value=b"v"):
        for at in range(0, len(keys), 100):
            index = self.client.commit(transaction(*(put_operation(key, value) for key in keys[at : at + 100])))
        return index

    def delete(self, begin, end):
        return self.client.commit(transaction(delete_operation(begin, end)))

    def page(self, *fields):
        reply = self.client.call(wire.SCAN, encode((1, HEADER), *fields))
        self.assertEqual(reply.code, Code.OK, reply.message)
        return decode(reply.body)

    def scan(self, begin, end, level=STRONG, fields=(), single_pages=False):
        """Returns the items and their count. It requests a page twice if the cursor allows that."""
        opening = (2, level), (3, begin), (10, int(single_pages)), (14, 1), *fields
        pages = [self.page((4, end), *opening)]
        while first(pages[-1], 3) or first(pages[-1], 5):
            if single_pages:
                pages.append(self.page((4, first(pages[-1], 5)), *opening))
            else:
                cursor = (7, first(pages[-1], 3))
                page = self.page(cursor)
                pages.append(self.page(cursor) if first(page, 3) else page)
        items = [decode(item) for page in pages for item in page.get(1, [])]
        return [(first(item, 1), first(item, 2, b"")) for item in items], sum(first(page, 2) for page in pages)

    def keys(self, prefix, level=STRONG):
        return [key for key, _ in self.scan(prefix, prefix_end(prefix), level)[0]]

    def get(self, **query):
        status, body = self.cluster[1].http("/v1/keys?descending&deadline=30s&" + urllib.parse.urlencode(query), 60)
        return status, [json.loads(line) for line in body.splitlines()]

    def test_every_option_agrees_with_a_model(self):
        chance = random.Random(1)
        names = [b"m" + bytes(key) for size in range(4) for key in itertools.product(b"\0/a\xff", repeat=size)]
        state, states = {}, {}
        for step in range(1500):
            key = chance.choice(names[:6] if step % 2 else names)  # Some keys get many versions.
            if chance.random() < 0.3:
                state.pop(key, None)
                index = self.delete(key, key + b"\0")
            else:
                state[key] = b"%d" % step * chance.choice((1, 1, 1000))
                index = self.put([key], state[key])
            states[index] = dict(state)
            if step % 400 == 399:
                self.expect(OK, "snapshot")  # It flushes the memtable.
        for _ in range(600):
            index = chance.choice((0, chance.choice(list(states)), chance.choice(list(states)[-20:])))
            begin, end = chance.choice((b"m", chance.choice(names))), chance.choice((b"n", chance.choice(names)))
            separator, single_pages = chance.choice((b"", b"", b"/", b"a\xff", b"\xff")), chance.random() < 0.4
            limit = 0 if single_pages else chance.choice((0, 1, 5))
            count_only, keys_only = chance.random() < 0.2, chance.random() < 0.2
            fields = [(5, chance.choice((0, 1, 3))), (6, int(count_only)), (8, int(keys_only)), (9, limit)]
            fields += [(11, separator), (12, 1)]
            items = expected_items(states[index] if index else state, begin, end, separator, 1)[: limit or None]
            shown = [(key, b"" if keys_only else value) for key, value in items if not count_only]
            got = self.scan(begin, end, as_of(index) if index else STRONG, fields, single_pages)
            self.assertEqual(got, (shown, len(items)), (index, begin, end, fields, single_pages))

    def test_the_longest_keys_have_valid_bounds(self):
        keys = [b"\xff" * 4096, b"\xff" * 4095 + b"a", b"\xfe" + b"\xff" * 4095, b"\xfe" + b"a" * 4095]
        index = self.put(keys)
        for level in STRONG, as_of(index):
            items, _ = self.scan(b"\xfe", b"", level, [(5, 1)], single_pages=True)
            self.assertEqual([key for key, _ in items], keys)

    def test_it_crosses_many_deleted_keys(self):
        self.put([b"d/%06d" % number for number in range(2 * MANY + 3)])
        self.delete(b"d/000001", b"d/%06d" % (MANY + 1))
        index = self.delete(b"d/%06d" % (MANY + 2), b"d0")
        for _ in "in the memtable", "in files":
            for level in STRONG, as_of(index):
                self.assertEqual(self.keys(b"d/", level), [b"d/%06d" % (MANY + 1), b"d/000000"])
            self.expect(OK, "snapshot")

    def test_it_passes_a_key_with_many_removed_versions(self):
        self.put([b"h/a", b"h/z"])
        for _ in range(MANY // 500):
            self.client.call_many([(wire.WRITE, HEADER, wire.put_command(b"h/hot", b"old"))] * 500)
        self.expect(OK, "snapshot")
        index = self.put([b"other"])
        self.expect(OK, "history", "compact", index)
        wait_until(lambda: first(decode(first(decode(self.client.history().body), 1)), 6) < 10, 60, "the removal")
        self.expect(OK, "snapshot")
        self.put([b"h/hot"], b"new")
        self.assertEqual(self.scan(b"h/", b"h0", as_of(index))[0], [(b"h/z", b"v"), (b"h/hot", b"old"), (b"h/a", b"v")])

    def test_every_level_returns_the_last_keys(self):
        self.put([b"l/%03d" % number for number in range(300)])
        token = self.json("get", "l/000")["token"]
        for read in ("strong", "strong-local", "bounded:10s", "eventual", f"session:{token}", f"as-of:{token}"):
            out = self.expect(OK, "scan", "l/", "--descending", "--limit", 3, "--page", 2, "--read", read)
            self.assertEqual(out, b"l/299\tv\nl/298\tv\nl/297\tv\n", read)
            self.assertEqual([line["key"] for line in self.get(prefix="l/", limit=2, read=read)[1]], ["l/299", "l/298"])

    def test_http_continues_with_next_as_the_upper_bound(self):
        keys = [b"p/" + bytes(key) for size in range(1, 4) for key in itertools.product(b"\0/\xff", repeat=size)]
        self.put(keys)

        def bytes_of(line, name):
            return line[name].encode() if name in line else base64.b64decode(line[name + "_base64"])

        for options in {}, {"separator": "/"}:
            found, end = [], {"more": True, "next": "q"}
            while end["more"]:
                *lines, end = self.get(prefix="p/", to=bytes_of(end, "next"), limit=4, **options, **{"end-marker": ""})[
                    1
                ]
                found += [bytes_of(line, "key") for line in lines]
            items = expected_items(dict.fromkeys(keys), b"p/", b"p0", options.get("separator", "").encode(), 2)
            self.assertEqual(found, [key for key, _ in items])
        self.assertEqual(self.get(prefix="p/", count=""), (200, [{"count": len(keys)}]))
        self.assertEqual(self.get(key="p/")[0], 400)


if __name__ == "__main__":
    unittest.main()
