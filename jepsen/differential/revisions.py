"""Converts between etcd's revisions, which are consecutive, and Quorate's, which are log indexes with gaps."""

import bisect
import random
from typing import Any

FUTURE = 10**9  # a revision that neither store reaches


class Revisions:
    """Requests are generated and replies are compared in etcd's revisions."""

    def __init__(self, revision: int, index: int, chance: random.Random) -> None:
        """Takes the revisions that etcd and Quorate gave to the same write."""
        self.indexes = [0] + [index - 1] * (revision - 1) + [index]  # by etcd's revision
        self.floor = 1
        self._chance = chance

    @property
    def current(self) -> int:
        return len(self.indexes) - 1

    def exact_index(self, revision: int) -> int:
        if revision <= 0 or revision == FUTURE:
            return revision
        return self.indexes[revision] if revision <= self.current else self.indexes[-1] + 1

    def to_quorate(self, value: Any, name: str = "") -> Any:
        """Converts a request. Where all indexes of a gap mean the same, it picks one at random."""
        if isinstance(value, list):
            return [self.to_quorate(item) for item in value]
        if isinstance(value, dict):
            return {field: self.to_quorate(item, field) for field, item in value.items()}
        if not name.endswith("revision"):
            return value
        index = self.exact_index(value)
        if 0 < value < self.current and (name == "revision" or name.startswith("max_")):
            return self._chance.randint(index, max(index, self.indexes[value + 1] - 1))
        if self.floor < value <= self.current and name.startswith(("min_", "start_")):
            return self._chance.randint(min(self.indexes[value - 1] + 1, index), index)
        return index

    def to_etcd(self, value: Any, name: str = "") -> Any:
        """Converts a reply. Only a header may name an index that changed no key."""
        if isinstance(value, list):
            return [self.to_etcd(item) for item in value]
        if isinstance(value, dict):
            return {field: self.to_etcd(item, field) for field, item in value.items()}
        if not name.endswith("revision") or not value:
            return value
        revision = bisect.bisect_right(self.indexes, value) - 1
        return (
            revision
            if name == "revision" or self.indexes[revision] == value
            else f"index {value}, which changed nothing"
        )
