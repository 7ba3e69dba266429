"""A leader that stops or is asked to step down hands over to the best voter, without an election timeout."""

import os
import signal
import time
import unittest

from support import Cluster

ELECTION_TIMEOUT = 4  # seconds
SLOW_ELECTIONS = ("--election-timeout", f"{ELECTION_TIMEOUT}s")


class Handover(unittest.TestCase):
    def start(self, cluster):
        """Makes node 1 the leader."""
        self.cluster = cluster
        self.addCleanup(cluster.stop)
        cluster.__enter__()
        cluster.wait_ready()
        cluster.administer("leader", "move", "1")

    def put(self, key, value, *ids):
        code, _, error = self.cluster.quorate("--deadline", "10s", "put", key, "--stdin", stdin=value, ids=ids)
        self.assertEqual(code, 0, error.decode())

    def stop_and_expect_handover(self, stopped, remaining):
        began = time.monotonic()
        for node in stopped:
            self.cluster[node].signal(signal.SIGTERM)
        self.put("after", b"handover", *remaining)
        self.assertLess(time.monotonic() - began, ELECTION_TIMEOUT - 0.5, "the followers waited for their timeout")
        for node in stopped:
            self.assertEqual(self.cluster[node].process.wait(15), 0)

    def test_stopping_the_leader_hands_over(self):
        self.start(Cluster(3, SLOW_ELECTIONS))
        self.stop_and_expect_handover([1], [2, 3])

    def test_a_paused_voter_is_passed_over(self):
        self.start(Cluster(5, SLOW_ELECTIONS))
        self.cluster[2].pause()  # The lowest ID wins a tie.
        self.addCleanup(self.cluster[2].resume)
        self.stop_and_expect_handover([1], [3, 4, 5])

    def test_a_voter_that_stops_at_the_same_time_is_passed_over(self):
        self.start(Cluster(5, SLOW_ELECTIONS))
        self.stop_and_expect_handover([2, 1], [3, 4, 5])

    def test_a_voter_with_a_full_database_is_passed_over(self):
        cluster = Cluster(3, ("--election-timeout", "2s", "--hand-over-when-slow", "off"))
        cluster[2].flags += ["--max-database-bytes", "1MiB"]
        self.start(cluster)
        for number in range(4):
            self.put(f"large{number}", os.urandom(900_000))
        cluster[2].wait_logged("it rejects writes that add data")
        time.sleep(3)  # Its next sweep and ping tell the others.
        cluster.administer("leader", "move", "3")
        cluster.administer("leader", "move")
        self.assertEqual(cluster.leader().id, 1)
        cluster[1].terminate()
        self.assertEqual(cluster.wait_another_leader(cluster[1]).id, 3)
        self.put("after", b"handover", 2, 3)

    def test_a_full_voter_takes_over_if_the_only_fit_one_is_paused(self):
        cluster = Cluster(5, (*SLOW_ELECTIONS, "--hand-over-when-slow", "off"))
        full = cluster[3], cluster[4], cluster[5]
        for node in full:
            node.flags = [*node.flags, "--max-database-bytes", "1MiB"]
        self.start(cluster)
        for number in range(4):
            self.put(f"large{number}", os.urandom(900_000))
        for node in full:
            node.wait_logged("it rejects writes that add data")
        time.sleep(3)  # Their next sweep and ping tell the others.
        cluster[2].pause()
        self.addCleanup(cluster[2].resume)
        self.put("unseen", b"by node 2", 1)
        self.assertEqual(cluster[1].terminate(), 0)
        cluster.wait_another_leader(cluster[1], timeout=ELECTION_TIMEOUT - 1)


if __name__ == "__main__":
    unittest.main()
