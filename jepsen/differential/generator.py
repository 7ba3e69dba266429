"""Random requests, with many boundary values. Their revisions are etcd's."""

import random
from collections.abc import Callable

from differential.calls import Fields
from differential.comparison import SORT_FIELDS
from differential.revisions import FUTURE, Revisions

MAX_KEY_BYTES = 4096
MAX_LEASE_TTL = 9 * 10**9
BULK_KEYS = [b"k%04d" % number for number in range(1400)]
LARGE_VALUE_BYTES = [300_000, 700_000, 1 << 20, (1 << 20) + 1, 1_500_000]
LEASES = [1, 2, 3, 2**63 - 1, -7]


class Generator:
    """With `bulk`, it also uses BULK_KEYS and large values."""

    def __init__(self, chance: random.Random, revisions: Revisions, prefix: str, bulk: bool) -> None:
        self._chance, self._revisions, self._bulk = chance, revisions, bulk
        self._leases = LEASES if self._sometimes(0.3) else [lease for lease in LEASES if lease > 0]
        longest = MAX_KEY_BYTES - len(prefix)
        self._keys = [
            b"\0",
            b"\0\0",
            b"\1",
            b"a",
            b"a\0",
            b"a/",
            b"a/1",
            b"a/2",
            b"a0",
            b"a\xff",
            b"b",
            b"b/1",
            b"c",
            b"\x7f",
            b"\x80",
            b"\xff",
            b"\xff\xff",
            b"b" * longest,
            b"b" * (longest - 1),
            b"\xff" * longest,
        ]
        self._bounds = self._keys + [b"b" * (longest + 1), b"b" * longest + b"\0", b"\xff" * (longest + 1), b"k", b"l"]

    def call(self) -> tuple[str, Fields]:
        lease = {"ID": self._chance.choice(self._leases + [0] * self._sometimes(0.1))}
        ttl = self._chance.choice([3600, 86400, MAX_LEASE_TTL, MAX_LEASE_TTL + 1])
        choices: list[tuple[float, str, Callable[[], Fields]]] = [
            (22, "Put", lambda: self._put(may_be_large=True)),
            (22, "Range", self.range),
            (5, "DeleteRange", self._delete),
            (22, "Txn", lambda: self._txn(read_only=False)),
            (8, "Txn", lambda: self._txn(read_only=True)),
            (1.5, "Compact", lambda: {"revision": self._revision(), "physical": self._sometimes(0.1)}),
            (4, "LeaseGrant", lambda: {"ID": self._chance.choice(self._leases), "TTL": ttl}),
            (1.5, "LeaseRevoke", lambda: lease),
            (1.5, "LeaseKeepAlive", lambda: lease),
            (0.5, "LeaseLeases", dict),
            (2, "LeaseTimeToLive", lambda: {**lease, "keys": self._sometimes(0.8)}),
        ]
        _, method, make = self._chance.choices(choices, [weight for weight, _, _ in choices])[0]
        return method, make()

    def watch(self) -> Fields:
        request = {
            **self._key_or_range(),
            "prev_kv": self._sometimes(0.5),
            "fragment": self._sometimes(0.3),
            "filters": [name for name in ("NOPUT", "NODELETE") if self._sometimes(0.12)],
        }
        if self._sometimes(0.6):
            request["start_revision"] = min(self._revision(), self._revisions.current + 1)
        return request

    def key(self) -> bytes:
        return self._chance.choice(BULK_KEYS if self._bulk and self._sometimes(0.6) else self._keys)

    def range(self, in_txn: bool = False) -> Fields:
        negative = [-5] if in_txn else [-1, -5]  # Revision -1 in a Txn is a documented difference.
        request = self._key_or_range()
        options: list[tuple[str, float, object]] = [
            ("limit", 0.4, self._chance.choice([1, 1, 2, 3, 7, -1, 2**63 - 1] + [499, 500, 501] * self._bulk)),
            ("revision", 0.25, self._revision() if self._sometimes(0.95) else self._chance.choice(negative)),
            ("sort_order", 0.35, self._chance.choice(["ASCEND", "DESCEND"])),
            ("sort_target", 0.35, self._chance.choice(list(SORT_FIELDS))),
            ("keys_only", 0.15, True),
            ("count_only", 0.1, True),
            ("serializable", 0.15, True),
        ]
        options += [
            (f"{bound}_{field}_revision", 0.08, self._revision() if self._sometimes(0.95) else -1)
            for bound in ("min", "max")
            for field in ("mod", "create")
        ]
        request |= {name: value for name, share, value in options if self._sometimes(share)}
        if request.get("sort_target") == "VALUE":  # Ties cannot be recognized without the values.
            request.pop("keys_only", None)
        return request

    def _sometimes(self, share: float) -> bool:
        return self._chance.random() < share

    def _key_or_range(self) -> Fields:
        if self._sometimes(0.005):
            return {}
        if self._sometimes(0.4):
            return {"key": self.key()}
        bounds = [self._chance.choice(self._bounds) if self._sometimes(0.3) else self.key() for _ in range(2)]
        start, end = sorted(bounds) if self._sometimes(0.9) else bounds
        return {"key": start, "range_end": b"\0" if self._sometimes(0.2) else end}

    def _revision(self) -> int:
        current, floor = self._revisions.current, self._revisions.floor
        compacted = max(floor - 1, 1)
        if self._sometimes(0.33):
            return self._chance.choice([current, current, floor, compacted, FUTURE])
        return self._chance.randint(compacted, current)

    def _value(self, may_be_large: bool = False) -> bytes:
        if may_be_large and self._bulk and self._sometimes(0.25):
            return self._chance.choice([b"a", b"b", b"c"]) * self._chance.choice(LARGE_VALUE_BYTES)
        return self._chance.choice([b"", b"\0", b"v", b"v1", b"w", b"\xff", b"%d" % self._chance.randrange(99)])

    def _put(self, may_be_large: bool = False) -> Fields:
        request = {"key": self.key(), "value": self._value(may_be_large), "prev_kv": self._sometimes(0.4)}
        if self._sometimes(0.25):
            request["lease"] = self._chance.choice(self._leases)
        for field in ("value", "lease"):
            if self._sometimes(0.08):
                request[f"ignore_{field}"] = True
                if self._sometimes(0.9):
                    request.pop(field, None)
        return request

    def _delete(self) -> Fields:
        one_key = self._sometimes(0.85 if self._bulk else 0.5)
        return {**({"key": self.key()} if one_key else self._key_or_range()), "prev_kv": self._sometimes(0.5)}

    def _compare(self) -> Fields:
        target = self._chance.choice(["VERSION", "CREATE", "MOD", "VALUE", "LEASE"])
        ordered = (
            target != "LEASE" or min(self._leases) > 0
        )  # The manual documents that negative IDs are ordered differently.
        result = self._chance.choice(["EQUAL", "NOT_EQUAL"] + ["GREATER", "LESS"] * ordered)
        revision = self._revision() if self._sometimes(0.5) else self._chance.choice([0, 0, -1])
        operands: dict[str, Fields] = {
            "VERSION": {"version": self._chance.randint(-1, 3)},
            "CREATE": {"create_revision": revision},
            "MOD": {"mod_revision": revision},
            "VALUE": {"value": self._value()},
            "LEASE": {"lease": self._chance.choice([0, 0] + self._leases)},
        }
        return {
            **self._key_or_range(),
            "target": target,
            "result": result,
            **(operands[target] if self._sometimes(0.97) else {}),
        }

    def _txn(self, read_only: bool, depth: int = 0) -> Fields:
        kinds = ["range"] * 3 + ["txn"] * (depth < 3) + ([] if read_only else ["put"] * 3 + ["delete_range"])
        makers: dict[str, Callable[[], Fields]] = {
            "range": lambda: self.range(in_txn=True),
            "put": self._put,
            "delete_range": self._delete,
            "txn": lambda: self._txn(read_only, depth + 1),
        }

        def branch() -> list[Fields]:
            return [
                {f"request_{kind}": makers[kind]()} for kind in self._chance.choices(kinds, k=self._chance.randrange(4))
            ]

        return {
            "compare": [self._compare() for _ in range(self._chance.choice([0, 1, 1, 2]))],
            "success": branch(),
            "failure": branch(),
        }
