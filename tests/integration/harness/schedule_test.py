"""Which faults come when: the schedule follows the seed alone. No process is started."""

import random
import unittest
from unittest import mock

import nemesis
from harness import HarnessError, fault_list
from nemesis import REGISTRY, NemesisError, schedule
from support import Cluster


class Schedules(unittest.TestCase):
    names = nemesis.parse("mix,pause-one,clock-jump")

    def test_the_same_seed_gives_the_same_schedule(self):
        self.assertEqual(schedule(self.names, 1, 60), schedule(self.names, 1, 60))
        self.assertNotEqual(schedule(self.names, 1, 60), schedule(self.names, 2, 60))

    def test_faults_of_a_kind_do_not_overlap_and_the_tail_is_quiet(self):
        for seed in range(50):
            for seconds in (3, 30, 60, 600):
                events = schedule(self.names, seed, seconds)
                last = {}
                for event in events:
                    if REGISTRY[event.name].always:
                        continue
                    kind = REGISTRY[event.name].of
                    self.assertGreater(event.at, last.get(kind, 0))
                    self.assertGreater(event.until, event.at)
                    self.assertLessEqual(event.until, seconds - min(5, seconds / 5))
                    last[kind] = event.until
        self.assertEqual({event.name for event in schedule(self.names, 1, 60)}, set(self.names), "each has its turn")

    def test_exclusive_faults_take_turns_with_those_of_links_and_nodes(self):
        for seed in range(50):
            events = schedule(nemesis.parse("duel,cut-clients,halves,kill-one"), seed, 60)
            self.assertEqual(len({event.name for event in events}), 4)
            self.assertTrue(all(one.until < following.at for one, following in zip(events, events[1:])))
            self.assertEqual([event.until for event in schedule(["duel"], seed, 20)], [15])
        fault_list.check(fault_list.parse("duel@1-5,clock-jump@2-3,small-logs@0-9", 1), 9)
        for other in ("halves", "kill-one", "bit-flips"):
            with self.assertRaisesRegex(HarnessError, "overlap"):
                fault_list.check(fault_list.parse(f"duel@1-5,{other}@2-3", 1), 9)

    def test_membership_changes_overlap_only_node_faults_that_allow_it(self):
        for other, expected in (
            ("kill-all", True),
            ("pause-one", True),
            ("halves", True),
            ("outage", False),
            ("duel", False),
        ):
            events = schedule(["members", "replace", other], 1, 600)
            fault_list.check(events, 600)
            self.assertEqual(
                any(one.until > following.at for one, following in zip(events, events[1:])), expected, other
            )

    def test_halves_splits_the_voters_as_evenly_as_possible(self):
        for voters, learners, sizes in ((3, set(), [1, 2]), (4, set(), [2, 2]), (4, {5}, [2, 2]), (5, {6}, [2, 3])):
            cluster, network = mock.Mock(nodes=range(1, voters + len(learners) + 1), learners=learners), mock.Mock()
            REGISTRY["halves"]().start(cluster, network, random.Random(voters))
            self.assertEqual([len(set(side) - learners) for side in network.partition.call_args.args], sizes)

    def test_held_faults_last_as_long_as_was_asked(self):
        for seed in range(200):
            for hold, seconds in ((1, nemesis.long_enough(1)), (15, nemesis.long_enough(15)), (15, 180)):
                events = schedule(["halves", "kill-one"], seed, seconds, hold)
                self.assertEqual({round(event.until - event.at, 3) for event in events}, {hold})
                self.assertLessEqual(max(event.until for event in events), seconds - min(5, seconds / 5))

    def test_the_same_seed_chooses_the_same_victims(self):
        class Ids:
            nodes = dict.fromkeys(range(1, 6))
            learners = ()

            def __iter__(self):
                return iter(self.nodes)

        chosen = []
        for _ in range(2):
            it = REGISTRY["kill-minority"]()
            it.cluster, it.random = Ids(), random.Random("5/node/0")
            chosen.append(it.victims())
        self.assertEqual(chosen[0], chosen[1])
        self.assertEqual(len(chosen[0]), 2)

    def test_unknown_names_list_the_known_ones(self):
        with self.assertRaisesRegex(
            NemesisError, "unknown nemesis 'kil'. Did you mean 'kill'. Available: .*partitions.*kill-one"
        ):
            nemesis.parse("kil")
        others = [name for name in nemesis.GROUPS["kill"] if name != "kill-one"]
        self.assertEqual(nemesis.parse("kill-one,kill,none"), ["kill-one", *others])

    def test_every_nemesis_says_what_it_is(self):
        for name, kind in REGISTRY.items():
            self.assertTrue(kind.help and kind.name == name, name)
            self.assertIn(kind.of, ("network", "node", "members", "clock", "logs", "ports", "copies"), name)
        for group in nemesis.GROUPS.values():
            self.assertLessEqual(set(group), set(REGISTRY))

    def test_what_cannot_work_here_is_refused_with_the_reason(self):
        cluster = Cluster(3)
        self.addCleanup(cluster.stop)
        with self.assertRaisesRegex(NemesisError, "halves: it needs a cluster with network="):
            nemesis.prepare(cluster, ["halves", "kill-one"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
