"""Runs examples/bank_transfer.cc as the manual does."""

import subprocess
import unittest

from cluster import BIN
from support import ClusterTest


class BankExample(ClusterTest):
    def run_example(self):
        return subprocess.run(
            [BIN / "example_bank_transfer", self.cluster.endpoints()],
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )

    def test_transfers_keep_the_total(self):
        refused = self.run_example()
        self.assertEqual(refused.returncode, 1)
        self.assertIn("quorate history on", refused.stderr)

        self.cluster.enable_history("bank/")
        done = self.run_example()
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(
            done.stdout,
            r"^[1-9]\d* transfers, \d+ declined, \d+ retries after conflicts\n"
            r"total during the transfers: 500\ntotal after the transfers: 500\n"
            r"bank/account/0 is \d+, and was 100 at revision \d+\n$",
        )


if __name__ == "__main__":
    unittest.main()
