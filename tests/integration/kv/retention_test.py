"""The leader removes old history by itself, and a forced new cluster raises the floor."""

import subprocess
import unittest

from cluster import wait_until
from support import OK, REFUSED, ClusterTest


class Retention(ClusterTest):
    size = 1
    flags = ("--segment-bytes", "4MiB")

    def history(self):
        return self.json("history", "status")

    def test_old_versions_are_removed_and_current_values_stay(self):
        self.cluster.enable_history("h/", "1s")
        self.expect(OK, "put", "h/key", "old")
        old = self.expect(OK, "history", "token").decode().strip()
        records = "".join(f'{{"key": "h/{n}", "value": "v"}}\n' for n in range(2500))
        self.expect(OK, "import", "-", "--format", "jsonl", stdin=records.encode())
        self.expect(OK, "put", "h/key", "new")
        wait_until(lambda: self.history()["changes"] == 0, 30, self.cluster.logs)
        status = self.history()
        self.assertEqual((status["bytes"], status["removed_below"]), (0, status["floor"]))
        self.assertIn(str(status["floor"]), self.error_of(REFUSED, "get", "h/key", "--read", f"as-of:{old}"))
        self.assertEqual(self.expect(OK, "get", "h/key", "--read", f"as-of:{status['floor']}").strip(), b"new")


class ForcedRecovery(ClusterTest):
    size = 1
    flags = ("--segment-bytes", "4MiB")

    def test_the_settings_stay_and_the_floor_rises(self):
        self.cluster.enable_history("h/", "2h")
        self.expect(OK, "put", "h/key", "1")
        self.expect(OK, "put", "h/key", "2")
        before = self.json("get", "h/key")
        node = self.cluster[1]
        node.kill()
        dry_run = subprocess.run(
            node.command("--recover-alone", "?"), capture_output=True, text=True, timeout=30, check=False
        )
        node.flags += ["--recover-alone", dry_run.stderr.split()[-1]]
        node.start(excused=True)
        self.cluster.wait_ready()
        status = self.json("history", "status")
        self.assertEqual((status["prefix"], status["retention_ms"]), ("h/", 7_200_000))
        self.assertGreater(status["floor"], 1 << 27)
        self.assertIn("COMPACTED", self.error_of(REFUSED, "get", "h/key", "--read", f"as-of:{before['index']}"))
        after = self.json("get", "h/key", "--read", f"as-of:{status['floor']}")
        self.assertEqual((after["value"], after["version"], after["index"]), ("2", 2, before["index"]))


if __name__ == "__main__":
    unittest.main()
