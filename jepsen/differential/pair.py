"""Executes one call in both stores, which therefore hold the same data between calls."""

import collections
import contextlib
import random

from differential.calls import (
    ALL_KEYS,
    UNAVAILABLE,
    UNUSED_KEY,
    Endpoint,
    Failure,
    Fields,
    Reply,
    is_serializable,
    is_unavailable,
    may_write,
    revision_of,
)
from differential.comparison import Difference, Documented, compare_replies, may_be_documented_duplicate
from differential.revisions import FUTURE, Revisions
from differential.stores import Stores, attempts
from differential.watch_stream import WatchStream

Counts = collections.Counter[str | Documented]

MARKER = {"key": b"marker"}
NOT_EXECUTED = "etcdserver: no leader"


class Pair:
    def __init__(self, stores: Stores, chance: random.Random, counts: Counts) -> None:
        self.stores, self.counts, self._chance = stores, counts, chance
        stores.ask_etcd("DeleteRange", ALL_KEYS)
        self.revisions = Revisions(
            revision_of(stores.ask_etcd("Put", MARKER)), revision_of(stores.ask_quorate("Put", MARKER)), chance
        )
        self.highest = 0  # of Quorate's headers
        self._highest_at = dict.fromkeys(stores.nodes, 0)
        self.call("Compact", {"revision": self.revisions.current})

    def call(self, method: str, request: Fields) -> None:
        """Repeats the call until Quorate has executed or rejected it, and then sends it to etcd."""
        converted = (
            {**request, "revision": self.revisions.exact_index(request["revision"])}
            if method == "Compact"
            else self.revisions.to_quorate(request)
        )
        as_json = self._chance.random() < 0.3
        for _ in attempts(f"{method} is still unavailable"):
            ours = self._send(self.stores.healthy_node(), method, converted, as_json)
            if not is_unavailable(ours):
                return self.replay(method, request, ours, as_json)
            if may_write(method, request) and (index := self._find_effect(method, converted)) is not None:
                if isinstance(ours, Failure) and ours.message == NOT_EXECUTED:
                    raise Difference(
                        "a write was executed although its error denies that", request=request, quorate=ours
                    )
                self.counts["writes without a reply"] += 1
                return self._record(method, request, index, self.stores.ask_etcd(method, request))

    def replay(self, method: str, request: Fields, ours: Reply, as_json: bool = False) -> None:
        """Sends etcd a call that Quorate has answered, and compares the replies."""
        self.counts["calls"] += 1
        if may_be_documented_duplicate(request, ours) and self._etcd_accepts(request):
            self.counts[Documented.DUPLICATE] += 1
            return
        theirs = self.stores.etcd.call(
            "Range" if method == "RangeStream" else method, request, as_json
        )  # It is new in 3.7.
        if not isinstance(theirs, Failure) and not isinstance(ours, Failure):
            if (
                may_write(method, request)
                and method in ("Txn", "DeleteRange")
                and revision_of(theirs) == self.revisions.current
            ):
                self.counts[Documented.EMPTY_WRITE] += 1
            self._record(method, request, revision_of(ours), theirs)
        if documented := compare_replies(method, request, self.revisions.to_etcd(ours), theirs):
            self.counts[documented] += 1

    def read_at_faulty_node(self, node: int, request: Fields) -> None:
        """A node that is cut off may refuse a linearizable read, but must not answer it with old data."""
        request = {**request, "serializable": False}
        with contextlib.closing(Endpoint(self.stores.nodes[node].address, {"grpc-timeout": "100m"})) as endpoint:
            ours = endpoint.call("Range", self.revisions.to_quorate(request))
        if not is_unavailable(ours):
            self.replay("Range", request, ours)

    def unrecorded_changes(self) -> list[int]:
        """Returns the indexes at which Quorate has changed keys since the last write that etcd also executed."""
        barrier = revision_of(
            self.stores.ask_quorate("DeleteRange", UNUSED_KEY)
        )  # It commits after all earlier entries.
        stream = WatchStream(lambda: self.stores.nodes[self.stores.healthy_node()].address, is_quorate=True)
        try:
            stream.add(1, {**ALL_KEYS, "start_revision": self.revisions.indexes[-1] + 1})
            stream.catch_up(barrier)
        finally:
            stream.disconnect()
        return sorted({event.kv.mod_revision for event in stream.watches[1].events})

    def _record(self, method: str, request: Fields, index: int, theirs: Fields) -> None:
        if revision_of(theirs) > self.revisions.current:
            if index <= self.revisions.indexes[-1]:
                raise Difference("a write has no new revision", request=request, quorate=index)
            self.revisions.indexes.append(index)
        if method == "Compact":
            self.revisions.floor = request["revision"]
            self.stores.note_compaction()
        self.highest = max(self.highest, index)

    def _send(self, node: int, method: str, request: Fields, as_json: bool) -> Reply:
        endpoint = self.stores.nodes[node]
        reply = endpoint.call(method, request, as_json)
        revision, serializable = revision_of(reply), is_serializable(method, request)
        lowest = self._highest_at[node] if serializable else self.highest
        if not isinstance(reply, Failure) and revision < lowest:
            raise Difference(
                f"the revision of {method} goes backwards", request=request, quorate=revision, earlier=lowest
            )
        if serializable and revision < self.highest:  # Followers lag in etcd too, so the read is repeated later.
            for _ in attempts(f"node {node} still lags"):
                probe = endpoint.call("Range", {**UNUSED_KEY, "serializable": True})
                if is_unavailable(probe) or node == self.stores.faulty:
                    return Failure(UNAVAILABLE, "the node has failed")
                if revision_of(probe) >= self.highest:
                    break
            reply = endpoint.call(method, request, as_json)
        self._highest_at[node] = max(self._highest_at[node], revision_of(reply))
        return reply

    def _find_effect(self, method: str, request: Fields) -> int | None:
        """After an unknown outcome, returns the index of the changed keys, 0 for any other effect, or None for no effect."""
        if changes := self.unrecorded_changes():
            if len(changes) > 1:
                raise Difference("one write changed keys at several revisions", request=request, quorate=changes)
            return changes[0]
        if method != "Compact":
            ours, theirs = self.stores.lease_ids()
            return 0 if ours != theirs else None
        if not self.revisions.exact_index(self.revisions.floor) < request["revision"] < FUTURE:
            return None
        for _ in attempts("Range is still unavailable"):
            below = self.stores.nodes[self.stores.healthy_node()].call(
                "Range", {**MARKER, "revision": request["revision"] - 1}
            )
            if not is_unavailable(below):
                break
        return 0 if isinstance(below, Failure) else None

    def _etcd_accepts(self, txn: Fields) -> bool:
        """Lets etcd validate a transaction in a branch that is never taken."""
        never = {**UNUSED_KEY, "target": "VERSION", "result": "LESS", "version": 0}
        return not isinstance(
            self.stores.etcd.call("Txn", {"compare": [never], "success": [{"request_txn": txn}]}), Failure
        )
