"""A corrupt member is repaired beside members of another release. `./run platform upgrade` runs these tests."""

import unittest

from cluster import Cluster, wait_until
from repair_support import FLAGS, SET_ASIDE, CorruptionTest
from release_support import old_server
from support import OK

RELEASE = "e1e6c42"


class MixedRepair(CorruptionTest):
    def start_with_corrupt_member(self, old_members):
        binary = old_server(RELEASE)
        cluster = Cluster(3, flags=FLAGS)
        for member in old_members:
            cluster[member].binary = binary
        self.load(cluster)
        self.corrupt(cluster[1])
        self.expect(OK, "leader", "move", "1")
        return cluster[1]

    def test_older_members_repair_an_idle_new_one(self):
        victim = self.start_with_corrupt_member(old_members=(2, 3))
        self.quorate("--node", 1, "get", "k0")
        self.wait_repaired(victim)
        self.expect(OK, "verify")

    def test_older_members_repair_a_new_one_that_cannot_apply(self):
        victim = self.start_with_corrupt_member(old_members=(2, 3))
        self.append(0)
        self.wait_repaired(victim)
        self.expect(OK, "verify")

    def test_new_members_give_an_older_one_the_proof_that_it_waits_for(self):
        victim = self.start_with_corrupt_member(old_members=(1,))
        self.quorate("--node", 1, "backup", self.cluster.directory / "backup")
        wait_until(lambda: SET_ASIDE in victim.log_text(), 60, self.cluster.logs)
        self.cluster.wait_ready()
        self.expect(OK, "verify")


if __name__ == "__main__":
    unittest.main()
