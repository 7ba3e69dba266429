"""The clients of history, range transactions and leases. Each `step()` is one short scenario."""

import itertools
import time
from typing import Any, Iterator

import wire
from harness.all_features import messages
from harness.all_features.caller import Caller, DEADLINE_MS
from harness.all_features.clients import DATA_KEYS, EXPIRING_KEYS, LEVELS, NUMBER_KEYS, UNVERSIONED_KEYS, Writer
from harness.all_features.messages import EXPIRING, HISTORY, HISTORY_END, Json, LONG_TTL_US, RETENTION_US
from harness.feature_rise import Rise

SHARED_LEASES = (1, 2**63, 2**64 - 1)
SHORT_LEASE_US = 1_000_000
RENEWAL_PAUSE = 0.4  # seconds
LEASED_KEYS = [f"{EXPIRING}leased/{number}" for number in range(4)]
PLAIN_READ: Json = {
    "kind": "read",
    "sort_by": "key",
    **dict.fromkeys(("descending", "keys_only", "count_only"), False),
    **dict.fromkeys(("limit", "min_mod_index", "max_create_index", "as_of"), 0),
}


def _unconditional(*operations: Json) -> Json:
    return {"kind": "range_transaction", "if": [], "then": list(operations), "else": []}


class Historian(Writer):
    """An administrator who enables history, compacts it, changes its retention, and at times disables it."""

    def __init__(self, caller: Caller) -> None:
        super().__init__(caller)
        self._enabled = False

    def step(self) -> None:
        action = self.chance.choices(("nothing", "compact", "enable", "disable"), (60, 20, 15, 5))[0]
        if action == "enable" or not self._enabled:
            self._enabled = True
            self.send(
                {"kind": "change_history", "enable": True, "retention_us": self.chance.choice((1, 1, 2)) * RETENTION_US}
            )
        elif action == "disable":
            self._enabled = False
            self.send({"kind": "change_history", "enable": False})
        elif action == "compact":
            self.send({"kind": "compact", "past": self.chance.choice((0, self.caller.past_index()))})


class RangeWriter(Writer):
    """Range transactions, and leases that outlast the run, on the keys of the other writers."""

    def __init__(self, caller: Caller, rise: Rise) -> None:
        super().__init__(caller)
        self._rise = rise

    def step(self) -> None:
        chance, lease = self.chance, self.chance.choice(SHARED_LEASES)
        kind = chance.choices(
            ("range_transaction", "attach", "grant_lease", "keep_lease", "revoke_lease"), (60, 18, 12, 5, 5)
        )[0]
        if chance.random() < 0.3:
            chance.choice((self._replace_keeping_ttl, self._update_attached, self._ask_for_versions))()
        elif chance.random() < 0.1 and self._rise.is_new(self.caller.journal.acknowledged):
            self._use_ttl()
        elif kind == "range_transaction":
            past = self.caller.past_index()
            self.send({**self._range_transaction(self._spans(), past, 2), "past": past})
        elif kind == "attach":
            self.send({**self._operation(("put", "put", "cas")), "ttl_us": 0, "lease": lease})
        else:
            self.send({"kind": kind, "lease": lease, "ttl_us": LONG_TTL_US})

    def _replace_keeping_ttl(self) -> None:
        """The touch changes the TTL, but not the revision that the compare-and-set expects."""
        key = self.chance.choice(DATA_KEYS)
        revision = self.send(self._operation(("put",), key))[0]["index"]
        self.send(
            self._operation(("touch",), key),
            {**self._operation(("cas",), key), "mod_index": revision, "keep_ttl": True},
        )

    def _use_ttl(self) -> None:
        """Compares the digest of a permanent key before and after a touch."""
        key = self.chance.choice(DATA_KEYS)
        revision = self.send({"kind": "put", "key": key, "value": self._value()})[0]["index"]
        comparison = {"first": key, "is": "=", "target": "digest", "operand": messages.permanent_digest(revision)}
        commit = {**_unconditional(), "if": [comparison]}
        self.send(commit, self._operation(("touch",), key), dict(commit))

    def _update_attached(self) -> None:
        """Attaches a key to the session, updates it, and reads whether it is still attached."""
        key = self.chance.choice(NUMBER_KEYS)
        revision = self.send({"kind": "put", "key": key, "value": "1", "attach": True})[0]["index"]
        forms: list[Json] = [{"kind": "increment", "by": 1}, {"kind": "append", "value": "0"}]
        alone = {"key": key, **self.chance.choice(forms)}
        keeping = self.chance.choice([*forms, {"kind": "put", "value": "2", "keep_expiry": True}])
        updates: tuple[Json, ...] = (
            alone,
            {"kind": "transaction", "if": [], "then": [alone], "else": []},
            {"kind": "cas", "key": key, "value": "2", "mod_index": revision, "keep_ttl": True},
            _unconditional({**keeping, "first": key, "previous": False}),
            _unconditional({"kind": "put", "first": key, "value": "2", "keep": "lease", "previous": False}),
        )
        self.send(self.chance.choice(updates), _unconditional({**PLAIN_READ, "first": key}))

    def _ask_for_versions(self) -> None:
        """Compares, sorts and filters keys outside the history by their version or creation index."""
        chance, past = self.chance, self.caller.past_index()
        comparison = {
            **self._range(UNVERSIONED_KEYS),
            "is": chance.choice(list(messages.RELATIONS)),
            "target": chance.choice(("version", "create_index")),
            "operand": chance.choice((0, 0, 1, 2, past)),
        }
        read = {**self._range_read(past, UNVERSIONED_KEYS), "as_of": 0}
        self.send(
            self._operation(("put", "put", "delete"), chance.choice(UNVERSIONED_KEYS)),
            {**_unconditional(), "if": [comparison]},
            _unconditional(read),
        )

    def _spans(self) -> Iterator[list[str]]:
        """The keys for each put or delete. Half of the transactions write keys repeatedly."""
        spans = [DATA_KEYS[at : at + 3] for at in range(self.chance.randrange(3), len(DATA_KEYS), 3)]
        self.chance.shuffle(spans)
        if self.chance.random() < 0.5:
            return itertools.repeat(spans[0])
        return iter(spans)

    def _range_transaction(self, spans: Iterator[list[str]], past: int, depth: int) -> Json:
        then, otherwise = (
            [self._range_operation(spans, past, depth) for _ in range(self.chance.randint(least, 3))]
            for least in (1, 0)
        )
        return {
            "kind": "range_transaction",
            "if": [self._range_comparison(past) for _ in range(self.chance.randrange(3))],
            "then": then,
            "else": otherwise,
        }

    def _range(self, keys: list[str]) -> Json:
        first = self.chance.randrange(len(keys))
        last = keys[min(len(keys) - 1, first + self.chance.choice((0, 2, 10)))]
        return {"first": keys[first]} | ({"last": last} if self.chance.random() < 0.7 else {})

    def _range_comparison(self, past: int) -> Json:
        if self.chance.random() < 0.25:
            return self._number_or_absent()
        operands: dict[str, tuple[Any, ...]] = {
            "mod_index": (0, past),
            "create_index": (0, past),
            "version": (0, 1, 3),
            "lease": (0, *SHARED_LEASES),
            "value": ("", "v8"),
            "count": (0, 1, 4),
            "unchanged_since": (past,),
        }
        target = self.chance.choice([*operands, "unchanged_since"])
        relation = "=" if target == "unchanged_since" else self.chance.choice(list(messages.RELATIONS))
        return {
            **self._range(DATA_KEYS),
            "is": relation,
            "target": target,
            "operand": self.chance.choice(operands[target]),
        }

    def _number_or_absent(self) -> Json:
        forms: list[Json] = [
            {**self._range(NUMBER_KEYS), "target": "number", "operand": self.chance.choice((0, 1, -(2**63)))},
            {**self._range(DATA_KEYS), "target": "value", "operand": self.chance.choice(("", "v8")), "or_absent": True},
        ]
        return {"is": self.chance.choice(list(messages.RELATIONS)), **self.chance.choice(forms)}

    def _range_operation(self, spans: Iterator[list[str]], past: int, depth: int) -> Json:
        chance = self.chance
        if self.chance.random() < 0.3:
            update = self._operation(messages.UPDATES)
            key = update.pop("key")
            return {**update, "first": key, "previous": chance.random() < 0.5}
        kind = chance.choices(("put", "delete", "read", "range_transaction"), (45, 10, 30, 15 if depth else 0))[0]
        if kind == "range_transaction":
            return self._range_transaction(spans, past, depth - 1)
        if kind == "read" or not (span := next(spans, None)):
            return self._range_read(past, DATA_KEYS)
        if kind == "delete":
            return {"kind": kind, **self._range(span), "previous": chance.random() < 0.5}
        value = self._value()
        forms: list[Json] = [
            {"value": value},
            {"value": value, "ttl_us": LONG_TTL_US},
            {"value": value, "keep": "lease"},
            {"value": value, "lease": chance.choice(SHARED_LEASES)},
            {"keep": "value"},
        ]
        if self.chance.random() < 0.3:
            forms[0]["keep_expiry"] = True
        return {
            "kind": kind,
            "first": chance.choice(span),
            "previous": chance.random() < 0.5,
            **chance.choices(forms, (60, 10, 10, 10, 10))[0],
        }

    def _range_read(self, past: int, keys: list[str]) -> Json:
        chance = self.chance
        return {
            "kind": "read",
            **self._range(keys),
            "limit": chance.choice((0, 0, 1, 3)),
            "sort_by": chance.choice(messages.SORT_FIELDS),
            "descending": chance.random() < 0.5,
            "keys_only": chance.random() < 0.2,
            "count_only": chance.random() < 0.1,
            **{name: past if chance.random() < 0.25 else 0 for name in ("min_mod_index", "max_create_index", "as_of")},
        }


class Tenant(Writer):
    """Attaches a key to a short lease, renews the lease beyond its first TTL, and lets it expire."""

    def step(self) -> None:
        lease = self.send({"kind": "grant_lease", "lease": 0, "ttl_us": SHORT_LEASE_US})[0]["answer"]["lease"]
        if not lease:
            return
        self.send({"kind": "put", "key": self.chance.choice(LEASED_KEYS), "value": self._value(), "lease": lease})
        for _ in range(self.chance.choice((0, 4))):
            time.sleep(RENEWAL_PAUSE)
            if self.send({"kind": "keep_lease", "lease": lease})[0]["answer"]["code"] != "OK":
                return


class PastReader:
    """Reads and watches from past indexes, and lists versions and leases, on any node."""

    def __init__(self, caller: Caller) -> None:
        self.caller, self.chance = caller, caller.chance

    def step(self) -> None:
        self.chance.choices((self._as_of, self._watch, self._versions, self._leases), (50, 20, 15, 15))[0]()

    def each_once(self) -> None:
        for scenario in (self._as_of, self._watch, self._versions, self._leases):
            scenario()

    def _as_of(self) -> None:
        keys = DATA_KEYS + EXPIRING_KEYS + LEASED_KEYS
        wanted: list[Json] = [
            {"keys": self.chance.sample(keys, 5)},
            {"key": self.chance.choice(keys)},
            dict(zip(("first", "last"), sorted(self.chance.sample(keys, 2)))),
        ]
        self.caller.read(
            self.chance.choice(self.caller.nodes), wire.as_of(self.caller.past_index()), self.chance.choice(wanted)
        )

    def _watch(self) -> None:
        node, after = self.chance.choice(self.caller.nodes), self.caller.past_index()
        request = messages.watch_request(HISTORY, HISTORY_END, wire.Token(index=after), 300, previous=True)
        reply = self.caller.call_once(node, request)
        if reply and reply.ok:
            changes, through = messages.page_changes(reply.value)
            self.caller.journal.add(
                {
                    "f": "watch",
                    "node": node.id,
                    "first": HISTORY,
                    "last": HISTORY_END,
                    "after": after,
                    "index": through,
                    "changes": changes,
                    "previous": messages.page_previous(reply.value),
                }
            )
        elif reply:
            self.caller.note_missing_history(node, reply, "watch", after + 1)

    def _versions(self) -> None:
        node, key = self.chance.choice(self.caller.nodes), self.chance.choice(DATA_KEYS)
        reply = self.caller.call_once(node, messages.versions_request(key, self.chance.choice(LEVELS), DEADLINE_MS))
        if reply and reply.ok:
            self.caller.journal.add(
                {
                    "f": "versions",
                    "node": node.id,
                    "key": key,
                    "index": reply.certificate.applied_index,
                    **messages.page_versions(reply.value),
                }
            )

    def _leases(self) -> None:
        node, lease = self.chance.choice(self.caller.nodes), self.chance.choice((0, *SHARED_LEASES))
        reply = self.caller.call_once(node, messages.lease_request(lease, self.chance.choice(LEVELS), DEADLINE_MS))
        if reply and reply.code in (wire.Code.OK, wire.Code.LEASE_NOT_FOUND):
            self.caller.journal.add(
                {
                    "f": "lease",
                    "node": node.id,
                    "id": lease,
                    "index": reply.certificate.applied_index,
                    **messages.page_leases(reply.value if reply.ok else b""),
                }
            )
