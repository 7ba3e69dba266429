"""`quorate doctor` tells crashes from clean restarts, and the scoring of ./run practice rejects wrong answers."""

import unittest

from cluster import wait_until
from practice_faults import FAULTS
from practice_score import ask_doctor, choose_trials, is_false, is_named, kind_of
from support import Cluster


class Restarts(unittest.TestCase):
    def test_a_clean_restart_is_an_incident_and_crashes_are_a_finding(self):
        with Cluster(3) as cluster:

            def reports(kind, node):
                def found():
                    return [
                        line for line in ask_doctor(cluster) if kind_of(line) == kind and line["nodes"] == [node.id]
                    ]

                return wait_until(found, 30, lambda: f"no {kind}: {ask_doctor(cluster)}", interval=0.3)[0]

            cluster.wait_ready()
            leader = cluster.leader()
            stopped, killed = (node for node in cluster if node is not leader)
            stopped.terminate()
            stopped.start()
            cluster.wait_ready()
            # On a busy machine, the restart may be part of an outage.
            self.assertIn(f"node {stopped.id} was restarted cleanly", cluster.quorate("doctor")[1].decode())
            self.assertNotIn(b'"incident"', cluster.quorate("--json", "doctor")[1])
            for _ in range(2):
                killed.kill()
                killed.start()
                cluster.wait_ready()
            self.assertIn("crashed 2 times", reports("CRASH LOOP", killed)["what"])
            self.assertEqual(cluster.quorate("doctor")[0], 1)


class Scoring(unittest.TestCase):
    INJECTED = [(FAULTS["slow-disk"], {1}), (FAULTS["one-way-link"], {1, 2})]

    @staticmethod
    def finding(kind, nodes, advice=""):
        return {"finding": kind, "nodes": nodes, "do": advice}

    def test_a_correct_finding_counts(self):
        line = self.finding("SLOW DISK", [1], "run `quorate leader move 3`")
        self.assertTrue(is_named(*self.INJECTED[0], [line]))
        self.assertFalse(is_false(line, self.INJECTED))

    def test_wrong_answers_fail(self):
        for line in (
            self.finding("SLOW DISK", [3]),
            self.finding("CLOCK", [1]),
            self.finding("NO LEADER", []),
            {"incident": "CRASH", "nodes": [3]},
        ):
            self.assertFalse(is_named(*self.INJECTED[0], [line]), line)
            self.assertTrue(is_false(line, self.INJECTED), line)
        self.assertTrue(is_false(self.finding("SLOW DISK", [1], "run `quorate leader move 2`"), self.INJECTED))
        self.assertTrue(is_false({"incident": "ELECTION", "nodes": []}, []))

    def test_a_seed_chooses_single_faults_and_pairs(self):
        trials = choose_trials(20, 7, list(FAULTS))
        self.assertEqual(trials, choose_trials(20, 7, list(FAULTS)))
        self.assertEqual([len(trial) for trial in trials], [1, 2] * 10)


if __name__ == "__main__":
    unittest.main()
