"""A backup holds only what a restore brings back."""

import json
import random
import unittest

import wire
from support import OK, Cluster, ClusterTest

DEADLINE_MS = 30_000
SIZES = {"short": 40, "long": 5000, "largest": 1 << 20}


def value_of(key: str) -> bytes:
    """It is random, so compression leaves it as it is."""
    return random.Random(key).randbytes(SIZES[key.split("/")[1]])


def holds(backup: bytes, key: str) -> bool:
    return value_of(key)[8:32] in backup


class Contents(ClusterTest):
    size = 1

    def write(self, command: bytes) -> wire.Reply:
        with wire.Connection(self.cluster[1].address, 60, tls=self.cluster[1].tls) as connection:
            reply: wire.Reply = connection.write(command, DEADLINE_MS)
        self.assertTrue(reply.ok, reply)
        return reply

    def test_old_values_and_sessions_are_left_out(self) -> None:
        self.cluster.enable_history("history/")
        groups = [f"{prefix}/{size}" for prefix in ("plain", "history") for size in SIZES]
        kept = [f"{group}/kept" for group in groups]
        gone = [f"{group}/{fate}" for group in groups for fate in ("deleted", "replaced")]
        for key in kept + gone:
            self.write(wire.put_command(key.encode(), value_of(key)))
        self.expect(OK, "snapshot")  # writes the values to tables
        session = self.write(wire.open_session_command(600_000_000)).mod_index
        for number, group in enumerate(groups, 1):
            self.write(wire.delete_command(f"{group}/deleted".encode()))
            # The session stores the reply, which has the previous value.
            replace = wire.put_command(f"{group}/replaced".encode(), b"new", return_previous="largest" not in group)
            self.write(wire.in_session(replace, session, number))
        expected = self.expect(OK, "scan")
        attached = ["plain/short/attached", "plain/long/attached"]
        for number, key in enumerate(attached, len(groups) + 1):
            self.write(wire.in_session(wire.put_command(key.encode(), value_of(key), attach=True), session, number))

        file = self.cluster.directory / "backup"
        self.assertEqual(self.json("backup", file)["bytes"], file.stat().st_size)
        for backup in (file.read_bytes(), self.expect(OK, "backup", "-")):
            self.assertEqual([key for key in kept + gone + attached if holds(backup, key)], kept)
            self.assertTrue(backup.startswith(b"quorate backup 3\n"))

        with Cluster(1, flags=["--restore", str(file)]) as restored:
            restored.wait_ready()
            self.assertTrue(restored.quorate("scan")[1] == expected)
            restored.administer("put", "history/short/kept", "later")
            restored.administer("verify")
            again = restored.quorate("backup", "-")[1]
        self.assertEqual([key for key in kept if not holds(again, key)], ["history/short/kept"])


class Hold(unittest.TestCase):
    def test_a_backup_has_the_format_of_the_previous_release(self) -> None:
        cluster = self.enterContext(Cluster(1, flags=["--hold-feature-version", "23"]))
        cluster.wait_ready()
        cluster.administer("put", "key", "value")
        file = cluster.directory / "backup"
        self.assertGreater(json.loads(cluster.quorate("--json", "backup", file)[1])["files"], 1)
        self.assertTrue(file.read_bytes().startswith(b"quorate backup 1\n"))
        with Cluster(1, flags=["--restore", str(file)]) as restored:
            restored.wait_ready()
            self.assertEqual(restored.quorate("get", "key")[1].strip(), b"value")


if __name__ == "__main__":
    unittest.main(verbosity=2)
