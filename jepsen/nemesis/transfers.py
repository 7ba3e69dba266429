"""Links that admit new connections and small messages, while transfers are slow or never end."""

from cluster import Cluster
from nemesis import Fault, _ballast
from nemesis.links import _Links
from net import CLIENTS, Condition, NetworkError

MBIT = 125_000  # bytes per second


class Narrow(_Links):
    name = "narrow"
    help = "links carry only 1 to 4 Mbit/s, and bursts of large writes fill them for seconds"
    needs = ("narrow",)
    needs_quorate = True
    hold = (6.0, 10.0)
    BURST_SECONDS = (2.0, 7.0)  # that a link needs for one burst: on both sides of the health checker's limit
    VALUE_BYTES = (16_000, 100_000, 1_000_000)  # from many entries per append to seconds per entry
    PAUSE = 1.0  # seconds between bursts

    def begin(self) -> Fault:
        pairs, nodes, which = self.about_a_node()
        self.rate: int = self.random.choice((1, 2, 4)) * MBIT
        self.network.set(dict.fromkeys(pairs, Condition("narrow", bytes_per_second=self.rate)))
        return Fault(nodes, f"{which}: at most {self.rate // MBIT} Mbit/s, with bursts of large writes")

    def step(self) -> float:
        burst = int(self.rate * self.random.uniform(*self.BURST_SECONDS))
        size = min(burst, self.random.choice(self.VALUE_BYTES))
        sent = _ballast.send(self.cluster, size, burst // size)
        return self.PAUSE + (burst / self.rate if sent else 0)


class Mtu(_Links):
    name = "mtu"
    help = "a node's connections stall at their first large message, as with a wrong MTU. It is usually the leader"
    needs = ("mtu",)
    needs_quorate = True
    hold = (10.0, 18.0)  # often longer than the 15 s within which a leader must give way
    MAX_PACKET = 4000  # bytes: a TLS handshake fits
    LEADER_SHARE = 0.75
    INTERVAL = 1.0  # seconds between large writes

    @classmethod
    def unavailable(cls, cluster: Cluster) -> str | None:
        if why := super().unavailable(cluster):
            return str(why)
        try:
            cluster.network.mtu(1, 2)
        except NetworkError as error:
            return str(error)
        finally:
            cluster.network.heal()
        return None

    def begin(self) -> Fault:
        node = (self.leader() if self.random.random() < self.LEADER_SHARE else self.some(1)[0]).id
        both_ways = self.random.random() < 0.5
        pairs = [(a, b) for a, b in self.pairs() if a == node or (both_ways and b == node)]
        self.network.set(dict.fromkeys(pairs, Condition("mtu", max_packet=self.MAX_PACKET)))
        which = f"between node {node} and its peers" if both_ways else f"from node {node} to its peers"
        return Fault([node], f"packets of over {self.MAX_PACKET:,} bytes {which} are dropped")

    def step(self) -> float:
        _ballast.send(self.cluster, 4 * self.MAX_PACKET)
        return self.INTERVAL


class Silence(_Links):
    """The fault takes one moment. Its duration is part of the time that members and clients get to reconnect."""

    name = "silence"
    help = "open connections of members and clients go silent for good, as when a firewall forgets them. New ones work"
    needs = ("silent",)
    needs_client_links = True
    hold = (3.0, 5.0)

    def begin(self) -> Fault:
        pairs, nodes, which = self.about_a_node()
        clients = [(CLIENTS, node) for node in nodes if (CLIENTS, node) in self.network.state()]
        acknowledged = self.network.backend == "proxy" and self.random.random() < 0.5
        self.network.set(
            dict.fromkeys(pairs, Condition("silent"))
            | dict.fromkeys(clients, Condition("silent", acknowledged=acknowledged))
        )
        of_clients = ", including those of clients" + (
            ", whose data a proxy still acknowledges" if acknowledged else ""
        )
        return Fault(nodes, f"{which}: open connections go silent{of_clients if clients else ''}")
