"""`quorate session list`: sessions, the holder and waiters of a lock, and who may see them."""

import json
import time
import unittest

import wire
from cluster import wait_until
from lock_support import HOLD, Process
from security_support import ADMIN, GUEST, SHOP, SecureCluster
from support import OK, USAGE, ClusterTest

OPEN = wire.open_session_command(600_000_000)
HEADER = wire.encode((1, 10_000))


def rows(output):
    return [json.loads(line) for line in output.splitlines()]


def write_all(connection, commands):
    """Returns the index of each command."""
    replies = []
    for start in range(0, len(commands), 500):
        replies += connection.call_many([(wire.WRITE, HEADER, command) for command in commands[start : start + 500]])
    assert all(reply.ok for reply in replies), next(reply for reply in replies if not reply.ok)
    return [reply.mod_index for reply in replies]


def attach(session, key, seq=1, value=b""):
    return wire.in_session(wire.put_command(key, value, attach=True), session, seq, acked_below=seq)


class Listing(ClusterTest):
    def tearDown(self):
        self.expect(OK, "session", "revoke", "--all")
        self.assertEqual(self.listed(), [])

    def listed(self, *arguments):
        return rows(self.expect(OK, "--json", "session", "list", *arguments))

    def connect(self):
        return self.enterContext(wire.Connection(self.cluster.leader().address, timeout=30))

    def lead(self, node):
        wait_until(
            lambda: self.quorate("leader", "move", node.id)[0] == OK and self.cluster.leader_id() == node.id,
            30,
            "the leader did not change",
        )

    def test_a_listed_holder_can_be_revoked(self):
        for name in ("list", "n" * 4096):
            queue = [Process(self, "lock", name, *HOLD).prints("held")]
            queue += [Process(self, "lock", name, *HOLD).waits() for _ in range(2)]
            listed = self.listed("--lock", name)
            self.assertEqual([row["position"] for row in listed], [0, 1, 2])
            for row, process in zip(listed, queue):
                self.assertTrue(row["value"].endswith(str(process.process.pid)), row)
            states = {row["id"]: [lock["state"] for lock in row["locks"]] for row in self.listed()}
            self.assertEqual([states[row["id"]] for row in listed], [["holding"], ["waiting"], ["waiting"]])
            self.expect(OK, "session", "revoke", listed[0]["id"])
            queue[1].prints("held")
            self.assertEqual([row["id"] for row in self.listed("--lock", name)], [row["id"] for row in listed[1:]])
            self.assertEqual([process.end() for process in queue[1:]], [OK, OK])

    def test_keys_that_are_no_locks_and_bad_input(self):
        connection = self.connect()
        (session,) = write_all(connection, [OPEN])
        write_all(
            connection,
            [
                attach(session, b"plain"),
                wire.put_command(b"plain", b"\x1b[2J"),
                wire.put_command(b"plain\0lock/waiter/%016x" % 1, b""),
                attach(session, b"\x1b\n\xff", 2),
            ],
        )
        self.assertEqual([row["id"] for row in self.listed("--lock", "plain")], [None])
        self.assertEqual(self.listed()[0]["locks"], [{"name_base64": "Gwr/", "state": "holding"}])
        self.assertIn(rb"holds \x1b\n\xff", self.expect(OK, "session", "list"))
        self.assertIn(rb"\x1b[2J", self.expect(OK, "session", "list", "--lock", "plain"))
        self.assertIn("is free", self.error_of(OK, "session", "list", "--lock", "plai"))
        for name in ("", "n" * 4097):
            self.error_of(USAGE, "session", "list", "--lock", name)
        for name in (b"sessions/", b"sessions/-1", b"owners/", b"owners/:", b"owners/Yg:YQ", b"owners/!:!"):
            self.assertEqual(connection.call_many([(wire.OBSERVE, HEADER, name)])[0].code, wire.Code.INVALID, name)

    def test_leader_changes_and_restarts(self):
        began, first, connection = time.monotonic(), self.cluster.leader(), self.connect()
        (session,) = write_all(connection, [OPEN])
        (row,) = self.listed()
        self.assertEqual((row["address"], row["age_at_least"]), ("%s:%d" % connection.socket.getsockname(), False))
        second = self.cluster[first.id % 3 + 1]
        wait_until(
            lambda: self.listed("--node", second.id)[0]["age_seconds"], 30, "the session does not age", interval=0.2
        )
        self.lead(second)
        (row,) = self.listed()
        self.assertIsNone(row["address"])
        self.assertTrue(1 <= row["age_seconds"] <= time.monotonic() - began, row)
        self.assertIsNone(self.listed("--node", first.id)[0]["address"])
        first.kill()
        first.start()
        self.cluster.wait_ready()
        self.lead(first)
        connection = self.connect()
        write_all(connection, [wire.keep_session_command(session)])
        self.assertRegex(
            self.expect(OK, "session", "list").decode(), f":{connection.socket.getsockname()[1]} +at least "
        )

    def test_the_most_sessions_and_many_keys(self):
        connection = self.connect()
        sessions = write_all(connection, [OPEN] * 10_000)
        many, large, *waiters = sessions[:1200]
        write_all(connection, [attach(many, b"many/%d" % seq, seq) for seq in range(1, 2000)])
        write_all(connection, [attach(large, b"large/%d" % seq, seq, b"x" * 300_000) for seq in (1, 2)])
        write_all(connection, [attach(session, b"busy\0lock/waiter/%016x" % session) for session in waiters])
        listed = self.listed()
        self.assertEqual([row["id"] for row in listed], sessions)
        self.assertEqual(
            [(len(row["locks"]), row["more_locks"]) for row in listed[:3]], [(16, True), (1, True), (1, False)]
        )
        self.assertEqual([row["id"] for row in self.listed("--lock", "busy")], waiters)
        page = json.loads(connection.call_many([(wire.OBSERVE, HEADER, b"sessions/%d" % sessions[2000])])[0].value)
        self.assertLessEqual(len(page["sessions"]), 1000)


class Permissions(SecureCluster):
    size = 1

    def test_readers_see_the_queue_but_not_other_users(self):
        self.cluster.restrict()
        self.ok(ADMIN, "role", "set", "jobs", "--grant", "read:jobs/")
        self.ok(ADMIN, "user", "set", SHOP, "--roles", "jobs")
        Process(self, "lock", "jobs/a", *HOLD, env=self.cluster.environment).prints("held")
        (session,) = rows(self.ok(ADMIN, "--json", "session", "list"))
        for who, user in ((ADMIN, "client"), ("client", "client"), (SHOP, None)):
            (row,) = rows(self.ok(who, "--json", "session", "list", "--lock", "jobs/a"))
            self.assertEqual((row["id"], row["user"], bool(row["address"])), (session["id"], user, bool(user)))
        for who, *arguments in (("client",), (SHOP, "--lock", "other"), (GUEST, "--lock", "jobs/a")):
            _, out, error = self.run_as(who, "session", "list", *arguments)
            self.assertEqual(out, b"")
            self.assertIn(b"DENIED", error)


if __name__ == "__main__":
    unittest.main()
