"""Random requests for a few keys. Comparisons and filters use recent records, so that they often lie on a boundary."""

import random
from collections.abc import Sequence

from harness.etcd.mvcc.model import FIELDS, RELATIONS, Record, State
from harness.thread_driver import Json

PREFIX = "m/"
KEYS = range(8)


def key_of(number: int) -> bytes:
    return f"{PREFIX}{number}".encode()


class Generator:
    def __init__(self, chance: random.Random, recent: State, leases: Sequence[int] = ()) -> None:
        self._chance, self._recent, self._leases = chance, recent, leases

    def write(self, keys: range = KEYS) -> tuple[str, Json]:
        """Returns the kind and the request of a write that changes only these keys."""
        choice = self._chance.random()
        if choice < 0.5 and len(keys) > 2:
            return "txn", {"compare": self._comparisons(), "success": self._branch(keys), "failure": self._branch(keys)}
        if choice < 0.88:
            return "put", self._put(keys)
        return "delete_range", self._span(keys) | self._some(0.5, prev_kv=True)

    def read(self) -> Json:
        record = self._record(key_of(self._chance.choice(KEYS)))
        request = self._span(KEYS) | self._some(0.3, limit=self._chance.randint(1, 4))
        request |= self._some(
            0.15,
            keys_only=True,
            count_only=True,
            min_mod_revision=record.mod_revision,
            max_create_revision=max(1, record.create_revision),
        )
        if self._chance.random() < 0.2:
            request |= {
                "sort_order": self._chance.choice(("ASCEND", "DESCEND")),
                "sort_target": self._chance.choice(("KEY", "VERSION", "CREATE", "MOD")),
            }
        return request

    def read_only_txn(self) -> Json:
        return {
            "compare": self._comparisons(),
            **{branch: [{"request_range": self.read()} for _ in range(2)] for branch in ("success", "failure")},
        }

    def watch(self) -> Json:
        return (
            self._span(KEYS)
            | self._some(0.5, prev_kv=True, fragment=True, progress_notify=True)
            | self._some(0.25, filters=[self._chance.choice(("NOPUT", "NODELETE"))])
        )

    def _branch(self, keys: range) -> list[Json]:
        """Each write has its own keys, because a transaction may not change a key twice."""
        middle = len(keys) // 2
        steps = [self.write(keys[:middle]), self.write(keys[middle:]), ("range", self.read())]
        return [
            {f"request_{kind}": request} for kind, request in self._chance.sample(steps, self._chance.randint(2, 3))
        ]

    def _put(self, keys: range) -> Json:
        key = key_of(self._chance.choice(keys))
        request = {"key": key} | self._some(0.5, prev_kv=True)
        if key in self._recent:
            request |= self._some(0.1, ignore_value=True, ignore_lease=True)
        if "ignore_value" not in request:
            request["value"] = b"%x" % self._chance.getrandbits(48)
        if "ignore_lease" not in request and self._leases:
            request |= self._some(0.4, lease=self._chance.choice(self._leases))
        return request

    def _comparisons(self) -> list[Json]:
        comparisons = []
        for _ in range(self._chance.randint(1, 2)):
            span, target = self._span(KEYS), self._chance.choice(("VERSION", "CREATE", "MOD", "VALUE", "LEASE"))
            comparisons.append(
                span
                | {
                    "target": target,
                    "result": self._chance.choice(list(RELATIONS)),
                    FIELDS[target]: getattr(self._record(span["key"]), FIELDS[target]),
                }
            )
        return comparisons

    def _span(self, keys: range) -> Json:
        """One key, some of the keys, or all of them."""
        first = self._chance.choice(keys)
        return self._chance.choice(
            (
                {"key": key_of(first)},
                {"key": key_of(first), "range_end": key_of(self._chance.randint(first + 1, keys.stop))},
                {"key": key_of(keys.start), "range_end": key_of(keys.stop)},
            )
        )

    def _record(self, key: bytes) -> Record:
        """Only the beginning of a large value is known, so comparisons use no more than that."""
        record = self._recent.get(key, Record(key))
        return record._replace(value=record.value.partition(b"#")[0])

    def _some(self, probability: float, **options: object) -> Json:
        return {name: value for name, value in options.items() if self._chance.random() < probability}
