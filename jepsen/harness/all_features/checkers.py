"""Checks a journal (features.jsonl). No check depends on how fast the machine is.

Writes are repeated in sessions or with idempotency keys until the log answers them, so each has a known index. Replaying them in
that order gives the state at every index, which every answer, read and watch page must match.
"""

import collections
import itertools
import json
import math
from typing import Iterable, Iterator

from harness import outcome
from harness.all_features import history_checkers, role_changes
from harness.all_features.messages import Json, LOCKS
from harness.all_features.model import Model
from harness.differences import Comparison

LISTED = 3  # violations in a row's detail
LONGEST = 500  # characters of each
METADATA = ("create_index", "version", "lease")
REPLIES = Comparison(
    {
        "record": ("value", "mod_index", "has_ttl", *METADATA),
        "results[]": ("found", "value", "mod_index"),
        "ranges": ("succeeded", "operations"),
        "operations[]": ("items", "count", "more", "ranges", "sum"),
        "items[]": ("key", "value", "mod_index", *METADATA, "attached"),
    },
    none_matches_all=True,
)


def check(entries: list[Json]) -> list[Json]:
    """Returns rows of results.json."""
    kinds: dict[str, list[Json]] = collections.defaultdict(list)
    for entry in entries:
        kinds[entry["f"]].append(entry)
    unanswered = [write for write in kinds["write"] if "answer" not in write]
    # An unanswered write may lie anywhere after what was acknowledged before it: later states are unknown.
    horizon = min((write["after"] for write in unanswered), default=math.inf)
    writes = sorted(
        (write for write in kinds["write"] if 0 < write.get("index", 0) <= horizon), key=lambda write: write["index"]
    )
    reads, pages, versions, leases = (
        [entry for entry in kinds[kind] if entry["index"] <= horizon] for kind in ("read", "watch", "versions", "lease")
    )
    past, durable = [read for read in reads if "as_of" in read], [page for page in pages if "previous" in page]
    model, sessions = Model(), Sessions(kinds["write"])
    history = itertools.chain(
        history_checkers.past_reads(past, model),
        history_checkers.versions(versions, model),
        history_checkers.previous_values(durable, model),
        history_checkers.refusals(kinds["refused"], writes, model),
    )
    history_checked = (
        0 if unanswered else len(past + versions + durable + kinds["refused"])
    )  # it may have been a compaction
    renewals = sum(write["command"]["kind"] == "keep_lease" for write in writes)
    locks = [write for write in writes if write["command"].get("key", "").startswith(LOCKS)]
    compared = [entry for entry in kinds["verify"] if entry["verdict"] in ("identical", "different")]
    refused = sum(entry["codes"].get("DENIED", 0) for entry in kinds["intruder"])
    return [  # the first row fills the model
        _row(
            "answers",
            itertools.chain(
                _answers(writes, model),
                _conditional_changes(writes),
                role_changes.violations(writes),
                _rejections(kinds["rejected"]),
            ),
            len(writes),
            "write results matched the model",
        ),
        _row("states", _states(reads, model), len(reads), "reads and scans showed the model's state at their index"),
        _row(
            "watches",
            _watches(pages, model),
            len(pages),
            "watch pages delivered each change once, in order",
            optional=True,
        ),
        _row(
            "past",
            history if history_checked else (),
            history_checked,
            "reads of the past agreed with the floor and the model",
            optional=True,
        ),
        _row(
            "leases",
            history_checkers.leases(leases, writes, model),
            len(leases) + renewals,
            "renewals and listings agreed with each lease's TTL and keys",
            optional=True,
        ),
        _row(
            "sessions",
            sessions.violations(writes),
            len(sessions.opened),
            "sessions expired when required, and not earlier",
        ),
        _row(
            "locks",
            _locks(locks, sessions, _unknown_releases(kinds["write"])),
            len(locks),
            "commands: locks were exclusive and guarded their writes",
        ),
        _row("intruder", _intrusions(kinds["intrusion"]), refused, "requests were denied, and none succeeded"),
        _row("users", _denials(kinds["denied"]), len(writes) + len(reads), "authorized requests, none of them denied"),
        _row(
            "replicas",
            (entry["detail"] for entry in compared if entry["verdict"] == "different"),
            len(compared),
            "comparisons during the faults found no difference",
            optional=True,
        ),
        _row(
            "restart",
            _restart_problems(kinds["restart"], unanswered),
            len(kinds["restart"]),
            "nodes served all data after a restart",
        ),
    ]


def _row(name: str, violations: Iterable[str], checked: int, success: str, optional: bool = False) -> Json:
    """`optional`: the run is conclusive even if faults or sizes left nothing to check."""
    found = list(violations)
    if found:
        listed = "; ".join(text[:LONGEST] for text in found[:LISTED])
        return {**outcome.row(name, False, listed, checked), "violations": len(found)}
    if not checked and not optional:
        return outcome.row(name, "unknown", "nothing was checked", 0)
    return outcome.row(name, True, f"{checked} {success}", checked)


def _unique_name(write: Json) -> str | None:
    """Writes of the same name are executed once."""
    if key := write["command"].get("idempotency_key"):
        return f"idempotency key {key}"
    return f"seq {write['seq']} of session {write['session']}" if write["session"] else None


def _without_found(answer: Json) -> Json:
    """One attempt of a put may know `found` while another does not, so only the model judges it."""
    return {**answer, "found": None, "results": [result[1:] for result in answer["results"]]}


def _answers(writes: list[Json], model: Model) -> Iterator[str]:
    executed: dict[str, Json] = {}
    expected: dict[str, Json] = {}
    for write in writes:
        command, answer, index = write["command"], write["answer"], write["index"]
        name = _unique_name(write)
        if not name or command.get("key", "").startswith(LOCKS) or answer["code"] == "SESSION_EXPIRED":
            continue
        if command.get("reported"):
            if answer["code"] != "SESSION_SEQ_GONE":
                yield f"{name} got {answer['code']} at index {index}, although its result had been reported as received"
            continue
        original = executed.setdefault(name, write)
        if original is write and not history_checkers.is_unpredictable(write, model):
            expected[name] = model.apply(command, index, write["invoked"])
        if (original["index"], _without_found(original["answer"])) != (index, _without_found(answer)):
            yield f"{name} has two answers, at {original['index']} and {index}"
        elif difference := REPLIES.describe("answer", expected.get(name), answer):
            yield f"index {index}: {difference}, for {json.dumps(command)}"
    # A repetition is answered with the index of the original, which is older.
    yield from (
        f"the write at index {write['index']} was sent after index {write['after']} had been acknowledged"
        for write in executed.values()
        if write["index"] <= write["after"]
    )


def _rejections(rejected: list[Json]) -> Iterator[str]:
    for entry in rejected:
        yield f"node {entry['node']} rejected a valid write with {entry['message']}, for {json.dumps(entry['command'])}"


def _conditional_changes(writes: list[Json]) -> Iterator[str]:
    quota = 0
    for write in (write for write in writes if "from_quota" in write["command"]):
        command, code = write["command"], write["answer"]["code"]
        expected = {"COMPARE_FAILED"}
        if command["from_quota"] == quota:
            quota = command["requests_per_second"]
            expected = (
                {"OK", "COMPARE_FAILED"} if write["uncertain"] else {"OK"}
            )  # An earlier attempt may have succeeded.
        if code not in expected:
            yield f"index {write['index']}: expected {' or '.join(sorted(expected))}, got {code}, for {json.dumps(command)}"


def _group_of(read: Json, key: str) -> str:
    """Empty unless the read is a listing and the key contains its separator."""
    if "separator" not in read:
        return ""
    segment, separator, _ = key.removeprefix(read["first"]).partition(read["separator"])
    return f"{read['first']}{segment}{separator}" if separator else ""


def _expected_groups(read: Json, keys: Iterable[str], model: Model) -> dict[str, str]:
    """The group of each key that a listing showed as a part of one."""
    return {
        key: group
        for key in keys
        if (group := _group_of(read, key))
        and read["items"].get(group) == ["", 0, False]
        and model.get(key, read["index"])
    }


def _states(reads: list[Json], model: Model) -> Iterator[str]:
    for read in reads:
        where = f"node {read['node']} at index {read['index']}"
        if read["level"] in ("strong", "strong-local") and "keys_current" not in read and read["index"] < read["after"]:
            yield f"{where} served a strong read after index {read['after']} had been acknowledged"
        asked = read["keys"] if "keys" in read else model.keys(read["first"], read["last"])
        groups = _expected_groups(read, asked, model)
        for key in read["items"]:
            if _group_of(read, key) and key not in groups.values():
                yield f"{where} listed {key}, which is not the group of any key"
        for key in sorted({*asked, *read["items"]} - {*groups, *groups.values()}):
            record, shown = model.get(key, read["index"]), read["items"].get(key)
            latest = model.get(key, max(read["index"], read["after"])) if "keys_current" in read else record
            if latest is not record and (latest or shown):
                yield f"{where} read {key} locally, although it had changed by the acknowledged index {read['after']}"
            shows_ttl = "as_of" not in read and read.get("via") != "etcd"
            expected = (
                [record.value, record.mod_index, record.ttl.ttl_us > 0 if shows_ttl else None] if record else None
            )
            if record and shown and "metadata" in read:
                expected = [*(expected or ()), *model.metadata(key, record, read["index"])]
                shown = shown + read["metadata"][key]
            expired = record and not shown and record.may_be_gone(read["returned"])
            difference = (REPLIES if record else Comparison()).describe("record", expected, shown)
            if difference and not expired and not key.startswith(LOCKS):
                yield f"{where}, key {key}: {difference}"


def _watches(pages: list[Json], model: Model) -> Iterator[str]:
    for page in pages:
        where = f"the watch on node {page['node']} from index {page['after']} to {page['index']}"
        delivered = [(index, key, value) for index, key, value in page["changes"]]
        if [change[0] for change in delivered] != sorted(change[0] for change in delivered):
            yield f"{where} reported changes out of order"
        for index, changes in itertools.groupby(delivered, key=lambda change: change[0]):
            keys, order = [change[1] for change in changes], model.orders.get(index)
            if order and keys != [key for key in order if key in keys]:
                yield f"{where} reported the keys {keys} at index {index}, which were written in the order {order}"
        expected = collections.Counter(
            change
            for change in model.changes(page["after"], page["index"])
            if page["first"] <= change[1] < page["last"]
        )
        yield from (f"{where} missed {json.dumps(change)}" for change in expected - collections.Counter(delivered))
        expired = set()
        for index, key, value in (collections.Counter(delivered) - expected).elements():
            record = model.get(key, index)
            if value is None and record and record.may_be_gone(page["returned"]) and (key, record) not in expired:
                expired.add((key, record))
            else:
                yield f"{where} reported {json.dumps([index, key, value])}, which did not happen"


class Sessions:
    """The earliest time at which each session may have ended, and the index by which it must have."""

    def __init__(self, writes: list[Json]) -> None:
        self.opened = {
            write["index"]: write for write in writes if write["command"]["kind"] == "open" and _succeeded(write)
        }
        self.may_end_us = {
            session: write["invoked"] + write["command"]["ttl_us"] for session, write in self.opened.items()
        }
        self.ended_by: dict[int, int] = {}
        self.closed_by: dict[int, int] = {}
        for write in writes:
            if write["command"]["kind"] in ("close", "revoke"):
                self._record_end(write)

    def _record_end(self, write: Json) -> None:
        command, index = write["command"], write.get("index", math.inf)
        selected = (
            [command["id"]]
            if "id" in command
            else [session for session, opening in self.opened.items() if opening["user"] == command["owner"]]
        )
        for session in selected:
            if session < index or write["uncertain"]:  # an attempt without an answer may be executed at any later time
                self.may_end_us[session] = min(self.may_end_us[session], write["invoked"])
            if session < index and _succeeded(write):
                self.ended_by[session] = min(index, self.ended_by.get(session, index))
                if command["kind"] == "close":
                    self.closed_by[session] = index

    def violations(self, writes: list[Json]) -> Iterator[str]:
        for write in writes:
            kind, index = write["command"]["kind"], write["index"]
            session = write["command"]["id"] if kind in ("keep", "close") else write["session"]
            if not session:
                continue
            expired = write["answer"]["code"] == "SESSION_EXPIRED"
            if expired and write["returned"] < self.may_end_us[session]:
                yield f"session {session} was reported as expired at index {index}, although it was still live"
            if not expired and index > self.ended_by.get(session, math.inf):
                yield f"session {session} was used at index {index}, although it had ended at {self.ended_by[session]}"


def _succeeded(write: Json) -> bool:
    return "answer" in write and write["answer"]["code"] == "OK"


def _unknown_releases(writes: list[Json]) -> dict[tuple[int, str], int]:
    """Returns the time of each release that may have taken effect without an answer, by session and key.

    A session's stored results end with it, so SESSION_EXPIRED says nothing about an earlier attempt whose reply was lost.
    """
    return {
        (write["session"], write["command"]["key"]): write["invoked"]
        for write in writes
        if write["command"]["kind"] == "delete"
        and write["uncertain"]
        and write.get("answer", {}).get("code") == "SESSION_EXPIRED"
    }


def _passes_guard(write: Json, acquisition: Json) -> bool:
    revision = write["command"].get("guard_revision", 0)
    return write["session"] == acquisition["session"] and revision in (0, acquisition["index"])


def _locks(attempts: list[Json], sessions: Sessions, unknown_releases: dict[tuple[int, str], int]) -> Iterator[str]:
    holders: dict[str, Json] = {}
    for attempt in attempts:
        key, index = attempt["command"].get("guard", attempt["command"]["key"]), attempt["index"]
        holder = holders.get(key)
        if "guard" in attempt["command"]:
            code, holds = attempt["answer"]["code"], holder is not None and _passes_guard(attempt, holder)
            if code not in ("OK" if holds else "LOCK_LOST", "SESSION_EXPIRED"):
                yield f"a write guarded by {key} got {code} at index {index}, {'with' if holds else 'without'} the lock"
            elif code == "OK" and attempt["command"]["kind"] == "delete":
                del holders[key]
        elif _succeeded(attempt):
            if holder and attempt["returned"] < min(
                sessions.may_end_us[holder["session"]], unknown_releases.get((holder["session"], key), math.inf)
            ):
                yield f"{key} was acquired at index {index} while session {holder['session']} held it"
            holders[key] = attempt
        elif (
            holder
            and attempt["answer"]["have"] == holder["index"]
            and index > sessions.closed_by.get(holder["session"], index)
        ):
            yield f"{key} was still held at index {index}, after session {holder['session']} had been closed"


def _intrusions(intrusions: list[Json]) -> Iterator[str]:
    by_node = collections.defaultdict(list)
    for entry in intrusions:
        by_node[entry["node"]].append(f"{entry['request']} at {entry['returned'] / 1e6:.1f} s")
    return (f"node {node} served a client without permissions: {', '.join(served)}" for node, served in by_node.items())


def _denials(denials: list[Json]) -> Iterator[str]:
    for entry in denials:
        by = f" by node {entry['node']}" if entry["node"] else ""
        yield f"user {entry['user']} was denied{by} at {entry['returned'] / 1e6:.1f} s: {entry['message']}"


def _restart_problems(restarts: list[Json], unanswered: list[Json]) -> Iterator[str]:
    yield from (f"node {entry['node']} {entry['problem']}" for entry in restarts if entry["problem"])
    if unanswered:
        yield f"{len(unanswered)} writes stayed unanswered after the faults. Last error: {unanswered[0]['last_error']}"
