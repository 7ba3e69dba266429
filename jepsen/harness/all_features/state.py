"""The state of the reference model: every version of each key, of each lease and of the history's settings."""

import bisect
import dataclasses
from collections.abc import Iterable
from typing import Generic, TypeVar

from harness.all_features.messages import HISTORY, LONG_TTL_US

Name = TypeVar("Name")
Value = TypeVar("Value")
Change = tuple[int, str, str | None]  # index, key, new value


class Rejected(Exception):
    """The command fails and changes nothing. The argument is the error code."""


@dataclasses.dataclass(frozen=True)
class Lifetime:
    """A TTL. The default never ends."""

    ttl_us: int = 0
    invoked: int = 0  # when the command that set or renewed it was first sent

    @property
    def expires(self) -> bool:
        return 0 < self.ttl_us < LONG_TTL_US

    def may_be_over(self, now_us: int) -> bool:
        return self.expires and now_us >= self.invoked + self.ttl_us


@dataclasses.dataclass(frozen=True)
class Record:
    value: str
    mod_index: int
    ttl: Lifetime = Lifetime()
    lease: int = 0
    lease_ttl: Lifetime = Lifetime()
    # Both are None if the previous record may have expired.
    create_index: int | None = None
    version: int | None = None
    attached: bool = False  # to a session

    @property
    def expires(self) -> bool:
        return self.ttl.expires or self.lease_ttl.expires

    def may_be_gone(self, now_us: int) -> bool:
        return self.ttl.may_be_over(now_us) or self.lease_ttl.may_be_over(now_us)


@dataclasses.dataclass(frozen=True)
class HistorySetting:
    """The result of a command. The retention may have raised the real floor further."""

    enabled: bool = False
    floor: int = 0
    invoked: int = 0


class Versioned(Generic[Name, Value]):
    """A map that can be read as of any index. None stands for a deletion."""

    def __init__(self) -> None:
        self._versions: dict[Name, list[tuple[int, Value | None]]] = {}

    def names(self) -> list[Name]:
        """All that have ever existed."""
        return list(self._versions)

    def add(self, name: Name, index: int, value: Value | None) -> None:
        self._versions.setdefault(name, []).append((index, value))

    def get(self, name: Name, index: int) -> Value | None:
        position = self._position(name, index)
        return self._versions[name][position - 1][1] if position else None

    def between(self, name: Name, after: int, through: int) -> list[tuple[int, Value | None]]:
        return self._versions.get(name, [])[self._position(name, after) : self._position(name, through)]

    def _position(self, name: Name, index: int) -> int:
        return bisect.bisect_right(self._versions.get(name, []), index, key=lambda version: version[0])


class State:
    def __init__(self) -> None:
        self.records: Versioned[str, Record] = Versioned()
        self.leases: Versioned[int, Lifetime] = Versioned()
        self.settings: list[tuple[int, HistorySetting]] = [(0, HistorySetting())]
        self.orders: dict[int, list[str]] = {}  # by index: the order in which watches must report the keys
        self._changes: list[Change] = []

    def keys(self, first: str, last: str) -> list[str]:
        """Those in [first, last) that have ever existed, in order."""
        return sorted(key for key in self.records.names() if first <= key < last)

    def get(self, key: str, index: int) -> Record | None:
        return self.records.get(key, index)

    def attached(self, lease: int, index: int) -> dict[str, Record]:
        return {
            key: record for key in self.records.names() if (record := self.get(key, index)) and record.lease == lease
        }

    def history(self, index: int) -> HistorySetting:
        return self.settings[bisect.bisect_right(self.settings, index, key=lambda setting: setting[0]) - 1][1]

    def covers(self, key: str, index: int) -> bool:
        return key.startswith(HISTORY) and self.history(index).enabled

    def metadata(self, key: str, record: Record, index: int) -> list[int | None]:
        """[create_index, version, lease], as a reply at that index reports them."""
        return [record.create_index, record.version, record.lease] if self.covers(key, index) else [0, 0, record.lease]

    def changes(self, after: int, through: int) -> list[Change]:
        """What a watch reports, apart from expiries."""
        return self._changes[
            bisect.bisect_left(self._changes, (after + 1,)) : bisect.bisect_left(self._changes, (through + 1,))
        ]

    def commit(self, index: int, records: dict[str, Record | None]) -> None:
        for key, record in sorted(records.items()):
            if not record and self.covers(key, index) and not self.get(key, index):
                continue  # history has no change from absent to absent
            self.records.add(key, index, record)
            if record is None or record.mod_index == index:  # watches do not report a touch
                self._changes.append((index, key, record.value if record else None))


class Staged:
    """The changes of one command to the keys. They take effect once all of it has succeeded."""

    def __init__(self, state: State, index: int, invoked: int) -> None:
        self.state, self.index, self.invoked = state, index, invoked
        self.records: dict[str, Record | None] = {}  # in the order in which watches report them

    def get(self, key: str) -> Record | None:
        return self.records[key] if key in self.records else self.state.get(key, self.index)

    def present(self, first: str, last: str) -> dict[str, Record]:
        keys = sorted({*self.state.keys(first, last), *(key for key in self.records if first <= key < last)})
        return {key: record for key in keys if (record := self.get(key))}

    def require_versions(self, keys: Iterable[str]) -> None:
        """Only keys with history have a version."""
        if not all(self.state.covers(key, self.index) for key in keys):
            raise Rejected("INVALID")

    def drop_transient_keys(self) -> None:
        """Drops the keys that are absent before and after the command."""
        self.records = {key: new for key, new in self.records.items() if new or self.state.get(key, self.index)}

    def lease(self, lease: int) -> Lifetime:
        found = self.state.leases.get(lease, self.index)
        if not found:
            raise Rejected("LEASE_NOT_FOUND")
        return found

    def new_record(self, value: str, ttl_us: int = 0, lease: int = 0) -> Record:
        return Record(
            value, self.index, Lifetime(ttl_us, self.invoked), lease, self.lease(lease) if lease else Lifetime()
        )

    def set(self, key: str, record: Record | None, is_touch: bool = False) -> None:
        """A key's version rises once per index, however often the command writes it."""
        if record and record.mod_index == self.index:
            old = self.state.get(key, self.index) if self.state.covers(key, self.index) else None
            if not old:
                record = dataclasses.replace(record, create_index=self.index, version=1)
            elif old.expires or old.version is None:
                record = dataclasses.replace(record, create_index=None, version=None)
            else:
                record = dataclasses.replace(record, create_index=old.create_index, version=old.version + 1)
        if key in self.records and not is_touch:  # a key is ordered by its last change
            del self.records[key]
        self.records[key] = record

    def note_order(self) -> None:
        self.state.orders[self.index] = list(self.records)
