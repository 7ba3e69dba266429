"""Other machines get only metrics, health checks and the status from the HTTP port, unless they may use /v1/.

The nodes run in network namespaces, so this process reaches them from another address.
"""

import contextlib
import json
import os
import ssl
import unittest
from pathlib import Path
from unittest import mock

import wire
from cluster import wait_until
from etcd_client import b64
from net import namespaces
from support import Cluster

ROOT = Path(__file__).parents[3]
MARK = "marked"  # is part of every planted key, value and name
TIMEOUT = 30

PUBLIC = ["/metrics", "/healthz", "/readyz", "/status"]
DOCUMENTS = f"/history /history/600 /requests /requests/{MARK}-id /entries/1 /verify/1 /settings /log /global".split()
OVERVIEWS = ["/cluster", "/cluster/history"]
PAGES = ["/", *(f"/page/{path.name}" for path in (ROOT / "src/server/http/page").iterdir())]
API = [
    path.format(key=MARK, id=7)
    for path in json.loads((ROOT / "src/http_api/openapi.json").read_text(encoding="utf-8"))["paths"]
]
UNKNOWN = "/unknown //log /log/ /%6cog /status/ /status/../log /metrics/../requests /log?/status /v1".split()
ETCD_PUBLIC = "/metrics /version /health /health?serializable=true /livez?verbose /readyz?verbose".split()


def marked_hello(_cluster_id):
    return wire.frame(wire.HELLO, 0, wire.encode((1, wire.VERSION), (3, f"{MARK}-client".encode())))


def get(node, path, etcd=False):
    with node.poller(TIMEOUT, etcd) as poller:
        return poller.http(path)


@unittest.skipIf(namespaces.unavailable(), f"SKIPPED: {namespaces.unavailable()}")
class OtherMachines(unittest.TestCase):
    def start(self, *flags, secure=False, history_prefix=MARK):
        """Returns the first of two nodes. Both have served marked keys, values and names."""
        self.cluster = Cluster(2, network="namespaces", flags=["--slow-request", "0s", *flags])
        self.addCleanup(self.cluster.stop)
        self.cluster.serve_etcd()
        self.certs = self.cluster.secure() if secure else None
        self.cluster.__enter__().wait_ready()
        self.cluster.enable_history(history_prefix)
        for words in (
            f"global add {MARK}-global/ --wait 10ms",
            "lease grant 1h --id 7",
            f"put {MARK} {MARK}-value --lease 7",
            f"lock {MARK}-lock -- true",
        ):
            self.cluster.administer(*words.split())
        if secure:
            self.cluster.administer("role", "set", f"{MARK}-role", "--grant", f"read:{MARK}")
            self.cluster.administer("user", "set", f"{MARK}-user", "--roles", f"{MARK}-role")
        for node in self.cluster:
            self.send_marked_requests(node)
        node = self.cluster[1]
        wait_until(lambda: MARK in self.send_marked_requests(node), TIMEOUT, "no marked name is in the statistics")
        return node

    def send_marked_requests(self, node):
        """Most of them fail, so that the error texts are marked too. Returns the node's recent statistics."""
        with node.poller(TIMEOUT, etcd=True) as etcd:
            etcd.http("/v3/kv/put", "POST", json.dumps({"key": b64(MARK), "value": b64(MARK), "lease": 8}))
            etcd.http(f"/v3/{MARK}", "POST", "{}")
        get(node, f"/v1/keys/{MARK}?{MARK}")
        header = wire.encode((1, TIMEOUT * 1000), (2, f"{MARK}-id".encode()))
        with mock.patch.object(wire, "hello_frame", marked_hello):
            with wire.Connection(node.address, TIMEOUT, tls=node.tls) as connection:
                connection.call_many([(wire.WRITE, header, wire.increment_command(MARK.encode()))])
                connection.get_many([MARK.encode()] * 100, wire.as_of(1))
                return connection.call_many([(wire.OBSERVE, b"", b"history")])[0].value.decode()

    def assert_no_marks(self, node, paths, etcd=False, statuses=(200, 503)):
        for path in paths:
            status, body = get(node, path, etcd)
            self.assertIn(status, statuses, f"{path}: {body[:300]}")
            self.assertEqual([line for line in body.splitlines() if MARK in line], [], path)

    def assert_shows_only_monitoring(self, node):
        self.assert_no_marks(node, [*PUBLIC, "/status?/log"])
        self.assert_no_marks(node, ETCD_PUBLIC, etcd=True)
        self.assert_no_marks(node, DOCUMENTS + OVERVIEWS + PAGES + API + UNKNOWN, statuses=(403,))
        history = node.status()["history"]
        self.assertEqual((history["enabled"], [field for field in history if "prefix" in field]), (True, []))

    def test_a_port_for_prometheus_shows_no_data(self):
        node = self.start()
        self.assertEqual([get(node, path)[0] for path in PUBLIC], [200] * len(PUBLIC))
        self.assert_shows_only_monitoring(node)
        self.assertIn("--http-api", get(node, "/")[1])
        with contextlib.closing(node.connection(TIMEOUT)) as connection:
            connection.request("GET", "/log", headers={"Host": "localhost", "X-Forwarded-For": "127.0.0.1"})
            self.assertEqual(connection.getresponse().status, 403)

        self.cluster[2].kill()  # The status and the health checks now have error texts.
        wait_until(lambda: not node.ready(), TIMEOUT, "the node is ready without a quorum")
        self.assert_shows_only_monitoring(node)

    def test_an_administrator_needs_the_http_api_too(self):
        node = self.start(secure=True, history_prefix=os.fsdecode(MARK.encode() + b"\xff"))
        self.assert_shows_only_monitoring(node)
        self.cluster.restrict()
        self.assert_shows_only_monitoring(node)

    def test_the_http_api_opens_every_path(self):
        node = self.start("--http-api")
        for path in DOCUMENTS + OVERVIEWS + PAGES:
            self.assertEqual(get(node, path)[0], 200, path)
        for path in ("/status", "/history", "/requests", "/log", "/global", "/cluster", f"/v1/keys/{MARK}"):
            self.assertIn(MARK, get(node, path)[1], path)
        self.assertEqual(json.loads(get(node, "/cluster")[1])["visibility"], "all")

        # The lists above must not miss a path that the node offers.
        offered = get(node, "/unknown")[1].partition("Available paths:")[2].split()
        self.assertEqual(
            {path.split("/")[1] for path in offered}, {path.split("/")[1] for path in PUBLIC + DOCUMENTS + OVERVIEWS}
        )

    def test_a_caller_that_the_http_api_denies_gets_no_data(self):
        node = self.start("--http-api", "--tls-clients", "any", secure=True, history_prefix="")
        self.cluster.restrict()
        self.cluster.administer("--node", "1", "get", MARK)  # Node 1 now has the policy.
        self.assertIn(MARK, get(node, "/requests")[1])
        node.tls = ssl.create_default_context(cafile=self.certs / "authority.crt")
        self.assertEqual(get(node, f"/v1/keys/{MARK}")[0], 401)
        self.assert_no_marks(node, PUBLIC + OVERVIEWS + PAGES)
        self.assert_no_marks(node, ETCD_PUBLIC, etcd=True)
        self.assert_no_marks(node, DOCUMENTS, statuses=(403,))


if __name__ == "__main__":
    unittest.main(verbosity=2)
