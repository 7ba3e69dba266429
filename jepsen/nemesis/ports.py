"""A firewall between the nodes that passes only their peer ports. Clients still reach every port."""

from cluster import Cluster
from nemesis import Fault, Nemesis


class BlockClientPorts(Nemesis):
    """No node needs another's client port, so the fault names no nodes and must not reduce availability."""

    name = "block-client-ports"
    help = "nodes cannot reach the native client ports of the leader or of all members, while all other ports work"
    of = "ports"
    hold = (7.0, 9.0)  # longer than the limit of the health checker

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        if cluster.network is None:
            return "it needs a cluster with network="
        return None if len(cluster.nodes) > 1 else "it needs 2 nodes or more"

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        cluster.network.carry_client_ports(cluster)

    def begin(self) -> Fault:
        targets = [self.leader().id] if self.random.random() < 0.3 else self.network.nodes
        silently = self.random.random() < 0.5
        self.network.block_client_ports(targets, silently)
        which = f"the client port of node {targets[0]}" if len(targets) == 1 else "all client ports"
        return Fault([], f"connections from other nodes to {which} {'hang' if silently else 'are rejected'}")

    def end(self) -> None:
        self.network.block_client_ports([])
