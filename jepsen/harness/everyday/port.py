"""What a caller needs from its connection to the HTTP port or the etcd port."""

import random
from collections.abc import Iterator
from typing import Protocol

from harness.everyday.script import Call
from wire import MAX_VALUE_BYTES

_TEXT = random.Random(0).randbytes(MAX_VALUE_BYTES // 2).hex().encode()


def value_of(call: Call) -> bytes:
    """Text keeps its size in JSON."""
    return _TEXT[: call.size]


class Port(Protocol):
    """Any failure raises one of callers.FAILURES."""

    held: str  # what acquire() acquires
    in_order: bool  # whether the node starts a pipelined call only after the previous one

    def exchange(self, calls: list[Call]) -> Iterator[None]:
        """Sends all calls without waiting, and yields after each reply."""

    def acquire(self, ttl: int) -> None:
        """Grants a lease, and attaches a key to it."""

    def renew(self, idempotency_key: str) -> bool:
        """Returns false if the lease has ended. The key may be empty."""

    def is_held(self) -> bool:
        """Whether the key still exists."""

    def close(self) -> None:
        """The next call connects again."""
