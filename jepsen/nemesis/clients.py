"""Partitions between clients and nodes."""

from collections.abc import Iterator

from cluster import Cluster
from nemesis import Fault, Nemesis
from nemesis.partitions import text
from net import CLIENTS, Condition, sites


class CutClients(Nemesis):
    name = "cut-clients"
    help = (
        "all clients, or those of one site, cannot reach the leader, one node or all nodes, or lose only their replies"
    )
    of = "network"
    needs = ("cut",)
    needs_client_links = needs_quorate = hits_sites = True
    exclusive = True  # Other nemeses are clients too.
    SITE_SHARE = 0.7  # of the faults. Only these let a rival take over from a client that is cut off.

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        if why := super().unavailable(cluster):
            return str(why)
        if not any(CLIENTS in pair for pair in cluster.network.state()):
            return "it needs the proxy or the virtual network"
        return None

    def begin(self) -> Fault:
        leader = self.leader().id
        hits_site = self.network.sites and self.random.random() < self.SITE_SHARE
        everyone = sorted(self.cluster.nodes)  # Clients cannot work without the leader.
        if not hits_site:
            return Fault(everyone, self.cut_all(leader))
        names = self.network.sites.names
        site = self.random.choice(names)
        return Fault(everyone, self.cut_site(site, leader), fields={"site": names.index(site), "sites": len(names)})

    def cut_site(self, site: str, leader: int) -> str:
        everyone = sorted(self.cluster.nodes)
        nodes = self.random.choice(([leader], everyone, everyone))
        state, verb = self.random.choice(
            (
                (sites.CUT, "are cut from"),
                (sites.STALLED, "exchange no messages with"),
                (sites.REPLIES_STALLED, "get no replies from"),
            )
        )
        self.network.sites.set(site, nodes, state)
        return f"the clients at site {site} {verb} node {text(nodes)}"

    def cut_all(self, leader: int) -> str:
        nodes = self.random.choice(([leader], [leader], [self.some(1)[0].id], sorted(self.cluster.nodes)))
        requests, replies = [(CLIENTS, node) for node in nodes], [(node, CLIENTS) for node in nodes]
        ways = (
            ("cut", requests + replies, "clients are cut from node {}"),
            ("blackhole", requests + replies, "messages between clients and node {} are dropped"),
            ("blackhole", replies, "the replies of node {} to clients are dropped"),
        )
        kind, pairs, detail = self.random.choice([way for way in ways if way[0] in self.network.kinds])
        self.network.set(dict.fromkeys(pairs, Condition(kind)))
        return str(detail.format(text(nodes)))

    def end(self) -> None:
        for (node, target), link in self.network.state().items():
            # The proxy drops messages for good, but TCP never continues after a gap.
            if target == CLIENTS and link.kind == "blackhole" and self.network.backend == "proxy":
                self.network.cut(CLIENTS, node)
        self.network.heal()


class ShakyClients(Nemesis):
    """A recovery path of the client library needs a fault during one particular call, so this injects many short faults."""

    name = "shaky-clients"
    help = "one site of the clients loses connections several times a second, while another gets late replies and then none"
    of = "network"
    hold = (3.0, 6.0)
    needs_quorate = hits_sites = repeats = True

    STEP = 0.2  # seconds, on average
    # The steps of the fading site. Its last replies arrive late, and the silence then outlasts the shortest TTL of 1 s.
    LATE: sites.State = {"backward": {"delay_us": 550_000}}
    FADE = (*[sites.OPEN] * 3, *[LATE] * 5, *[LATE | {"forward": {"flow": "stall"}}] * 8)

    def begin(self) -> Fault:
        if not self.network.sites:
            return Fault([], "the clients of this workload have no sites", missed=True)
        self.steps = self.take_turns()
        return Fault(
            sorted(self.cluster.nodes), "the sites of the clients take turns at resets, and at late and missing replies"
        )

    def step(self) -> float | None:
        return next(self.steps) if self.network.sites else None

    def take_turns(self) -> Iterator[float]:
        while True:
            fading, breaking = self.random.sample(self.network.sites.names, 2)
            for state in self.FADE:
                self.network.sites.set(fading, self.cluster.nodes, state)
                self.disturb(breaking)
                yield self.STEP * self.random.uniform(0.5, 1.5)
            self.network.sites.heal()

    def disturb(self, site: str) -> None:
        """The delays keep calls in flight until the next reset, and let the replies of one node overtake those of another."""
        for node in self.cluster.nodes:
            if self.random.random() < 0.5:
                self.network.sites.reset(site, node)
            self.network.sites.set(
                site, [node], {"backward": {"delay_us": self.random.choice((0, 20_000, 40_000, 80_000))}}
            )

    def end(self) -> None:
        self.network.heal()
