"""A range delete takes one index or fails, unless the caller asks for steps. It runs once with an idempotency key."""

import json
import unittest

from support import NOT_FOUND, OK, USAGE, ClusterTest

KEYS_OF_LONG_VALUES, LONG_VALUE = 13, b"v" * 1_000_000  # One fewer is within the limit.
PATIENT = ("--deadline", "60s")


class RangeDeleteTest(ClusterTest):
    size = 1

    def fill(self, prefix: str, count: int, value: bytes = b"v") -> None:
        lines = b"".join(b"%s%06d\t%s\n" % (prefix.encode(), number, value) for number in range(count))
        self.expect(OK, *PATIENT, "import", "--format", "lines", "-", stdin=lines, timeout=120)

    def count(self, prefix: str, *flags: str) -> int:
        return int(self.expect(OK, *PATIENT, "scan", prefix, "--count", *flags))

    def delete(self, prefix: str, *flags: str, code: int = OK) -> dict:
        return self.json(*PATIENT, "del", "--prefix", prefix, *flags, code=code, timeout=120)

    def delete_by_http(self, prefix: str, key: str = "", query: str = "", status: int = 200) -> dict:
        connection = self.cluster[1].connection(120)
        self.addCleanup(connection.close)
        headers = {"Idempotency-Key": key} if key else {}
        connection.request("DELETE", f"/v1/keys?prefix={prefix}&deadline=60s{query}", headers=headers)
        response = connection.getresponse()
        self.assertEqual(response.status, status)
        return json.load(response)

    def check_the_limit(self) -> None:
        self.fill("e/", KEYS_OF_LONG_VALUES, LONG_VALUE)
        for flags in (), ("--return-previous",):
            error = self.error_of(USAGE, *PATIENT, "del", "--prefix", "e/", *flags)
            self.assertIn("add --step 1000", error)
            self.assertNotIn("so far", error)
        self.assertIn("add the steps parameter", str(self.delete_by_http("e/", status=413)))
        self.assertIn("new idempotency key", str(self.delete_by_http("e/", "too-large", status=413)))
        self.assertEqual(self.count("e/"), KEYS_OF_LONG_VALUES)
        self.expect(OK, "del", "e/000000")
        reply = self.delete("e/")
        self.assertEqual((reply["deleted"], reply["steps"]), (KEYS_OF_LONG_VALUES - 1, 1))


class UnderAHold(RangeDeleteTest):
    flags = ("--hold-feature-version", "23")

    def test_a_range_beyond_the_limit_stays(self):
        self.check_the_limit()


class RangeDeletes(RangeDeleteTest):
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

    def test_a_range_beyond_the_limit_stays(self):
        self.check_the_limit()

    def test_returned_records_may_fill_a_reply(self):
        self.fill("f/", 490, b"v" * 4000)
        self.assertIn("add --step 1000", self.error_of(USAGE, *PATIENT, "del", "--prefix", "f/", "--return-previous"))
        self.expect(OK, *PATIENT, "del", "--prefix", "f/00048")
        reply = self.delete("f/", "--return-previous")
        self.assertEqual((len(reply["previous_items"]), reply["steps"]), (480, 1))

    def test_steps_are_counted(self):
        self.fill("b/", 5)
        self.assertEqual(self.delete("b/", "--step", "2")["steps"], 3)
        self.fill("b/", KEYS_OF_LONG_VALUES, LONG_VALUE)
        reply = self.delete_by_http("b/", query="&steps")
        self.assertEqual((reply["deleted"], reply["steps"]), (KEYS_OF_LONG_VALUES, 2))

    def test_a_repeat_deletes_nothing_more(self):
        for name, steps, delete in (
            ("atomic", 1, lambda: self.delete("atomic/", "--idempotency-key", "atomic")),
            ("steps", 3, lambda: self.delete("steps/", "--idempotency-key", "steps", "--step", "1000")),
            ("http", 3, lambda: self.delete_by_http("http/", "http", "&steps")),
        ):
            with self.subTest(name):
                self.fill(f"{name}/", 2500)
                first = delete()
                self.assertEqual((first["deleted"], first["steps"]), (2500, steps))
                self.fill(f"{name}/", 3)
                again = delete()
                for field in ("deleted", "steps", "index"):
                    self.assertEqual(again[field], first[field])
                self.assertEqual(self.count(f"{name}/"), 3)

    def test_mistakes_delete_nothing(self):
        self.fill("d/", 3)
        self.expect(OK, "put", "other", "v", "--idempotency-key", "used")
        for key in ("used", "k" * 256):
            self.expect(USAGE, "del", "--prefix", "d/", "--idempotency-key", key)
        for flags in (), ("--return-previous",), ("--step", "5"):
            self.expect(USAGE, "del", "--from", "e", "--to", "d", *flags)
        self.assertEqual(self.count("d/"), 3)


if __name__ == "__main__":
    unittest.main()
