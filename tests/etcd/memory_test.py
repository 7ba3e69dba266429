#!/usr/bin/env python3
"""The etcd port within a small memory budget, beside clients that send much or stop reading."""

import contextlib
import http.client
import json
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import sanitizers
from cluster import wait_until
from etcd_client import GrpcError, b64
from etcd_support import OBJECT, OBJECTS, EtcdTest, keys_under, open_json, put_objects, start_http_list
from metrics_support import total

RESOURCE_EXHAUSTED = 8
REFUSED_STREAM = 7
SMALLEST_MEMORY = 384 << 20
VALUE = b"v" * 1_000_000


def first(count):
    return {"key": "big/", "range_end": f"big/{count:02}"}


class SmallBudget(EtcdTest):
    flags = ("--memory", "384MiB")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        test = cls()
        client = test.grpc()
        for number in range(30):
            client.call("Put", key=f"big/{number:02}", value=VALUE)
        test.doCleanups()

    def check_small_calls(self, client):
        lease = client.call("LeaseGrant", TTL=600).ID
        client.call("Put", key="small", value="1", lease=lease)
        self.assertEqual(client.call("Range", key="small").count, 1)
        client.call("Unlock", key=client.call("Lock", name="door", lease=lease).key)
        keep_alive = client.stream("LeaseKeepAlive")
        keep_alive.send(ID=lease)
        self.assertEqual(keep_alive.receive().TTL, 600)

    def results_unless_rejected(self, calls):
        results = []
        for call in calls:
            try:
                results.append(call.result())
            except GrpcError as error:
                self.assertTrue(error.code == RESOURCE_EXHAUSTED or call._state.reset == REFUSED_STREAM, error)
        return results

    def test_a_response_that_can_never_fit_names_the_flag(self):
        self.assertIn("--memory", self.grpc_error(RESOURCE_EXHAUSTED, self.grpc().call, "Range", **first(30)).message)

    def test_a_write_whose_response_can_never_fit_is_not_executed(self):
        call = self.grpc().call
        delete = {"request_delete_range": {**first(30), "prev_kv": True}}
        for operations in [delete], [delete, {"request_range": {**first(2), "limit": 1}}]:
            self.assertIn("--memory", self.grpc_error(RESOURCE_EXHAUSTED, call, "Txn", success=operations).message)
        self.assertEqual(call("Range", **first(30), count_only=True).count, 30)

    def test_transactions_with_several_ranges_do_not_wait_for_each_other(self):
        client = self.grpc()
        for call in [client.start("Txn", success=[{"request_range": first(2)}] * 2) for _ in range(10)]:
            self.assertEqual([len(one.response_range.kvs) for one in call.result().responses], [2, 2])

    def test_http_lists_that_json_expands_beyond_the_pool_are_complete(self):
        values = ["v" * 600_000, "\0" * 1_000_000]  # a page each

        def send(method, path, body=None):
            connection = http.client.HTTPConnection("127.0.0.1", self.cluster[1].http_port, timeout=60)
            self.addCleanup(connection.close)
            connection.request(method, path, body)
            return connection.getresponse()

        for number, value in enumerate(values):
            self.assertEqual(send("PUT", f"/v1/keys/zeros/{number}", value).status, 200)
        with ThreadPoolExecutor(10) as pool:
            for body in pool.map(lambda _: send("GET", "/v1/keys?prefix=zeros/&deadline=60s").read(), range(10)):
                self.assertTrue([json.loads(line)["value"] for line in body.splitlines()] == values, body[-300:])

    def test_a_large_page_with_a_limit_is_shortened(self):
        call, keys = self.grpc().call, [b"big/%02d" % number for number in range(30)]
        page = {**first(30), "limit": 1000}
        reads = [{"request_range": page}] * 2
        replies = [
            call("Txn", success=operations) for operations in (reads, reads + [{"request_put": {"key": "small"}}])
        ]
        results = [(one.response_range, keys) for reply in replies for one in reply.responses[:2]]
        results += [(call("Range", **page), keys), (call("Range", **page, sort_order="DESCEND"), keys[::-1])]
        for result, order in results:
            self.assertTrue(result.more and result.kvs)
            self.assertEqual(([kv.key for kv in result.kvs], result.count), (order[: len(result.kvs)], 30))

    def test_unread_lists_do_not_block_a_smaller_one(self):
        for _ in range(2):
            stalled = self.grpc(window=65_535)
            call = stalled.start("Range", **first(8))
            stalled.connection.wait(lambda: call._state.data, 30)
        self.assertEqual(len(self.grpc().call("Range", **first(4)).kvs), 4)

    def test_lists_that_displace_each_other_all_complete(self):
        request = {**first(12), "keys_only": True, "sort_target": "VALUE"}
        for call in [self.grpc().start("Range", **request) for _ in range(6)]:
            self.assertEqual(len(call.result().kvs), 12)

    def test_a_client_that_stops_reading_is_slowed(self):
        stalled = self.grpc(window=65_535)
        for _ in range(2_000):
            stalled.start("Range", key="big/00")
        self.check_small_calls(self.grpc())
        self.assertEqual(self.grpc().call("Range", key="big/01").kvs[0].value, VALUE)

    def test_a_burst_of_writes_returns_more_values_than_fit_at_once(self):
        client = self.grpc(window=1 << 28)
        operations = [{"request_put": {"key": "small"}}, {"request_range": {"key": "big/00"}}]
        for call in [client.start("Txn", success=operations) for _ in range(80)]:
            self.assertTrue(call.result().responses[1].response_range.kvs[0].value == VALUE)

    def test_a_burst_of_gets_waits_for_memory(self):
        for serializable in False, True:
            client = self.grpc(window=1 << 28)
            for _ in range(
                10
            ):  # The node then expects small responses, and has proved that it caught up after its start.
                client.call("Range", key="absent", serializable=serializable)
            calls = [client.start("Range", key="big/00", serializable=serializable) for _ in range(50)]
            time.sleep(0.3)
            for call in calls:
                self.assertTrue(call.result().kvs[0].value == VALUE)

    def test_executed_writes_keep_their_json_responses_over_http2(self):
        for value, count in (VALUE[:60_000], 500), (VALUE, 40):
            client, counter = self.grpc(window=1 << 28), f"json/{count}"
            client.call("Put", key="read", value=value)
            body = {"success": [{"request_put": {"key": b64(counter)}}, {"request_range": {"key": b64("read")}}]}
            streams = [open_json(client.connection, "/v3/kv/txn", body) for _ in range(count)]
            time.sleep(0.3)
            client.connection.wait(lambda: all(stream.ended for stream in streams), 60)
            self.assertLessEqual({stream.reset for stream in streams}, {None, REFUSED_STREAM})
            encoded = b64(value).encode()
            answered = sum(encoded in stream.data for stream in streams)
            self.assertGreater(answered, count // 10)
            self.assertEqual(client.call("Range", key=counter).kvs[0].version, answered)

    def test_executed_writes_keep_their_responses_for_a_late_reader(self):
        client, value = self.grpc(window=1 << 28), VALUE[:60_000]
        client.call("Put", key="medium", value=value)
        operations = [{"request_put": {"key": "counted"}}, {"request_range": {"key": "medium"}}]
        calls = [client.start("Txn", success=operations) for _ in range(600)]
        time.sleep(0.3)
        answered = self.results_unless_rejected(calls)
        self.assertTrue(all(reply.responses[1].response_range.kvs[0].value == value for reply in answered))
        self.assertEqual(client.call("Range", key="counted").kvs[0].version, len(answered))

    def test_excess_writes_are_rejected_before_they_are_executed(self):
        greedy = self.grpc()
        calls = [greedy.start("Put", key=f"many/{number}", value=VALUE[:500_000]) for number in range(60)]
        self.check_small_calls(self.grpc())
        written = len(self.results_unless_rejected(calls))
        self.assertEqual(greedy.call("Range", key="many/", range_end="many0", count_only=True).count, written)

    def test_a_revision_larger_than_the_memory_arrives_in_consecutive_fragments(self):
        call, jobs = self.grpc().call, {"key": "jobs/", "range_end": "jobs0"}
        keys = [b"jobs/%02d" % number for number in range(60)]
        for key in keys:
            call("Put", key=key, value=VALUE)
        stream = self.grpc().stream("Watch")
        for filters in ([], ["NODELETE"]):
            stream.send(create_request={**jobs, "prev_kv": True, "fragment": True, "filters": filters})
            stream.receive()
        call(
            "Txn",
            success=[{"request_put": {"key": "jobs/z"}}, {"request_delete_range": {**jobs, "range_end": "jobs/a"}}],
        )
        call("Put", key="jobs/next")
        events, unfinished = {0: [], 1: []}, None
        while not all((b"jobs/next", 0) in seen for seen in events.values()):
            reply = stream.receive()
            self.assertFalse(reply.canceled, reply.cancel_reason)
            self.assertIn(unfinished, (None, reply.watch_id))
            unfinished = reply.watch_id if reply.fragment else None
            if reply.fragment:
                stream.send(create_request={"key": "idle"})
            for event in reply.events:
                events[reply.watch_id].append((event.kv.key, len(event.prev_kv.value) if event.prev_kv else 0))
        self.assertEqual(events[1], [(b"jobs/z", 0), (b"jobs/next", 0)])
        self.assertEqual(events[0], [(b"jobs/z", 0), *((key, len(VALUE)) for key in keys), (b"jobs/next", 0)])

    def test_a_large_transaction_has_the_same_response_in_json(self):
        def request(encode):
            def read(**keys):
                return {"request_range": {name: encode(key) for name, key in keys.items()}}

            return {
                "success": [read(key="absent"), {"request_txn": {"success": [read(**first(2)), read(key="big/02")]}}]
            }

        nested = self.grpc().call("Txn", **request(str)).responses[1].response_txn
        self.assertEqual(
            [[kv.value for kv in one.response_range.kvs] for one in nested.responses], [[VALUE] * 2, [VALUE]]
        )
        status, _, body = self.gateway().request("/v3/kv/txn", json.dumps(request(b64)).encode())
        results = [one["response_range"] for one in json.loads(body)["responses"][1]["response_txn"]["responses"]]
        self.assertEqual((status, [one["count"] for one in results]), (200, ["2", "1"]))
        self.assertTrue([kv["value"] for one in results for kv in one["kvs"]] == [b64(VALUE)] * 3)


class SlowListers(EtcdTest):
    flags = ("--memory", str(SMALLEST_MEMORY))

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        test = cls()
        put_objects(test.grpc(), "app")
        test.doCleanups()

    def http_list(self):
        return start_http_list(self, self.cluster[1].http_port, "app", self.tls_context("client", "http/1.1"))

    def test_the_gateways_open_no_socket_to_their_node(self):
        node = self.cluster[1]
        self.assertEqual(len(self.grpc().call("Range", **keys_under("app")).kvs), OBJECTS)
        self.assertEqual(len(self.http_list().read().splitlines()), OBJECTS)
        self.assertGreaterEqual(total(node, "quorate_connections"), 2)
        sockets = [line.split() for line in Path("/proc/net/tcp").read_text(encoding="ascii").splitlines()[1:]]
        established = [remote for _, _, remote, state, *_ in sockets if state == "01"]
        self.assertNotIn(f"0100007F:{node.address[1]:04X}", established)

    def test_unread_lists_stay_within_the_budget_and_block_nobody(self):
        """Together, the lists are over twice as large as the budget."""
        node = self.cluster[1]
        with contextlib.ExitStack() as stalled:
            for _ in range(10):
                client = stalled.enter_context(contextlib.closing(self.grpc(window=65_535)))
                for method in ("Range", "RangeStream") * 10:
                    client.start(method, **keys_under("app"))
                stalled.enter_context(self.http_list())
            client = self.grpc()
            client.call("Put", key="small", value="1")
            self.assertEqual(len(client.call("Range", **keys_under("app"), limit=20).kvs), 20)
        self.assertEqual(len(client.call("Range", **keys_under("app")).kvs), OBJECTS)
        wait_until(lambda: total(node, "quorate_client_queued_bytes") == 0, 30, "replies are still queued")
        if not sanitizers.ACTIVE:
            status = Path(f"/proc/{node.process.pid}/status").read_text(encoding="ascii")
            self.assertLess(int(status.split("VmHWM:")[1].split()[0]) << 10, SMALLEST_MEMORY)

    def test_concurrent_lists_with_small_windows_are_complete(self):
        def list_with_grpc():
            client = self.grpc(window=65_535)
            return [
                pair.value
                for chunk in client.start("RangeStream", **keys_under("app"))
                for pair in chunk.range_response.kvs
            ]

        def list_with_http():
            return [json.loads(line)["value"].encode() for line in self.http_list()]

        with ThreadPoolExecutor(12) as pool:
            lists = [pool.submit(read) for read in (list_with_grpc, list_with_http) * 6]
            for values in lists:
                self.assertTrue(values.result() == [OBJECT] * OBJECTS)


class SlowListersWithTls(SlowListers):
    tls = True


if __name__ == "__main__":
    unittest.main()
