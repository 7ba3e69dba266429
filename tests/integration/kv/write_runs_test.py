"""A node executes no write of a run after one that it has rejected, and a safe write outlasts its leader's shutdown."""

import concurrent.futures
import unittest

import wire
from cluster import wait_until
from support import OK, Cluster, ClusterTest
from wire import Code

PATIENCE = 60  # seconds


def put(key: bytes, value: bytes, starts: bool = False, deadline_ms: int = 30_000) -> tuple[int, bytes, bytes, int]:
    request: tuple[int, bytes, bytes, int] = wire.write_in_run(wire.put_command(key, value), 1, starts, deadline_ms)
    return request


class Runs(ClusterTest):
    @classmethod
    def setUpClass(cls) -> None:
        """Each test starts its own cluster."""

    def connect(self, secure: bool = False) -> wire.Connection:
        self.cluster = Cluster(1)
        if secure:
            self.cluster.secure()
        self.enterContext(self.cluster).wait_ready()
        node = self.cluster[1]
        return self.enterContext(wire.Connection(node.address, PATIENCE, tls=node.tls if secure else None))

    def expect_codes(
        self, client: wire.Connection, requests: list[tuple[int, bytes, bytes, int]], *codes: Code
    ) -> None:
        self.assertEqual([reply.code for reply in client.call_many(requests)], list(codes))

    def test_a_run_stays_stopped_when_the_quota_has_refilled(self) -> None:
        client = self.connect(secure=True)
        self.cluster.restrict()
        self.cluster.administer("user", "set", "operator", "--roles", "operators", "--limits", "requests=20")
        replies = client.call_many([put(b"k", b"%d" % number, starts=number == 0) for number in range(500)])
        accepted = sum(reply.ok for reply in replies)
        self.assertEqual({reply.code for reply in replies[accepted:]}, {Code.OVERLOADED})
        wait_until(lambda: client.put(b"other", b"").ok, PATIENCE, self.cluster.logs, interval=0.2)
        self.expect_codes(client, [put(b"k", b"late")], Code.OVERLOADED)
        wait_until(lambda: client.call_many([put(b"k", b"new", starts=True)])[0].ok, PATIENCE, self.cluster.logs)

    def test_a_write_that_a_frozen_cluster_accepts_is_stopped_too(self) -> None:
        client = self.connect()
        self.expect(OK, "freeze", "on")
        accepted = wire.global_command(add=b"global/")
        self.expect_codes(client, [put(b"k", b"", starts=True), wire.write_in_run(accepted)], Code.FROZEN, Code.FROZEN)
        self.expect_codes(client, [wire.write_in_run(accepted, starts=True)], Code.OK)

    def test_a_final_error_and_a_passed_deadline_stop_nothing(self) -> None:
        client = self.connect()
        self.expect(OK, "global", "add", "global/")
        false = wire.write_in_run(wire.compare_command(b"absent", b"", 1), starts=True)
        replies = client.call_many([false, put(b"global/k", b"old", deadline_ms=20), put(b"global/k", b"new")])
        self.assertEqual(
            [(reply.code, reply.deadline_passed) for reply in replies],
            [(Code.COMPARE_FAILED, False), (Code.OVERLOADED, True), (Code.OK, False)],
        )

    def test_a_run_that_a_follower_has_stopped_invites_a_retry_once_that_node_leads(self) -> None:
        self.cluster = Cluster(3, flags=("--election-timeout", "5s"))
        self.enterContext(self.cluster).wait_ready(PATIENCE)
        leader = self.cluster.leader()
        follower = next(node for node in self.cluster if node is not leader)
        client = self.enterContext(wire.Connection(follower.address, PATIENCE))
        self.expect_codes(client, [put(b"k", b"", starts=True), put(b"k", b"")], Code.NOT_LEADER, Code.NOT_LEADER)
        self.expect(OK, "leader", "move", follower.id)
        wait_until(lambda: client.put(b"other", b"").ok, PATIENCE, self.cluster.logs)
        self.expect_codes(client, [put(b"k", b""), put(b"k", b"", starts=True)], Code.SUPERSEDED, Code.OK)

    def test_a_write_with_an_idempotency_key_outlasts_the_shutdown_of_a_leader_without_a_quorum(self) -> None:
        self.cluster = Cluster(3, flags=("--election-timeout", "5s"))
        self.enterContext(self.cluster).wait_ready(PATIENCE)
        leader = self.cluster.leader()
        before = leader.says("last_index")
        for node in self.cluster:
            if node is not leader:
                node.kill()
        words = ("--deadline", f"{2 * PATIENCE}s", "incr", "counter", "--idempotency-key", "once")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            write = pool.submit(self.expect, OK, *words, ids=(leader.id,), timeout=3 * PATIENCE)
            wait_until(lambda: leader.says("last_index") > before, PATIENCE, self.cluster.logs)
            leader.terminate()
            for node in self.cluster:
                node.start()
            write.result()
        self.assertEqual(self.expect(OK, "get", "counter").strip(), b"1")


if __name__ == "__main__":
    unittest.main()
