"""A fault can cut off the clients of one site while the others continue."""

import unittest

import net
from net import sites
from support import Cluster


class Sites(unittest.TestCase):
    def assert_served(self, cluster, expected):
        """All endpoints but one are learned from the cluster, and must stay at the site too."""
        for site, routes in cluster.network.client_routes.items():
            timeout = "60s" if site in expected else "200ms"
            code, _, error = cluster.quorate(
                "--route", routes, "--deadline", timeout, "get", "key", ids=(1,), timeout=90
            )
            self.assertEqual(code == 0, site in expected, (site, error))

    def test_on_each_available_network(self):
        for backend in (name for name, obstacle in net.backends().items() if not obstacle):
            with self.subTest(backend), Cluster(3, network=net.make(backend, clients=True)) as cluster:
                network, links = cluster.network, cluster.network.state()
                sites.place_clients(cluster)
                cluster.administer("put", "key", "value")
                self.assertEqual(network.state(), links, "nemeses that go through all links see no new ones")
                self.assertEqual(len({network.address_from(client, cluster[1].address) for client in range(4)}), 2)
                for state in sites.CUT, sites.STALLED, sites.REPLIES_STALLED:
                    network.sites.set("B", cluster.nodes, state)
                    self.assert_served(cluster, {"A"})
                network.heal()
                self.assert_served(cluster, {"A", "B"})
                network.partition([net.CLIENTS], cluster.nodes)
                self.assert_served(cluster, set())


if __name__ == "__main__":
    unittest.main(verbosity=2)
