"""Links inside a simulation. As on a real network, they lose packets instead of messages, so they also work with TLS."""

from collections.abc import Iterable
from typing import Any

import simulated
from net import CLIENTS, Condition, Network, OK, Unsupported

OPEN, DROPPED, REJECTED = range(3)  # Passage in jepsen/simulator/world/links.h


class VirtualNetwork(Network):
    backend = "virtual"
    kinds = ("cut", "blackhole", "slow", "lossy", "reset", "narrow", "mtu", "silent")

    def __init__(self, seed: int = 0, clients: bool = False) -> None:
        super().__init__()
        del seed, clients  # The simulation has the seed, and clients are always on this network.
        self._client_ports: dict[int, int] = {}
        self._peer_ports: dict[int, int] = {}

    @staticmethod
    def unavailable() -> str | None:
        return None if simulated.ACTIVE else "it needs --simulate"

    def _build(self, cluster: Any) -> None:
        self._conditions |= {pair: OK for node in self.nodes for pair in ((CLIENTS, node), (node, CLIENTS))}
        self._client_ports = {node.id: node.client_port for node in cluster}
        self.update_peer_ports(cluster)

    def update_peer_ports(self, cluster: Any) -> None:
        self._peer_ports = {node.id: node.peer_port for node in cluster}

    def _apply(self, changed: dict[tuple[int, int], Condition]) -> None:
        for (a, b), link in changed.items():
            passage = {"cut": REJECTED, "blackhole": DROPPED}.get(link.kind, OPEN)
            simulated.call(
                "SetLink",
                a,
                b,
                passage,
                round(link.ms * 1000),
                round(link.jitter * 1000),
                round(link.share * 1e6),
                link.bytes_per_second,
            )
            if link.max_packet:
                simulated.call("SetMaxPacket", a, b, link.max_packet)
            if link.acknowledged:
                raise Unsupported("only the proxy network acknowledges data on silent connections")
            if link.kind == "silent" and b != CLIENTS:
                simulated.call(
                    "SilenceConnections", a, (self._peer_ports if a in self.nodes else self._client_ports)[b]
                )

    def carried_bytes(self, a: int, b: int) -> int:
        return 1000 * simulated.call("CarriedKilobytes", a, b)

    def reset(self, a: int, b: int) -> None:
        simulated.call("ResetConnections", a, b)

    def block_client_ports(self, targets: Iterable[int], silently: bool = False) -> None:
        blocked = dict.fromkeys(targets, DROPPED if silently else REJECTED)
        for node, port in self._client_ports.items():
            simulated.call("SetPort", port, blocked.get(node, OPEN))

    def shape(self, a: int, b: int, link: Condition) -> None:
        """Sets both directions between any two machines. This is no fault, so the history omits it and it excuses nothing."""
        self._apply({(a, b): link, (b, a): link})
