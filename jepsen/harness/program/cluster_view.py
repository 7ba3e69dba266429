"""Asks the nodes about the program's sessions, leases and keys. The numbers of fields are those of client/proto."""

import json
from collections.abc import Iterator
from dataclasses import dataclass

import wire
from cluster import Cluster
from harness.program.tap.calls import SESSION, HolderId
from wire import decode, encode, first

QUICK, PATIENT = 0.3, 10.0  # seconds. A nemesis that waits for an answer delays the other faults.


class NoAnswer(Exception):
    """The next question goes to another node."""


@dataclass(frozen=True)
class HolderState:
    ttl: float
    has_keys: bool


@dataclass(frozen=True)
class Change:
    key: bytes
    index: int
    deleted: bool
    lease: int


class ClusterView:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self._failures = cluster, 0

    def state_of(self, holder: HolderId) -> HolderState | None:
        """Returns None if it has ended."""
        if holder.kind == SESSION:
            rows = json.loads(self._ask(QUICK, wire.OBSERVE, b"", f"sessions/{holder.number}".encode()).value)
            row = next((row for row in rows["sessions"] if row["id"] == holder.number), None)
            return row and HolderState(row["ttl_ms"] / 1000, bool(row["keys"]))
        page = decode(self._ask(QUICK, wire.LEASES, encode((3, holder.number), (5, 1))).value)
        return HolderState(first(decode(page[1][0]), 2) / 1e6, 2 in page) if 1 in page else None

    def changes(self, begin: bytes, end: bytes) -> Iterator[Change]:
        """Yields the retained history of a range of keys."""
        status = self._ask(PATIENT, wire.HISTORY, b"")
        index, last = first(decode(first(decode(status.value), 1, b"")), 3), status.certificate.applied_index
        skip = 0
        while index < last:
            request = encode((2, encode((4, index))), (3, begin), (4, end), (6, 1), (7, skip), (10, last))
            page = decode(self._ask(PATIENT, wire.WATCH, request).value)
            for change in map(decode, page.get(1, [])):
                lease = first(decode(first(change, 6, b"")), 4)
                yield Change(first(change, 1, b""), first(change, 2), bool(first(change, 3)), lease)
            index = first(decode(first(page, 2, b"")), 4)
            skip = first(page, 4) + len(page.get(1, [])) if first(page, 3) else 0

    def _ask(self, timeout: float, kind: int, header: bytes, body: bytes = b"") -> wire.Reply:
        """A strong read comes first, so that the node is current."""
        nodes = list(self._cluster)
        node = nodes[self._failures % len(nodes)]
        try:
            with wire.Connection((node.host, node.client_port), timeout, tls=node.tls) as connection:
                reply = connection.get(b"any", deadline_ms=int(timeout * 1000))
                reply = connection.call_many([(kind, header, body)])[0] if reply.ok else reply
            if reply.ok or reply.code == wire.Code.LEASE_NOT_FOUND:
                return reply
            reason = f"{reply.code.name}: {reply.message}"
        except (wire.NotSent, wire.Lost) as error:
            reason = str(error)
        self._failures += 1
        raise NoAnswer(f"node {node.id}: {reason}")
