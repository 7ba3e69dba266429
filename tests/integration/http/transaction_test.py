"""The one set of rules for transactions, over HTTP and in the CLI."""

import http.client
import json
import subprocess
import unittest
from typing import Any

from cluster import BIN, Node, wait_until
from support import OK, Cluster, ClusterTest

MIB = 1 << 20
HELD = 23  # the feature version of the previous release
Json = dict[str, Any]


def send(node: Node, method: str, path: str, body: str | None = None, **headers: str) -> tuple[int, Json]:
    connection = http.client.HTTPConnection(node.host, node.http_port, timeout=60)
    try:
        named = {name.replace("_", "-"): value for name, value in headers.items()}
        connection.request(method, f"/v1/{path}?deadline=30s", body, named)
        reply = connection.getresponse()
        return reply.status, json.loads(reply.read())
    finally:
        connection.close()


def execute(node: Node, *operations: Json, **headers: str) -> Json:
    status, reply = send(
        node, "POST", "txn", json.dumps({"then": operations}), Content_Type="application/json", **headers
    )
    assert status == 200, reply
    return reply


def step(operation: str, key: str, **fields: object) -> Json:
    return {"operation": operation, "key": key, **fields}


def put(key: str, value: str = "v") -> Json:
    return step("put", key, value=value)


def found(reply: Json) -> list[bool]:
    return [result["found"] for result in reply["results"]]


class Rules(ClusterTest):
    size = 1

    def test_a_branch_may_write_a_key_several_times(self) -> None:
        steps = [put("twice", "1"), step("del", "twice"), put("twice", "2"), put("twice", "3"), step("incr", "twice")]
        results = execute(self.cluster[1], *steps, step("get", "twice"), step("get", "absent"))["results"]
        self.assertEqual([result["value"] for result in results[-3:]], ["4", "4", ""])
        self.assertEqual((results[-1]["found"], results[-1]["index"]), (False, 0))
        self.assertEqual(self.expect(OK, "txn", "-", stdin=b"then\ndel twice\nput twice 5\nget twice"), b"twice\t5\n")

    def test_a_condition_does_not_change_the_limit_on_a_value(self) -> None:
        node = self.cluster[1]
        for size, expected in ((MIB - 100, 200), (MIB - 30, 200), (MIB, 200), (MIB + 1, 413)):
            self.assertEqual(send(node, "PUT", "keys/large", "a" * size)[0], expected, size)
            self.assertEqual(send(node, "PUT", "keys/large", "b" * size, If_Match="*")[0], expected, size)
            execute(node, put("large", "c" * size))

    def test_the_limit_on_parts_needs_no_parameter(self) -> None:
        self.assertEqual(len(execute(self.cluster[1], *[put(f"many/{n}") for n in range(4096)])["results"]), 4096)

    def test_an_import_replaces_keys(self) -> None:
        for value in "12":
            records = "".join(f"imported/{n:03}\t{value}\n" for n in range(300)).encode()
            self.expect(OK, "import", "--format", "lines", "-", stdin=records)
            self.assertEqual(self.expect(OK, "scan", "imported/"), records)


class Answers(ClusterTest):
    size = 1

    def test_a_put_reports_whether_its_key_existed(self) -> None:
        self.assertEqual(found(execute(self.cluster[1], put("old"))), [False])
        self.assertEqual(found(execute(self.cluster[1], put("old"), put("new"), put("new"))), [True, False, True])
        reply = json.loads(self.expect(OK, "--json", "txn", "-", stdin=b"then\nput old 1\nput newer 1"))
        self.assertEqual(found(reply), [True, False])

    def test_a_watcher_sees_the_changes_in_order_and_no_others(self) -> None:
        node = self.cluster[1]
        start = execute(node, put("start"))["index"]
        execute(node, put("w/a"), put("w/z"), step("incr", "w/never"), put("w/a"), step("del", "w/never"))
        execute(node, put("w/end"))
        command = [BIN / "quorate", "--endpoints", self.cluster.endpoints(), "watch", "w/", "--from", str(start)]
        watch = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        self.addCleanup(watch.kill)
        assert watch.stdout is not None
        self.assertEqual([watch.stdout.readline().split("\t")[2] for _ in range(3)], ["w/z", "w/a", "w/end"])


class EtcdPort(unittest.TestCase):
    def test_it_still_rejects_a_duplicate_key(self) -> None:
        cluster = Cluster(1)
        cluster.serve_etcd()
        self.enterContext(cluster).wait_ready()
        cluster.enable_history("")

        def message(**request: object) -> str:
            connection = http.client.HTTPConnection(*cluster[1].etcd_address, timeout=60)
            self.addCleanup(connection.close)
            connection.request("POST", "/v3/kv/txn", json.dumps(request))
            return str(json.loads(connection.getresponse().read()).get("message", "ok"))

        write, delete = {"request_put": {"key": "Yg=="}}, {"request_delete_range": {"key": "YQ==", "range_end": "Yw=="}}
        either = {"request_txn": {"success": [write], "failure": [write]}}
        for branch in [write, write], [delete, write], [write, either], [{"request_txn": {"failure": [write, delete]}}]:
            self.assertIn("duplicate key given in txn request", message(success=branch))
            self.assertIn("duplicate key given in txn request", message(failure=branch))
        self.assertEqual(message(success=[either], failure=[delete, delete]), "ok")


class ReleasedHold(unittest.TestCase):
    def test_every_node_repeats_a_result_from_before_the_rise(self) -> None:
        cluster = Cluster(3)
        cluster[3].flags = ["--hold-feature-version", str(HELD)]
        self.enterContext(cluster).wait_ready()
        cluster.administer("leader", "move", "1")
        steps = [step("del", "n"), put("n", "-1"), step("incr", "n"), step("get", "n"), step("get", "absent")]
        first = execute(cluster[2], *steps, Idempotency_Key="once")

        cluster[3].kill()
        cluster[3].flags = []
        cluster[3].start()
        wait_until(lambda: all(node.says("feature_version") == HELD + 1 for node in cluster), 30, cluster.logs)
        cluster.wait_ready()
        for node in cluster:
            self.assertEqual(found(execute(node, put("n"))), [True])
            again = execute(node, *steps, Idempotency_Key="once")
            self.assertEqual((again["repeated"], again["index"]), (True, first["index"]))
            self.assertEqual(again["results"], first["results"])


if __name__ == "__main__":
    unittest.main()
