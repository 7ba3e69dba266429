"""Without an intact copy, a leader's own expiry avoids the damage, and writes continue."""

import random
import shutil
import unittest

import situations
import wire
from cluster import Node, wait_until
from corruption_support import DAMAGED, FLAGS, PATIENCE, load, reverse_in_table
from support import NOT_FOUND, OK, Cluster, ClusterTest

VALUE = random.Random("expiring").randbytes(1000)
PART = VALUE[500:532]
CORRUPT = "\nquorate_database_corrupt 1\n"
WARNING = "will not expire until the database is repaired"


class DamagedExpiry(ClusterTest):
    @classmethod
    def setUpClass(cls) -> None:
        """Each test starts its own cluster."""

    def damage_an_expiring_key(self, nodes: list[Node]) -> None:
        with wire.Connection(self.cluster.leader().address, timeout=PATIENCE) as client:
            self.assertTrue(client.write(wire.put_command(b"damaged", VALUE, ttl_us=8_000_000), 9000).ok)
        self.expect(OK, "freeze", "on")  # stops the cluster clock until every node knows of the damage
        for node in nodes:
            self.expect(OK, "--node", node.id, "get", "damaged")
            self.assertEqual(node.terminate(), 0)
            reverse_in_table(node.files.glob("db-*/*.sst"), PART)
            node.start()
            self.cluster.wait_ready()
        self.quorate("verify")
        wait_until(lambda: all(CORRUPT in node.http("/metrics")[1] for node in nodes), PATIENCE, self.cluster.logs)
        self.expect(OK, "freeze", "off")
        wait_until(lambda: any(WARNING in node.log_text() for node in nodes), PATIENCE, self.cluster.logs)

    def wait_expired(self, key: str) -> None:
        wait_until(lambda: self.quorate("get", key)[0] == NOT_FOUND, PATIENCE, self.cluster.logs)

    def check(self, size: int) -> None:
        self.cluster = self.enterContext(Cluster(size, flags=FLAGS))
        self.cluster.wait_ready()
        load(self.cluster)
        self.damage_an_expiring_key(list(self.cluster))
        self.expect(OK, "put", "intact", "v", "--ttl", "1s")
        self.wait_expired("intact")
        self.assertGreater(situations.of_cluster(self.cluster)["expiry-deferred"], 0)
        for node in self.cluster:
            self.assertLessEqual(node.log_text().count(WARNING), 1)
            self.assertEqual(node.http("/readyz")[0], 200)
        reverse_in_table(self.cluster[size].files.glob("db-*/*.sst"), PART[::-1])  # this disk recovers
        self.wait_expired("damaged")

    def test_a_sole_node(self) -> None:
        self.check(1)

    def test_three_corrupt_members(self) -> None:
        self.check(3)

    def defer_beside_an_intact_learner(self) -> tuple[Node, Node]:
        self.cluster = self.enterContext(Cluster(2, flags=FLAGS))
        self.cluster.wait_ready()
        load(self.cluster)
        voter, learner = self.cluster
        self.cluster.administer("leader", "move", voter.id)
        self.cluster.administer("member", "demote", learner.id)
        self.damage_an_expiring_key([voter])
        self.expect(OK, "--node", learner.id, "get", "damaged")
        return voter, learner

    def test_a_deferred_key_expires_after_a_restore(self) -> None:
        _, learner = self.defer_beside_an_intact_learner()
        backup = self.cluster.directory / "backup"
        self.expect(OK, "--node", learner.id, "backup", backup)
        for node in self.cluster:
            node.kill()
            shutil.rmtree(node.data_dir)
        for node in self.cluster:
            node.start(bootstrap=True, backup=backup)
        self.cluster.wait_ready()
        self.wait_expired("damaged")
        self.expect(OK, "get", DAMAGED)

    def test_a_deferred_key_expires_once_an_intact_learner_is_promoted(self) -> None:
        _, learner = self.defer_beside_an_intact_learner()
        self.cluster.administer("member", "promote", learner.id)
        self.wait_expired("damaged")


if __name__ == "__main__":
    unittest.main()
