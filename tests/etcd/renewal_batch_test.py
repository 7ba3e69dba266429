"""The keep-alives of many clients share appends, and no other caller waits for that."""

import contextlib
import itertools
import json
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import simulated
from etcd_support import EtcdTest
from metrics_support import total
from wire import Code, Connection, encode

FLEET = 50
SPACING = 0.005  # seconds between the fleet's renewals
SETTLED = 1.1  # seconds, after which a stream is no longer new
WAIT = 0.05  # the longest
PORTS = ("native", "http", "json", "grpc")
lease_ids = itertools.count(1)


def keep(lease):
    return encode((26, encode((1, lease))))


def timed(action, *arguments):
    began = time.monotonic()
    action(*arguments)
    return time.monotonic() - began


@unittest.skipUnless(simulated.ACTIVE, "durations can be compared only on virtual time")
class RenewalBatchTest(EtcdTest):
    """The keep-alives of many clients share appends, and no other caller waits for that."""

    size = 3

    def setUp(self):
        self.leader = self.cluster.leader()
        self.follower = next(node for node in self.cluster if node is not self.leader)
        self.native = self.enterContext(Connection(self.leader.address))

    def grant(self, seconds=600):
        lease = next(lease_ids)
        self.assertTrue(self.native.write(encode((25, encode((1, lease), (2, seconds * 1_000_000))))).ok)
        return lease

    def stream(self, node):
        """Opens a stream for keep-alives, on a connection of its own."""
        return self.grpc(node).stream("LeaseKeepAlive")

    def renew_on(self, stream, lease):
        stream.send(ID=lease)
        self.assertGreater(stream.receive().TTL, 0)

    @contextlib.contextmanager
    def fleet(self):
        clients = [(self.stream(self.leader), self.grant()) for _ in range(FLEET)]
        stop = threading.Event()

        def renew():
            for client, lease in itertools.cycle(clients):
                if stop.wait(SPACING):
                    return
                client.send(ID=lease)

        time.sleep(SETTLED)
        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(renew)
            try:
                time.sleep(2 * WAIT)
                yield
            finally:
                stop.set()
                running.result()

    @contextlib.contextmanager
    def renewer(self, port):
        """Opens a connection, to a follower if the port is a gateway. Yields a function that renews a lease."""
        if port == "native":
            with Connection(self.leader.address) as client:
                yield lambda lease: self.assertTrue(client.write(keep(lease), 10_000).ok)
        elif port == "grpc":
            with contextlib.closing(self.grpc(self.follower)) as client:
                yield lambda lease: self.assertGreater(client.call("LeaseKeepAlive", ID=lease).TTL, 0)
        else:
            with contextlib.closing(self.follower.connection(10, etcd=port == "json")) as client:
                client.connect()
                yield lambda lease: self.renew_over_http(client, port, lease)

    def renew_over_http(self, client, port, lease):
        if port == "json":
            client.request("POST", "/v3/lease/keepalive", json.dumps({"ID": lease}))
        else:
            client.request("PATCH", f"/v1/leases/{lease}?deadline=10s")
        self.assertIn(b"ttl", client.getresponse().read().lower())

    def appends(self):
        return total(self.leader, "quorate_log_sync_duration_seconds_count")

    def appends_during(self, seconds):
        before = self.appends()
        time.sleep(seconds)
        return self.appends() - before

    def test_a_fleet_shares_appends_and_does_not_look_slow(self):
        def latency():
            name = "quorate_request_duration_seconds_"
            return [total(self.leader, name + part, operation="keep_lease") for part in ("sum", "count")]

        before, slow = latency(), total(self.leader, "quorate_slow_requests_total")
        with self.fleet():
            self.assertLess(self.appends_during(1), 1.5 / WAIT)
        seconds, count = (after - earlier for after, earlier in zip(latency(), before))
        self.assertLess(seconds / count, WAIT / 5)
        self.assertEqual(total(self.leader, "quorate_slow_requests_total"), slow)

    def test_a_renewal_on_an_open_stream_joins_the_fleet_from_every_member(self):
        renewers = [(self.stream(node), self.grant()) for node in self.cluster]
        with self.fleet():
            for stream, lease in renewers:
                self.native.put(b"k", b"")  # The next batch then has its whole wait ahead.
                self.assertAlmostEqual(timed(self.renew_on, stream, lease), WAIT, delta=WAIT / 2)
                time.sleep(2 * WAIT)

    def test_a_caller_with_a_connection_for_each_lease_does_not_wait(self):
        renewers = [(port, self.enterContext(self.renewer(port)), self.grant()) for port in PORTS * 3]
        with self.fleet():
            for _ in range(3):
                for port, renew, lease in renewers:
                    self.assertLess(timed(renew, lease), WAIT / 3, port)
                time.sleep(0.5)

    def test_leases_that_take_turns_on_one_stream_do_not_wait(self):
        stream, leases = self.stream(self.follower), [self.grant() for _ in range(3)]
        self.renew_on(stream, leases[-1])
        with self.fleet():
            for lease in leases * 2:
                time.sleep(0.3)
                self.assertLess(timed(self.renew_on, stream, lease), WAIT / 3)

    def test_callers_that_renew_in_turn_do_not_wait(self):
        leases = [self.grant() for _ in range(6)]

        def check(port, reconnects, delay):
            with self.renewer(port) as kept:
                kept(leases[-1])
                for lease in leases:
                    with self.renewer(port) if reconnects else contextlib.nullcontext(kept) as renew:
                        time.sleep(delay)
                        self.assertLess(timed(renew, lease), WAIT / 3, (port, reconnects, delay))

        cases = list(itertools.product(PORTS, (False, True), (0, 0.3)))
        with self.fleet():
            for case in cases:
                check(*case)
            with ThreadPoolExecutor(len(cases)) as pool:
                list(pool.map(check, *zip(*cases)))

    def test_a_later_write_neither_waits_nor_overtakes(self):
        stream, lease = self.stream(self.leader), self.grant()
        with self.fleet():
            self.native.put(b"k", b"")
            began = time.monotonic()
            stream.send(ID=lease)
            time.sleep(WAIT / 10)
            self.assertTrue(self.native.write(encode((27, encode((1, lease))))).ok)
            self.assertGreater(stream.receive().TTL, 0)
            self.assertLess(time.monotonic() - began, WAIT / 3)
        self.assertEqual(self.native.write(keep(lease)).code, Code.LEASE_NOT_FOUND)

    def test_a_renewal_with_a_short_timeout_does_not_wait(self):
        stream, lease = self.grpc(self.leader).stream("LeaseKeepAlive", {"grpc-timeout": "2S"}), self.grant()
        with self.fleet():
            time.sleep(0.3)  # The stream has about half a second left.
            self.native.put(b"k", b"")
            self.assertLess(timed(self.renew_on, stream, lease), WAIT / 3)

    def test_a_renewal_in_the_second_half_of_its_ttl_does_not_wait(self):
        stream, lease = self.stream(self.leader), self.grant(10)
        time.sleep(5)
        with self.fleet():
            self.native.put(b"k", b"")
            self.assertLess(timed(self.renew_on, stream, lease), WAIT / 3)

    def test_a_renewal_counts_although_its_client_leaves_during_the_wait(self):
        lease, leaving = self.grant(60), self.grpc(self.leader)
        stream = leaving.stream("LeaseKeepAlive")
        time.sleep(3)
        with self.fleet():
            self.native.put(b"k", b"")
            stream.send(ID=lease)
            time.sleep(WAIT / 10)
            leaving.close()
            time.sleep(2 * WAIT)
        self.assertGreaterEqual(self.grpc().call("LeaseTimeToLive", ID=lease).TTL, 59)


if __name__ == "__main__":
    unittest.main()
