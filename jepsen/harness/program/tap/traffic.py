"""What the program's calls have shown, and which of its connections are stalled. The relay and a nemesis share it."""

import threading
from collections.abc import Callable
from dataclasses import dataclass, field

from harness.program.process_tree import Process
from harness.program.tap.calls import LEASE, Call, HolderId

PAUSE_US = 100_000  # A longer time without calls ends a period of activity.


@dataclass(eq=False)
class Link:
    """One connection of the program."""

    find_process: Callable[[], Process | None]  # slow, and works only while the connection is open
    client: str = ""
    holders: set[HolderId] = field(default_factory=set)  # that its calls have named
    watches_since: int | None = None
    is_stalled: bool = False  # in both directions. Its data arrives later, as after TCP's retransmissions.


@dataclass(eq=False)
class Holder:
    """A session or a lease of the program."""

    id: HolderId
    client: str = ""
    process: Process | None = None  # that renews it
    seen_us: int = 0
    claimed_us: int | None = None  # when it last tried to attach a key
    ttl: float | None = None  # seconds, once the cluster has been asked

    def uses(self, link: Link) -> bool:
        return self.id in link.holders or bool(self.client) and self.client == link.client


class Traffic:
    """Thread-safe. Times are those of the test's history."""

    def __init__(self, now_us: Callable[[], int]) -> None:
        self.now_us = now_us
        self.periods: list[tuple[int, int]] = []  # in which calls or watches reached a node
        self.leases: set[int] = set()  # to which the program has tried to attach keys
        self.key_owners: dict[
            tuple[bytes, int], str
        ] = {}  # the client that has attached a key to its session, by log index
        self.caught: Link | None = None  # see catch_write()
        self._lock = threading.RLock()
        self._links: set[Link] = set()
        self._holders: dict[HolderId, Holder] = {}  # except those that are known to have ended
        self._catches: Callable[[Link], bool] | None = None
        self._victim: Holder | None = None

    # For the relay.

    def on_open(self, link: Link) -> None:
        with self._lock:
            self._links.add(link)

    def on_call(self, link: Link, call: Call) -> None:
        """Precedes the delivery of the call, and may stall the link."""
        with self._lock:
            if call.client and (call.renews or not link.client):  # A program may choose the IDs of its other calls.
                link.client = call.client
            for name in call.holders:
                self._on_named(link, name, name in call.claims, call.renews)
            if self._victim and self._victim.uses(link):
                link.is_stalled = True
            elif self._catches and call.writes and not call.claims and self._catches(link):
                self.caught, self._catches, link.is_stalled = link, None, True
            for name in call.holders if call.ends else ():
                self.forget(name)
                link.holders.discard(name)

    def on_delivered(self, link: Link, calls: list[Call]) -> None:
        with self._lock:
            now = self.now_us()
            self._add_period(now, now)
            if link.watches_since is None and any(call.watches for call in calls):
                link.watches_since = now

    def on_attached(self, link: Link, session: HolderId, index: int, keys: list[bytes]) -> None:
        with self._lock:
            self._on_named(link, session, claims=True, renews=False)
            self.key_owners |= {(key, index): link.client or str(session) for key in keys}

    def on_close(self, link: Link) -> None:
        with self._lock:
            if link.watches_since is not None:
                self._add_period(link.watches_since, self.now_us())
            self._links.discard(link)

    def _on_named(self, link: Link, name: HolderId, claims: bool, renews: bool) -> None:
        holder = self._holders.setdefault(name, Holder(name))
        holder.seen_us = self.now_us()
        link.holders.add(name)
        if renews or not holder.client:
            holder.client = link.client
        if renews and not (holder.process and holder.process.is_alive()):
            holder.process = link.find_process()
        if claims:
            holder.claimed_us = holder.seen_us
            if name.kind == LEASE:
                self.leases.add(name.number)

    def _add_period(self, first: int, last: int) -> None:
        while self.periods and first <= self.periods[-1][1] + PAUSE_US:
            first = min(first, self.periods.pop()[0])
        self.periods.append((first, last))

    # For a nemesis.

    def holders(self) -> list[Holder]:
        """Returns those that may have keys, the most recently used first."""
        with self._lock:
            found = [holder for holder in self._holders.values() if holder.claimed_us is not None]
        return sorted(found, key=lambda holder: -holder.seen_us)

    def forget(self, name: HolderId) -> None:
        with self._lock:
            self._holders.pop(name, None)

    def process_of(self, holder: Holder) -> Process | None:
        if holder.process and holder.process.is_alive():
            return holder.process
        with self._lock:
            links = [link for link in self._links if holder.uses(link)]
        return next((one for link in links if (one := link.find_process()) and one.is_alive()), None)

    def catch_write(self, only_of_holders: bool) -> None:
        """Stalls the link of the next write that attaches no key, and names it in `caught`."""

        def is_of_holder(link: Link) -> bool:
            return any(holder.uses(link) for holder in self.holders())

        with self._lock:
            if not self.caught:
                self._catches = is_of_holder if only_of_holders else lambda link: True

    def stop_catching(self) -> None:
        with self._lock:
            self._catches = None

    def cut_off(self, victim: Holder) -> bool:
        """Stalls the present and future links of its client. Returns false if the program has ended the holder."""
        with self._lock:
            if victim.id not in self._holders:
                return False
            self._victim = victim
            for link in self._links:
                link.is_stalled |= victim.uses(link)
            return True

    def admit_new_links(self) -> None:
        with self._lock:
            self._victim = None

    def heal(self) -> None:
        with self._lock:
            self.caught = self._catches = self._victim = None
            for link in self._links:
                link.is_stalled = False
