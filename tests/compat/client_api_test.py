"""Runs client_api.cc, a program as people wrote them against release 0.1.0, on a cluster of today."""

import subprocess
import unittest

from cluster import BIN, free_ports
from support import ClusterTest


class ClientApi(ClusterTest):
    def test_every_call(self):
        nobody = f"127.0.0.1:{free_ports(1)[0]}"
        done = subprocess.run(
            [BIN / "compat_client_api", self.cluster.endpoints(), nobody],
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"^compat ok [0-9]+ calls\n$")


if __name__ == "__main__":
    unittest.main()
