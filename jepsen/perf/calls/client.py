"""Describes a call independently of the interface, so that each case is written once."""

import contextlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence, Sized
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from cluster import ClusterError

HOST = "127.0.0.1"
TIMEOUT_SECONDS = 30
LEASE_SECONDS = 3600
WRITE_OPERATIONS = ("put", "delete", "delete-range", "grant", "renew", "revoke")
WATCH_OPERATIONS = ("watch", "replay")


class Tally(NamedTuple):
    """The keys, events or leases that a reply reports, and the total size of its values."""

    records: int = 1
    value_bytes: int = 0


def tally(values: Iterable[Sized]) -> Tally:
    sizes = [len(value) for value in values]
    return Tally(len(sizes), sum(sizes))


@dataclass(frozen=True)
class Call:
    """With several keys, a put, a get or a range is one transaction. The keys of ranges and watches are prefixes."""

    operation: str
    keys: Sequence[str] = ()
    expected: Tally = Tally()
    values: Sequence[str] = ()  # One for each key of a put.
    number: int = 0  # A lease, or the first revision of a replay.
    options: Mapping[str, Any] = field(default_factory=dict)  # Further fields of a request of the etcd API.


# The measured part of a round. Its result may be lazy, so that decoding the replies does not slow the calls down.
Work = Callable[[], Iterable[Tally]]


def check(calls: Sequence[Call], replies: Iterable[Tally]) -> None:
    received = list(replies)
    if len(received) != len(calls):
        raise ClusterError(f"{len(calls)} calls had {len(received)} replies")
    for call, reply in zip(calls, received):
        if reply != call.expected:
            raise ClusterError(
                f"{call.operation} {' '.join(call.keys[:3])} returned {reply} instead of {call.expected}"
            )


class Member(NamedTuple):
    system: Any
    etcd_port: int

    def node(self) -> Any:
        """Only for Quorate."""
        return next(node for node in self.system.cluster if node.etcd_port == self.etcd_port)


class Client:
    """One caller at one member. A failed call raises an exception."""

    def __init__(self, member: Member) -> None:
        self.member = member

    def perform(self, call: Call) -> Tally:
        raise NotImplementedError

    def prepare(self, calls: Sequence[Call]) -> Work:
        return lambda: [self.perform(call) for call in calls]

    def close(self) -> None:
        pass


class WatchingClient(Client):
    def watch(self, prefix: str, first_revision: int = 0) -> contextlib.AbstractContextManager[Iterator[Tally]]:
        """Enters once the server has confirmed the watch, and yields its batches of events. The exit cancels it."""
        raise NotImplementedError

    def request(self, call: Call) -> Tally:
        """Performs any call other than a watch or a replay."""
        raise NotImplementedError

    def perform(self, call: Call) -> Tally:
        if call.operation not in WATCH_OPERATIONS:
            return self.request(call)
        total = Tally(0)
        with self.watch(call.keys[0], call.number) as batches:
            while total.records < call.expected.records:
                batch = next(batches)
                total = Tally(total.records + batch.records, total.value_bytes + batch.value_bytes)
        return total
