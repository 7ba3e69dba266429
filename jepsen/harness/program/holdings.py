"""The program's sessions and leases: what the nemesis `holders` works with, and what the verdict says about them."""

from collections import Counter
from dataclasses import dataclass, field

import quantity
from harness.program import handovers
from harness.program.cluster_view import ClusterView, NoAnswer
from harness.program.tap.traffic import Holder, Traffic
from report.words import plural

ATTEMPTS = 3  # to read the history, each at another node


@dataclass
class Holdings:
    traffic: Traffic
    view: ClusterView
    expired: Counter[float] = field(default_factory=Counter)  # by TTL, because of the nemesis
    too_long: set[float] = field(default_factory=set)  # TTLs that did not fit into the rest of the test
    handovers: Counter[bytes] = field(default_factory=Counter)
    why_not_counted: str = ""

    @property
    def were_used(self) -> bool:
        return bool(self.traffic.leases or self.traffic.key_owners)

    def has_keys(self, holder: Holder) -> bool:
        """Also learns its TTL. It is false if the cluster does not answer."""
        try:
            state = self.view.state_of(holder.id)
        except NoAnswer:
            return False
        if not state:
            self.traffic.forget(holder.id)
            return False
        holder.ttl = state.ttl
        return state.has_keys

    def has_ended(self, holder: Holder) -> bool:
        try:
            return self.view.state_of(holder.id) is None
        except NoAnswer:
            return False

    def count_handovers(self, foreign_prefix: bytes) -> None:
        """Skips the workload's keys, which are many."""
        ranges = ((b"", foreign_prefix), (foreign_prefix + b"\xff", b""))
        for _ in range(ATTEMPTS if self.were_used else 0):
            try:
                changes = (change for begin, end in ranges for change in self.view.changes(begin, end))
                self.handovers, self.why_not_counted = handovers.count(changes, self.traffic), ""
                return
            except NoAnswer as error:
                self.why_not_counted = str(error)

    def summary(self) -> dict[str, object]:
        return {
            "held": len(self.handovers),
            "changed_hands": len(+self.handovers),
            "handovers": self.handovers.total(),
            "expired": self.expired.total(),
            "ttls_not_tried": self._not_tried(),
        }

    def notes(self) -> list[str]:
        if not self.were_used or self.why_not_counted:
            return []
        changed = f"{len(+self.handovers):,} of the program's {len(self.handovers):,} locks, elections and leased keys"
        note = f"{changed} changed hands, {plural(self.handovers.total(), 'time')} in all"
        return [note + (f". Holders that were made to expire: {self.expired.total():,}" if self.expired else "")]

    def caveats(self) -> list[str]:
        caveats = []
        if self.why_not_counted:
            caveats.append(f"the handovers of the program's locks could not be counted ({self.why_not_counted})")
        elif self.were_used and not self.handovers.total():
            caveats.append("none of the program's locks, elections and leases changed hands")
        if ttls := ", ".join(map(quantity.show, self._not_tried())):
            caveats.append(f"holders with a TTL of {ttls} were not tried, because they need a longer --time")
        return caveats

    def _not_tried(self) -> list[float]:
        return sorted(self.too_long - set(self.expired))
