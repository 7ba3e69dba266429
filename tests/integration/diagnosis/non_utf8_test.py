"""Paths and names that are not UTF-8 neither end a node nor make its reports unreadable."""

import http.client
import json
import os
import shutil
import subprocess
import unittest

import wire
from cluster import wait_until
from support import USAGE, Cluster

LATIN_1 = b"donn\xe9es"
DOCUMENTS = "/status /history /requests /entries/1 /settings /log /global /verify/1 /cluster".split()


class NonUtf8(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1, flags=("--slow-request", "0s", "--log-format", "json"))
        self.addCleanup(self.cluster.stop)
        self.node = self.cluster[1]

    def page(self, path):
        connection = http.client.HTTPConnection(self.node.host, self.node.http_port, timeout=15)
        self.addCleanup(connection.close)
        connection.request("GET", path)
        reply = connection.getresponse()
        self.assertEqual(reply.status, 200, path)
        return reply.read().decode("utf-8")

    def status(self):
        code, out, err = self.cluster.quorate("--json", "status")
        self.assertIn(b'"role"', out, f"{code}: {err}")
        return out.decode("utf-8")

    def test_every_report_is_readable(self):
        self.node.data_dir = self.cluster.directory / os.fsdecode(LATIN_1)
        self.cluster.__enter__()
        self.cluster.wait_ready()
        with wire.Connection(self.node.address, timeout=15) as connection:
            header = wire.encode((1, 10_000), (2, LATIN_1))
            self.assertTrue(connection.call_many([(wire.WRITE, header, wire.put_command(LATIN_1, b"1"))])[0].ok)
            self.assertIn("donn\ufffdes", connection.call_many([(wire.OBSERVE, b"", b"settings")])[0].value.decode())
        for path in DOCUMENTS:
            json.loads(self.page(path))
        self.page("/metrics")
        self.node.log_path.read_text("utf-8")

        # The status now names the directory.
        shutil.rmtree(self.node.data_dir)
        wait_until(lambda: "donn" in self.page("/status"), 30, "the node did not miss its directory")
        self.assertIn("donn\ufffdes", self.status())

    def test_a_published_host_is_rejected(self):
        address = LATIN_1 + b":7001"
        for flags in (["--advertise-client-addr"], ["--etcd-addr", "127.0.0.1:2379", "--advertise-etcd-addr"]):
            done = subprocess.run([*self.node.command(*flags), address], capture_output=True, timeout=30, check=False)
            self.assertEqual(done.returncode, USAGE)
            self.assertIn(b"is not UTF-8", done.stderr)


if __name__ == "__main__":
    unittest.main()
