"""Partitions between clients and nodes."""

from cluster import Cluster
from nemesis import Fault, Nemesis
from nemesis.partitions import text
from net import CLIENTS, Condition


class CutClients(Nemesis):
    name = "cut-clients"
    help = "clients cannot reach the leader, one node or all nodes, or lose only their replies"
    of = "network"
    needs = ("cut",)
    needs_client_links = needs_quorate = True
    exclusive = True  # Other nemeses are clients too.

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        if why := super().unavailable(cluster):
            return str(why)
        if not any(CLIENTS in pair for pair in cluster.network.state()):
            return "it needs the proxy or the virtual network"
        return None

    def begin(self) -> Fault:
        leader = self.leader().id
        nodes = self.random.choice(([leader], [leader], [self.some(1)[0].id], sorted(self.cluster.nodes)))
        requests, replies = [(CLIENTS, node) for node in nodes], [(node, CLIENTS) for node in nodes]
        ways = (("cut", requests + replies, "clients are cut from node {}"),
                ("blackhole", requests + replies, "messages between clients and node {} are dropped"),
                ("blackhole", replies, "the replies of node {} to clients are dropped"))
        kind, pairs, detail = self.random.choice([way for way in ways if way[0] in self.network.kinds])
        self.network.set(dict.fromkeys(pairs, Condition(kind)))
        return Fault(sorted(self.cluster.nodes), detail.format(text(nodes)))  # Clients cannot work without the leader.

    def end(self) -> None:
        for (node, target), link in self.network.state().items():
            # The proxy drops messages for good, but TCP never continues after a gap.
            if target == CLIENTS and link.kind == "blackhole" and self.network.backend == "proxy":
                self.network.cut(CLIENTS, node)
        self.network.heal()
