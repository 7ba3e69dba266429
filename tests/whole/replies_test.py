#!/usr/bin/env python3
"""With the smallest --memory, slow readers get every kind of reply on every transport."""

import json
import unittest
from pathlib import Path

from harness.everyday.crowd import load
from harness.simulation.conditions import Conditions
from simulation_support import SimulationTest

CONDITIONS = Conditions(
    seed=1,
    preempt_one_in=128,
    stall_one_in=1 << 30,
    slow_thread="",
    slow_one_in=0,
    latency_us=100,
    sync_us=400,
    window=load.TCP_WINDOW,
)


def crowd_of(transport, writes):
    """Several kinds of reply share a crowd, because filling the pool takes over a second of CPU time."""
    cells = tuple(
        (transport, reply) for its, reply in load.CELLS if its == transport and (reply in load.WRITES) == writes
    )
    return load.Crowd(cells, *load.SHAPES[0], seconds=3, compacts=writes)


class Replies(SimulationTest):
    def test_every_call_is_answered_within_the_budget(self):
        crowds = [crowd_of(transport, writes) for transport in load.TRANSPORTS for writes in (False, True)]
        source = Path(__file__).with_name("slow_readers.py").read_text()
        lines = self.script(source + f"main({list(map(tuple, crowds))})", CONDITIONS).splitlines()
        for crowd, seen in zip(crowds, map(json.loads, lines), strict=True):
            with self.subTest(str(crowd)):
                self.assertEqual({call["call"]: call["error"] for call in seen["calls"] if call["error"]}, {})
                self.assertEqual(len(seen["calls"]), len(crowd.requests()))
                self.assertEqual(
                    seen["executed"], {call["key"]: 1 for call in seen["calls"] if call["call"] in load.WRITES}
                )
                self.assertGreater(seen["peak"], 0.5, "the crowd no longer makes memory scarce")
                self.assertLessEqual(seen["resident"], load.SMALLEST_MEMORY)
                self.assertEqual(seen["left"], {})

    def test_a_steady_reader_may_take_longer_than_the_transfer_timeout(self):
        cells = tuple((transport, load.GET) for transport in load.TRANSPORTS)
        crowd = load.Crowd(cells, connections=len(cells), depth=1, seconds=45)
        source = Path(__file__).with_name("slow_readers.py").read_text()
        source += f"load.TOTAL_BYTES, DEADLINE = {len(cells) * 1_000_000}, 100\nmain([{tuple(crowd)}])"
        calls = json.loads(self.script(source, CONDITIONS))["calls"]
        self.assertEqual({call["who"]: call["error"] for call in calls}, dict.fromkeys(load.TRANSPORTS, ""))


if __name__ == "__main__":
    unittest.main()
