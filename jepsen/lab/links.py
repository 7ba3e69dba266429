"""The faults of links. A link can have several: one of its own, and one from each of its nodes. The worst one applies, and
ending one of them leaves the others."""

from typing import Iterable

from net import OK, Condition, Network

Pair = tuple[int, int]
OWN = 0  # the source of a fault that was set on the link itself
SEVERITY = ("ok", "slow", "narrow", "cut")


class Links:
    """Changes must run one at a time. fault_of() may run beside them."""

    def __init__(self, network: Network) -> None:
        self._network = network
        self._faults: dict[Pair, dict[int, Condition]] = {pair: {} for pair in network.state()}  # by node, or OWN

    def set(self, pairs: Iterable[Pair], condition: Condition) -> None:
        """Replaces all faults of these links."""
        self._apply({pair: {OWN: condition} for pair in pairs})

    def set_node(self, node: int, condition: Condition) -> None:
        """Replaces the node's fault on all its links."""
        self._apply({pair: faults | {node: condition} for pair, faults in self._of(node).items()})

    def reconnect(self, node: int) -> None:
        """Ends the node's fault on each of its links, or else the link's own. The faults of other nodes stay."""
        links = {pair: dict(faults) for pair, faults in self._of(node).items()}
        for faults in links.values():
            faults.pop(node if node in faults else OWN, None)
        self._apply(links)

    def heal(self) -> None:
        self.set(self._faults, OK)

    def fault_of(self, node: int) -> str:
        """The kind of fault that reconnect() would end on all links of the node, or "ok"."""
        kinds = {faults.get(node, faults.get(OWN, OK)).kind for faults in self._of(node).values()}
        return kinds.pop() if len(kinds) == 1 else "ok"

    def _of(self, node: int) -> dict[Pair, dict[int, Condition]]:
        return {pair: faults for pair, faults in self._faults.items() if node in pair}

    def _apply(self, changes: dict[Pair, dict[int, Condition]]) -> None:
        self._network.set({pair: worst(faults.values()) for pair, faults in changes.items()})
        self._faults = self._faults | changes


def worst(conditions: Iterable[Condition]) -> Condition:
    return max(conditions, key=lambda one: (SEVERITY.index(one.kind), one.ms, -one.bytes_per_second), default=OK)
