"""A DNS outage. Nodes dial each other by name, and quorate-dns-hook.so (jepsen/hook/dns_hook.cc) answers their lookups."""

from cluster import Cluster, Node
from installation import REBUILD
from nemesis import Fault, Nemesis
from net import Condition
from processes import BIN

LIBRARY = BIN / "quorate-dns-hook.so"
OUTAGES = {"fail": "lookups fail", "deny": "the members' names do not exist", "hang": "lookups hang"}


def set_outage(cluster: Cluster, outage: str) -> None:
    """`outage` is a key of OUTAGES, or empty to let lookups work."""
    (cluster.directory / "dns").write_text(outage, encoding="ascii")


def named_address(dialler: Node, target: Node) -> str:
    host, port = dialler.routes.get(target.id, f"{target.host}:{target.peer_port}").rsplit(":", 1)
    return f"{host}.node{target.id}.test:{port}"


class DnsOutage(Nemesis):
    """The cluster must stay available on the last known addresses. The fault therefore names only the leader, which the
    reconnections may depose, and the nodes that cannot know their peers' addresses because they have just started."""

    name = "dns-outage"
    help = "lookups of the members' names fail or hang, while all connections between nodes are closed repeatedly"
    of = "network"
    needs_quorate = True
    needs = ("cut",)
    hold = (7.0, 9.0)  # longer than the limit on recovery
    outlasts_healing = True
    CUT = 0.2  # seconds without links, on a network that cannot reset connections

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        return super().unavailable(cluster) or (None if LIBRARY.exists() else f"{LIBRARY} is not built: {REBUILD}")

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        for node in cluster:
            node.routes = {other.id: named_address(node, other) for other in cluster if other is not node}
            node.environment["QUORATE_TEST_DNS"] = str(cluster.directory / "dns")
            node.preload(LIBRARY)

    def begin(self) -> Fault:
        leader, outage = self.leader(), self.random.choice(sorted(OUTAGES))
        self.settled = {node.id: node.process for node in self.cluster if self.has_all_peers(node)}
        self.fault = Fault([leader.id], f"{OUTAGES[outage]}, and all nodes must reconnect")
        self.is_cut = False
        set_outage(self.cluster, outage)
        return self.fault

    @staticmethod
    def has_all_peers(node: Node) -> bool:
        peers = None if node.paused else node.says("peers")
        return all(peer["connected"] for peer in peers) if peers else False

    def step(self) -> float:
        pairs = [(a, b) for a, b, _ in self.network.links()]
        if "reset" in self.network.kinds:
            for pair in pairs:
                self.network.reset(*pair)
        else:
            self.is_cut = not self.is_cut
            self.network.set(dict.fromkeys(pairs, Condition("cut" if self.is_cut else "ok")))
        return self.CUT if self.is_cut else float(self.random.uniform(1.5, 2.5))

    def end(self) -> None:
        set_outage(self.cluster, "")
        self.network.heal()
        if hasattr(self, "fault"):
            started = [node.id for node in self.cluster if self.settled.get(node.id) is not node.process]
            self.fault.nodes = sorted({*self.fault.nodes, *started})
