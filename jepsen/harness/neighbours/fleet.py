"""The many leases that each bystander renews. Who granted a lease decides which permissions its renewal must check."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from harness.neighbours import native_requests
from harness.neighbours.health import SECOND
from harness.neighbours.settings import SENSOR, SHOP
from harness.neighbours.stock import Request

LEASES = 1000  # of each bystander
FIRST_IDS = {SHOP: 100_000, SENSOR: 200_000}
OWNERLESS, FOREIGN, OWN = KINDS = ("leases without an owner", "leases granted by another user", "own leases")


class Fleet(NamedTuple):
    user: str
    prefix: str
    scale: float
    ttl: int  # seconds

    def ids(self, kind: str) -> range:
        first = FIRST_IDS[self.user]
        return range(first + KINDS.index(kind), first + max(len(KINDS), round(LEASES * self.scale)), len(KINDS))

    def grants(self, kind: str) -> Iterator[Request]:
        for lease in self.ids(kind):
            yield native_requests.write("grant_lease", {"id": lease, "ttl_us": self.ttl * SECOND})

    def attachment(self, kind: str) -> Request:
        """Gives each lease a key, which permits the bystander to renew it, and forbids the neighbour to revoke it."""
        return native_requests.range_write(
            {"put": {"key": f"{self.prefix}fleet/{lease}", "value": b"up", "lease": lease}} for lease in self.ids(kind)
        )

    def settings(self) -> dict[str, Any]:
        return {"fleet": {kind: list(self.ids(kind)) for kind in KINDS}, "fleet_ttl_ms": self.ttl * 1000}
