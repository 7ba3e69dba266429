"""The same watches in both stores: one stream at etcd, and one that starts at each of Quorate's nodes."""

import functools
import itertools
import random

from differential.calls import Address, Fields
from differential.comparison import Difference, Documented, compare_events
from differential.generator import MAX_KEY_BYTES
from differential.pair import MARKER, Pair
from differential.watch_stream import Watch, WatchStream

TOO_LARGE = {"rejected": "etcdserver: request is too large"}


class Watches:
    def __init__(self, pair: Pair, prefix: str) -> None:
        self._pair, self._stores, self._longest_key = pair, pair.stores, MAX_KEY_BYTES - len(prefix)
        self._theirs = WatchStream(lambda: pair.stores.etcd.address, is_quorate=False)
        self._ours = {
            node: WatchStream(functools.partial(self._address, node), is_quorate=True) for node in pair.stores.nodes
        }
        self._open: dict[int, WatchStream] = {}  # Quorate's stream for each watch ID
        self._ids = itertools.count(1)

    def add(self, request: Fields) -> None:
        self._leave_faulty_node()
        watch_id, stream = next(self._ids), self._ours[self._stores.healthy_node()]
        stream.add(watch_id, self._pair.revisions.to_quorate(request))
        longest = max(len(request.get(name, b"")) for name in ("key", "range_end"))
        if stream.watches[watch_id].end == TOO_LARGE and longest > self._longest_key:
            self._pair.counts[Documented.LONG_KEY] += 1
            return
        self._theirs.add(watch_id, request)
        self._open[watch_id] = stream

    def cancel_one(self, chance: random.Random) -> None:
        """Keeps the first watch."""
        self.compare()
        if others := sorted(self._open)[1:]:
            watch_id = chance.choice(others)
            self._theirs.cancel(watch_id)
            self._open[watch_id].cancel(watch_id)

    def compare(self) -> None:
        """Compares all events since the previous comparison."""
        revisions = self._pair.revisions
        self._pair.call("Put", MARKER)  # A watch that starts in the future would hold back the progress of its stream.
        self._leave_faulty_node()
        self._theirs.catch_up(revisions.current)
        for stream in self._ours.values():
            stream.catch_up(revisions.indexes[-1])
        for watch_id, stream in list(self._open.items()):
            ours, theirs = stream.watches[watch_id], self._theirs.watches[watch_id]
            if self._outlived_a_forgotten_compact(ours, theirs):
                self._pair.counts[Documented.FORGOTTEN_COMPACT] += 1
                self._open.pop(watch_id).cancel(watch_id)
                continue
            if revisions.to_etcd(ours.end) != theirs.end:
                raise Difference(
                    "a watch ends differently",
                    request=theirs.request,
                    quorate=revisions.to_etcd(ours.end),
                    etcd=theirs.end,
                )
            compare_events(theirs.request, revisions.to_etcd(ours.events), list(theirs.events))
            self._pair.counts["events"] += len(theirs.events)
            ours.events, theirs.events = [], []
            if ours.end:
                del self._open[watch_id]

    def close(self) -> None:
        for stream in (self._theirs, *self._ours.values()):
            stream.disconnect()

    def _outlived_a_forgotten_compact(self, ours: Watch, theirs: Watch) -> bool:
        forgetful = {self._stores.nodes[node].address for node in self._stores.forgetful}
        return bool(not ours.end and theirs.end and theirs.end.get("compact_revision") and ours.addresses & forgetful)

    def _address(self, node: int) -> Address:
        return self._stores.nodes[self._stores.healthy_node() if node == self._stores.faulty else node].address

    def _leave_faulty_node(self) -> None:
        for stream in self._ours.values():
            if self._stores.faulty and stream.address == self._stores.nodes[self._stores.faulty].address:
                stream.disconnect()
