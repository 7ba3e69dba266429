"""Links that work badly."""

from nemesis import Fault, Nemesis
from net import Condition, sites


class _Links(Nemesis):
    of = "network"

    def end(self):
        self.network.heal()

    def pairs(self):
        """Of nodes, not of clients."""
        return [pair for pair in sorted(self.network.state()) if 0 not in pair]

    def choose_site(self):
        """In half of the faults, the links of one site of the clients suffer too. Returns that as text."""
        self.site = self.network.sites and self.random.random() < 0.5 and self.random.choice(self.network.sites.names)
        return f", and so are those of the clients at site {self.site}" if self.site else ""

    def about_a_node(self):
        """Every link, or those of one node."""
        if self.random.random() < 0.5:
            return self.pairs(), sorted(self.cluster.nodes), "every link"
        node = self.leader().id
        return [pair for pair in self.pairs() if node in pair], [node], f"every link of node {node}"


class Flaky(_Links):
    name = "flaky"
    help = "links fail and recover many times a second"
    needs = ("cut",)
    hits_sites = True

    def begin(self):
        return Fault(sorted(self.cluster.nodes), "each directed link is cut for a quarter of the time, in short bursts" + self.choose_site())

    def step(self):
        self.network.set({pair: Condition("cut" if self.random.random() < 0.25 else "ok") for pair in self.pairs()})
        for node in self.cluster.nodes if self.site else ():
            self.network.sites.set(self.site, [node], sites.CUT if self.random.random() < 0.25 else sites.OPEN)
        return self.random.uniform(0.05, 0.3)


class Resets(_Links):
    name = "resets"
    help = "connections between nodes are reset (RST) repeatedly and can reconnect immediately"
    needs = ("reset",)
    hits_sites = True

    def begin(self):
        return Fault(sorted(self.cluster.nodes), "connections of random pairs of nodes are reset, several times a second" + self.choose_site())

    def step(self):
        for pair in self.random.sample(self.pairs(), 2):
            self.network.reset(*pair)
        if self.site:
            self.network.sites.reset(self.site, self.some(1)[0].id)
        return self.random.uniform(0.05, 0.5)


class Slow(_Links):
    name = "slow"
    help = "messages are delayed by tens or hundreds of milliseconds, sometimes with limited bandwidth"
    needs = ("slow",)

    def begin(self):
        pairs, nodes, which = self.about_a_node()
        ms = self.random.choice((10, 40, 120, 300))
        width = self.random.choice((0, 1_000_000))  # room for what clients write, but snapshots take their time
        self.network.set({pair: Condition("slow", ms=ms, jitter=ms / 2, bytes_per_second=width) for pair in pairs})
        return Fault(nodes, f"{which}: {ms} to {ms * 3 // 2} ms of delay{', at most 1 MB/s' if width else ''}")


class Lossy(_Links):
    name = "lossy"
    help = "messages are lost, and with the proxy also duplicated and reordered"
    needs = ("lossy",)

    def begin(self):
        pairs, nodes, which = self.about_a_node()
        share = self.random.choice((0.02, 0.1, 0.25))
        self.network.set({pair: Condition("lossy", share=share, duplicate=share, reorder=share) for pair in pairs})
        more = ", as many duplicated and reordered" if self.network.backend == "proxy" else " (packets, which TCP retransmits)"
        return Fault(nodes, f"{which}: {share:.0%} lost{more}")
