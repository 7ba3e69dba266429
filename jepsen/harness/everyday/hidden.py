"""Short writes whose cost is hidden in the stored data, and the stock of data that is stored for them before the load."""

from typing import NamedTuple

# The scheduler's ceiling on hidden work, for one user and commit round trip (docs/reference/server.md#expensive-writes).
CEILING_BYTES, CEILING_KEYS = 12_000_000, 4000
FREE_BYTES = 16 << 10  # Every write's first allowance covers a stored value of this size.
DOCUMENT_SIZES = (100_000, 500_000, 500_000, 900_000)  # The largest leaves space for appends.
RANGE_KEYS = (1, 30, 30, 30, 300, 300, 2000)


class Kind(NamedTuple):
    operation: str
    ranged: bool = False  # It visits a range of small values, and not one large document.
    consumes: bool = False  # Each call needs stock of its own.


KINDS = {
    "compare": Kind("compare"),
    "fetch": Kind("fetch"),
    "append": Kind("append"),
    "replace": Kind("put", consumes=True),
    "swap": Kind("swap", consumes=True),
    "take": Kind("take", consumes=True),
    "count": Kind("count", ranged=True),
    "clear": Kind("clear", ranged=True, consumes=True),
}


class Stock(NamedTuple):
    """A document of `size` bytes, or a range of `keys` keys. Their values have that size, or one byte."""

    size: int = 0
    keys: int = 0

    @property
    def work(self) -> float:
        """Of one visit, in ceilings."""
        return (self.size / CEILING_BYTES if self.size > FREE_BYTES else 0) + self.keys / CEILING_KEYS
