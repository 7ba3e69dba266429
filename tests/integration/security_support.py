"""A cluster with mutual TLS for each test, and requests on behalf of its users."""

import http.client
import os
import ssl
import subprocess
import unittest

from cluster import BIN, tls_environment
from nemesis import clocks
from support import OK, Cluster

ADMIN, SHOP, GUEST = "operator", "shop", "guest"

needs_faketime = unittest.skipUnless(clocks.LIBRARY, "SKIPPED: needs faketime")


def shifted_clock(days):
    """Returns a prefix for a command. The faketime program would fail whenever its process ID was that of a killed node,
    whose semaphore is still there. The library alone accepts that."""
    return ["env", f"LD_PRELOAD={clocks.LIBRARY}", f"FAKETIME={days:+}d"]


def issue_expiring(certs, days_left, *arguments):
    """Issues or renews one-year certificates in the past."""
    subprocess.run(
        [*shifted_clock(days_left - 365), BIN / "quorate", "certs", "create", certs, "--renew", *arguments],
        check=True,
        stdout=subprocess.DEVNULL,
        timeout=30,
    )


class SecureCluster(unittest.TestCase):
    size = 3

    def setUp(self):
        self.cluster = Cluster(self.size)
        self.addCleanup(self.cluster.stop)
        self.certs = self.cluster.secure("--clients", f"client,{SHOP},{GUEST}")
        self.cluster.__enter__()
        self.cluster.wait_ready()

    def run_as(self, who, *arguments, **options):
        environment = {**os.environ, **tls_environment(self.certs, who)}
        return self.cluster.quorate(*arguments, env=environment, **options)

    def ok(self, who, *arguments, **options):
        code, out, error = self.run_as(who, *arguments, **options)
        self.assertEqual(code, OK, f"{who}: quorate {arguments}: {error.decode()}")
        return out.decode()

    def request(self, who, method, path, body=None, headers=None):
        """Sends an HTTP request to node 1, and returns the status and the body."""
        context = ssl.create_default_context(cafile=self.certs / "authority.crt")
        context.load_cert_chain(self.certs / f"{who}.crt", self.certs / f"{who}.key")
        node = self.cluster[1]
        connection = http.client.HTTPSConnection(node.host, node.http_port, timeout=30, context=context)
        try:
            connection.request(method, path, body, headers or {})
            reply = connection.getresponse()
            return reply.status, reply.read().decode()
        finally:
            connection.close()
