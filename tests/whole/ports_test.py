#!/usr/bin/env python3
"""The workloads use the HTTP port and the etcd port's JSON API, and record each such call as pinned."""

import json
import unittest

from harness import VALID
from simulation_support import SimulationTest

SEEDS = range(1, 11)  # Some seeds send no ordinary call through the HTTP port.


class Ports(SimulationTest):
    def served(self, port, words):
        """Returns the functions that succeeded at this port."""
        out, _ = self.harness(f"test --simulate --time 4 --rate 100 {words}", VALID)
        lines = map(json.loads, (out / "history.jsonl").read_text().splitlines())
        operations = [line for line in lines if line.get("port") == port]
        self.assertTrue(all(operation["node"] in (1, 2, 3) for operation in operations))
        return {operation["f"] for operation in operations if operation["type"] == "ok"}

    def test_calls_and_event_streams_use_the_http_port(self):
        expected = {"read", "write", "delete", "follow"}
        words = "-w watch -n cut-clients --secure --seed"
        self.assertTrue(any(self.served("http", f"{words} {seed}") == expected for seed in SEEDS))

    def test_calls_and_a_watch_use_the_json_gateway(self):
        self.assertLessEqual(
            {"read", "write", "follow"}, self.served("etcd-json", "-w etcd-watch -n none --secure --seed 1")
        )


if __name__ == "__main__":
    unittest.main()
