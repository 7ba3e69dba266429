"""The OpenAPI description suits client generators, and matches what a node sends."""

import json
import unittest

from openapi_support import DescribedApi

TRANSACTION = {
    "if": [{"key": "n", "exists": True}, {"key": "n", "is": ">", "number": -(1 << 40)}],
    "then": [
        {"operation": "put", "key": "t", "value_base64": "/w==", "ttl_ms": 60_000},
        {"operation": "get", "key": "t"},
        {"operation": "incr", "key": "n", "by": 1 << 40},
    ],
}
REQUESTS = (
    ("PUT", "/v1/keys/k?ttl=1h", b"\xff"),
    ("PUT", "/v1/keys/k?return-previous=true", b"v"),
    ("GET", "/v1/keys/k", None),
    ("PATCH", "/v1/keys/n?incr=5", None),
    ("PATCH", "/v1/keys/k?incr=1", None),
    ("PATCH", "/v1/keys/k?ttl=1h", None),
    ("POST", "/v1/txn", json.dumps(TRANSACTION)),
    ("POST", "/v1/txn", "[]"),
    ("GET", "/v1/keys/k?read=eventual", None),
    ("GET", "/v1/keys/k?sla=eventual", None),
    ("GET", "/v1/keys?key=k&sla=eventual", None),
    ("GET", "/v1/members", None),
    ("GET", "/v1/keys?limit=1&end-marker=true", None),
    ("GET", "/v1/keys?key=t&key=none", None),
    ("GET", "/v1/keys?count=true", None),
    ("GET", "/v1/keys/" + "k" * 5000, None),
    ("GET", "/v1/watch?from=x", None),
    ("DELETE", "/v1/keys/k?return-previous=true", None),
    ("DELETE", "/v1/keys/k", None),
    ("DELETE", "/v1/keys?prefix=t", None),
    ("DELETE", "/v1/keys?prefix=t&steps=true", None),
)


def objects_in(value):
    if isinstance(value, dict):
        yield value
    if isinstance(value, (dict, list)):
        for child in value.values() if isinstance(value, dict) else value:
            yield from objects_in(child)


class OpenApi(DescribedApi):
    def test_generators_get_wide_numbers_and_no_defaults(self):
        for value in objects_in(self.document):
            self.resolve(value)
            if isinstance(value.get("type"), str):
                self.assertNotIn("default", value, "generated clients send a default even where it does not apply")
                if value["type"] in ("integer", "number"):
                    self.assertEqual(value.get("format"), "int64" if value["type"] == "integer" else "double", value)

    def test_operations_have_unique_ids_and_optional_authentication(self):
        ids = [value["operationId"] for value in objects_in(self.document["paths"]) if "responses" in value]
        self.assertEqual(len(ids), len(set(ids)))
        self.assertEqual(self.document["security"], [{"password": []}, {}])
        self.assertEqual(self.document["components"]["securitySchemes"]["password"]["scheme"], "basic")

    def test_responses_match_their_description(self):
        self.check(TRANSACTION, {"$ref": "#/components/schemas/Transaction"})
        for method, target, sent in REQUESTS:
            with self.subTest(method=method, target=target[:50]):
                self.ask_and_check(method, target, sent)

    def test_booleans_as_python_clients_write_them(self):
        self.assertEqual(
            json.loads(self.ask("GET", "/v1/keys?prefix=none&count=True&end-marker=False")[2]), {"count": 0}
        )

    def test_the_node_accepts_every_enum_value(self):
        components = self.document["components"]
        for relation in components["schemas"]["Comparison"]["properties"]["is"]["enum"]:
            transaction = {
                "if": [{"key": "none", "is": relation, "number": 1}],
                "then": [{"operation": "get", "key": "none"}],
            }
            self.assertEqual(self.ask("POST", "/v1/txn", json.dumps(transaction))[0], 200, relation)
        for action in components["parameters"]["on-unmet"]["schema"]["enum"]:
            self.assertEqual(self.ask("GET", f"/v1/keys/none?read=eventual&on-unmet={action}")[0], 404, action)


if __name__ == "__main__":
    unittest.main()
