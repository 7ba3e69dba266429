"""What a crowd asks for. Times are in seconds, and sizes in bytes."""

import functools
import itertools
import random
from typing import NamedTuple

NATIVE, V1, GRPC, JSON, JSON2 = TRANSPORTS = ("native", "v1", "grpc", "json", "json-http2")
# A fetch is a transaction that gets the document and puts its own key. A take deletes its own key, and returns the value.
GET, LIST, STREAM, LEASE_KEYS, FETCH, TAKE = REPLIES = ("get", "list", "range-stream", "lease-keys", "fetch", "take")
WRITES = (FETCH, TAKE)
Cell = tuple[str, str]  # a transport and a kind of reply
CELLS = tuple(
    (transport, reply) for transport in TRANSPORTS for reply in REPLIES if reply != STREAM or transport == GRPC
)

SMALLEST_MEMORY = 384 << 20  # of --memory. It leaves a pool of 41 MiB for clients
TOTAL_BYTES = 48_000_000  # of all replies. They exceed that pool even after the sockets have taken their part
TCP_WINDOW = 64 << 10  # A larger one would move the replies from the node's memory into its sockets.
SHAPES = ((48, 1), (72, 1), (15, 8), (4, 100))  # connections, and the calls in flight on each
DOCUMENT, FOLDER, LEASE = "crowd/document", "crowd/folder/", 4242
ITEM_BYTES, LEASED_KEY_BYTES = 15_000, 4000  # Smaller ones would cost the readers more CPU time than the node.


class Request(NamedTuple):
    reply: str
    key: str  # is unique, and the one that a write changes
    idempotency_key: str = ""
    resume: str = ""  # where the previous page ended


class Crowd(NamedTuple):
    cells: tuple[Cell, ...]  # The connections take these in turn.
    connections: int
    depth: int
    seconds: float  # that a connection needs to read its values
    compacts: bool = False  # The history is compacted meanwhile.
    keyed: bool = False  # Writes have idempotency keys, so they may be declined at the limit on stored results.
    name: str = "calls"  # separates the keys of several crowds

    @property
    def reply_bytes(self) -> int:
        return TOTAL_BYTES // (self.connections * self.depth)

    @property
    def bytes_per_second(self) -> float:
        """Of each connection."""
        return TOTAL_BYTES / self.connections / self.seconds

    @property
    def transfer_seconds(self) -> float:
        """Of the slowest connection. Base64 lengthens the values of etcd's JSON API by a third."""
        return self.seconds * (4 / 3 if any(transport in (JSON, JSON2) for transport, _ in self.cells) else 1)

    @property
    def prefix(self) -> str:
        return f"crowd/{self.name}/"

    def readers(self) -> list[tuple[str, list[Request]]]:
        """The transport and the requests of each connection."""
        readers = []
        for number, (transport, reply) in zip(range(self.connections), itertools.cycle(self.cells)):
            keys = (f"{self.prefix}{number}/{call}" for call in range(self.depth))
            readers.append((transport, [Request(reply, key, key if self.keyed else "") for key in keys]))
        return readers

    def requests(self) -> list[Request]:
        return [request for _, requests in self.readers() for request in requests]

    def __str__(self) -> str:
        return (
            f"{self.connections} slow readers of {self.depth} x {self.reply_bytes} bytes in {self.seconds:g} s: "
            + ", ".join(map(" ".join, self.cells))
            + self.compacts * "; compactions"
            + self.keyed * "; idempotency keys"
        )


def choose(chance: random.Random) -> Crowd:
    connections, depth = chance.choice(SHAPES)
    seconds = chance.choice((2, 4, 8))  # The longest exceeds the 7 s for which a call without a deadline waits.
    if chance.random() < 0.08:
        return Crowd(((NATIVE, FETCH), (V1, FETCH)), connections, depth, seconds, keyed=True)
    # Takes are the rarest, because all members must first store their values. Only one transport has RangeStream.
    weights = [{TAKE: 1, FETCH: 4, STREAM: 5}.get(reply, 2) for _, reply in CELLS]
    cells = tuple(chance.choices(CELLS, weights, k=chance.choice((1, 2, 4))))
    # As on etcd, a compaction may end a RangeStream.
    return Crowd(cells, connections, depth, seconds, compacts=(GRPC, STREAM) not in cells and chance.random() < 0.5)


@functools.cache
def values_of(reply: str, size: int) -> list[bytes]:
    """The values or keys of a complete reply. Text keeps its size in the JSON of /v1/."""
    if reply == LEASE_KEYS:
        return [
            (b"crowd/leased/%04d" % number).ljust(LEASED_KEY_BYTES, b"k") for number in range(size // LEASED_KEY_BYTES)
        ]
    text = random.Random(0).randbytes(size // 2).hex().encode()
    return (
        [text[start : start + ITEM_BYTES] for start in range(0, len(text), ITEM_BYTES)]
        if reply in (LIST, STREAM)
        else [text]
    )
