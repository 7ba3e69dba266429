"""Small writes beside counting transactions. The nodes take virtual time for the rows and bytes that a command visits."""

import random
from typing import NamedTuple

from harness.everyday.hidden import Stock

ROW_NANOSECONDS, BYTE_NANOSECONDS = 2000, 1  # about the cost of a key on disk
RANGE, PUT_KEY = "counted/", "beside-counts"
PUT_RATE, PUT_DEPTH = 100, 64  # The depth keeps slow puts from delaying the next ones.
SECONDS_ALONE, SECONDS_BESIDE = 2, 6  # of the puts, before and after the counts begin
APPLIER_SECONDS = 2  # of all counts together. This bounds the CPU time
APPLIER_SHARE = 1 / 3  # which the scheduler leaves to them
STOCKS = (Stock(size=256, keys=3000), Stock(size=2000, keys=3000), Stock(size=2000, keys=500))
# Fewer of the cheapest counts would meet the checker's limit without any pacing.
CONNECTIONS_AND_DEPTHS = ((1, 64), (16, 4), (1, 16))


class Counts(NamedTuple):
    port: str
    connections: int
    depth: int  # counts in flight on each connection
    stock: Stock

    @property
    def in_flight(self) -> int:
        return self.connections * self.depth

    @property
    def seconds_each(self) -> float:
        return self.stock.keys * (ROW_NANOSECONDS + self.stock.size * BYTE_NANOSECONDS) / 1e9

    @property
    def total(self) -> int:
        return round(APPLIER_SECONDS / self.seconds_each)

    @property
    def queue_seconds(self) -> float:
        """The time that a count waits for the others in flight."""
        return self.in_flight * self.seconds_each / APPLIER_SHARE

    def __str__(self) -> str:
        return (
            f"small puts beside {self.in_flight} counts in flight on the {self.port} port, "
            f"of {self.stock.keys} keys with values of {self.stock.size} bytes"
        )


def choose(chance: random.Random, ports: tuple[str, ...]) -> Counts:
    return Counts(chance.choice(ports), *chance.choice(CONNECTIONS_AND_DEPTHS), chance.choice(STOCKS))
