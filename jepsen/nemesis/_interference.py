"""One network fault or pause that a story adds while a node repairs itself."""

import contextlib
import random
from collections.abc import Callable, Iterator

from cluster import Cluster, Node
from net import Condition, OK

# An interference holds while its context is open, and describes itself.
Interference = Callable[[Cluster, Node, random.Random], contextlib.AbstractContextManager[str]]


@contextlib.contextmanager
def pause(_: Cluster, node: Node, __: random.Random) -> Iterator[str]:
    node.pause()
    try:
        yield f"node {node.id} is paused"
    finally:
        node.resume()


@contextlib.contextmanager
def break_links(cluster: Cluster, node: Node, chance: random.Random) -> Iterator[str]:
    """Breaks the node's links with all others or with one of them, in one direction or in both."""
    others = [other.id for other in cluster if other is not node]
    peers = chance.choice((others, others, chance.sample(others, 1)))
    outgoing, incoming = [(node.id, peer) for peer in peers], [(peer, node.id) for peer in peers]
    direction, pairs = chance.choice((("to", outgoing), ("from", incoming), ("to and from", outgoing + incoming)))
    kind = chance.choice([kind for kind in ("cut", "blackhole") if kind in cluster.network.kinds])
    cluster.network.set(dict.fromkeys(pairs, Condition(kind)))
    try:
        yield f"node {node.id} has {kind} links {direction} node {', '.join(map(str, peers))}"
    finally:
        cluster.network.set(dict.fromkeys(pairs, OK))
