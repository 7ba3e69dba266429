"""The writes of the workload, from which the events of any watch follow."""

import bisect
import collections
import itertools
import math
from collections.abc import Iterable
from typing import NamedTuple


class KeyRange(NamedTuple):
    """One key, or all keys under a prefix that ends with a slash."""

    name: str

    @property
    def is_prefix(self) -> bool:
        return self.name.endswith("/")


class Event(NamedTuple):
    revision: int
    key: str
    deleted: bool = False


class Change(NamedTuple):
    event: Event  # Its revision is 0 if the outcome of the write is unknown.
    invoked: int  # microseconds
    returned: int


class Changes:
    """An index of the changes of a finished test."""

    def __init__(self, changes: Iterable[Change]) -> None:
        self._by_range: dict[str, list[Change]] = collections.defaultdict(list)
        ordered = sorted(changes)
        for change in ordered:
            key = change.event.key
            for name in key, key[: key.rfind("/") + 1]:
                self._by_range[name].append(change)
        known = [change for change in ordered if change.event.revision]
        self._revisions = [change.event.revision for change in known]
        self._invoked = list(itertools.accumulate((change.invoked for change in known), max, initial=0))
        returns = itertools.accumulate((change.returned for change in reversed(known)), min, initial=math.inf)
        self._returned = list(returns)[::-1]

    def of(self, keys: KeyRange) -> list[Change]:
        """In the order of their revisions. A prefix has only the keys directly under it."""
        return self._by_range.get(keys.name, [])

    def written_after(self, revision: int) -> int:
        """A time at which this revision was not yet committed."""
        return self._invoked[bisect.bisect_right(self._revisions, revision)]

    def overtaken_by(self, revision: int) -> float:
        """A time at which a higher revision was committed."""
        return self._returned[bisect.bisect_right(self._revisions, revision)]
