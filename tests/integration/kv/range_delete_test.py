"""A range delete takes one index if it can, says so if it cannot, and runs once with an idempotency key."""

import json
import unittest

from support import NOT_FOUND, OK, USAGE, ClusterTest

ATOMIC_BYTES, BYTES_PER_KEY = 1920 << 10, 128
LARGE = 20_000  # keys, which exceed that limit
PATIENT = ("--deadline", "60s")


class RangeDeletes(ClusterTest):
    size = 1

    def fill(self, prefix: str, count: int, value: bytes = b"v") -> None:
        lines = b"".join(b"%s%06d\t%s\n" % (prefix.encode(), number, value) for number in range(count))
        self.expect(OK, *PATIENT, "import", "--format", "lines", "-", stdin=lines, timeout=120)

    def count(self, prefix: str, *flags: str) -> int:
        return int(self.expect(OK, *PATIENT, "scan", prefix, "--count", *flags))

    def delete(self, prefix: str, *flags: str, code: int = OK) -> dict:
        return self.json(*PATIENT, "del", "--prefix", prefix, *flags, code=code, timeout=120)

    def delete_by_http(self, prefix: str, key: str) -> dict:
        connection = self.cluster[1].connection(120)
        self.addCleanup(connection.close)
        connection.request("DELETE", f"/v1/keys?prefix={prefix}&deadline=60s", headers={"Idempotency-Key": key})
        return json.load(connection.getresponse())

    def test_a_range_that_fits_takes_one_index(self):
        self.cluster.enable_history("a/")
        for delete in (
            lambda: self.delete("a/"),
            lambda: self.delete("a/", "--return-previous"),
            lambda: self.delete_by_http("a/", "fits"),
        ):
            self.fill("a/", 12_000)
            reply = delete()
            self.assertEqual((reply["deleted"], reply["steps"], self.count("a/")), (12_000, 1, 0))
            self.assertEqual(self.count("a/", "--read", f"as-of:{reply['index'] - 1}"), 12_000)
        self.assertEqual(self.delete("a/", code=NOT_FOUND)["deleted"], 0)

    def test_the_limit_counts_keys_and_values(self):
        value = b"v" * (ATOMIC_BYTES // 1920 - BYTES_PER_KEY - len("e/000000"))
        for flags in (), ("--return-previous",):
            for count in 1920, 1921:
                self.fill("e/", count, value)
                reply = self.delete("e/", *flags)
                self.assertEqual((reply["deleted"], reply["steps"] > 1), (count, count > 1920))

    def test_several_steps_are_reported(self):
        self.fill("b/", 5)
        self.assertEqual(self.delete("b/", "--step", "2")["steps"], 3)
        self.fill("b/", 4, b"v" * 600_000)
        self.assertIn(" steps", self.error_of(OK, *PATIENT, "del", "--prefix", "b/", "--return-previous"))

    def test_a_repeat_deletes_nothing_more(self):
        for name, count, delete in (
            ("small", 2000, lambda: self.delete("small/", "--idempotency-key", "small")),
            ("large", LARGE, lambda: self.delete("large/", "--idempotency-key", "large")),
            ("http", LARGE, lambda: self.delete_by_http("http/", "http")),
        ):
            with self.subTest(name):
                self.fill(f"{name}/", count)
                first = delete()
                self.assertEqual((first["deleted"], first["steps"] > 1), (count, count == LARGE))
                self.fill(f"{name}/", 3)
                again = delete()
                for field in ("deleted", "steps", "index"):
                    self.assertEqual(again[field], first[field])
                self.assertEqual(self.count(f"{name}/"), 3)

    def test_a_repeat_follows_the_steps_of_the_first_call(self):
        self.fill("c/", 1200)
        first = self.delete("c/", "--idempotency-key", "old", "--step", "500")
        self.fill("c/", 3)
        again = self.delete("c/", "--idempotency-key", "old")
        self.assertEqual((again["deleted"], again["steps"], again["index"]), (1200, 3, first["index"]))
        self.assertEqual(self.count("c/"), 3)

    def test_mistakes_delete_nothing(self):
        self.fill("d/", 3)
        self.expect(OK, "put", "other", "v", "--idempotency-key", "used")
        for key in ("used", "k" * 256):
            self.expect(USAGE, "del", "--prefix", "d/", "--idempotency-key", key)
        self.expect(USAGE, "del", "--from", "e", "--to", "d")
        self.assertEqual(self.count("d/"), 3)


if __name__ == "__main__":
    unittest.main()
