"""A client with a valid certificate that names no user. None of its requests may succeed."""

import collections
import threading
import time
from pathlib import Path

import wire
from cluster import Node
from harness.all_features import messages
from harness.all_features.caller import Connections, Journal, tls_context
from harness.all_features.messages import DATA, END, PREFIX, Request

USER = "intruder"
DEADLINE_MS = 30  # short, so that requests keep arriving while a leader is being elected
EAGER_FOR = 2.5  # seconds after a node has come back
EAGER_PAUSE, USUAL_PAUSE = 0.015, 0.5  # seconds between two rounds


def attempts(node: int) -> dict[str, Request]:
    """Everything except what any client may ask: a node's status, the member list and its own permissions."""
    key, header = DATA + "intruder", messages.header(DEADLINE_MS)
    levels = {
        "strong": wire.STRONG,
        "bounded": wire.bounded(60),
        "eventual": wire.EVENTUAL,
        "serve": wire.Freshness(on_unmet="serve"),
        "bounded-serve": wire.bounded(0.001, on_unmet="serve"),
        "session": wire.session(wire.Token(index=1), on_unmet="serve"),
    }
    commands: list[messages.Json] = [
        {"kind": "put", "key": key, "value": "intruder"},
        {"kind": "open", "ttl_us": 1_000_000},
        {"kind": "transaction", "if": [], "then": [{"kind": "get", "key": key}], "else": []},
        {"kind": "delete_range", "first": key, "last": key + "~", "max_keys": 1},
        {"kind": "set_user", "name": "spare0", "requests_per_second": 0},
        {"kind": "verify", "first": ""},
        {"kind": "revoke", "owner": "spare0"},
    ]
    changes = {
        "demote": dict(kind="DEMOTE", id=node),
        "promote": dict(kind="PROMOTE", id=node),
        "thaw": dict(kind="THAW"),
    }
    return {
        **{f"{name} read": messages.get_request(key, level, DEADLINE_MS) for name, level in levels.items()},
        **{one["kind"]: messages.write_request(messages.encode_command(one), DEADLINE_MS) for one in commands},
        **{
            name: (wire.MEMBERS, messages.request_header("MembersRequest", DEADLINE_MS, changes=[change]), b"")
            for name, change in changes.items()
        },
        "multi-get": messages.multi_get_request([key], levels["serve"], DEADLINE_MS),
        "scan": messages.scan_request(PREFIX, END, levels["serve"], DEADLINE_MS),
        "listing": (
            wire.SCAN,
            messages.request_header(
                "ScanRequest", DEADLINE_MS, freshness=levels["serve"].encode(), first=PREFIX, last=END, separator="/"
            ),
            b"",
        ),
        "watch": messages.watch_request(PREFIX, END, None, DEADLINE_MS),
        "backup": (wire.SNAPSHOT, messages.header(DEADLINE_MS, behind_is_fine=True), b""),
        "observe": (wire.OBSERVE, header, b"history/1"),
        "leader transfer": (wire.LEAD, messages.request_header("LeadRequest", DEADLINE_MS), b""),
    }


def as_of_attempt(index: int) -> dict[str, Request]:
    """The only request that changes between rounds. `index` is a recent one."""
    return {"as-of read": messages.get_request(DATA + "intruder", wire.as_of(max(1, index)), DEADLINE_MS)}


def history_attempts() -> dict[str, Request]:
    """Range transactions, and the requests for history, leases, backup records and global prefixes."""
    key, level = DATA + "intruder", wire.Freshness(on_unmet="serve")
    commands: list[messages.Json] = [
        {
            "kind": "range_transaction",
            "if": [],
            "then": [{"kind": "delete", "first": key, "previous": True}],
            "else": [],
        },
        {"kind": "change_history", "enable": False},
        {"kind": "compact", "past": 0},
        {"kind": "update_backups", "fields": {"current_at_us": 1}},
        {"kind": "change_global", "fields": {"add": key}},
        *({"kind": kind, "lease": 1, "ttl_us": 1_000_000} for kind in ("grant_lease", "keep_lease", "revoke_lease")),
    ]
    return {
        **{one["kind"]: messages.write_request(messages.encode_command(one), DEADLINE_MS) for one in commands},
        **as_of_attempt(1),
        "versions": messages.versions_request(key, level, DEADLINE_MS),
        "lease keys": messages.lease_request(1, level, DEADLINE_MS),
    }


class Intruder:
    """Sends unauthorized requests to one node, most often right after that node has restarted."""

    def __init__(self, node: Node, certs: Path, journal: Journal) -> None:
        self._node, self._journal = node, journal
        self._connections = Connections(tls_context(certs, USER))
        self._attempts = attempts(node.id) | history_attempts()
        self._codes: collections.Counter[str] = collections.Counter()
        self._succeeded: set[str] = set()

    def is_denied(self) -> bool:
        """For the set-up: whether the node enforces permissions yet. A harmless request that is not recorded."""
        try:
            return self._connections.call(self._node, [self._attempts["serve read"]])[0].code == wire.Code.DENIED
        except (wire.NotSent, wire.Lost):
            return False

    def run(self, stop: threading.Event) -> None:
        eager_until = 0.0
        while not stop.wait(EAGER_PAUSE):
            try:
                self._round()
            except (wire.NotSent, wire.Lost):
                eager_until = time.monotonic() + EAGER_FOR
            if time.monotonic() > eager_until:
                self._pause(stop)
        self._connections.close()
        self._journal.add({"f": "intruder", "node": self._node.id, "codes": dict(self._codes)})

    def _pause(self, stop: threading.Event) -> None:
        """Ends early if the node's process does."""
        process, until = self._node.process, time.monotonic() + USUAL_PAUSE
        while process.returncode is None and time.monotonic() < until and not stop.wait(0.05):
            pass

    def _round(self) -> None:
        requests = self._attempts | as_of_attempt(self._journal.acknowledged)
        for name, reply in zip(requests, self._connections.call(self._node, list(requests.values()))):
            self._codes[reply.code.name] += 1
            if reply.ok and name not in self._succeeded:
                self._succeeded.add(name)
                self._journal.add({"f": "intrusion", "node": self._node.id, "request": name})
