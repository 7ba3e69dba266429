"""Measures in the network, and not in the nodes, whether a write failed only because a narrow link was full."""

import time

from net import Network

FULL_SHARE = 0.5  # of a link's bandwidth. Heartbeats and probes alone use far less


class LinkMeter:
    """Measures from its creation."""

    def __init__(self, network: Network | None) -> None:
        self._network = network
        self._began = time.monotonic()
        self._before = (
            {
                (pair, link): network.carried_bytes(*pair)
                for pair, link in network.state().items()
                if link.kind == "narrow"
            }
            if network
            else {}
        )

    def saw_full_link(self) -> bool:
        if not self._network:
            return False
        seconds, now = time.monotonic() - self._began, self._network.state()
        return any(
            self._network.carried_bytes(*pair) - before > FULL_SHARE * link.bytes_per_second * seconds
            for (pair, link), before in self._before.items()
            if now[pair] == link
        )
