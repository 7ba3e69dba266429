"""A corrupt member is repaired beside members of another release. `./run platform upgrade` runs these tests."""

import unittest

import previous_release
from cluster import Cluster, Node
from repair_support import FLAGS, CorruptionTest
from support import OK


class NewMember(CorruptionTest):
    """Node 1 is corrupt."""

    old_members: tuple[int, ...] = (2, 3)

    def start_with_corrupt_member(self) -> Node:
        binary = previous_release.program("quorated")
        cluster = Cluster(3, flags=FLAGS)
        for member in self.old_members:
            cluster[member].binary = binary
        self.load(cluster)
        self.corrupt(cluster[1])
        self.expect(OK, "leader", "move", "1")
        return cluster[1]

    def test_an_idle_member(self) -> None:
        victim = self.start_with_corrupt_member()
        self.quorate("--node", 1, "get", "k0")
        self.wait_repaired(victim)
        self.expect(OK, "verify")

    def test_a_member_that_cannot_apply(self) -> None:
        victim = self.start_with_corrupt_member()
        self.append(0)
        self.wait_repaired(victim)
        self.expect(OK, "verify")


class OldMember(NewMember):
    old_members = (1,)


if __name__ == "__main__":
    unittest.main()
