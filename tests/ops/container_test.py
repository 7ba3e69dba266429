"""What a node needs in a container: routes for the HTTP API, and a clean exit on signals during startup."""

import signal
import subprocess
import unittest

from cluster import Cluster, free_ports, wait_until

USAGE = 2


class InContainer(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(2)
        self.addCleanup(self.cluster.stop)

    def test_the_http_api_follows_routes_to_the_leader(self):
        advertised = {
            node: f"127.0.0.1:{port}" for node, port in zip(self.cluster, free_ports(2))
        }  # no process listens there
        routes = ",".join(f"{address}={node.endpoint}" for node, address in advertised.items())
        for node in self.cluster:
            node.flags = ["--advertise-client-addr", advertised[node], "--http-api-route", routes]
            node.start(bootstrap=True)
        self.cluster.wait_ready()
        for node in self.cluster:
            code, body = node.http("/v1/keys/routed", timeout=15, method="PUT")
            self.assertIn(code, (200, 201), body)

    def test_a_malformed_route_is_rejected(self):
        done = subprocess.run(
            self.cluster[1].command("--http-api-route", "node2:7001"),
            capture_output=True,
            text=True,
            timeout=20,
            check=False,
        )
        self.assertEqual(done.returncode, USAGE)
        self.assertIn("HOST:PORT=HOST:PORT", done.stderr)

    def test_stop_signals_are_handled_during_startup(self):
        """The default action would not end PID 1."""
        node = self.cluster[1]
        node.joins = True
        for number in (signal.SIGTERM, signal.SIGINT):
            node.start()
            wait_until(lambda: "waiting to join" in node.http("/readyz")[1], 20, "the wait to join")
            node.signal(number)
            self.assertEqual(node.process.wait(20), 0)


if __name__ == "__main__":
    unittest.main()
