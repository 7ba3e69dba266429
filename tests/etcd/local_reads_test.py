"""The level strong-local through the etcd port."""

import http.client
import json
import unittest
from base64 import b64encode

from cluster import wait_until
from etcd_support import EtcdTest

PATIENCE = 30  # seconds


def encoded(**fields):
    return {name: b64encode(text.encode()).decode() for name, text in fields.items()}


class LocalReads(EtcdTest):
    size = 3

    def call(self, path, request):
        """Returns the reply, and whether it was local."""
        node = self.cluster[self.cluster.leader().id % 3 + 1]
        connection = http.client.HTTPConnection(node.host, node.etcd_port, timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request("POST", f"/v3/kv/{path}", json.dumps(request), {"quorate-read": "strong-local"})
        reply = connection.getresponse()
        self.assertEqual(reply.status, 200)
        return json.loads(reply.read()), reply.headers["quorate-keys-current"] == "true"

    def test_only_reads_of_global_keys_are_local(self):
        self.cluster.administer("global", "add", "g/")
        self.call("put", encoded(key="g/flag", value="on"))
        flag, other = {"request_range": encoded(key="g/flag")}, {"request_range": encoded(key="other")}
        for path, request in (
            ("range", encoded(key="g/flag")),
            ("range", encoded(key="g/", range_end="g0")),
            ("txn", {"success": [flag]}),
        ):
            wait_until(lambda: self.call(path, request)[1], PATIENCE, f"{request} is not local")
            self.assertIn(encoded(value="on")["value"], json.dumps(self.call(path, request)[0]))
        for path, request in (
            ("range", encoded(key="g/", range_end="h")),
            ("txn", {"success": [flag, other]}),
            ("txn", {"compare": [{"target": "VERSION", **encoded(key="g/absent")}], "success": [other]}),
            ("txn", {"success": [flag, {"request_range": encoded(key="a", range_end="b")}]}),
        ):
            self.assertFalse(self.call(path, request)[1], request)


if __name__ == "__main__":
    unittest.main()
