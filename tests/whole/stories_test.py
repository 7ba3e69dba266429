#!/usr/bin/env python3
"""Each story reaches the situation that it exists for, and leaves a valid cluster wherever it is stopped."""

import json
from pathlib import Path

from harness import INVALID, VALID
from simulation_support import SimulationTest, attempt, main, slow

# Another build times a seed differently, so a later seed may be the one that reaches a situation.
SEEDS = range(1, 13)
# The seconds that a scene needs, its situation, and further options.
SCENES = {
    "swap-quorum": (3, "leader-change", "--nodes 4"),
    "crash-points": (3, "log-replayed", ""),
    "crash-at-switch": (5, "install-interrupted", ""),
    "bit-flips": (2, "log-corrupt", ""),
    "bad-blocks": (3, "repair-from-log", ""),
    "lost-replies": (2, "write-repeated-after-restart", "-w append --timeout 8s"),
    "leader-in-minority": (2, "verified-prefix-reset", "--learners 1"),
    "chase-leader": (3, "tail-replaced", ""),
    "duel": (5, "second-vote-refused", ""),
    "figure-eight": (5, "old-term-on-majority", ""),
    "orphan-change": (3, "configuration-replaced", ""),
    "stale-leader": (3, "read-at-deposed-leader", ""),
    "old-copy": (4, "voters-changed", ""),
    "lost-snapshot": (6, "snapshot-installed", ""),
}


class Stories(SimulationTest):
    def assert_reaches(self, situation, faults, seconds, options=""):
        for seed in SEEDS:
            words = (
                f"test --simulate -w register --network virtual --rate 60 --clients 10 --seed {seed} "
                f"--faults {faults} --time {seconds + 1} {options}"
            )
            done = attempt(words)
            self.assertEqual(done.code, VALID, (words, done.checkers, done.error))
            if done.results["situations"][situation]:
                return
        self.fail(f"{faults} never reached {situation}")

    def histories(self, faults, seconds):
        """Yields the lines of a valid test for each seed."""
        for seed in SEEDS:
            out, _ = self.harness(
                f"test --simulate -w register --network virtual --rate 40 --clients 10 --seed {seed} "
                f"--faults {faults}@0.3-{seconds} --time {seconds + 1}",
                VALID,
            )
            yield list(map(json.loads, (out / "history.jsonl").read_text().splitlines()))

    def test_each_story_reaches_its_situation(self):
        for name, (seconds, situation, options) in SCENES.items():
            with self.subTest(name):
                self.assert_reaches(situation, f"{name}@0.3-{seconds}", seconds, options)

    @slow
    def test_a_stale_leader_exposes_unconfirmed_reads(self):
        words = (
            "test --simulate -w register --network virtual --rate 150 --clients 60 --timeout 0.5s "
            "--faults stale-leader@0.3-5 --time 6 --control unconfirmed-read"
        )
        tests = (attempt(f"{words} --seed {seed}") for seed in SEEDS)
        self.assertTrue(any(done.code == INVALID and "strong" in done.checkers for done in tests))

    @slow
    def test_a_stale_leader_has_late_links_in_each_direction(self):
        missing = {(True, False), (False, True), (True, True)}
        for history in self.histories("stale-leader", 12):
            for line in history:
                late = {(source, target) for source, target, kind in line.get("links", ()) if kind == "slow"}
                for node in 1, 2, 3:  # Only the leader has late links with both others.
                    others = {1, 2, 3} - {node}
                    missing.discard(
                        (all((other, node) in late for other in others), all((node, other) in late for other in others))
                    )
            if not missing:
                return
        self.fail(f"these pairs of (inward, outward) never occurred: {missing}")

    @slow
    def test_repairs_meet_network_faults_and_pauses(self):
        for name, missing in ("bad-blocks", {"links", "paused"}), ("bit-flips", {"during its repair"}):
            with self.subTest(name):
                for history in self.histories(name, 8):
                    fault = next(line for line in history if "fault" in line)
                    self.assertEqual(fault["nodes"], [1, 2, 3])
                    last = [line for line in history if "links" in line][-1]
                    self.assertEqual({kind for *_, kind in last["links"]}, {"ok"})
                    self.assertLessEqual(last["at"], fault["until"])
                    missing = {word for word in missing if word not in fault["detail"].partition(";")[2]}
                    if not missing:
                        break
                self.assertEqual(missing, set())

    def test_an_old_copy_without_a_quarantine_is_detected_and_replaced(self):
        source = Path(__file__).with_name("undetected_rollback.py").read_text()
        findings = self.script(source)
        for words in "voted", "became ready to serve", "was not quarantined":
            self.assertIn(f"{words} with an older copy of its directory", findings)

    def test_a_transfer_to_a_dead_voter_is_abandoned(self):
        self.assert_reaches("transfer-abandoned", "doomed-transfer@0.3-2", 2)

    def test_small_logs_force_a_snapshot_under_light_load(self):
        self.assert_reaches("snapshot-installed", "small-logs@0-5,kill-one@0.3-4", 4)

    def test_one_site_continues_while_the_watchers_of_the_other_are_cut_off(self):
        words = "test --simulate -w watch --network virtual --rate 40 --seed 1 --faults cut-clients@1-14/15 --time 17"
        out, _ = self.harness(words, VALID)
        history = list(map(json.loads, (out / "history.jsonl").read_text().splitlines()))
        cut = next(line for line in history if "fault" in line)
        self.assertRegex(cut["detail"], "at site . are cut from node 1, 2, 3")
        follows = [line for line in history if line.get("f") == "follow" and 3e6 < line["returned"] < 13e6]
        watchers = {line["client"] for line in follows}
        self.assertEqual(
            watchers - {line["client"] for line in follows if line["result"]},
            {client for client in watchers if client % cut["sites"] == cut["site"]},
            "the checker derives a watcher's site from its number",
        )
        self.assertLessEqual({"ok", "fail"}, {line["type"] for line in history if 3e6 < line.get("returned", 0) < 13e6})

    def test_clients_repeat_writes_whose_replies_were_dropped(self):
        self.assert_reaches(
            "write-repeated",
            "cut-clients@0.3-1,cut-clients@1.3-2,cut-clients@2.3-3",
            3,
            "-w append --timeout 8s --network proxy",
        )


if __name__ == "__main__":
    main()
