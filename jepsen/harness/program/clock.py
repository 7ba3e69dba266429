"""Converts the times of the program's history to the times of the test. No verdict depends on this."""

import time
from dataclasses import dataclass

SLACK_US = 100_000  # by which a time may lie outside the program's run


@dataclass(frozen=True)
class Period:
    first: int
    last: int

    @property
    def length(self) -> int:
        return self.last - self.first


@dataclass(frozen=True)
class Placement:
    recorded: Period
    drawn: Period
    is_exact: bool

    def __call__(self, at: int) -> int:
        return max(0, self.drawn.first + (at - self.recorded.first) * self.drawn.length // max(1, self.recorded.length))


def unix_origin_us(origin_us: int) -> int:
    """Converts the test's origin from the monotonic clock to Unix time."""
    return origin_us + (time.time_ns() - time.monotonic_ns()) // 1000


def place(recorded: Period, first_us: int | None, ran: Period, origin_us: int) -> Placement:
    """`first_us` is the first event's time on the program's clock, if it has one.

    `ran` lasts from the program's start to its last write to the file. `origin_us` is the test's start on the
    monotonic clock.
    """
    if first_us is None:
        return Placement(recorded, ran, False)
    for origin in (origin_us, unix_origin_us(origin_us)):
        drawn = Period(first_us - origin, first_us - origin + recorded.length)
        if ran.first - SLACK_US <= drawn.first and drawn.last <= ran.last + SLACK_US:
            return Placement(recorded, drawn, True)
    if ran.length / 2 <= recorded.length <= ran.length:  # The unit is plausible, and only the origin is unknown.
        return Placement(recorded, Period(ran.last - recorded.length, ran.last), False)
    return Placement(recorded, ran, False)
