"""The authorized clients. Each `step()` is one short scenario; run.py calls it in a loop."""

import itertools
import time

import wire
from cluster import Cluster
from harness import verification
from harness.all_features import messages, role_changes
from harness.all_features.caller import Caller
from harness.all_features.messages import DATA, END, EXPIRING, Json, LARGE, LOCKS, LONG_TTL_US, PREFIX, QUEUE
from harness.feature_rise import Rise

LONGEST_SESSION_US = 3_600_000_000
SHORTEST_SESSION_US = 1_000_000
TEXT_KEYS = [f"{DATA}{group}/{number:02}" for group in ("a", "long-" + "p" * 80) for number in range(12)]
NUMBER_KEYS = [f"{DATA}n/{number}" for number in range(6)]
DATA_KEYS = sorted(TEXT_KEYS + NUMBER_KEYS)
LEFTOVERS = f"{QUEUE}leftovers"
UNVERSIONED_KEYS = [f"{QUEUE}unversioned/{number}" for number in range(4)]
EXPIRING_KEYS = [f"{EXPIRING}{number:02}" for number in range(20)]
# Writes under these prefixes wait, so the wait is short and each covers few keys.
GLOBAL_PREFIXES = (f"{DATA}a/1", f"{DATA}n/0", f"{EXPIRING}1")
GLOBAL_WAIT_US = 60_000
GLOBAL_KEYS = [key for key in DATA_KEYS + EXPIRING_KEYS if key.startswith(GLOBAL_PREFIXES)]
LEVELS = (wire.STRONG, wire.STRONG, wire.EVENTUAL, wire.bounded(0.2), wire.bounded(0.05, on_unmet="serve"))


def over_allowance(key: str, operation: Json) -> list[Json]:
    """A put, and a transaction that reads it too often for the allowances of both. The leader must propose that again."""
    return [
        {"kind": "put", "key": key, "value": "v<600000>"},
        {"kind": "transaction", "if": [{"key": key, "is": "!=", "value": "v"}] * 24, "then": [operation], "else": []},
    ]


class Writer:
    """All kinds of writes, on keys that it shares with the other writers."""

    def __init__(self, caller: Caller) -> None:
        self.caller, self.chance = caller, caller.chance
        self._session = self._seq = 0
        self._revisions: dict[str, int] = {}  # of its own last writes, so that some comparisons hold
        self._reported: Json | None = None  # the journal entry of a write whose result the cluster has dropped

    def step(self) -> None:
        scenarios = (
            self._single,
            self._transaction,
            self._range_delete,
            self._expiring,
            self._during_flush,
            self._boundary,
            self._pipeline,
            self._idempotent,
            self._report,
            self._late_copy,
            self._read_back,
        )
        self.chance.choices(scenarios, (32, 24, 8, 12, 20, 4, 10, 8, 8, 8, 16))[0]()

    def send(self, *commands: Json) -> list[Json]:
        if not self._session:
            self._session, self._seq = self.caller.open_session(LONGEST_SESSION_US), 1
        entries = self.caller.write_all(list(commands), self._session, self._seq)
        self._seq += len(commands)
        for entry in entries:
            self._revisions[entry["command"].get("key", "")] = entry["index"]
            if entry["answer"]["code"] == "SESSION_EXPIRED":
                self._session = 0
        return entries

    def _value(self, padding: int | None = None) -> str:
        padding = self.chance.choice((0, 0, 70, 300, 3000)) if padding is None else padding
        return f"v{self.chance.getrandbits(32):x}" + (f"<{padding}>" if padding else "")

    def _operation(self, kinds: tuple[str, ...], key: str = "") -> Json:
        chance, kind = self.chance, self.chance.choice(kinds)
        key = key or chance.choice(NUMBER_KEYS if kind == "increment" and chance.random() < 0.9 else DATA_KEYS)
        value = (
            chance.choice(("0", "-1", str(2**63 - 1)))
            if key in NUMBER_KEYS
            else chance.choice((self._value(),) * 9 + ("",))
        )
        details: dict[str, Json] = {
            "put": {"value": value, "previous": chance.random() < 0.3, "ttl_us": chance.choice((0, 0, LONG_TTL_US))},
            "delete": {"previous": chance.random() < 0.5},
            "cas": {"value": value, "mod_index": chance.choice((0, self._revisions.get(key, 1), 2**64 - 1))},
            "increment": {"by": chance.choice((1, 1, -1, 0, 2**63 - 1, -(2**63)))},
            "append": {"value": self._value(chance.choice((0, 70)))},
            "touch": {"ttl_us": chance.choice((0, LONG_TTL_US))},
            "get": {},
        }
        return {"kind": kind, "key": key, **details[kind]}

    def _single(self) -> None:
        self.send(self._operation(("put", "put", "put", "delete", "cas", "increment", "append", "touch")))

    def _read_back(self) -> None:
        """Changes a key with a TTL in several ways, and reads each result before a later write can hide it."""
        key = self.chance.choice(self.chance.choice((TEXT_KEYS, NUMBER_KEYS)))
        self.send({"kind": "put", "key": key, "value": "0", "ttl_us": LONG_TTL_US})
        for kind in self.chance.sample(("put", "cas", "increment", "append", "touch"), 3):
            self.send(self._operation((kind,), key))
            self.caller.read(self.chance.choice(self.caller.nodes), wire.STRONG, {"keys": [key]})

    def _transaction(self) -> None:
        chance = self.chance
        repeated = chance.choice(DATA_KEYS)
        kinds = ("put", "put", "delete", "increment", "append", "touch", "get")
        then, otherwise = (
            [self._operation(kinds, chance.choice((repeated, "", ""))) for _ in range(chance.randint(least, 5))]
            for least in (1, 0)
        )
        self.send(
            {
                "kind": "transaction",
                "if": [self._comparison() for _ in range(chance.randrange(3))],
                "then": then,
                "else": otherwise,
            }
        )

    def _comparison(self) -> Json:
        key, relation = self.chance.choice(DATA_KEYS), self.chance.choice(list(messages.RELATIONS))
        if key in NUMBER_KEYS:
            return {"key": key, "is": relation, "number": self.chance.choice((0, 1, -(2**63)))}
        if self.chance.random() < 0.2:
            return {"key": key, "is": relation, "value": self.chance.choice(("", "v8"))}
        return {"key": key, "is": relation, "mod_index": self.chance.choice((0, self._revisions.get(key, 1)))}

    def _range_delete(self) -> None:
        start, end = sorted(self.chance.sample(DATA_KEYS, 2))
        self.send({"kind": "delete_range", "first": start, "last": end, "max_keys": self.chance.choice((1, 3, 1000))})

    def _expiring(self) -> None:
        """A later put replaces the TTL, or removes it."""
        ttl_us = self.chance.choice((0, 1000, 100_000, 1_000_000))
        self.send({"kind": "put", "key": self.chance.choice(EXPIRING_KEYS), "value": self._value(), "ttl_us": ttl_us})

    def _during_flush(self) -> None:
        """Range deletes of keys that are only in memory, while an oversized memtable is being flushed. A replica that misses one
        then counts in LEFTOVERS, which nothing overwrites."""
        large = {"kind": "put", "key": f"{LARGE}{self.chance.randrange(3)}", "value": self._value(600_000)}
        keys = [f"{QUEUE}{self._session}/{number:02}" for number in range(2)]
        puts = [{"kind": "put", "key": key, "value": "item"} for key in keys]
        fill: Json = {
            "kind": "transaction",
            "if": [{"key": key, "is": "=", "mod_index": 0} for key in keys],
            "then": puts,
            "else": [{"kind": "increment", "key": LEFTOVERS, "by": 1}, *puts],
        }
        drain = [{"kind": "delete_range", "first": key, "last": key + "~", "max_keys": 1} for key in keys]
        self.send(large, *[fill, *drain] * 20)  # in one pipeline, so that the flush begins and ends during the rounds

    def _pipeline(self) -> None:
        """Writes in an ordered or a plain session, often behind one that is deferred."""
        commands = [self._operation(("put", "delete", "increment", "append")) for _ in range(6)]
        if self.chance.random() < 0.5:
            commands[1:2] = over_allowance(f"{LARGE}{self.chance.randrange(3)}", commands[1])
        ordered = self.chance.random() < 0.7
        self.send(*({**command, "ordered": ordered} for command in commands))

    def _idempotent(self) -> None:
        """A write without a session, which is repeated after another one. At times its first attempt is deferred."""
        command = self._operation(("put", "delete", "cas", "increment", "append"))
        if self.chance.random() < 0.2:
            large, command = over_allowance(
                f"{LARGE}{self.chance.randrange(3)}", self._operation(("increment", "append"))
            )
            self.send(large)
        command["idempotency_key"] = f"{self.chance.getrandbits(64):x}"
        self.caller.write(command)
        self._single()
        self.caller.write(command)

    def _report(self) -> None:
        """Reports a long result as received. The next call repeats that write, so that faults can occur in between."""
        if earlier := self._reported:
            self.caller.write({**earlier["command"], "reported": True}, earlier["session"], earlier["seq"])
            self.caller.write({"kind": "close", "id": earlier["session"]})
        key, seq = self.chance.choice(TEXT_KEYS), self.chance.choice((1, 2, 2**64 - 1))
        then = [{"kind": "append", "key": key, "value": self._value(70)}, {"kind": "get", "key": key}]
        command = {"kind": "transaction", "if": [], "then": then, "else": [], "reports_received": True}
        session = self.caller.open_session(LONGEST_SESSION_US)
        self._reported = self.caller.write(command, session, seq)
        self.caller.write({"kind": "keep", "id": session, "received": [seq, seq - 1, seq]})

    def _late_copy(self) -> None:
        """A copy of a write arrives after its successor has acknowledged it, and must not restore the older value."""
        key = self.chance.choice(TEXT_KEYS)
        first, second = (self.send({"kind": "put", "key": key, "value": self._value()})[0] for _ in range(2))
        if first["answer"]["code"] == second["answer"]["code"] == "OK":
            self.caller.write({**first["command"], "reported": True}, first["session"], first["seq"])

    def _boundary(self) -> None:
        """A session with an extreme sequence number and an answer too long for the session's own row. The command is repeated."""
        key = self.chance.choice(TEXT_KEYS)
        self.send({"kind": "put", "key": key, "value": self._value(self.chance.choice((70, 3000)))})
        session = self.caller.open_session(LONGEST_SESSION_US)
        seq = self.chance.choice((1, 2**63, 2**64 - 2, 2**64 - 1, 2**64 - 1))
        command = {"kind": "put", "key": key, "value": self._value(), "previous": True}
        for _ in range(2):
            self.caller.write(command, session, seq)
        if self.chance.random() < 0.8:
            self.caller.write({"kind": "close", "id": session})


class Reader:
    """Scans, listings and multi-gets on any node, at any level."""

    def __init__(self, caller: Caller) -> None:
        self.caller = caller

    def step(self) -> None:
        chance = self.caller.chance
        keys = DATA_KEYS + EXPIRING_KEYS
        wanted: list[Json] = [
            {"keys": chance.sample(keys, 5)},
            dict(zip(("first", "last"), sorted(chance.sample(keys, 2)))),
            {"first": PREFIX, "last": END},
            {"first": DATA, "last": DATA + "~", "separator": chance.choice("/01")},
        ]
        self.caller.read(
            chance.choice(self.caller.nodes), chance.choice(LEVELS), chance.choices(wanted, (48, 47, 1, 4))[0]
        )
        key = chance.choice(GLOBAL_KEYS)
        wanted = [{"keys": [key]}, {"first": key, "last": key + "~"}]
        self.caller.read(chance.choice(self.caller.nodes), wire.STRONG_LOCAL, chance.choice(wanted))


class Watcher:
    """One watch that moves from node to node."""

    def __init__(self, caller: Caller, cluster_id: int) -> None:
        self.caller, self._cluster_id = caller, cluster_id
        self._after = 0

    def step(self) -> None:
        node = self.caller.chance.choice(self.caller.nodes)
        token = wire.Token(self._cluster_id, index=self._after) if self._after else None
        reply = self.caller.call_once(node, messages.watch_request(DATA, LOCKS, token, 300))
        if reply and reply.ok:
            changes, through = messages.page_changes(reply.value)
            if token:
                self.caller.journal.add(
                    {
                        "f": "watch",
                        "node": node.id,
                        "first": DATA,
                        "last": LOCKS,
                        "after": self._after,
                        "index": through,
                        "changes": changes,
                    }
                )
            self._after = through
        elif (
            reply and reply.code == wire.Code.COMPACTED and self.caller.chance.random() < 0.3
        ):  # else another node may know
            self._after = reply.have


class Locker:
    """Tries to take a lock, and writes with its key as the guard. Then the session is closed, revoked, or left to expire."""

    def __init__(self, caller: Caller, administrator: Caller, rise: Rise) -> None:
        self.caller, self._administrator, self._rise = caller, administrator, rise

    def step(self) -> None:
        chance = self.caller.chance
        ending = chance.choices(("close", "revoke", "expire"), (70, 25, 5))[0]
        session = self.caller.open_session(SHORTEST_SESSION_US if ending == "expire" else LONGEST_SESSION_US)
        key = f"{LOCKS}{chance.randrange(2)}"
        acquire = {"kind": "cas", "key": key, "value": str(session), "mod_index": 0, "attach": True}
        first = self.caller.write(acquire, session, 1)["index"]
        work: Json = {"kind": "put", "key": f"{LOCKS}work", "value": str(session), "ttl_us": 100_000, "guard": key}
        release: Json = {"kind": "delete", "key": key, "guard": key}
        if chance.random() < 0.4 and self._rise.is_new(self.caller.journal.acknowledged):
            # Only the revision tells two acquisitions of one session apart.
            self.caller.write_all([{**command, "guard_revision": first} for command in (work, release)], session, 2)
            second = self.caller.write(acquire, session, 4)["index"]
            self.caller.write_all([{**work, "guard_revision": revision} for revision in (first, second)], session, 5)
        else:
            self.caller.write_all([work, release, work] if chance.random() < 0.3 else [work], session, 2)
        time.sleep(chance.uniform(0, 0.2))
        if ending == "revoke":
            self._administrator.write({"kind": "revoke", "id": session})
        if ending != "expire":
            self.caller.write({"kind": "keep", "id": session})
            self.caller.write({"kind": "close", "id": session})
            if chance.random() < 0.3:  # A late write must not revive the session.
                self.caller.write({"kind": "put", "key": f"{LOCKS}late", "value": str(session)}, session, 7)


class Administrator:
    """Changes users and roles, revokes sessions, takes snapshots and compares the replicas while the faults go on."""

    def __init__(self, caller: Caller, cluster: Cluster) -> None:
        self.caller, self._cluster = caller, cluster
        self._quota = 0
        self._rounds = itertools.count()

    def _raise_quota(self) -> None:
        """Sends two changes with the same basis. The quota never returns to a value, so late attempts change nothing."""
        for step in (1, 2):
            self.caller.write(
                {
                    "kind": "set_user",
                    "name": "counted",
                    "from_quota": self._quota,
                    "requests_per_second": self._quota + step,
                }
            )
        self._quota += 1

    def step(self) -> None:
        chance = self.caller.chance
        change = {
            chance.choice(("add", "add", "remove")): chance.choice(GLOBAL_PREFIXES),
            "wait_us": GLOBAL_WAIT_US,
        }
        self.caller.write({"kind": "change_global", "fields": change})
        if chance.random() < 0.5:
            self._raise_quota()
        elif chance.random() < 0.5:
            role_changes.run_round(self.caller, f"round{next(self._rounds)}")
        action = chance.choice(("set_user", "revoke", "verify", "compare", "compare", "snapshot"))
        if action == "set_user":
            self.caller.write(
                {
                    "kind": action,
                    "name": f"spare{chance.randrange(3)}",
                    "like_etcd": chance.random() < 0.5,
                    "requests_per_second": chance.choice((0, 1, 2**32 - 1)),
                }
            )
        elif action == "revoke":
            self.caller.write({"kind": action, "owner": "locker"})
        elif action == "verify":
            self.caller.write({"kind": action, "first": chance.choice(("", "k" + DATA, "r"))})
        elif action == "snapshot":
            self.caller.call_once(chance.choice(self.caller.nodes), (wire.SNAPSHOT, messages.header(1000), b""))
            for fields in (
                {"current_at_us": chance.choice((1, 2**64 - 1))},
                {"sent_at_us": chance.choice((1, 2**64 - 1))},
                {"max_age_us": chance.choice((0, 10**12))},
            ):
                self.caller.write({"kind": "update_backups", "fields": fields})
        else:
            result = verification.run_once(self._cluster, wait=2)
            self.caller.journal.add({"f": "verify", "verdict": result.verdict, "detail": result.detail})
