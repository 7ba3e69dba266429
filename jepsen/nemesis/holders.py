"""Makes the sessions and leases of the user's own program expire, while their holders believe that they still have them."""

import signal
import time
from collections.abc import Generator, Iterator
from typing import TYPE_CHECKING

import quantity
from nemesis import Fault, Nemesis

if TYPE_CHECKING:  # The harness imports this package.
    from harness.program.holdings import Holdings
    from harness.program.process_tree import Process
    from harness.program.tap.traffic import Holder

POLL, SLOW_POLL = 0.02, 0.2  # seconds
AT_WRITE_SHARE = 0.75  # of the faults. A write that arrives after the takeover exposes a missing fence.
CATCH_TIME = 1.0  # seconds to wait for a holder's write, and then again for any write
MAX_CANDIDATES, MAX_QUESTIONS = 32, 3  # for each attempt
TAKEOVER = (1.0, 5.0)  # The others get half a TTL to take over, within these seconds, or up to twice that.


class Holders(Nemesis):
    name = "holders"
    help = "cut off or freeze the holder of one of your program's leases or sessions, until that has expired"
    always = recurs = needs_program = True

    def __init__(self) -> None:
        super().__init__()
        self.frozen: list["Process"] = []

    def begin(self) -> Fault:
        self.holdings: "Holdings" = self.cluster.holdings
        self.traffic = self.holdings.traffic
        self.deadline = time.monotonic() + self.seconds
        self.fault = Fault([], "the program had no further lease or session whose TTL fits", missed=True)
        self.steps = self.scene()
        return self.fault

    def step(self) -> float | None:
        return next(self.steps, None)

    def end(self) -> None:
        for process in reversed(self.frozen):
            process.send(signal.SIGCONT)
        self.cluster.holdings.traffic.heal()

    def scene(self) -> Iterator[float]:
        while not (victim := (yield from self.aim())):
            self.traffic.heal()
            yield SLOW_POLL
        ttl = victim.ttl or 0.0
        rivals = [other for other in self.traffic.holders()[:MAX_CANDIDATES] if other is not victim]
        self.fault.detail = f"{self.strike(victim, rivals)}, which has a TTL of {quantity.show(ttl)}"
        self.fault.detail += ", and a write is delayed" if self.traffic.caught else ""
        self.fault.missed = False
        yield POLL
        while not self.holdings.has_ended(victim):
            yield SLOW_POLL
        self.holdings.expired[ttl] += 1
        self.traffic.forget(victim.id)
        if not self.frozen and victim.client and all(other.client == victim.client for other in rivals):
            self.traffic.admit_new_links()  # Only this client can take over.
        yield min(max(TAKEOVER[0], ttl / 2), TAKEOVER[1]) * self.random.uniform(1, 2)

    def aim(self) -> Generator[float, None, "Holder | None"]:
        """Returns a holder whose client is now cut off, or None."""
        if not self.candidates():
            return None
        if self.random.random() < AT_WRITE_SHARE:
            yield from self.catch_write()
        for holder in self.ranked(self.candidates())[:MAX_QUESTIONS]:
            if self.holdings.has_keys(holder) and self.fits(holder) and self.traffic.cut_off(holder):
                return holder
        return None

    def catch_write(self) -> Iterator[float]:
        for only_of_holders in (True, False):
            self.traffic.catch_write(only_of_holders)
            deadline = time.monotonic() + CATCH_TIME
            while not self.traffic.caught and time.monotonic() < deadline:
                yield POLL
        self.traffic.stop_catching()

    def candidates(self) -> list["Holder"]:
        return [holder for holder in self.traffic.holders() if self.fits(holder)][:MAX_CANDIDATES]

    def fits(self, holder: "Holder") -> bool:
        if holder.ttl is None or time.monotonic() + holder.ttl + TAKEOVER[0] <= self.deadline:
            return True
        self.holdings.too_long.add(holder.ttl)
        return False

    def ranked(self, holders: list["Holder"]) -> list["Holder"]:
        """The likeliest sender of the caught write comes first. Otherwise, a TTL that has not been tried does."""
        if self.random.random() < 0.5:
            self.random.shuffle(holders)
        else:  # The oldest claim is at the front of a lock's queue.
            holders.sort(key=lambda holder: holder.claimed_us or 0)
        if not (link := self.traffic.caught):
            return sorted(holders, key=lambda holder: holder.ttl in self.holdings.expired)
        if senders := [holder for holder in holders if holder.uses(link)]:
            return senders
        lineage = sender.lineage() if (sender := link.find_process()) else set()

        def kinship(holder: "Holder") -> int:
            process = self.traffic.process_of(holder)
            return len(lineage & process.lineage()) if process else 0

        return sorted(holders, key=kinship, reverse=True)

    def strike(self, victim: "Holder", rivals: list["Holder"]) -> str:
        """A frozen process cannot notice its loss, but the holders of another process must be able to take over."""
        process = self.traffic.process_of(victim)
        others = {other for other in map(self.traffic.process_of, rivals) if other and other != process}
        if not process or not others:
            return f"the program's client is cut off from {victim.id}"
        self.frozen = process.freeze(others)
        return f"SIGSTOP of the program's process {process.pid} with {victim.id}"
