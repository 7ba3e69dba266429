"""What a node needs in a container: routes for the HTTP API, a clean exit on signals, and exactly one bootstrap."""

import os
import pathlib
import shutil
import signal
import socket
import subprocess
import unittest

from cluster import BIN, Cluster, free_ports, wait_until

USAGE, TRY_AGAIN = 2, 75
ENTRY_POINT = pathlib.Path(__file__).resolve().parents[2] / "ops/container/quorate-entrypoint"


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


class Defaults(unittest.TestCase):
    def test_only_the_operator_sets_insecure(self):
        for variables, expected in (({}, False), ({"QUORATE_INSECURE": "true"}, True)):
            environment = {"PATH": f"{BIN}:{os.environ['PATH']}", **variables}
            settings = subprocess.check_output(["bash", ENTRY_POINT, "--print-config"], env=environment, text=True)
            self.assertEqual(("bootstrap=true" in settings, "insecure=true" in settings), (True, expected), settings)


class BootstrapMarker(unittest.TestCase):
    """Runs the image's entry point for member 1 of 2."""

    def setUp(self):
        cluster = Cluster(2)
        self.addCleanup(cluster.stop)
        self.node = cluster[1]
        self.data = cluster.directory / "volume"
        self.marker = cluster.directory / "marker"
        self.peer_port, other_port = free_ports(2)
        self.environment = {
            "PATH": f"{pathlib.Path(self.node.command()[0]).parent}:{os.environ['PATH']}",
            "BOOTSTRAP_MARKER": str(self.marker),
            "QUORATE_ID": "1",
            "QUORATE_CLUSTER": f"1=127.0.0.1:{self.peer_port},2=127.0.0.1:{other_port}",
            "QUORATE_DATA_DIR": str(self.data),
            "QUORATE_PEER_ADDR": f"127.0.0.1:{self.peer_port}",
            "QUORATE_CLIENT_ADDR": self.node.endpoint,
            "QUORATE_HTTP_ADDR": f"127.0.0.1:{self.node.http_port}",
        }

    def start(self, *flags):
        return subprocess.Popen(["bash", ENTRY_POINT, *flags], env=self.environment, stderr=subprocess.DEVNULL)

    def expect_exit(self, code, *flags):
        self.assertEqual(self.start(*flags).wait(20), code)

    def expect_start(self, state):
        with self.start() as process:
            try:
                wait_until(lambda: state in self.node.http("/readyz")[1], 20, state)
            finally:
                process.kill()

    def test_failed_first_starts_are_retried(self):
        self.expect_exit(USAGE, "--mistyped")
        with socket.create_server(("127.0.0.1", self.peer_port)):
            self.expect_exit(TRY_AGAIN)
            self.expect_exit(TRY_AGAIN)
        self.expect_start("not bootstrapped")
        self.expect_start("not bootstrapped")
        self.assertFalse((self.data / "FIRST_START").exists())

    def test_a_node_that_lost_its_data_never_bootstraps_again(self):
        self.expect_start("not bootstrapped")
        shutil.rmtree(self.data)
        with socket.create_server(("127.0.0.1", self.peer_port)):
            self.expect_exit(TRY_AGAIN)
        self.expect_start("waiting to join")

    def test_the_marker_of_an_older_image_counts(self):
        self.marker.touch()
        self.expect_start("waiting to join")


if __name__ == "__main__":
    unittest.main()
