"""Runs examples/job_queue.cc as its header says."""

import subprocess
import unittest

from cluster import BIN
from support import ClusterTest


class JobQueueExample(ClusterTest):
    def test_every_job_is_completed_once(self):
        self.cluster.enable_history("queue/")
        done = subprocess.run(
            [BIN / "example_job_queue", self.cluster.endpoints()],
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        # On a busy machine, the lease of the crashing worker may expire before its claim.
        self.assertRegex(
            done.stdout,
            r"^4 added, 0 completed, 4 pending\n(a worker crashed with job 1\n)?"
            r"12 added, 12 completed, 0 pending\n$",
        )


if __name__ == "__main__":
    unittest.main()
