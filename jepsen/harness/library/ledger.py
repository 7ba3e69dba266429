"""The facts against which the journal is checked. Times are in microseconds."""

import bisect
import collections
import itertools
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

Json = dict[str, Any]
Problems = Iterator[str]

# As in jepsen/workload/library/keys.h.
HISTORY_PREFIX = "lib/"
DATA = "lib/data/"
ELECTION = "lib/held/election"
PROCLAIMED = ELECTION + "\0lock/value"


class Change(NamedTuple):
    revision: int
    key: str
    value: str | None  # None for a delete
    previous: str | None


class Progress:
    """The highest index that some entries had reported by each time."""

    def __init__(self, entries: Iterable[Json]) -> None:
        reports = sorted((entry["at"], max(entry.get("index", 0), entry.get("seen", 0))) for entry in entries)
        self._times = [at for at, _ in reports]
        self._highest: list[int] = list(itertools.accumulate((index for _, index in reports), max, initial=0))

    def before(self, time: float) -> int:
        return self._highest[bisect.bisect_left(self._times, time)]


class Ledger:
    def __init__(self, versions: dict[str, list[Any]], entries: list[Json], stall: float) -> None:
        """`stall` is the longest time that may pass between an event in the library and its entry."""
        self.stall = stall
        self._keys = sorted(versions)
        self._changes = {
            key: [
                Change(revision, key, value, previous)
                for (_, previous), (revision, value) in itertools.pairwise([(0, None), *listed])
            ]
            for key, listed in versions.items()
        }
        self.revisions_of: dict[str | None, set[int]] = collections.defaultdict(set)  # by value
        for change in itertools.chain(*self._changes.values()):
            self.revisions_of[change.value].add(change.revision)
        self.rewrites = {  # by revision
            revision: entry
            for entry in entries
            if "rewrites" in entry
            for revision in self.revisions_of[entry["value"]]
        }
        self.committed = Progress(entries)
        by_client = collections.defaultdict(list)
        for entry in entries:
            by_client[entry.get("client")].append(entry)
        self.seen_by = {client: Progress(own) for client, own in by_client.items()}

    def keys(self, bounds: list[str]) -> list[str]:
        """The keys of a range that may have existed at any time."""
        return self._keys[bisect.bisect_left(self._keys, bounds[0]) : bisect.bisect_left(self._keys, bounds[1])]

    def version(self, key: str, index: int) -> Change:
        """The last change of the key up to the index."""
        count = self._count(key, index)
        return self._changes[key][count - 1] if count else Change(0, key, None, None)

    def items(self, keys: list[str], index: int) -> list[list[Any]]:
        versions = (self.version(key, index) for key in keys)
        return [[one.key, one.value, one.revision] for one in versions if one.value is not None]

    def changes(self, keys: list[str], after: int, through: float) -> list[Change]:
        return sorted(
            change for key in keys for change in self._changes[key][self._count(key, after) : self._count(key, through)]
        )

    def _count(self, key: str, index: float) -> int:
        return bisect.bisect_right(self._changes[key], index, key=lambda change: change.revision)


def difference(found: list[Any], expected: list[Any]) -> str:
    """Describes the first difference between two lists, or returns an empty string."""
    pairs = itertools.zip_longest(found, expected, fillvalue="nothing")
    return next((f"{one} instead of {other}" for one, other in pairs if one != other), "")
