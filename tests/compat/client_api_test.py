"""Runs client_api.cc, which uses the whole public API, on a cluster."""

import subprocess
import unittest
from pathlib import Path

from cluster import BIN, Cluster, free_ports
from support import ClusterTest


def check_every_call(test: unittest.TestCase, program: Path, cluster: Cluster) -> None:
    nobody = f"127.0.0.1:{free_ports(1)[0]}"
    done = subprocess.run(
        [program, cluster.endpoints(), nobody], capture_output=True, text=True, timeout=120, check=False
    )
    test.assertEqual(done.returncode, 0, done.stdout + done.stderr)
    test.assertRegex(done.stdout, r"^compat ok [0-9]+ calls\n$")


class ClientApi(ClusterTest):
    def test_every_call(self):
        check_every_call(self, BIN / "compat_client_api", self.cluster)


if __name__ == "__main__":
    unittest.main()
