#!/usr/bin/env python3
"""The stages of a call add up to the time that its caller saw, on every port."""

import contextlib
import http.client
import json
import secrets
import re
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import sanitizers
import simulated
from cluster import wait_until
from collector import Collector
from etcd_client import GrpcError, b64
from etcd_support import EtcdTest
from metrics_support import total
from support import OK

STAGE_SECONDS = "quorate_request_stage_seconds_sum"
GLOBAL_WAIT = 1
VALUE = "v" * 1_000_000
CALLS = 16  # of that size overfill a lane, but not the gateway's connection to the leader
TOLERANCE = 0.2  # seconds, for the transfer of a request


class StagesTest(EtcdTest):
    def records(self, request_id):
        return [json.loads(line) for line in self.quorate("--json", "trace", request_id)[1].splitlines()]

    def findings(self):
        lines = map(json.loads, self.quorate("--json", "doctor")[1].splitlines())
        return {line["finding"]: line["what"] for line in lines if "finding" in line}


def calls_at(node, request_id):
    """Returns the records of whole calls, without those of their native requests."""
    return [one for one in json.loads(node.http(f"/requests/{request_id}", timeout=20)[1])["requests"] if "port" in one]


def waited(node, **labels):
    return sum(total(node, STAGE_SECONDS, stage=stage, **labels) for stage in ("gateway", "memory"))


@unittest.skipUnless(simulated.ACTIVE, "durations can be compared only on virtual time")
class FullLane(StagesTest):
    size = 2

    @classmethod
    def setUpClass(cls):
        cls.collector = cls.enterClassContext(Collector())
        cls.flags = ("--slow-request", "700ms", "--memory", "8GiB", "--otlp-endpoint", cls.collector.url)
        super().setUpClass()
        cls().expect(OK, "global", "add", "flags/", "--wait", f"{GLOBAL_WAIT}s")
        cls.leader = cls.cluster.leader()
        cls.follower = next(node for node in cls.cluster if node is not cls.leader)

    def send(self, port, *request):
        with contextlib.closing(http.client.HTTPConnection(self.follower.host, port, timeout=60)) as connection:
            connection.request(*request)
            return connection.getresponse().status == 200

    def put_http(self, headers, millis):
        return self.send(self.follower.http_port, "PUT", f"/v1/keys/flags/a?deadline={millis}ms", VALUE, headers)

    def put_json(self, headers, millis):
        body = json.dumps({"key": b64("flags/a"), "value": b64(VALUE)})
        return self.send(self.follower.etcd_port, "POST", "/v3/kv/put", body, {**headers, "grpc-timeout": f"{millis}m"})

    def put_grpc(self, headers, millis):
        try:
            self.grpc(self.follower).call("Put", {**headers, "grpc-timeout": f"{millis}m"}, key="flags/a", value=VALUE)
        except GrpcError:
            return False
        return True

    def check_call(self, put, millis, succeeds):
        trace = secrets.token_hex(16)
        began = time.monotonic()
        self.assertEqual(put({"x-request-id": trace[:8], "traceparent": f"00-{trace}-{'1' * 16}-01"}, millis), succeeds)
        seen = time.monotonic() - began
        (record,) = wait_until(lambda: calls_at(self.follower, trace), 20, self.cluster.logs)
        self.assertEqual((record["operation"], record["key"], "error" not in record), ("put", "flags/a", succeeds))
        self.assertEqual(sum(record["stages_us"].values()), record["took_us"])
        self.assertAlmostEqual(record["took_us"] / 1e6, seen, delta=TOLERANCE)
        return seen, record

    def check_port(self, put):
        def staged():
            return sum(total(node, STAGE_SECONDS, operation="put") for node in self.cluster)

        before, waited_before = staged(), waited(self.follower)
        with ThreadPoolExecutor(CALLS) as pool:
            started = [pool.submit(self.check_call, put, 30_000, True) for _ in range(CALLS)]
            time.sleep(GLOBAL_WAIT / 10)
            _, expired = late = self.check_call(put, 200, False)
            calls = [late, *(one.result() for one in started)]
        self.assertAlmostEqual((staged() - before) / sum(seen for seen, _ in calls), 1, delta=0.1)
        waits = [us for _, record in calls for stage, us in record["stages_us"].items() if stage != "serve"]
        self.assertAlmostEqual(waited(self.follower) - waited_before, sum(waits) / 1e6, places=4)
        self.assertEqual([one["because"] for one in self.records(expired["request_id"])], ["gateway"])

        _, slowest = max(calls, key=lambda call: call[0])
        self.assertGreater(slowest["stages_us"]["gateway"], 400_000)
        self.assertRegex(self.expect(OK, "trace", slowest["request_id"]).decode(), r"whole call(.|\n)*\n  gateway ")
        self.assertEqual(waited(self.leader), 0)
        wait_until(
            lambda: {"gateway.put", "gateway", "server.put", "global"}
            <= {span.name for span in list(self.collector.spans) if span.trace == slowest["trace_id"]},
            20,
            self.cluster.logs,
        )

    def test_http(self):
        self.check_port(self.put_http)

    def test_json(self):
        self.check_port(self.put_json)

    def test_grpc(self):
        self.check_port(self.put_grpc)

    def test_the_planned_wait_of_a_global_write_does_not_make_it_slow(self):
        def slow():
            return sum(total(node, "quorate_slow_requests_total") for node in self.cluster)

        before, staged = slow(), total(self.leader, STAGE_SECONDS, operation="put", stage="global")
        began = time.monotonic()
        self.expect(OK, "put", "flags/b", "v")
        seen = time.monotonic() - began
        self.assertAlmostEqual(
            total(self.leader, STAGE_SECONDS, operation="put", stage="global") - staged, seen, delta=TOLERANCE
        )
        self.check_call(self.put_http, 30_000, True)
        self.assertEqual(slow(), before)
        self.assertGreaterEqual(total(self.leader, "quorate_long_global_waits_total"), 2)


class Election(StagesTest):
    size = 2

    def test_a_call_is_slow_although_no_native_request_was(self):
        node, client = self.cluster[1], self.grpc()
        client.call("Put", key="k")
        self.cluster[2].kill()
        wait_until(lambda: not client.call("Status").leader, 30, self.cluster.logs)
        call = client.start("Put", {"x-request-id": "held"}, key="k")
        time.sleep(1.1)
        self.cluster[2].start()
        call.result()
        self.assertIn(("held", "serve"), [(one["request_id"], one["because"]) for one in calls_at(node, "")])


class SmallMemory(StagesTest):
    flags = ("--slow-request", "1s", "--memory", "384MiB")

    def test_gets_behind_unread_replies_count_each_wait_once(self):
        # The reader must be slower than the node, or the calls wait for their turn instead of for memory.
        pause, deadline = (0.3, {"grpc-timeout": "60S"}) if sanitizers.ACTIVE else (0.1, {})
        node, client = self.cluster[1], self.grpc(window=1 << 28, metadata=deadline)
        client.call("Put", key="big", value=VALUE)
        gets = 90  # The memory and the socket hold over 50 replies, and the doctor needs several calls that waited.
        for call in [client.start("Range", {"x-request-id": f"get-{number}"}, key="big") for number in range(gets)]:
            call.result()
            # The count includes the put. Pauses after the last call would use up the ten seconds that the doctor looks back.
            if total(node, "quorate_etcd_call_duration_seconds_count") <= gets:
                time.sleep(pause)
        whole = total(node, "quorate_etcd_call_duration_seconds_sum")
        self.assertTrue(0.8 * whole < waited(node, operation="get") <= whole, (waited(node), whole))
        self.assertGreater(total(node, STAGE_SECONDS, stage="memory"), 1)
        # The node writes its log on another thread.
        logged = re.compile(r"slow request.*get-\d+.*because=(memory|gateway)")
        wait_until(lambda: logged.search(self.cluster.logs()), 2, self.cluster.logs)
        self.assertIn("`memory`", wait_until(lambda: self.findings().get("LONG WAITS"), 10, self.findings))


if __name__ == "__main__":
    unittest.main()
