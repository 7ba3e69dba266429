"""Checks HTTP responses against the node's OpenAPI description."""

import http.client
import json
import re

from support import ClusterTest

TYPES = {"object": dict, "array": list, "string": str, "boolean": bool, "integer": int, "number": (int, float)}
STANDARD_HEADERS = {"Content-Type", "Content-Length", "Cache-Control", "Connection", "Date", "X-Content-Type-Options"}


class DescribedApi(ClusterTest):
    """Sends requests, and compares the responses with their description."""

    size = 1

    def setUp(self):
        self.document = json.loads(self.ask("GET", "/v1/openapi.json")[2])

    def ask(self, method, target, body=None):
        connection = http.client.HTTPConnection(self.cluster[1].host, self.cluster[1].http_port, timeout=15)
        self.addCleanup(connection.close)
        connection.request(method, target, body, {"Content-Type": "application/json"})
        reply = connection.getresponse()
        return reply.status, reply.headers, reply.read()

    def resolve(self, value):
        if "$ref" not in value:
            return value
        _, _, kind, name = value["$ref"].split("/")
        return self.document["components"][kind][name]

    def check(self, value, schema, path="$"):
        """Is stricter than OpenAPI: every field must be described."""
        schema = self.resolve(schema)
        if value is None:
            self.assertTrue(schema.get("nullable"), f"{path} is null")
            return
        self.assertIsInstance(value, TYPES[schema["type"]], path)
        self.assertIn(value, schema.get("enum", [value]), path)
        if isinstance(value, dict):
            self.assertLessEqual(set(schema.get("required", ())), set(value), path)
            for name, field in value.items():
                self.assertIn(name, schema["properties"], path)
                self.check(field, schema["properties"][name], f"{path}.{name}")
        elif isinstance(value, list):
            for item in value:
                self.check(item, schema["items"], f"{path}[]")

    def ask_and_check(self, method, target, sent):
        status, headers, body = self.ask(method, target, sent)
        path = next(
            path for path in self.document["paths"] if re.fullmatch(re.sub("{.*}", ".+", path), target.split("?")[0])
        )
        response = self.resolve(self.document["paths"][path][method.lower()]["responses"][str(status)])
        schema = response["content"][headers["Content-Type"]]["schema"]
        if status == 200:
            self.assertLessEqual(set(headers) - STANDARD_HEADERS, set(response["headers"]))
        if headers["Content-Type"] == "application/json":
            self.check(json.loads(body), schema)
        elif headers["Content-Type"] == "application/x-ndjson":
            for line in body.splitlines():
                self.check(json.loads(line), {"$ref": "#/components/schemas/Item"})
        return status, headers, body
