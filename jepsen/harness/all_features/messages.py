"""Commands and replies, between their form in the journal (JSON) and the wire format (client/proto/wire.proto).

Long values consist mostly of padding. The journal and the model write a run of N dots as "<N>".
"""

import re
from collections.abc import Callable
from typing import Any

import proto_schema
import wire
from proto_schema import Message

Json = dict[str, Any]
Request = tuple[int, bytes, bytes]  # frame type, header, body

PREFIX = "features/"
LARGE = PREFIX + "blob/"  # values several times the size of the smallest memtable
HISTORY, HISTORY_END = PREFIX + "history/", PREFIX + "history0"  # these keys have history for most of a run
DATA = HISTORY + "data/"  # every kind of command; no key expires during a run
EXPIRING = HISTORY + "expiring/"  # puts with short TTLs or leases, and without
QUEUE = PREFIX + "items/"  # keys without history
LOCKS = PREFIX + "lock/"
END = "features0"
LONG_TTL_US = 3_600_000_000_000  # outlasts any run
RETENTION_US = 3_000_000  # the shortest that a run sets

SCHEMA = proto_schema.load("client/proto/wire.proto")
RELATIONS = {"=": "EQUAL", "!=": "NOT_EQUAL", "<": "LESS", ">": "GREATER"}
# The kinds whose name in the journal differs from their field in Command.
COMMAND_FIELDS = {
    "cas": "compare_and_set",
    "open": "open_session",
    "keep": "keep_session",
    "close": "close_session",
    "set_user": "change_access",
    "revoke": "revoke_sessions",
    "compact": "compact_history",
}
UPDATES = ("increment", "append", "touch")
SORT_FIELDS = ("key", "version", "create_index", "mod_index", "value")


def expand(text: str) -> bytes:
    return re.sub(r"<(\d+)>", lambda run: "." * int(run[1]), text).encode()


def abbreviate(data: bytes) -> str:
    return re.sub(r"\.+", lambda run: f"<{len(run[0])}>", data.decode(errors="replace"))


def encode_command(command: Json) -> bytes:
    idempotency = {"key": command["idempotency_key"]} if "idempotency_key" in command else None
    return SCHEMA.encode(
        "Command", {COMMAND_FIELDS.get(command["kind"], command["kind"]): _body(command), "idempotency": idempotency}
    )


def _fnv(data: bytes) -> int:
    digest = 14695981039346656037  # FNV-1a
    for byte in data:
        digest = (digest ^ byte) * 1099511628211 % 2**64
    return digest


def access_basis(policy: Json) -> int:
    """Returns ChangeAccess.basis for the affected part of a policy. Its fields must be in wire order, without default values."""
    return _fnv(SCHEMA.encode("Access", policy))


def permanent_digest(mod_index: int) -> int:
    """Returns RangeCompare.digest for one key without a TTL."""
    return _fnv(mod_index.to_bytes(16, "little"))


def _role_step(step: str, name: str) -> Json:
    changes: dict[str, Json] = {
        "add_user": dict(users=[dict(name=name)]),
        "assign": dict(users=[dict(name=name, roles=[name])]),
        "create": dict(roles=[dict(name=name)]),
        "remove": dict(removed_roles=[name]),
    }
    if step == "probe":
        return dict(changes["add_user"], after=0, basis=access_basis(dict(enforced=True, users=[dict(name=name)])))
    return changes[step]


def _user_change(command: Json) -> Json:
    if "role_step" in command:
        return _role_step(command["role_step"], command["name"])
    user = dict(name=command["name"], requests_per_second=command["requests_per_second"])
    if "from_quota" in command:  # 0 stands for an absent user. `after` is always outdated, so the basis decides.
        before = [dict(user, requests_per_second=command["from_quota"])] if command["from_quota"] else []
        return dict(after=0, users=[user], basis=access_basis(dict(enforced=True, users=before)))
    if not command.get("like_etcd"):
        return dict(users=[user])
    role = f"etcd:{command['name']}"
    ranges = [dict(first="a", read=True), dict(first="b", last="d", write=True)]
    return dict(
        users=[dict(user, roles=[role], has_secret=True, hash="$2a$04$" + "." * 53)],
        roles=[dict(name=role, ranges=ranges, joins_grants=True)],
    )


def _body(command: Json) -> Json:
    key, value, attach = command.get("key", ""), expand(command.get("value", "")), command.get("attach", False)
    previous, ttl_us, lease = command.get("previous", False), command.get("ttl_us", 0), command.get("lease") or None
    bodies: dict[str, Callable[[], Json]] = {
        "put": lambda: dict(key=key, value=value, return_previous=previous, ttl_us=ttl_us, lease=lease, attach=attach),
        "delete": lambda: dict(key=key, return_previous=previous),
        "cas": lambda: dict(
            key=key,
            value=value,
            mod_index=command["mod_index"],
            attach=attach,
            lease=lease,
            keep_ttl=command.get("keep_ttl"),
        ),
        "increment": lambda: dict(key=key, by=command["by"]),
        "append": lambda: dict(key=key, value=value),
        "touch": lambda: dict(key=key, ttl_us=ttl_us),
        "transaction": lambda: _transaction(command, _comparison, _operation),
        "delete_range": lambda: dict(first=command["first"], last=command["last"], max_keys=command["max_keys"]),
        "open": lambda: dict(ttl_us=ttl_us),
        "keep": lambda: dict(id=command["id"], received=command.get("received")),
        "close": lambda: dict(id=command["id"]),
        "set_user": lambda: _user_change(command),
        "verify": lambda: dict(first=command["first"]),
        "update_backups": lambda: command["fields"],
        "change_global": lambda: command["fields"],
        "revoke": lambda: dict(
            id=None if command.get("id") is None else [command["id"]], owner=command.get("owner", "")
        ),
        "range_transaction": lambda: _transaction(command, _range_comparison, _range_operation),
        "change_history": lambda: (
            dict(enable=HISTORY, retention_us=command["retention_us"]) if command["enable"] else dict(disable=True)
        ),
        "compact": lambda: dict(index=command["past"]),
        "grant_lease": lambda: dict(id=lease, ttl_us=ttl_us),
        "keep_lease": lambda: dict(id=lease),
        "revoke_lease": lambda: dict(id=lease),
    }
    return bodies[command["kind"]]()


def _transaction(command: Json, comparison: Callable[[Json], Json], operation: Callable[[Json], Json]) -> Json:
    return dict(
        compare=map(comparison, command["if"]),
        then=map(operation, command["then"]),
        otherwise=map(operation, command["else"]),
    )


def _operation(operation: Json) -> Json:
    return {operation["kind"]: operation["key"] if operation["kind"] == "get" else _body(operation)}


def _comparison(comparison: Json) -> Json:
    target = next(name for name in SCHEMA.oneof("Compare", "target") if name in comparison)
    return {"key": comparison["key"], **_condition(comparison["is"], target, comparison[target])}


def _condition(relation: str, target: str, operand: Any) -> Json:
    return {"relation": RELATIONS[relation], target: expand(operand) if target == "value" else operand}


def _range(part: Json) -> Json:
    return dict(first=part["first"], last=part.get("last"))


def _range_comparison(comparison: Json) -> Json:
    return {
        "range": _range(comparison),
        "or_absent": comparison.get("or_absent"),
        **_condition(comparison["is"], comparison["target"], comparison["operand"]),
    }


def _range_operation(part: Json) -> Json:
    if part["kind"] == "put":
        return {
            "put": dict(
                key=part["first"],
                value=expand(part.get("value", "")),
                return_previous=part["previous"],
                lease=part.get("lease"),
                ttl_us=part.get("ttl_us"),
                keep_value=part.get("keep") == "value",
                keep_lease=part.get("keep") == "lease",
                keep_expiry=part.get("keep_expiry"),
            )
        }
    if part["kind"] in UPDATES:
        return {
            "put": dict(
                key=part["first"],
                update=part["kind"].upper(),
                return_previous=part["previous"],
                value=expand(part.get("value", "")),
                by=part.get("by"),
                ttl_us=part.get("ttl_us"),
            )
        }
    if part["kind"] == "delete":
        return {"delete": dict(range=_range(part), return_previous=part["previous"])}
    if part["kind"] == "read":
        options = ("limit", "keys_only", "count_only", "descending", "min_mod_index", "max_create_index", "as_of")
        return {
            "read": dict(range=_range(part), sort_by=part["sort_by"].upper(), **{name: part[name] for name in options})
        }
    return {"transaction": _body(part)}


def header(deadline_ms: int, **fields: Any) -> bytes:
    return SCHEMA.encode("RequestHeader", dict(deadline_ms=deadline_ms, **fields))


def request_header(kind: str, deadline_ms: int, **fields: Any) -> bytes:
    """Encodes a request message that contains a RequestHeader."""
    return SCHEMA.encode(kind, dict(header=header(deadline_ms), **fields))


def write_request(command: bytes, deadline_ms: int) -> Request:
    return wire.WRITE, header(deadline_ms), command


def scan_request(
    start: str, end: str, level: wire.Freshness, deadline_ms: int, cursor: int = 0, page_items: int = 0
) -> Request:
    fields: Json = dict(cursor=cursor) if cursor else dict(freshness=level.encode(), first=start, last=end)
    return wire.SCAN, request_header("ScanRequest", deadline_ms, max_items=page_items, **fields), b""


def listing_request(prefix: str, end: str, separator: str, level: wire.Freshness, deadline_ms: int) -> Request:
    """Its small pages end between groups."""
    return (
        wire.SCAN,
        request_header(
            "ScanRequest",
            deadline_ms,
            freshness=level.encode(),
            first=prefix,
            last=end,
            max_items=2,
            separator=separator,
            prefix_bytes=len(prefix),
        ),
        b"",
    )


def multi_get_request(keys: list[str], level: wire.Freshness, deadline_ms: int) -> Request:
    return wire.MULTI_GET, request_header("MultiGetRequest", deadline_ms, freshness=level.encode(), keys=keys), b""


def get_request(key: str, level: wire.Freshness, deadline_ms: int) -> Request:
    return wire.GET, request_header("GetRequest", deadline_ms, freshness=level.encode()), key.encode()


def versions_request(key: str, level: wire.Freshness, deadline_ms: int) -> Request:
    return wire.HISTORY, request_header("HistoryRequest", deadline_ms, freshness=level.encode(), key=key), b""


def lease_request(lease: int, level: wire.Freshness, deadline_ms: int) -> Request:
    """One lease with its keys, or all leases if `lease` is 0."""
    return (
        wire.LEASES,
        request_header("LeaseRequest", deadline_ms, freshness=level.encode(), id=lease, with_keys=lease != 0),
        b"",
    )


def watch_request(start: str, end: str, after: wire.Token | None, deadline_ms: int, previous: bool = False) -> Request:
    fields = {"from": after.encode() if after else None, "first": start, "last": end, "previous": previous}
    return wire.WATCH, request_header("WatchRequest", deadline_ms, **fields), b""


def write_answer(command: Json, reply: wire.Reply) -> Json:
    is_blind = command["kind"] == "put" and not any(command.get(option) for option in ("previous", "ttl_us", "lease"))
    result = SCHEMA.decode("WriteResult", reply.value)
    parts = [[part.found, abbreviate(part.value), part.mod_index] for part in result.results]
    code = reply.because if reply.because == wire.Code.LOCK_LOST else reply.code
    return {
        "code": code.name,
        "have": reply.have,
        "found": reply.existed if is_blind else reply.found,
        "value": abbreviate(result.value),
        "mod_index": result.value_mod_index,
        "succeeded": result.succeeded,
        "results": parts,
        "deleted": result.deleted,
        "resume": result.resume.decode(),
        "ttl_us": result.ttl_us,
        "lease": result.lease,
        "floor": result.floor,
        "ranges": _range_results(result.range_transaction),
    }


def _range_results(result: Message | None) -> list[Any]:
    """As range_model.py describes them."""
    if result is None:
        return []
    return [
        result.succeeded,
        [
            [
                [[*_item(item), item.attached] for item in part.field("items")],
                part.count,
                part.more,
                _range_results(part.transaction),
                part.number,
            ]
            for part in result.results
        ],
    ]


def _item(item: Message) -> list[Any]:
    return [item.key.decode(), abbreviate(item.value), item.mod_index, *_metadata(item)]


def _metadata(record: Message | None) -> list[int]:
    return [record.create_index, record.version, record.lease] if record else [0, 0, 0]


def _value(change: Message) -> str | None:
    return None if change.deleted else abbreviate(change.value)


def page_items(data: bytes) -> tuple[Json, Json, int]:
    """{key: [value, mod_index, whether it has a TTL]}, {key: [create_index, version, lease]}, and the cursor of the next page."""
    page, items, metadata = SCHEMA.decode("ScanPage", data), {}, {}
    for item in page.field("items"):
        key, value, mod_index, *rest = _item(item)
        items[key], metadata[key] = [value, mod_index, "ttl_us" in item], rest
    return items, metadata, page.cursor


def page_versions(data: bytes) -> Json:
    """Each version is [index, value or None, create_index, version, lease]."""
    page = SCHEMA.decode("HistoryPage", data)
    versions = [[change.index, _value(change), *_metadata(change.record)] for change in page.versions]
    return {"floor": page.status.floor if page.status else 0, "versions": versions, "more": page.more}


def page_leases(data: bytes) -> Json:
    """Each lease is [id, ttl_us]."""
    page = SCHEMA.decode("LeasePage", data)
    return {
        "leases": [[lease.id, lease.ttl_us] for lease in page.leases],
        "keys": [key.decode() for key in page.field("keys")],
        "more": page.next_id != 0,
    }


def page_previous(data: bytes) -> list[str | None]:
    """The previous value of each change in a watch page."""
    return [
        abbreviate(change.previous) if "previous" in change else None
        for change in SCHEMA.decode("WatchPage", data).changes
    ]


def page_changes(data: bytes) -> tuple[list[list[Any]], int]:
    """[index, key, value or None] of each change, and the index up to which they are complete."""
    page = SCHEMA.decode("WatchPage", data)
    return [
        [change.index, change.key.decode(), _value(change)] for change in page.changes
    ], page.next.index if page.next else 0
