"""`quorate lock` and `quorate elect` as real processes: order, crashes, lost locks and missing permissions."""

import json
import os
import signal
import subprocess
import unittest

from cluster import BIN, tls_environment
from lock_support import HOLD, Process
from security_support import ADMIN, SHOP, SecureCluster
from support import COMPARE_FAILED, INTERRUPTED, OK, REFUSED, USAGE, ClusterTest


def expect_turns(test, waiters):
    for waiter in waiters:
        waiter.prints("held")
        test.assertEqual(waiter.end(), OK, waiter.text(1))


class Locks(ClusterTest):
    def test_the_order_survives_departures_and_a_new_leader(self):
        holder = Process(self, "lock", "order", *HOLD).prints("held")
        waiters = [
            Process(self, "lock", "order", "--ttl", ttl, *HOLD).waits() for ttl in ("1s", "20s", "1h", "20s", "20s")
        ]
        self.assertIn(f"pid {holder.process.pid}", waiters[-1].text(1))
        self.assertEqual(waiters.pop(2).end(signal.SIGTERM), INTERRUPTED)
        waiters.pop(0).end(signal.SIGKILL)
        leader = self.cluster.leader()
        leader.kill()
        self.addCleanup(self.cluster.wait_ready)
        self.addCleanup(leader.start)
        self.assertEqual(holder.end(), OK)
        expect_turns(self, waiters)

    def test_a_waiter_outlasts_a_freeze(self):
        holder = Process(self, "lock", "frozen", *HOLD).prints("held")
        waiter = Process(self, "--deadline", "500ms", "lock", "frozen", *HOLD).waits()
        self.expect(OK, "freeze", "on")
        _, out, _ = self.quorate("--json", "--deadline", "500ms", "lock", "x", "--wait", "0s", "--", "true")
        self.assertIn(b"FROZEN", out)
        self.expect(OK, "freeze", "off")
        expect_turns(self, [holder, waiter])

    def test_deleting_the_key_stops_the_command(self):
        holder = Process(self, "lock", "job", "--ttl", "1h", *HOLD).prints("held")
        self.expect(OK, "del", "job")
        self.assertEqual(holder.process.wait(30), REFUSED)

    def test_an_ordinary_key_is_named_as_the_cause(self):
        self.expect(OK, "put", "plain", "value")
        error = self.error_of(COMPARE_FAILED, "lock", "plain", "--wait", "300ms", "--", "true")
        self.assertIn("plain is held by value. If this is an ordinary key", error)

    def test_candidates_lead_in_turn(self):
        listener = Process(self, "elect", "e", "--listen", "--limit", "2", "--json").prints('"found":false')
        first = Process(self, "elect", "e", "a").prints("\ta\n")
        second = Process(self, "elect", "e", "b", "--", "sh", "-c", 'echo "$QUORATE_FENCING_TOKEN"; exit 9').prints(
            "led by a", 1
        )
        self.assertEqual(self.expect(OK, "elect", "e", "-l", "--limit", "1").decode(), first.text(0))
        self.expect(COMPARE_FAILED, "elect", "e", "c", "--wait", "0s")
        self.assertEqual((first.end(signal.SIGTERM), second.end(), listener.end()), (OK, 9, OK))
        leaders = [line for line in map(json.loads, listener.text(0).splitlines()) if line["found"]]
        self.assertEqual(
            [(line["value"], line["fencing_token"]) for line in leaders],
            [("a", int(first.text(0).split()[0])), ("b", int(second.text(0)))],
        )

    def test_elect_rejects_arguments_that_do_not_fit(self):
        for arguments in ((), ("a", "--listen"), ("a", "--limit", "1"), ("a" * 70_000,)):
            self.error_of(USAGE, "elect", "e", *arguments)

    def test_the_election_example(self):
        done = subprocess.run(
            [BIN / "example_election", self.cluster.endpoints()], capture_output=True, text=True, timeout=60, check=True
        )
        self.assertEqual(done.stdout, "leader: alpha:8080\nleader: beta:9090\nwrite of the former leader: rejected\n")


class WithoutWatches(SecureCluster):
    size = 1

    def test_a_user_who_may_not_watch_polls_in_order(self):
        self.ok(ADMIN, "role", "set", "root", "--admin")
        self.ok(ADMIN, "user", "set", ADMIN, "--roles", "root")
        self.ok(ADMIN, "role", "set", "jobs", "--grant", "read,write:job")
        self.ok(ADMIN, "user", "set", SHOP, "--roles", "jobs")
        self.ok(ADMIN, "access", "on")
        shop = {**os.environ, **tls_environment(self.certs, SHOP)}
        holder = Process(self, "lock", "job", *HOLD, env=shop).prints("held")
        waiters = [Process(self, "lock", "job", *HOLD, env=shop).waits() for _ in range(3)]
        self.ok(ADMIN, "del", "job")
        self.assertEqual(holder.process.wait(30), REFUSED)
        expect_turns(self, waiters)


if __name__ == "__main__":
    unittest.main()
