"""The network between the nodes under test, as something that can be broken: one interface, two back-ends.

    with Cluster(3, network="proxy") as cluster:        # or "namespaces"
        cluster.network.cut(1, 2)                       # what node 1 sends no longer reaches node 2
        cluster.network.slow(2, 3, ms=50, jitter=20)
        cluster.network.heal()

Every condition is of one *directed* pair of nodes. README.md says what each means in each back-end.
"""

import dataclasses
import itertools
import threading

from names import unknown

CLIENTS = 0  # stands for all clients in a pair, where the back-end has them on the network


class NetworkError(Exception):
    """The network cannot be made, or cannot do what was asked; the message says why and what to do."""


class Unsupported(NetworkError):
    """This back-end has no such fault."""


@dataclasses.dataclass(frozen=True)
class Condition:
    """Of a directed pair. `kind` is what the history calls it (FORMAT.md)."""

    kind: str = "ok"  # ok | cut | blackhole | slow | lossy | narrow | mtu | silent
    ms: float = 0
    jitter: float = 0
    share: float = 0      # of frames (proxy) or packets (namespaces) that are lost
    duplicate: float = 0  # proxy only, as are the next two
    reorder: float = 0
    bytes_per_second: int = 0
    max_packet: int = 0         # of mtu, in bytes of payload
    acknowledged: bool = False  # of silent


OK = Condition()


class Network:
    """What both back-ends share: the conditions, and who is told of changes. Thread-safe."""

    backend = ""
    kinds: tuple = ()  # the conditions it can make; "reset" if it can do that
    placement = None  # a profile.Placement, whose steady delays lie under every condition
    sites = None      # a sites.Sites, if the clients are at several

    def __init__(self):
        self.nodes = []
        self.on_change = []  # each called with the history's form of state(), after every change
        self.client_routes = {}  # region or site -> the address map of its clients, as for quorate --route
        self._conditions = {}
        self._lock = threading.RLock()

    # -- for faults --

    def set(self, conditions):
        """{(a, b): Condition}: these pairs change, all at once where the back-end can; others stay as they are."""
        with self._lock:
            for pair, condition in conditions.items():
                if pair not in self._conditions:
                    raise NetworkError(f"there is no link from {pair[0]} to {pair[1]}")
                if condition.kind not in (*self.kinds, "ok"):
                    raise Unsupported(f"the {self.backend} network has no '{condition.kind}' links")
            changed = {pair: condition for pair, condition in conditions.items() if self._conditions[pair] != condition}
            if not changed:
                return
            before = {pair: self._conditions[pair] for pair in changed}
            self._conditions.update(changed)
            try:
                self._apply(changed)
            except BaseException:
                # Nobody knows how much was done. heal() must not take a pair for healthy that may not be.
                self._conditions.update({pair: was for pair, was in before.items() if changed[pair] == OK})
                raise
            for told in self.on_change:
                told(self.links())

    def cut(self, a, b):
        """What a sends to b no longer arrives: a's connections to b are refused and closed. What b sends to a arrives."""
        self.set({(a, b): Condition("cut")})

    def blackhole(self, a, b):
        """Whatever goes from a to b vanishes, and nobody is told: connections stay open."""
        self.set({(a, b): Condition("blackhole")})

    def slow(self, a, b, ms, jitter=0):
        self.set({(a, b): Condition("slow", ms=ms, jitter=jitter)})

    def lossy(self, a, b, share, duplicate=0, reorder=0):
        self.set({(a, b): Condition("lossy", share=share, duplicate=duplicate, reorder=reorder)})

    def narrow(self, a, b, bytes_per_second):
        """The connections from a to b share this bandwidth."""
        self.set({(a, b): Condition("narrow", bytes_per_second=bytes_per_second)})

    def mtu(self, a, b, max_packet=1400):
        """Longer packets from a to b are dropped, so a connection stalls at its first large message."""
        self.set({(a, b): Condition("mtu", max_packet=max_packet)})

    def silence(self, a, b, acknowledged=False):
        """The connections that a has opened to b never carry anything again, even after heal(). New ones work.
        With `acknowledged`, TCP still acknowledges data, as a stuck proxy would."""
        self.set({(a, b): OK})  # so that a second call silences the newer connections
        self.set({(a, b): Condition("silent", acknowledged=acknowledged)})

    def carried_bytes(self, a, b):
        """A counter of the bytes that cross a narrow link."""
        raise Unsupported(f"the {self.backend} network has no 'narrow' links")

    def reset(self, a, b):
        """Ends the connections that a has opened to b with RST. They may be opened again at once."""
        raise Unsupported(f"the {self.backend} network cannot reset connections")

    def block_client_ports(self, targets, silently=False):
        """No other node reaches the client ports of exactly these nodes, until the next call. heal() does not change that.
        `silently`: connections hang instead of being rejected. Needs carry_client_ports()."""
        raise NotImplementedError

    def partition(self, *groups, condition=Condition("cut")):
        """No two nodes in different groups reach each other; a node in no group is left alone."""
        self.set({pair: condition for one, other in itertools.permutations(groups, 2) for pair in itertools.product(one, other)
                  if pair[0] != pair[1]})

    def heal(self):
        self.set({pair: OK for pair in self._conditions})
        if self.sites:
            self.sites.heal()

    def address_from(self, client, address):
        """The (host, port) that the client with this number dials to reach a node's `address`."""
        return self.sites.address_from(client, address) if self.sites else address

    def state(self):
        """{(a, b): Condition} of every directed pair."""
        with self._lock:
            return dict(self._conditions)

    def links(self):
        """state() as the history has it: [[1, 2, "cut"], ...]. Links to and from clients are not in it."""
        return [[a, b, condition.kind] for (a, b), condition in sorted(self.state().items()) if CLIENTS not in (a, b)]

    # -- for the supervisor --

    def attach(self, cluster):
        """Before the nodes start: sets where they are and how they reach each other."""
        self.nodes = list(cluster.nodes)
        self._conditions = {pair: OK for pair in itertools.permutations(self.nodes, 2)}
        try:
            self._build(cluster)
        except BaseException:
            self.stop()
            raise

    def carry_client_ports(self, cluster):
        """Before the nodes start: makes their connections to each other's client ports cross this network."""

    def update_peer_ports(self, cluster):
        """Applies the conditions to the nodes' new peer ports."""
        raise Unsupported(f"the {self.backend} network cannot change peer ports")

    def hide_frames(self):
        """The nodes speak TLS from now on."""

    def stop(self):
        """Takes everything down. May be called more than once."""

    def _build(self, cluster):
        raise NotImplementedError

    def _apply(self, changed):
        raise NotImplementedError


def kinds():
    """name -> its class, whose unavailable() says why it cannot be used here, or None."""
    from net import namespaces, proxy, virtual  # pylint: disable=import-outside-toplevel
    return {"proxy": proxy.ProxyNetwork, "namespaces": namespaces.NamespaceNetwork, "virtual": virtual.VirtualNetwork}


def backends():
    """name -> why it cannot be used here, or None."""
    return {name: kind.unavailable() for name, kind in kinds().items()}


def make(name, seed=0, clients=False, placement=None):
    """The network of that name, not attached yet. With `clients`, what clients send crosses it as well."""
    if name not in kinds():
        raise NetworkError(unknown("network", name, kinds()))
    if why := kinds()[name].unavailable():
        raise NetworkError(why)
    if placement and "slow" not in kinds()[name].kinds:
        raise Unsupported(f"the {name} network cannot add delays: use --network proxy with --profile")
    network = kinds()[name](seed=seed, clients=clients)
    network.placement = placement
    return network
