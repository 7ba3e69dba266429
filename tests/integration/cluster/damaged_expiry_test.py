"""Without an intact copy, a leader's own expiry avoids the damage, and writes continue."""

import random
import unittest

import situations
import wire
from cluster import wait_until
from corruption_support import FLAGS, PATIENCE, load, reverse_in_table
from support import NOT_FOUND, OK, Cluster, ClusterTest

VALUE = random.Random("expiring").randbytes(1000)
PART = VALUE[500:532]
CORRUPT = "\nquorate_database_corrupt 1\n"
WARNING = "will not expire until the database is repaired"


class DamagedExpiry(ClusterTest):
    @classmethod
    def setUpClass(cls) -> None:
        """Each test starts its own cluster."""

    def damage_an_expiring_key(self) -> None:
        with wire.Connection(self.cluster.leader().address, timeout=PATIENCE) as client:
            self.assertTrue(client.write(wire.put_command(b"damaged", VALUE, ttl_us=8_000_000), 9000).ok)
        self.expect(OK, "freeze", "on")  # stops the cluster clock until every node knows of the damage
        for node in self.cluster:
            self.expect(OK, "--node", node.id, "get", "damaged")
            self.assertEqual(node.terminate(), 0)
            reverse_in_table(node.files.glob("db-*/*.sst"), PART)
            node.start()
            self.cluster.wait_ready()
        self.quorate("verify")
        wait_until(
            lambda: all(CORRUPT in node.http("/metrics")[1] for node in self.cluster), PATIENCE, self.cluster.logs
        )
        self.expect(OK, "freeze", "off")

    def wait_expired(self, key: str) -> None:
        wait_until(lambda: self.quorate("get", key)[0] == NOT_FOUND, PATIENCE, self.cluster.logs)

    def check(self, size: int) -> None:
        self.cluster = self.enterContext(Cluster(size, flags=FLAGS))
        self.cluster.wait_ready()
        load(self.cluster)
        self.damage_an_expiring_key()
        wait_until(lambda: any(WARNING in node.log_text() for node in self.cluster), PATIENCE, self.cluster.logs)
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


if __name__ == "__main__":
    unittest.main()
