"""Runs the scenarios of client-host against a node with TLS."""

import os
import subprocess
import unittest

from cluster import BIN, tls_environment
from security_support import ADMIN, SecureCluster

HOST = BIN / "client-host"


class Host(SecureCluster):
    size = 1

    def run_scenarios(self, prefix: str, **variables: str) -> None:
        names = [name for name in subprocess.check_output([HOST], text=True).split() if name.startswith(prefix)]
        self.assertTrue(names)
        environment = {
            **os.environ,
            **tls_environment(self.certs, ADMIN),
            **variables,
            "QUORATE_ENDPOINTS": self.cluster.endpoints(),
            "QUORATED_BINARY": str(BIN / "quorated"),
        }
        for name in names:
            with self.subTest(name, **variables):
                done = subprocess.run(
                    [HOST, name], env=environment, capture_output=True, text=True, timeout=120, check=False
                )
                self.assertEqual(done.returncode, 0, done.stderr)

    def test_exit(self) -> None:
        for _ in range(3):
            self.run_scenarios("exit/")
            self.run_scenarios("exit/", OPENSSL_BEFORE_LIBRARY="1")

    def test_signals(self) -> None:
        self.run_scenarios("signals/")

    def test_fork(self) -> None:
        self.ok(ADMIN, "history", "on", "--yes")
        self.run_scenarios("fork/")

    def test_plugins(self) -> None:
        self.run_scenarios("plugins/unload/", PLUGIN=str(BIN / "client-plugin-hidden.so"))
        self.run_scenarios("plugins/", PLUGIN=str(BIN / "client-plugin-shared.so"))

    def test_handles(self) -> None:
        self.ok(ADMIN, "history", "on", "--yes")
        self.run_scenarios("handles/")

    def test_strands(self) -> None:
        self.run_scenarios("strands/")

    def test_suspend(self) -> None:
        self.run_scenarios("suspend/")

    def test_wall_clock(self) -> None:
        self.run_scenarios("wall-clock/")

    def test_durations(self) -> None:
        self.ok(ADMIN, "history", "on", "--yes")
        self.run_scenarios("durations/")


if __name__ == "__main__":
    unittest.main()
