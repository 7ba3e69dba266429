"""What a node owes its clients when it stops applying: answers, and the writes that it has acknowledged."""

import http.client
import unittest

import wire
from cluster import Node, wait_until
from corruption_support import DAMAGED, PATIENCE, RECORDS, SHORT_LOG, damage, load, stop_applying
from etcd_client import GrpcClient, GrpcError
from support import OK, UNKNOWN, Cluster, ClusterTest

CACHED = "k/0250"
ORDERS = 20
GRPC_UNAVAILABLE = 14
# Each write below has this deadline, but its caller gives up after PATIENCE / 2.
LONG_DEADLINE = 10 * PATIENCE


class ApplyStop(ClusterTest):
    @classmethod
    def setUpClass(cls) -> None:
        """Each test starts its own cluster."""

    def start(self, size: int) -> Node:
        """Returns the leader. The log is too short for a repair."""
        self.cluster = Cluster(size, flags=SHORT_LOG)
        self.cluster.serve_etcd()
        self.enterContext(self.cluster).wait_ready()
        load(self.cluster)
        return self.cluster.leader()

    def write_after_hidden_damage(self, node: Node) -> int:
        """Applies an entry that only the cache makes possible, and then more. Returns the last index."""
        self.expect(OK, "get", CACHED)
        damage(node, CACHED)
        self.expect(OK, "append", CACHED, "!")
        return max(self.json("put", f"order/{number}", "paid")["index"] for number in range(ORDERS))

    def expect_orders_after_crash(self, node: Node, index: int) -> None:
        wait_until(lambda: node.says("flushed_index") >= index, PATIENCE, self.cluster.logs)
        node.kill()
        node.start()
        wait_until(lambda: node.says("role") == "leader", PATIENCE, self.cluster.logs)
        self.assertEqual(self.quorate("export", "--skip-damaged", "order/")[1].count(b"paid"), ORDERS)

    def test_a_crash_after_the_stop_hides_no_write(self) -> None:
        node = self.start(1)
        damage(node)
        index = self.write_after_hidden_damage(node)
        stop_applying(self.cluster)
        self.expect_orders_after_crash(node, index)

    def test_a_corrupt_node_that_still_applies_flushes_too(self) -> None:
        node = self.start(1)
        damage(node)
        self.quorate("get", DAMAGED)
        wait_until(lambda: "\nquorate_database_corrupt 1\n" in node.http("/metrics")[1], PATIENCE, self.cluster.logs)
        self.expect_orders_after_crash(node, self.write_after_hidden_damage(node))

    def test_a_sole_node_reports_an_unknown_outcome(self) -> None:
        damage(self.start(1))
        self.expect(UNKNOWN, "--deadline", f"{LONG_DEADLINE}s", "append", DAMAGED, "!", timeout=PATIENCE / 2)

    def test_the_http_port_reports_an_unknown_outcome(self) -> None:
        node = self.start(1)
        damage(node)
        connection = node.connection(PATIENCE / 2)
        self.addCleanup(connection.close)
        connection.request("PATCH", f"/v1/keys/{DAMAGED}?append&deadline={PATIENCE}s", b"!")
        self.assertEqual(connection.getresponse().status, http.client.GATEWAY_TIMEOUT)

    def test_the_etcd_port_reports_an_unknown_outcome(self) -> None:
        node = self.start(1)
        self.expect(OK, "history", "on")
        damage(node)
        client = GrpcClient(node.etcd_address, timeout=PATIENCE / 2)
        self.addCleanup(client.close)
        with self.assertRaises(GrpcError) as failure:
            client.call("Put", key=DAMAGED.encode(), value=b"new", prev_kv=True)
        self.assertEqual(failure.exception.code, GRPC_UNAVAILABLE)

    def test_a_leader_names_its_successor_and_the_write_is_executed_once(self) -> None:
        leader = self.start(3)
        damage(leader)
        with wire.Connection(leader.address, timeout=PATIENCE / 2) as client:
            reply = client.write(wire.append_command(DAMAGED.encode(), b"!"), LONG_DEADLINE * 1000)
        self.assertEqual(reply.code, wire.Code.DEADLINE)
        self.assertNotIn(reply.leader_hint, (0, leader.id))
        self.assertEqual(self.expect(OK, "get", DAMAGED), RECORDS[DAMAGED] + b"!")

    def test_a_write_in_a_session_loses_its_connection_so_that_older_libraries_resend_it(self) -> None:
        leader = self.start(3)
        damage(leader)
        with wire.Connection(leader.address, timeout=PATIENCE / 2) as client:
            session = client.write(wire.open_session_command(PATIENCE * 1_000_000), 9000).mod_index
            command = wire.in_session(wire.append_command(DAMAGED.encode(), b"!"), session, 1)
            with self.assertRaises(wire.Lost) as lost:
                client.write(command, LONG_DEADLINE * 1000)
        self.assertNotIsInstance(lost.exception.__cause__, TimeoutError)
        with wire.Connection(self.cluster.wait_another_leader(leader).address, timeout=PATIENCE / 2) as client:
            self.assertTrue(client.write(command, 9000).ok)
        self.assertEqual(self.expect(OK, "get", DAMAGED), RECORDS[DAMAGED] + b"!")

    def test_a_write_with_an_idempotency_key_gets_its_result_from_the_successor(self) -> None:
        damage(self.start(3))
        self.expect(OK, "--deadline", f"{LONG_DEADLINE}s", "append", DAMAGED, "!", "--idempotency-key", "once")
        self.assertEqual(self.expect(OK, "get", DAMAGED), RECORDS[DAMAGED] + b"!")


if __name__ == "__main__":
    unittest.main()
