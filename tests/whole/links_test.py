#!/usr/bin/env python3
"""Narrow and half-broken links on both simulated networks, as the sender's TCP sees them."""

import json
import unittest
from pathlib import Path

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
            self.assertEqual(self.play("mtu", backend), {"large": False, "new": True, "healed": True, "queued": 10_000,
                                                         "acknowledged": 1, "resent": 2, "segments": 1 + 7 + 2}, backend)

    def test_silence_outlasts_healing_and_spares_new_connections(self):
        for backend in BACKENDS:
            self.assertEqual(self.play("silence", backend), {"new": True, "old": False, "queued": 1}, backend)
        self.assertEqual(self.play("silence", "proxy", acknowledged=True), {"new": True, "old": False, "queued": 0})


if __name__ == "__main__":
    unittest.main()
