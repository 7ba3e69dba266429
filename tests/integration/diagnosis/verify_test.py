"""`quorate verify`, the periodic check, and `quorate session revoke`, against real nodes."""

import json
import re
import shutil
import subprocess
import unittest
from pathlib import Path

import wire
from cluster import BIN, wait_until
from support import COMPARE_FAILED, NOT_FOUND, OK, OTHER, REFUSED, USAGE, ClusterTest


class VerifyTest(ClusterTest):
    def tamper(self, node, *changes):
        node.terminate()
        database = max(Path(node.data_dir).glob("db*"))
        for change in changes:
            subprocess.run([BIN / "tamper-database", database, *change], check=True)
        node.start()
        self.cluster.wait_ready()

    def metric(self, node, name):
        return float(re.search(rf"^{name} (\S+)$", node.http("/metrics")[1], re.MULTILINE).group(1))

    def differing(self):
        return [self.metric(node, "quorate_differing_replicas") for node in self.cluster]


class OnRequest(VerifyTest):
    def test_a_differing_member_is_named_with_its_keys_and_can_be_repaired(self):
        self.expect(
            OK, "import", "--format", "lines", "-", stdin=b"".join(b"key/%05d\tvalue\n" % n for n in range(3000))
        )
        self.expect(OK, "put", "mortal", "x", "--ttl", "1h")
        self.assertIn(b"identical", self.expect(OK, "verify"))
        node = self.cluster[2]
        self.tamper(node, ["put", "key/00700", "other"], ["delete", "key/02100"], ["put", "zzz", "extra"])

        result = self.json("verify", code=COMPARE_FAILED)
        self.assertEqual((result["verdict"], result["differing_members"]), ("different", [2]))
        self.assertEqual([one["name"] for one in result["differences"]], ["key/00700", "key/02100", "zzz"])
        changed, lost, extra = (one["members"] for one in result["differences"])
        self.assertEqual(changed["1"], changed["3"])
        self.assertNotIn(changed["2"], (None, changed["1"]))
        self.assertEqual((lost["2"], extra["1"]), (None, None))
        self.assertIn(b"quorate member replace 2", self.expect(COMPARE_FAILED, "verify"))

        wait_until(lambda: self.differing() == [1, 2, 1], 20, "the mismatch in every node's metrics")
        node.wait_logged("replica mismatch")

        def finding():
            lines = self.quorate("--json", "doctor")[1].splitlines()
            return [one["nodes"] for one in map(json.loads, lines) if one["finding"] == "REPLICA MISMATCH"]

        wait_until(lambda: finding() == [[2]], 20, "doctor to name node 2")
        self.expect(OTHER, "doctor")

        node.kill()
        shutil.rmtree(node.data_dir)
        node.joins = True
        node.start()
        self.expect(OK, "member", "replace", "2", timeout=60)
        self.assertEqual(self.json("verify")["verdict"], "identical")
        wait_until(lambda: self.differing() == [0, 0, 0], 20, "the metrics to recover")

    def test_a_member_that_is_down_makes_the_result_incomplete(self):
        node = next(one for one in self.cluster if one is not self.cluster.leader())
        node.kill()
        try:
            result = self.json("verify", "--wait", "300ms", code=REFUSED)
        finally:
            node.start()
            self.cluster.wait_ready()
        self.assertEqual(result["verdict"], "incomplete")
        self.assertEqual([one["id"] for one in result["members"] if one["error"]], [node.id])

    def test_a_frozen_cluster_can_be_verified(self):
        self.expect(OK, "freeze", "on")
        self.addCleanup(self.expect, OK, "freeze", "off")
        self.assertEqual(self.json("verify")["verdict"], "identical")

    def test_a_revoked_session_loses_its_keys(self):
        with wire.Connection(self.cluster.leader().address, timeout=10) as client:
            session = client.write(wire.open_session_command(3_600_000_000), 9000).mod_index
            self.assertTrue(
                client.write(wire.in_session(wire.put_command(b"held", b"", attach=True), session, 1), 9000).ok
            )
            self.assertEqual(self.json("session", "revoke", session)["revoked"], 1)
            self.assertEqual(client.write(wire.keep_session_command(session), 9000).code, wire.Code.SESSION_EXPIRED)
        self.expect(NOT_FOUND, "get", "held")
        self.assertIn("--owner", self.error_of(USAGE, "session", "revoke"))
        self.assertIn("not a session id", self.error_of(USAGE, "session", "revoke", "shop"))


class Periodic(VerifyTest):
    flags = ("--verify-interval", "1s")

    def test_the_leader_finds_a_difference_without_being_asked(self):
        self.expect(OK, "put", "k", "v")
        wait_until(
            lambda: all(self.metric(node, "quorate_verified_index") for node in self.cluster), 20, "a periodic check"
        )
        self.assertEqual(self.differing(), [0, 0, 0])
        self.tamper(self.cluster[3], ["put", "intruder", "x"])
        wait_until(lambda: self.differing() == [1, 1, 2], 30, "the periodic check to find node 3")


if __name__ == "__main__":
    unittest.main()
