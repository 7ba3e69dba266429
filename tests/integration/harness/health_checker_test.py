"""The health checker on synthetic samples: each rule fails when it should, and nothing else does."""

import contextlib
import itertools
import queue
import threading
import unittest
from unittest import mock

from harness.health import checker, prober
from harness.health.checker import (
    DECLINED,
    FAILED,
    QUEUED,
    QUICK_WRITE,
    READY,
    SECOND,
    SERVED,
    SILENT,
    Sample,
    UNREADY,
    WRITE,
    WRITTEN,
)
from harness.health.link_meter import LinkMeter
from net import Condition, OK
from report import causes, properties

TENTH = SECOND // 10


def series(probe, *runs, node=1, port="HTTP"):
    """Each run is a result and its seconds. A sample starts every half second, and takes a tenth."""
    results = [result for result, seconds in runs for _ in range(int(2 * seconds))]
    return [
        Sample(node, port, probe, 5 * i * TENTH, (5 * i + 1) * TENTH, result)
        for i, result in enumerate(results)
        if result
    ]


def found(*samples, stalls=()):
    row = checker.check([sample for some in samples for sample in some], list(stalls))
    return [violation["cause"] for violation in row.get("listed", [])]


class Rules(unittest.TestCase):
    ready, failing = series("/readyz", (READY, 10)), series(WRITE, (FAILED, 10))

    def test_a_ready_node_may_fail_for_less_than_five_seconds(self):
        self.assertEqual(found(self.ready, series(WRITE, (WRITTEN, 2), (FAILED, 5), (WRITTEN, 3))), [])
        self.assertEqual(
            found(self.ready, series(WRITE, (WRITTEN, 2), (FAILED, 5.5), (WRITTEN, 2))), ["ready-but-failing"]
        )

    def test_a_serving_node_may_be_unready_for_less_than_five_seconds(self):
        serving = series(WRITE, (SERVED, 10))
        self.assertEqual(found(series("/readyz", (UNREADY, 5), (READY, 5)), serving), [])
        self.assertEqual(found(series("/readyz", (UNREADY, 5.5), (READY, 4)), serving), ["serving-but-unready"])

    def test_service_begins_with_the_first_success(self):
        def served(*periods):
            return [Sample(1, "HTTP", WRITE, at * SECOND, until * SECOND, SERVED) for at, until in periods]

        unready = series("/readyz", (UNREADY, 15))
        self.assertEqual(found(unready, served((0, 6))), [])
        self.assertEqual(found(unready, served((0, 6), (6, 10))), [])
        self.assertEqual(found(unready, served((0, 6), (6, 9), (9, 11))), ["serving-but-unready"])

    def test_a_node_that_fails_or_only_forwards_may_be_unready(self):
        for result in (FAILED, WRITTEN, DECLINED):
            self.assertEqual(found(series("/readyz", (UNREADY, 10)), series(WRITE, (result, 10))), [])

    def test_only_the_overlap_counts(self):
        self.assertEqual(
            found(series("/readyz", (READY, 7), (UNREADY, 3)), series(WRITE, (WRITTEN, 3), (FAILED, 7))), []
        )

    def test_any_other_result_or_a_gap_ends_a_period(self):
        for other in ((UNREADY, 0.5), (SILENT, 0.5), (None, 1)):
            self.assertEqual(found(series("/readyz", (READY, 4.5), other, (READY, 4.5)), self.failing), [])
        for other in ((WRITTEN, 0.5), (DECLINED, 0.5), (QUEUED, 0.5), (None, 1)):
            self.assertEqual(found(self.ready, series(WRITE, (FAILED, 4.5), other, (FAILED, 4.5))), [])

    def test_two_writes_that_time_out_are_a_violation_but_one_is_not(self):
        first, second = (
            round((deadline + prober.REPLY_TIME) * SECOND) for deadline in (prober.DEADLINE, prober.RETRY_DEADLINE)
        )
        writes = [Sample(1, "HTTP", WRITE, 0, first, FAILED), Sample(1, "HTTP", WRITE, first, first + second, FAILED)]
        self.assertEqual(found(self.ready, writes), ["ready-but-failing"])
        self.assertEqual(found(self.ready, writes[1:]), [])

    def test_only_a_successful_quick_write_through_the_same_port_ends_a_failing_period(self):
        def quick(result, **where):
            return series(QUICK_WRITE, (FAILED, 4.5), (result, 1), (FAILED, 4.5), **where)

        self.assertEqual(found(self.ready, self.failing, quick(WRITTEN)), [])
        for others in (quick(FAILED), quick(WRITTEN, port="etcd"), quick(WRITTEN, node=2)):
            self.assertEqual(found(self.ready, self.failing, others), ["ready-but-failing"])
        unready, serving = series("/readyz", (UNREADY, 10)), series(WRITE, (SERVED, 10))
        self.assertEqual(found(unready, serving, quick(WRITTEN)), ["serving-but-unready"])

    def test_a_stall_of_the_machine_excuses_only_its_own_time(self):
        self.assertEqual(found(self.ready, self.failing, stalls=[(4 * SECOND, 5 * SECOND)]), [])
        self.assertEqual(found(self.ready, self.failing, stalls=[(SECOND, 2 * SECOND)]), ["ready-but-failing"])

    def test_each_endpoint_is_compared_with_its_own_node_and_port(self):
        for elsewhere in ({"node": 2}, {"port": "etcd"}):
            self.assertEqual(
                found(self.ready, series(WRITE, (WRITTEN, 10)), series(WRITE, (FAILED, 10), **elsewhere)), []
            )

    def test_a_frozen_cluster_excuses_the_etcd_port_too(self):
        etcd = series("/health", (READY, 10), port="etcd") + series(WRITE, (FAILED, 10), port="etcd")
        self.assertEqual(found(etcd, series(WRITE, (WRITTEN, 10))), ["ready-but-failing"])
        self.assertEqual(found(etcd, series(WRITE, (DECLINED, 10))), [])

    def test_a_write_that_waits_does_not_hide_a_rejection(self):
        for node, expected in ((1, []), (2, ["ready-but-failing"])):
            quick = series(QUICK_WRITE, (FAILED, 4.5), (DECLINED, 1), (FAILED, 4.5), node=node)
            self.assertEqual(found(self.ready, self.failing, quick), expected)

    def test_only_a_narrow_link_that_stays_full_excuses_a_write(self):
        narrow, slow = (Condition(kind, bytes_per_second=1000) for kind in ("narrow", "slow"))
        for before, after, carried, excused in (
            (narrow, narrow, 1900, True),
            (narrow, narrow, 900, False),
            (narrow, OK, 1900, False),
            (slow, slow, 1900, False),
        ):
            network = mock.Mock()
            network.state.side_effect = [{(1, 2): before}, {(1, 2): after}]
            network.carried_bytes.side_effect = [5000, 5000 + carried]
            with mock.patch("time.monotonic", side_effect=[10, 12]):
                self.assertEqual(LinkMeter(network).saw_full_link(), excused, (before, after, carried))

    def test_replies_are_classified_by_status_and_code(self):
        for status, body, result in (
            (200, "{}", WRITTEN),
            (404, '{"error":{"code":"KEY_NOT_FOUND"}}', WRITTEN),
            (503, '{"error":{"code":"FROZEN"}}', DECLINED),
            (429, '{"error":"no space"}', DECLINED),
            (507, '{"error":{"code":"DISK_FULL"}}', DECLINED),
            (404, "not found", FAILED),
            (503, '{"error":{"code":"NO_LEADER"}}', FAILED),
            (0, "timed out", FAILED),
        ):
            self.assertEqual(prober.write_result(status, body)[0], result, body)

    def test_a_violation_is_a_property_and_a_headline_of_the_report(self):
        row = checker.check(self.ready + self.failing, [])
        results = {"valid": False, "checkers": [row], "violations": row["listed"]}
        self.assertIn("/readyz on the HTTP port of node 1 reported ready for 9.6 s", row["detail"])
        self.assertEqual(causes.found(results), {"ready-but-failing": {"health": 1}})
        self.assertIn(
            ("Accurate health checks", "violated"), [(one.name, one.result) for one in properties.of(results)]
        )


class Probing(unittest.TestCase):
    @staticmethod
    def result_of_write(before, after):
        """The node serves all requests but stays unready. Returns the result of a write between two statuses."""
        statuses, results = itertools.cycle((before, after)), queue.Queue()
        poller = mock.Mock(http=lambda path, *_: (503 if path == "/readyz" else 200, "{}"))
        poller.status.side_effect = statuses

        def record(node, port, probe, at, until, result, detail):
            if probe == WRITE and poller.status.called:
                results.put(result)

        node = mock.Mock(etcd_port=0, paused=False, poller=lambda *_, **__: contextlib.nullcontext(poller))
        with mock.patch.multiple(prober, PAUSE=0.001, LinkMeter=mock.Mock(), Sample=record):
            with prober.Prober(mock.MagicMock(all_nodes=[node]), mock.Mock()):
                return results.get(timeout=60)

    def test_a_write_contradicts_an_unready_endpoint_unless_it_spans_an_election(self):
        led = {"term": 2, "leader": 1}
        for before, after, result in (
            (led, led, SERVED),
            (None, led, SERVED),
            (led, None, SERVED),
            (led, led | {"term": 3}, WRITTEN),
            (led | {"leader": 0}, led, WRITTEN),
        ):
            self.assertEqual(self.result_of_write(before, after), result, (before, after))

    def test_a_node_on_the_loopback_address_must_check_its_forwarding_too(self):
        node = mock.Mock(host="127.0.0.1", environment={})
        prober.prepare([node])
        self.assertEqual(node.environment, {"QUORATE_HTTP_API": "true"})

    def test_a_write_fails_unless_its_node_restarts(self):
        for restarts, expected in ((False, checker.FAILED), (True, checker.LOST)):
            results = queue.Queue()
            node = mock.Mock(etcd_port=0, paused=False)

            def http(path, *_, node=node, restarts=restarts):
                if path == "/readyz":
                    return 200, ""
                if restarts:
                    node.process = object()
                return 0, "timed out"

            def record(_node, _port, probe, _at, _until, result, _detail, results=results):
                if probe == WRITE:
                    results.put(result)

            node.poller = lambda *_, http=http, **__: contextlib.nullcontext(mock.Mock(http=http))
            meter = mock.Mock(return_value=mock.Mock(saw_full_link=lambda: False))
            with mock.patch.multiple(prober, PAUSE=0.001, LinkMeter=meter, Sample=record):
                with prober.Prober(mock.MagicMock(all_nodes=[node]), mock.Mock()):
                    self.assertEqual(results.get(timeout=60), expected)

    def test_quick_writes_continue_while_the_write_after_a_failure_waits(self):
        results, released = queue.Queue(), threading.Event()

        def write(_poller, _port, deadline):
            if deadline == prober.RETRY_DEADLINE:
                released.wait()
            return (WRITTEN if deadline == prober.QUICK_DEADLINE else FAILED), ""

        def record(_node, _port, probe, _at, _until, result, _detail):
            if probe != "/readyz":
                results.put((probe, result))

        poller = mock.Mock(http=lambda _: (200, ""))
        node = mock.Mock(etcd_port=0, paused=False, poller=lambda *_, **__: contextlib.nullcontext(poller))
        meter = mock.Mock(return_value=mock.Mock(saw_full_link=lambda: False))
        with mock.patch.multiple(prober, PAUSE=0.001, LinkMeter=meter, Sample=record, write=write):
            with prober.Prober(mock.MagicMock(all_nodes=[node]), mock.Mock()), contextlib.ExitStack() as cleanup:
                cleanup.callback(released.set)
                recorded = [results.get(timeout=60) for _ in range(3)]
        self.assertCountEqual(recorded, [(WRITE, FAILED), (QUICK_WRITE, WRITTEN), (QUICK_WRITE, WRITTEN)])


if __name__ == "__main__":
    unittest.main()
