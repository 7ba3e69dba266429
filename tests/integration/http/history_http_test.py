"""History, leases and range transactions over HTTP. Every response must match the OpenAPI description."""

import json
import unittest

from openapi_support import DescribedApi
from support import OK


class HistoryOverHttp(DescribedApi):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.enable_history("h/")

    def call(self, method, target, sent=None, status=200):
        """Returns the headers, and the body as JSON, as a list of JSON lines or as bytes."""
        got, headers, body = self.ask_and_check(method, target, json.dumps(sent) if isinstance(sent, dict) else sent)
        self.assertEqual(got, status, body[:500])
        if headers["Content-Type"] == "application/x-ndjson":
            return headers, [json.loads(line) for line in body.splitlines()]
        return headers, json.loads(body) if headers["Content-Type"] == "application/json" else body

    def rejection(self, status, method, target, sent=None):
        headers, body = self.call(method, target, sent, status)
        self.assertNotIn("Retry-After", headers)
        return body["error"]

    def test_reads_of_the_past(self):
        first = self.call("PUT", "/v1/keys/h/a", b"old")[1]["index"]
        past = "read=as-of:" + self.call("GET", "/v1/history")[1]["token"]
        second = self.call("PUT", "/v1/keys/h/a", b"new")[1]["index"]
        headers, value = self.call("GET", f"/v1/keys/h/a?{past}")
        self.assertEqual(
            (value, headers["Quorate-Basis"], headers["Quorate-Version"], headers["Quorate-Create-Revision"]),
            (b"old", "as-of", "1", str(first)),
        )
        for query in ("key=h/a", "prefix=h/a"):
            items = self.call("GET", f"/v1/keys?{query}&{past}")[1]
            self.assertEqual([(item["value"], item["version"]) for item in items], [("old", 1)])

        page = self.call("GET", "/v1/history/keys/h/a?limit=1")[1]
        self.assertEqual(([one["index"] for one in page["versions"]], page["more"]), ([first], True))
        self.assertEqual(self.call("GET", f"/v1/history/keys/h/a?after={first}")[1]["versions"][0]["value"], "new")
        self.rejection(404, "GET", "/v1/history/keys/h/never")
        self.assertIn("history on", self.rejection(400, "GET", f"/v1/keys/outside?{past}")["message"])
        self.rejection(409, "GET", f"/v1/keys/h/a?read=as-of:{1 << 40}")
        self.expect(OK, "history", "compact", second)
        for target in (f"/v1/keys/h/a?{past}", f"/v1/keys?prefix=h/&{past}"):
            self.assertEqual(self.rejection(410, "GET", target)["have"], second)
        self.rejection(410, "POST", "/v1/txn", {"then": [{"operation": "get", "key": "h/a", "as_of": first}]})

    def test_leases(self):
        lease = self.call("POST", "/v1/leases", {"ttl_ms": 3_600_000})[1]["lease"]
        self.call("PUT", f"/v1/keys/web/1?lease={lease}", b"up")
        self.assertEqual(self.call("GET", "/v1/keys/web/1")[0]["Quorate-Lease"], lease)
        self.assertEqual(self.call("GET", f"/v1/leases/{lease}?keys")[1]["keys"], [{"key": "web/1"}])
        self.assertIn(lease, [one["lease"] for one in self.call("GET", "/v1/leases")[1]["leases"]])
        self.assertEqual(self.call("PATCH", f"/v1/leases/{lease}")[1]["ttl_ms"], 3_600_000)
        self.assertEqual(
            self.rejection(409, "POST", "/v1/leases", {"ttl_ms": 1000, "lease": lease})["code"], "LEASE_EXISTS"
        )
        self.assertEqual(self.call("DELETE", f"/v1/leases/{lease}")[1]["deleted"], 1)
        for method in ("GET", "PATCH", "DELETE"):
            self.assertEqual(self.rejection(404, method, f"/v1/leases/{lease}")["code"], "LEASE_NOT_FOUND")
            self.rejection(400, method, "/v1/leases/0")
        self.rejection(404, "PUT", f"/v1/keys/web/1?lease={lease}", b"up")
        self.rejection(400, "PUT", f"/v1/keys/web/1?lease={lease}&ttl=1s", b"up")
        for body in (
            {},
            {"ttl_ms": 999},
            {"ttl_ms": -1},
            {"ttl_ms": (1 << 63) - 1},
            {"ttl_ms": 1000, "lease": 1.5},
            {"ttl": 1000},
        ):
            self.rejection(400, "POST", "/v1/leases", body)

    def test_range_transactions(self):
        puts = [{"operation": "put", "key": f"h/j/{key}", "value": key} for key in "abc"]
        made = self.call("POST", "/v1/txn", {"then": puts})[1]
        transaction = {
            "if": [
                {"prefix": "h/j/", "count": 3},
                {"prefix": "h/j/", "unchanged_since": made["index"]},
                {"key": "h/j/a", "value": "a"},
            ],
            "then": [
                {"operation": "get", "prefix": "h/j/", "descending": True, "limit": 1},
                {"operation": "put", "key": "h/j/a", "keep_value": True, "return_previous": True},
                {
                    "operation": "txn",
                    "if": [{"key": "h/j/a", "version": 1}],
                    "then": [{"operation": "del", "from": "h/j/b", "to": "h/j/z"}],
                },
                {"operation": "get", "key": "h/j/a"},
            ],
        }
        self.check(transaction, {"$ref": "#/components/schemas/Transaction"})
        read, put, nested, single = self.call("POST", "/v1/txn", transaction)[1]["results"]
        self.assertEqual(
            (read["items"][0]["key"], read["more"], put["previous_items"][0]["value"]), ("h/j/c", True, "a")
        )
        self.assertEqual((nested["results"][0]["deleted"], single["value"], single["version"]), (2, "a", 2))
        self.assertFalse(self.call("POST", "/v1/txn", transaction)[1]["succeeded"])
        self.rejection(404, "POST", "/v1/txn", {"then": [{"operation": "put", "key": "none", "keep_value": True}]})

    def test_a_range_transaction_increments_and_keeps_a_ttl(self):
        transaction = {
            "if": [{"key": "none", "is": "!=", "value": "x"}, {"key": "sum", "number": 0}],
            "then": [
                {"operation": "incr", "key": "sum", "by": 5},
                {"operation": "touch", "key": "sum", "ttl_ms": 3_600_000},
                {"operation": "put", "key": "sum", "value": "6", "keep_expiry": True},
                {"operation": "get", "prefix": "sum"},
            ],
        }
        self.check(transaction, {"$ref": "#/components/schemas/Transaction"})
        increment, _, _, read = self.call("POST", "/v1/txn", transaction)[1]["results"]
        self.assertEqual(increment, {"operation": "incr", "key": "sum", "found": False, "value": "5"})
        self.assertEqual([(item["value"], item["ttl_ms"]) for item in read["items"]], [("6", 3_600_000)])

    def test_a_delete_with_an_empty_bound_needs_confirmation(self):
        for bounds in ({"prefix": "0/", "to": ""}, {"from": "", "to": "1"}, {"prefix": "", "to": "1"}):
            target = "/v1/keys?" + "&".join(f"{name}={value}" for name, value in bounds.items())
            delete = {"operation": "del", **bounds}
            self.call("PUT", "/v1/keys/0/a", b"x")
            for request in (("DELETE", target), ("DELETE", target + "&yes="), ("POST", "/v1/txn", {"then": [delete]})):
                self.assertIn("is empty", self.rejection(400, *request)["message"])
            self.assertEqual(len(self.call("GET", target)[1]), 1)
            self.assertEqual(self.call("DELETE", target + "&yes")[1]["deleted"], 1)
            self.call("POST", "/v1/txn", {"then": [{**delete, "yes": True}]})

    def test_invalid_transactions_name_their_problem(self):
        get = {"operation": "get", "prefix": "p"}
        for operations, problem in (
            ([{"operation": "del", "prefix": ""}], "yes"),
            ([{**get, "key": "k"}], "either a key"),
            ([{**get, "limit": -1}], "limit"),
            ([{**get, "limt": 1}], "limt"),
        ):
            self.assertIn(problem, self.rejection(400, "POST", "/v1/txn", {"then": operations})["message"])
        for depth, status in ((15, 200), (16, 400), (20_000, 400)):
            nested = '{"operation":"txn","then":[' * depth + json.dumps(get) + "]}" * depth
            self.call("POST", "/v1/txn", '{"then":[' + nested + "]}", status)


if __name__ == "__main__":
    unittest.main()
