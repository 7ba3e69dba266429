"""Losing the majority for good: what docs/operations/disaster-recovery.md tells to do, step by step."""

import shutil
import subprocess
import unittest

from cluster import wait_until
from support import Cluster


class Survivor(unittest.TestCase):
    def run_quorate(self, cluster, *arguments):
        code, out, err = cluster.quorate("--deadline", "10s", *arguments, timeout=60)
        self.assertEqual(code, 0, f"{arguments}: {err.decode()}")
        return out.decode()

    def refusal(self, node, *flags):
        """What quorated says instead of starting."""
        done = subprocess.run(node.command(*flags), capture_output=True, text=True, timeout=30, check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        return done.stderr

    def test_goes_on_alone_and_others_join_it(self):
        with Cluster(3) as cluster:
            cluster.wait_ready()
            self.run_quorate(cluster, "put", "kept", "value")
            survivor = cluster.leader()
            others = [node for node in cluster if node is not survivor]
            for node in cluster:
                node.kill()
            name = self.refusal(survivor, "--recover-alone", "?").split()[-1]
            shutil.rmtree(others[0].data_dir)
            others[1].start(excused=True)
            wait_until(others[1].status, 30, "the other one does not listen")
            self.assertIn(f"the address of node {others[1].id}", self.refusal(survivor, "--recover-alone", name))
            others[1].kill()
            shutil.rmtree(others[1].data_dir)

            survivor.flags += ["--recover-alone", name]
            survivor.start(excused=True)
            wait_until(survivor.ready, 30, "the survivor is not ready")
            self.assertEqual(self.run_quorate(cluster, "get", "kept"), "value")
            for node in others:
                node.joins = True
                node.start(excused=True)
                self.run_quorate(cluster, "member", "add", f"{node.id}=127.0.0.1:{node.peer_port}")
            cluster.wait_ready()
            survivor.kill()
            self.run_quorate(cluster, "put", "new", "value")
            self.assertEqual(self.run_quorate(cluster, "get", "kept"), "value")
            survivor.start(excused=True)  # with the flag that is still there
            cluster.wait_ready()


if __name__ == "__main__":
    unittest.main()
