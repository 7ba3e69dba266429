"""`quorate bench` keeps to its own prefix, and removes only the keys that it wrote there."""

import signal
import subprocess
import unittest

from cluster import BIN, wait_until
from support import INTERRUPTED, OK, ClusterTest

PREFIX = "quorate-bench/"
SHORT = ("--duration", "100ms", "--warmup", "50ms", "--clients", "4")


class Keys(ClusterTest):
    size = 1

    def setUp(self):
        self.quorate("del", "--from", "", "--yes", "--step", 1000)

    def count(self, prefix=""):
        return int(self.expect(OK, "scan", "--prefix", prefix, "--count"))

    def test_every_workload_leaves_the_other_keys_as_they_were(self):
        for kind in "user", "numb", "swap":
            for key in f"{kind}000000000007", f"{PREFIX}{kind}000000000007x", f"{PREFIX}{kind}000000000300":
                self.expect(OK, "put", key, "1")
        before = self.expect(OK, "scan")
        for workload in "put get ycsb-a ycsb-b ycsb-c ycsb-e ycsb-f incr append txn cas".split():
            self.expect(OK, "bench", "--workload", workload, "--keys", 300, *SHORT)
            self.assertEqual(self.expect(OK, "scan"), before, workload)

    def test_preloaded_keys_remain_unless_a_run_has_overwritten_them(self):
        self.expect(OK, "bench", "--keys", 5000, "--preload", *SHORT)
        self.expect(OK, "bench", "--keys", 5000, "--no-preload", *SHORT)
        self.assertEqual((self.count(PREFIX), self.count()), (5000, 5000))
        puts = self.json("bench", "--keys", 5000, "--rate", 100, "--duration", "100ms", "--warmup", "0s")["ops"]
        self.assertIn(self.count(), range(5000 - puts, 5000))

    def test_the_keys_under_a_given_prefix_remain(self):
        for prefix in "mine/", PREFIX, "":
            self.expect(OK, "bench", "--workload", "get", "--keys", 10, "--prefix", prefix, *SHORT)
            self.assertEqual(self.count(prefix + "user"), 10)

    def test_an_interrupted_run_removes_its_keys(self):
        for workload in "put", "get":  # The second one is still preloading.
            words = ["bench", "--workload", workload, "--keys", "10000000", "--rate", "1000", "--duration", "1h"]
            with subprocess.Popen([BIN / "quorate", "--endpoints", self.cluster.endpoints(), *words]) as bench:
                try:
                    wait_until(self.count, 60, "no key was written")
                finally:
                    bench.send_signal(signal.SIGINT)
            self.assertEqual((bench.returncode, self.count()), (INTERRUPTED, 0))


if __name__ == "__main__":
    unittest.main()
