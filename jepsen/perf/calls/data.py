"""Writes the keys and grants the leases that the cases need. Every system gets the same data."""

import base64
import contextlib
import functools
import itertools
import random
from collections.abc import Callable, Iterable, Sequence

from etcd_client import Message
from perf.calls.client import Call, Member, Tally
from perf.calls.etcd_api import Grpc

VALUE_BYTES = 256
NOISE = base64.b64encode(random.Random(1).randbytes(3 << 19)).decode()  # 2 MiB of text, which JSON can carry.
KEYS_PER_WRITE = 128
READY = Call("get", ["ready"], Tally(1, 1))  # A client's first call, which keeps its setup out of the measurement.


class Data:
    """`shrink` divides the sizes of the data sets. The cached properties write their data on first use."""

    def __init__(self, leader: Member, shrink: int, settle: Callable[[], None]) -> None:
        self.leader, self.shrink, self.settle = leader, shrink, settle
        self.random = random.Random(1)
        self.serial = itertools.count()
        self.write(READY.keys, 1)

    def value(self, size: int) -> str:
        start = self.random.randrange(len(NOISE) - size)
        return NOISE[start : start + size]

    def new_prefix(self) -> str:
        return f"new{next(self.serial):06}/"

    def new_keys(self, count: int, prefix: str = "") -> list[str]:
        prefix = prefix or self.new_prefix()
        return [f"{prefix}{number:06}" for number in range(count)]

    def put(self, keys: Sequence[str], size: int = VALUE_BYTES) -> Call:
        return Call("put", keys, Tally(len(keys)), [self.value(size) for _ in keys])

    def perform(self, calls: Iterable[Call]) -> list[Message]:
        with contextlib.closing(Grpc(self.leader)) as client:
            replies = list(client.pipeline(list(calls), 4)())
        self.settle()
        return replies

    def write(self, keys: Sequence[str], size: int = VALUE_BYTES) -> int:
        """Returns the first revision."""
        step = KEYS_PER_WRITE if size <= VALUE_BYTES else 1
        replies = self.perform(self.put(keys[at : at + step], size) for at in range(0, len(keys), step))
        return min(int(reply.header.revision) for reply in replies)

    def grant(self, count: int) -> list[int]:
        return [reply.ID for reply in self.perform([Call("grant")] * count)]

    @functools.cached_property
    def table(self) -> list[str]:
        """10,000 keys under `table/`. Without its last digit, a key is the prefix of ten."""
        keys = self.new_keys(10_000 // self.shrink, "table/")
        self.write(keys)
        return keys

    @functools.cached_property
    def leases(self) -> list[int]:
        return self.grant(600 // self.shrink)

    @functools.cached_property
    def history(self) -> tuple[list[str], int]:
        """The keys of 10,000 changes under `history/`, ten for each key, and the revision of the first change."""
        keys = self.new_keys(max(KEYS_PER_WRITE, 1000 // self.shrink), "history/")
        changes = keys * max(2, 10 // self.shrink)
        return changes, self.write(changes)
