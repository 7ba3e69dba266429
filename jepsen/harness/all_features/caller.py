"""One client's connections and retries, and the journal that all clients write."""

import json
import random
import ssl
import threading
import time
from pathlib import Path
from typing import Callable

import wire
from cluster import Node
from harness.all_features import messages
from harness.all_features.messages import Json, Request
from wire import Code

DEADLINE_MS = 2000
SOCKET_TIMEOUT = 5.0  # seconds
RETRY_PAUSE = 0.05  # seconds


class Abandoned(Exception):
    """The run has stopped waiting for answers."""


class Journal:
    """The entries of features.jsonl (jepsen/FORMAT.md). Thread-safe."""

    def __init__(self, now_us: Callable[[], int]) -> None:
        self.now_us = now_us
        self.acknowledged = 0  # the highest index of an answered write
        self.abandoned = threading.Event()
        self._entries: list[Json] = []
        self._lock = threading.Lock()

    def add(self, entry: Json) -> None:
        with self._lock:
            self._entries.append({"returned": self.now_us(), **entry})
            if entry["f"] == "write":
                self.acknowledged = max(self.acknowledged, entry.get("index", 0))

    def save(self, path: Path) -> list[Json]:
        with self._lock:
            entries = list(self._entries)
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(json.dumps(entry, separators=(",", ":")) + "\n" for entry in entries)
        return entries


def tls_context(certs: Path, user: str) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=certs / "authority.crt")
    context.load_cert_chain(certs / f"{user}.crt", certs / f"{user}.key")
    return context


class Connections:
    """At most one to each node, opened on demand. For one thread."""

    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._open: dict[int, wire.Connection] = {}

    def call(self, node: Node, requests: list[Request]) -> list[wire.Reply]:
        """Raises wire.NotSent or wire.Lost."""
        if node.id not in self._open:
            self._open[node.id] = wire.Connection(node.address, SOCKET_TIMEOUT, tls=self._tls)
        try:
            return self._open[node.id].call_many(requests)
        except wire.Lost:
            self._open.pop(node.id).close()
            raise

    def close(self) -> None:
        while self._open:
            self._open.popitem()[1].close()


class Caller:
    """An authorized user. Every DENIED that it receives goes into the journal. For one thread."""

    def __init__(self, user: str, certs: Path, nodes: list[Node], journal: Journal, seed: str) -> None:
        self.user, self.nodes, self.journal = user, nodes, journal
        self.chance = random.Random(seed)
        self.connections = Connections(tls_context(certs, user))
        self._target = 0  # position in `nodes` of the presumed leader

    def call_once(self, node: Node, request: Request) -> wire.Reply | None:
        """One attempt. None: no answer."""
        try:
            return self._call(node, [request])[0]
        except (wire.NotSent, wire.Lost):
            return None

    def _call(self, node: Node, requests: list[Request]) -> list[wire.Reply]:
        try:
            replies = self.connections.call(node, requests)
        except wire.NotSent as error:
            if str(error).startswith(Code.DENIED.name):
                self._denied(node, str(error))
            raise
        if denial := next((reply for reply in replies if reply.code == Code.DENIED), None):
            self._denied(node, denial.message)
        return replies

    def _denied(self, node: Node, message: str) -> None:
        self.journal.add({"f": "denied", "user": self.user, "node": node.id, "message": message})

    def write(self, command: Json, session: int = 0, seq: int = 0) -> Json:
        return self.write_all([command], session, seq)[0]

    def begin_write(self, command: Json, session: int = 0, seq: int = 0) -> Json:
        """Returns the journal entry of a write that is about to be sent."""
        return {
            "f": "write",
            "user": self.user,
            "session": session,
            "seq": seq,
            "command": command,
            "invoked": self.journal.now_us(),
            "after": self.journal.acknowledged,
            "uncertain": False,
        }

    def write_all(self, commands: list[Json], session: int = 0, first_seq: int = 0) -> list[Json]:
        """Pipelines the commands, and repeats each until the log has answered it. Returns their journal entries. Within a session
        each is executed once, so no outcome stays unknown."""
        entries = [
            self.begin_write(one, session, session and first_seq + number) for number, one in enumerate(commands)
        ]
        pending = entries
        while pending := self._attempt(pending, first_seq):
            if self.journal.abandoned.wait(RETRY_PAUSE):
                for entry in pending:
                    self.journal.add(entry)
                raise Abandoned
        return entries

    def _attempt(self, entries: list[Json], acked_below: int) -> list[Json]:
        """Returns those that are still unanswered."""
        requests = [messages.write_request(_encoded(entry, acked_below), DEADLINE_MS) for entry in entries]
        try:
            after_gap = False  # only then may an ordered write be out of order
            for entry, reply in zip(entries, self._call(self.nodes[self._target], requests)):
                self._record_reply(entry, reply, after_gap)
                after_gap |= "answer" not in entry
        except (wire.NotSent, wire.Lost) as error:
            for entry in entries:
                entry["last_error"] = str(error)
                entry["uncertain"] |= isinstance(error, wire.Lost)
        pending = [entry for entry in entries if "answer" not in entry]
        if pending:
            self._target = (self._target + 1) % len(self.nodes)
        return pending

    def _record_reply(self, entry: Json, reply: wire.Reply, after_gap: bool) -> None:
        index = 0 if after_gap and reply.code == Code.OUT_OF_ORDER else reply.certificate.applied_index
        # Releases without these commands refuse them before the log.
        unknown_command = entry["command"]["kind"] in ("revoke", "verify") and reply.code in (
            Code.UNSUPPORTED,
            Code.INVALID,
        )
        if (index and reply.code != Code.OVERLOADED) or unknown_command:
            entry |= {"index": index, "answer": messages.write_answer(entry["command"], reply)}
            entry.pop("last_error", None)
            self.journal.add(entry)
        else:
            entry["last_error"] = f"{reply.code.name}: {reply.message}"
            entry["uncertain"] |= reply.code not in wire.NOT_EXECUTED

    def open_session(self, ttl_us: int) -> int:
        while (entry := self.write({"kind": "open", "ttl_us": ttl_us}))["answer"]["code"] != "OK":
            if self.journal.abandoned.is_set():
                raise Abandoned
            time.sleep(RETRY_PAUSE)
        return entry["index"]

    def past_index(self) -> int:
        """A committed index, at times one that is no longer retained."""
        return max(
            1, self.journal.acknowledged - self.chance.randrange(self.chance.choice((1, 10, 100, 100, 1000, 5000)))
        )

    def note_missing_history(self, node: Node, reply: wire.Reply, request: str, wanted: int) -> None:
        if reply.code in (Code.COMPACTED, Code.INVALID):
            self.journal.add(
                {"f": "refused", "node": node.id, "request": request, "wanted": wanted, "code": reply.code.name}
            )

    def read(self, node: Node, level: wire.Freshness, wanted: Json) -> Json | None:
        """`wanted`: {"key": ...}, {"keys": [...]} or {"first": ..., "last": ...}. A single key is only for as-of reads, whose
        TTLs are not checked. Returns the journal entry; None: not served."""
        entry = {
            "f": "read",
            "node": node.id,
            "level": level.name,
            "after": self.journal.acknowledged,
            "items": {},
            "metadata": {},
            **({"keys": [wanted["key"]]} if "key" in wanted else wanted),
        }
        page_items = self.chance.choice((0, 0, 3, 16))
        reply = self.call_once(node, _read_request(wanted, level, page_items))
        while reply and reply.ok:
            entry.setdefault("index", reply.certificate.applied_index)
            if reply.certificate.keys_current:
                entry["keys_current"] = True
            if level.as_of:
                entry.setdefault("applied", reply.certificate.fresh_index)
                entry["as_of"] = level.as_of.index
            items, metadata, cursor = (
                _got(wanted["key"], reply) if "key" in wanted else messages.page_items(reply.value)
            )
            entry["items"] |= items
            entry["metadata"] |= metadata
            if not cursor:
                self.journal.add(entry)
                return entry
            reply = self.call_once(node, messages.scan_request("", "", level, DEADLINE_MS, cursor, page_items))
        if reply and level.as_of:
            self.note_missing_history(node, reply, "read", level.as_of.index)
        return None


def _read_request(wanted: Json, level: wire.Freshness, page_items: int) -> Request:
    if "key" in wanted:
        return messages.get_request(wanted["key"], level, DEADLINE_MS)
    if "keys" in wanted:
        return messages.multi_get_request(wanted["keys"], level, DEADLINE_MS)
    if "separator" in wanted:
        return messages.listing_request(wanted["first"], wanted["last"], wanted["separator"], level, DEADLINE_MS)
    return messages.scan_request(wanted["first"], wanted["last"], level, DEADLINE_MS, page_items=page_items)


def _got(key: str, reply: wire.Reply) -> tuple[Json, Json, int]:
    """The reply to a get, in the form of messages.page_items()."""
    if not reply.found:
        return {}, {}, 0
    return (
        {key: [messages.abbreviate(reply.value), reply.mod_index, False]},
        {key: [reply.create_index, reply.version, reply.lease]},
        0,
    )


def _encoded(entry: Json, acked_below: int) -> bytes:
    command = messages.encode_command(entry["command"])
    if not entry["session"]:
        return command
    guard_key = entry["command"].get("guard", "").encode() or None
    ordered = entry["command"].get("ordered", False)
    reports_received = entry["command"].get("reports_received", False)
    guard_revision = entry["command"].get("guard_revision", 0)
    return wire.in_session(
        command, entry["session"], entry["seq"], acked_below, ordered, guard_key, reports_received, guard_revision
    )
