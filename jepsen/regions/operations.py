"""The operations that are measured, and the lowest latency that any store could reach for each."""

import math
from dataclasses import dataclass

from net.profile import Placement

BOUNDS_MS = (30, 100, 250)
GLOBAL_PREFIX = "global/"


@dataclass(frozen=True)
class Operation:
    name: str
    title: str
    level: str = ""  # as quorate-latency spells it; empty for writes
    staleness_ms: float = 0  # that the operation tolerates
    pinned_to: str = ""  # "voter" or "learner" of the client's region; empty for default routing
    during_writes: bool = False  # a client beside the leader writes continuously
    prefix: str = ""  # of its key

    def limit_ms(self, placement: Placement, region: str) -> float:
        """Without trusted clocks, latency and staleness add up to at least one round trip to the nearest majority."""
        if self.level == "strong-local":
            return placement.nearest_node_ms(region)
        return max(placement.nearest_node_ms(region), placement.nearest_majority_ms(region) - self.staleness_ms)

    def node_for(self, placement: Placement, region: str) -> int | None:
        """Returns the node to ask, 0 for default routing, or None if the region has no such node."""
        if not self.pinned_to:
            return 0
        learner = self.pinned_to == "learner"
        return next((node for node in placement.nodes_in(region) if placement.is_learner(node) == learner), None)


READS = (
    Operation("strong", "Strong read", "strong"),
    Operation("strong-during-writes", "Strong read during writes", "strong", during_writes=True),
    Operation("strong-local-voter", "Strong read at the local voter", "strong", pinned_to="voter"),
    Operation("strong-local-learner", "Strong read at the local learner", "strong", pinned_to="learner"),
    *(Operation(f"bounded-{bound}ms", f"Bounded read, {bound} ms", f"bounded:{bound}ms", bound) for bound in BOUNDS_MS),
    Operation("eventual", "Eventual read", "eventual", math.inf),
)
LOCAL_READS = (
    Operation("strong-local", "Global key: strong-local read", "strong-local", prefix=GLOBAL_PREFIX),
    Operation(
        "strong-local-during-writes",
        "Global key: the same during other writes",
        "strong-local",
        during_writes=True,
        prefix=GLOBAL_PREFIX,
    ),
    Operation(
        "strong-local-at-learner",
        "Global key: the same at the learner",
        "strong-local",
        pinned_to="learner",
        during_writes=True,
        prefix=GLOBAL_PREFIX,
    ),
)
GLOBAL_PUT = Operation("global-put", "Global key: put", prefix=GLOBAL_PREFIX)
OWN_WRITE = Operation("own-write", "Session read after own write", "session", math.inf)
PUT = Operation("put", "Put")
LOCK = Operation("lock", "Acquire a free lock")
OPERATIONS = (*READS, OWN_WRITE, PUT, LOCK, *LOCAL_READS, GLOBAL_PUT)
