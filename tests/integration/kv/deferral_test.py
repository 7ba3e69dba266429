"""Writes that exceed their allowance are repeated by the leader. Clients see neither a duplicate, a reordering nor an expiry."""

import re
import time
import unittest

import sanitizers
import wire
from cluster import wait_until
from harness.neighbours.channels import NativeChannel
from harness.neighbours.native_requests import write
from support import NOT_FOUND, OK, ClusterTest

SECOND = 1_000_000


def expensive(*operations, reads=8, **more):
    """A short transaction that reads this many megabytes first."""
    compare = [{"key": "large", "relation": "NOT_EQUAL", "value": b"other"}] * reads
    return write("transaction", {"compare": compare, "then": list(operations)}, **more)


def append(key, number, **more):
    fields = {"key": key, "value": f"{number},"}
    return expensive({"append": fields}, **more) if number % 20 == 0 else write("append", fields, **more)


class DeferralTest(ClusterTest):
    # An instrumented leader misses its heartbeats while it receives thousands of writes at once.
    flags = ("--election-timeout", "6s") if sanitizers.ACTIVE else ()

    def setUp(self):
        self.leader = self.cluster.leader()
        self.channel = self.connect()
        self.call(write("put", {"key": "large", "value": bytes(1_000_000)}))

    def connect(self):
        channel = NativeChannel(self.leader.address, None)
        self.addCleanup(channel.socket.raw.close)
        return channel

    def call(self, request):
        header, _ = self.channel.call(request, "WriteResult")
        self.assertNotIn("error", header)
        return header.mod_index

    def expect_success(self, channel, requests):
        codes = set()
        channel.receive(requests, lambda _, code: codes.add(code))
        self.assertEqual(codes, {"OK"})

    def expect_appended(self, key, count):
        self.assertEqual(self.expect(OK, "get", key).decode().strip(), "".join(f"{number}," for number in range(count)))

    def deferrals(self):
        return int(re.search(r"\nquorate_deferred_writes_total (\d+)", self.leader.http("/metrics")[1])[1])


class Deferrals(DeferralTest):
    def test_a_connection_keeps_its_order(self):
        before = self.deferrals()
        requests = [
            expensive({"put": {"key": "list", "value": "overwritten"}}),
            write("put", {"key": "list"}),
            *(append("list", number) for number in range(100)),
        ]
        self.channel.send(requests)
        self.expect_success(self.channel, requests)
        self.expect_appended("list", 100)
        self.assertGreater(self.deferrals(), before)
        self.expect(OK, "verify")

    def test_the_retries_of_an_ordered_session_meet_its_deferred_attempts(self):
        session = self.call(write("open_session", {"ttl_us": 60 * SECOND}))
        requests = [
            append("once", number, session={"id": session, "seq": number + 1, "ordered": True}) for number in range(60)
        ]
        channels = self.channel, self.connect()
        for channel in channels:
            channel.send(requests)
        for channel in channels:
            self.expect_success(channel, requests)
        self.expect_appended("once", 60)

    def test_a_session_that_moves_keeps_the_order_of_its_new_connection(self):
        """The session's first write waits behind writes whose replies the old connection does not read yet."""
        session = {"id": self.call(write("open_session", {"ttl_us": 60 * SECOND})), "ordered": True}
        old = [
            *[expensive({"get": "large"}, reads=4)] * 30,
            write("append", {"key": "moved", "value": "0,"}, session={**session, "seq": 1}),
        ]
        new = [append("moved", 1, session={**session, "seq": 2}), append("moved", 2)]
        before, channel = self.deferrals(), self.connect()
        self.channel.send(old)
        wait_until(lambda: self.deferrals() > before, 15, "a deferral")
        channel.send(new)
        self.expect(NOT_FOUND, "get", "moved")
        self.expect_success(self.channel, old)
        self.expect_success(channel, new)
        self.expect_appended("moved", 3)

    def test_rare_expensive_writes_are_paid_for_by_the_cheap_ones_before_them(self):
        cheap = write("increment", {"key": "counter", "by": 1})
        requests = [*[cheap] * 49, expensive({"increment": {"key": "counter", "by": 1}}, reads=1)] * 10
        before = self.deferrals()
        self.channel.send(requests)
        self.expect_success(self.channel, requests)
        self.assertEqual(self.deferrals(), before)
        self.assertEqual(int(self.expect(OK, "get", "counter")), len(requests))
        self.expect(OK, "verify")

    def create_expiring(self, lease):
        """Returns the keys of a TTL, a lease and a session, and the writes that renew them."""
        ttl = 3 * SECOND
        keys = [f"{kind}/{lease}" for kind in ("timed", "leased", "attached")]
        session = self.call(write("open_session", {"ttl_us": ttl}))
        self.call(write("grant_lease", {"id": lease, "ttl_us": ttl}))
        self.call(write("put", {"key": keys[0], "ttl_us": ttl}))
        self.call(write("put", {"key": keys[1], "lease": lease}))
        self.call(write("put", {"key": keys[2], "attach": True}, session={"id": session, "seq": 1, "ordered": True}))
        renewals = [("touch", {"key": keys[0]}), ("keep_lease", {"id": lease})]
        return keys, [
            write(*renewal, session={"id": session, "seq": seq, "ordered": True})
            for seq, renewal in enumerate(renewals, 2)
        ]

    def wait_for_expiry(self, key):
        wait_until(lambda: self.quorate("get", key)[0] == NOT_FOUND, 15, f"the expiry of {key}")

    def test_queued_renewals_spare_only_what_they_renew(self):
        """The renewals wait behind global writes, of which 1,024 share each wait of a second."""
        self.expect(OK, "global", "add", "global/", "--wait", "1s")
        keys, renewals = self.create_expiring(7)
        self.call(write("put", {"key": "forgotten", "ttl_us": 3 * SECOND}))
        requests = [write("transaction", {"then": [{"get": keys[0]}, {"put": {"key": "global/last"}}]}), *renewals]
        requests[:0] = [write("put", {"key": "global/early"})] * 5 * 1024
        self.channel.send(requests)
        self.wait_for_expiry("forgotten")
        self.expect(NOT_FOUND, "get", "global/last")
        self.expect_success(self.channel, requests)
        for key in keys:
            self.expect(OK, "get", key)

    def test_renewals_that_wait_for_their_own_client_to_read_spare_nothing(self):
        keys, renewals = self.create_expiring(8)
        requests = [*[expensive({"get": "large"}, reads=4)] * 30, *renewals, write("put", {"key": "last"})]
        self.channel.send(requests)
        for key in keys:
            self.wait_for_expiry(key)
        self.expect(NOT_FOUND, "get", "last")
        self.channel.receive(requests, lambda *_: None)
        self.expect(OK, "get", "last")  # so the renewals had not reached their deadline

    def test_the_repeat_after_a_result_limit_is_not_deferred_again(self):
        command = wire.transaction_command(then=[wire.operation("get", b"large")] * 8)
        counts = [self.deferrals()]
        with wire.Connection(self.leader.address, 60) as connection:
            for limit in 1, 2:
                (reply,) = connection.call_many([(wire.WRITE, wire.encode((1, 60_000), (6, limit)), command)])
                self.assertEqual((reply.have, reply.want), (8 * (len("large") + 1_000_000 + 128), limit))
                counts.append(self.deferrals())
        self.assertLess(counts[0], counts[1])
        self.assertEqual(counts[1], counts[2])

    def test_a_client_cannot_choose_its_allowance_or_chain(self):
        for field in "allowance", "chain", "starts_chain", "budget", "max_result_bytes", "in_run":
            header, _ = self.channel.call(write("put", {"key": "k"}, **{field: 1}), "WriteResult")
            self.assertEqual(str(header.error.code), "UNSUPPORTED")


class AfterARest(DeferralTest):
    """The leader has timed no range yet, so only a whole bonus covers the count."""

    size = 1

    def test_a_count_gets_its_whole_bonus_on_an_idle_node(self):
        for first in range(0, 6000, 100):
            self.call(write("transaction", {"then": [{"put": {"key": f"k/{first + n}"}} for n in range(100)]}))
        self.call(expensive({"put": {"key": "bulk"}}, reads=100))
        time.sleep(2.1)  # longer than any rest
        before, self.channel = self.deferrals(), self.connect()
        count = {"read": {"range": {"first": "k/", "last": "k0"}, "count_only": True}}
        self.call(write("range_transaction", {"then": [count, {"put": {"key": "counted"}}]}))
        self.assertEqual(self.deferrals(), before)


if __name__ == "__main__":
    unittest.main()
