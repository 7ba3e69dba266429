"""A load of writes that was served before a hiccup of the network is served as fast after it. It runs on virtual time."""

import statistics
import threading
import time
import unittest

import simulated
import wire
from harness.neighbours.channels import NativeChannel
from harness.neighbours.native_requests import write
from net import Condition
from support import Cluster

ROUND_TRIP = 0.14
RATE = 240  # writes a second, of which every eighth appends to a large value
SECONDS = 6


def request(number):
    if number % 8 == 0:
        return write("append", {"key": "log", "value": b"line"})
    return write("increment", {"key": f"counter/{number % 50}", "by": 1})


@unittest.skipUnless(simulated.ACTIVE, "the latencies are exact only in a simulation")
class Hiccup(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3, network="virtual").__enter__()
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.addCleanup(self.cluster.network.heal)  # The links outlive the cluster.
        self.cluster.wait_ready()
        self.leader = self.cluster.leader()

    def set_round_trip(self, seconds):
        links = [(self.leader.id, node.id) for node in self.cluster if node is not self.leader]
        self.cluster.network.set({link: Condition("slow", ms=round(1000 * seconds)) for link in links})

    def test_increments_beside_appends_recover(self):
        with wire.Connection(self.leader.address) as connection:
            self.assertTrue(connection.put(b"log", bytes(800_000)).ok)
        channel = NativeChannel(self.leader.address, None)
        self.addCleanup(channel.socket.raw.close)
        requests, sent, ended, codes = [request(number) for number in range(RATE * SECONDS)], [], [], set()

        def on_reply(_, code):
            ended.append(time.monotonic())
            codes.add(code)

        reader = threading.Thread(target=channel.receive, args=(requests, on_reply))
        reader.start()
        changes = {0: ROUND_TRIP, RATE: 3 * ROUND_TRIP, RATE * 4 // 3: ROUND_TRIP}
        for number, one in enumerate(requests):
            if number in changes:
                self.set_round_trip(changes[number])
            sent.append(time.monotonic())
            channel.send([one])
            time.sleep(1 / RATE)
        reader.join()
        self.assertEqual(codes, {"OK"})
        waits = [end - start for start, end in zip(sent, ended, strict=True)]
        self.assertLess(statistics.median(waits[-RATE:]), 1.5 * ROUND_TRIP)


if __name__ == "__main__":
    unittest.main()
