#!/usr/bin/env python3
"""Narrow and half-broken links on both simulated networks, as the sender's TCP sees them and as nemeses."""

import json
import unittest
from pathlib import Path

from harness import INVALID, VALID
from simulation_support import SimulationTest

BACKENDS = ("virtual", "proxy")


class Links(SimulationTest):
    def play(self, scene, backend, **options):
        source = Path(__file__).with_name("link_scenes.py").read_text()
        return json.loads(self.script(source + f"play({scene}, {backend!r}, **{options})"))

    def test_connections_share_a_narrow_link_and_keep_their_backlog(self):
        for backend, buffered in (("virtual", 0), ("proxy", 32 << 10)):
            seen = self.play("narrow", backend)
            self.assertAlmostEqual(seen["carried"], 400_000, delta=5000, msg=backend)
            for acknowledged in seen["acknowledged"]:
                self.assertTrue(195_000 < acknowledged < 205_000 + buffered, (backend, seen))
            self.assertEqual((seen["small"], seen["healed"]), (True, [[True, 0]] * 2), backend)

    def test_a_large_message_is_resent_and_not_acknowledged(self):
        for backend in BACKENDS:
            self.assertEqual(
                self.play("mtu", backend),
                {
                    "large": False,
                    "new": True,
                    "healed": True,
                    "queued": 10_000,
                    "acknowledged": 1,
                    "resent": 2,
                    "segments": 1 + 7 + 2,
                },
                backend,
            )

    def test_silence_outlasts_healing_and_spares_new_connections(self):
        for backend in BACKENDS:
            self.assertEqual(self.play("silence", backend), {"new": True, "old": False, "queued": 1}, backend)
        self.assertEqual(self.play("silence", "proxy", acknowledged=True), {"new": True, "old": False, "queued": 0})


class UnrepeatableWrites(SimulationTest):
    def play(self, scene):
        return json.loads(self.script(Path(__file__).with_name("outage_scenes.py").read_text() + f"play({scene})"))

    def test_they_survive_outages_within_their_deadline(self):
        self.assertEqual(self.play("outages"), [True] * 4)

    def test_they_do_not_keep_a_dead_connection_on_a_working_network(self):
        self.assertLess(self.play("forgotten"), 3)

    def test_they_do_not_keep_a_dead_connection_that_another_write_needs(self):
        self.assertLess(self.play("forgotten_in_outage"), 2.5)


class Nemeses(SimulationTest):
    """The tag of each fault selects the variant that the test describes."""

    def run_fault(self, fault, seconds, backend, seed=1):
        """Returns the lines of the history and the health samples."""
        words = f"test --simulate -w register --faults {fault} --time {seconds} --rate 50 --clients 10 --seed {seed}"
        out, _ = self.harness(f"{words} --network {backend}", VALID)
        return [
            list(map(json.loads, (out / name).read_text().splitlines())) for name in ("history.jsonl", "health.jsonl")
        ]

    def test_nodes_stay_ready_while_one_entry_fills_all_links(self):
        _, health = self.run_fault("narrow@1-8.5/466", 10, "virtual")
        self.assertEqual({sample["result"] for sample in health}, {"ready", "written", "queued"})

    def test_a_wrong_mtu_at_the_leader_stops_small_writes_until_it_gives_way(self):
        _, health = self.run_fault("mtu@1-16/1", 16, "virtual")
        self.assertLessEqual({"failed", "unready"}, {sample["result"] for sample in health})
        self.assertEqual({sample["result"] for sample in health if 12e6 < sample["at"] < 15e6}, {"ready", "written"})

    def test_a_health_check_that_waits_through_an_outage_reports_it(self):
        faults = "silence@1.259-2.851/network/0,mtu@3.692-10.88/network/1"
        words = f"test --simulate -w etcd-register --faults {faults} --time 13 --rate 20 --clients 5 --seed 14"
        out, _ = self.harness(f"{words} --network virtual", VALID)
        samples = map(json.loads, (out / "health.jsonl").read_text().splitlines())
        slow = [
            one for one in samples if one["probe"][0] == "/" and one["at"] < 3e6 and one["until"] - one["at"] > 1.1e6
        ]
        self.assertEqual({one["result"] for one in slow} - {"silent"}, {"unready"})

    def test_eventual_reads_are_judged_on_every_port_of_a_node_that_lagged_and_is_cut_off(self):
        words = (
            "test --simulate -w etcd-register --faults isolate-gradually@1-7 --time 8 --rate 20 --clients 5 --seed 1"
        )
        for control, verdict, failing in (
            ("", VALID, set()),
            ("--control shared-read-floor", INVALID, {"HTTP", "etcd"}),
        ):
            out, _ = self.harness(f"{words} {control}", verdict)
            reads = list(map(json.loads, (out / "eventual.jsonl").read_text().splitlines()))
            self.assertEqual({one["port"] for one in reads}, {"client", "HTTP", "etcd"})
            self.assertEqual({one["port"] for one in reads if one["error"]}, failing)

    def test_clients_recover_when_all_connections_go_silent(self):
        # With this seed, workers neither share clients nor give up early. Either could fail a read of a healthy node.
        history, _ = self.run_fault("silence@1-4/3", 12, "proxy", seed=12)
        self.assertIn("a proxy still acknowledges", next(line["detail"] for line in history if "fault" in line))
        reads = [line for line in history if line.get("f") == "read"]
        self.assertIn(
            "fail", {read["type"] for read in reads if read["level"] == "eventual"}, "these need no other node"
        )
        self.assertEqual({read["type"] for read in reads if read["invoked"] > 10e6}, {"ok"})


if __name__ == "__main__":
    unittest.main()
