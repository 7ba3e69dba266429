"""Checks the journal's entries about history and leases against the filled model."""

import json
from typing import Iterator

from harness.all_features.messages import Json, RETENTION_US
from harness.all_features.model import Model
from harness.differences import Comparison

VERSIONS = Comparison({"versions[]": ("index", "value", "create_index", "version", "lease")})


def is_unpredictable(write: Json, model: Model) -> bool:
    """Whether the answer is a rejection that depends on the cluster clock. The checks below judge those."""
    if write["answer"]["code"] == "LEASE_NOT_FOUND":
        lease = model.leases.get(write["command"].get("lease", 0), write["index"])
        return lease is not None and lease.expires
    return bool(write["answer"]["code"] == "COMPACTED")


def must_be_readable(model: Model, index: int, now_us: int) -> bool:
    """History was on at the index, no command can have raised the floor above it, and its retention has not ended."""
    raised = any(setting.floor > index and setting.invoked <= now_us for _, setting in model.settings)
    return model.history(index).enabled and not raised and now_us < model.earliest_time(index) + RETENTION_US


def past_reads(reads: list[Json], model: Model) -> Iterator[str]:
    """The checker `states` compares their items."""
    for read in reads:
        if read["index"] != read["as_of"]:
            yield f"node {read['node']} answered a read as of index {read['as_of']} at index {read['index']}"
        history = model.history(max(read["as_of"], read.get("applied", 0)))
        if not history.enabled or read["as_of"] < history.floor:
            yield f"node {read['node']} served index {read['as_of']}, for which it had no history"


def refusals(refused: list[Json], writes: list[Json], model: Model) -> Iterator[str]:
    for entry in refused:
        if must_be_readable(model, entry["wanted"], entry["returned"]):
            yield f"node {entry['node']} answered {entry['code']} to a {entry['request']} that needed index {entry['wanted']}"
    for write in writes:
        if write["answer"]["code"] == "COMPACTED" and must_be_readable(
            model, write["command"]["past"], write["returned"]
        ):
            yield f"the command at index {write['index']} found index {write['command']['past']} compacted too early"


def versions(lists: list[Json], model: Model) -> Iterator[str]:
    for entry in lists:
        key, floor, where = entry["key"], entry["floor"], f"node {entry['node']} at index {entry['index']}"
        if floor < model.history(entry["index"]).floor or must_be_readable(model, floor - 1, entry["returned"]):
            yield f"{where} has the wrong floor {floor}"
        first = model.get(key, floor)
        changes = [*([(first.mod_index, first)] if first else []), *model.records.between(key, floor, entry["index"])]
        expected = [
            [index, record.value, record.create_index, record.version, record.lease]
            if record
            else [index, None, 0, 0, 0]
            for index, record in changes
            if not record or record.mod_index == index
        ]
        listed = [version for version in entry["versions"] if version[0] > floor or version[1] is not None]
        if difference := VERSIONS.describe("versions", expected[: len(listed)] if entry["more"] else expected, listed):
            yield f"{where}, key {key}: {difference}"


def previous_values(pages: list[Json], model: Model) -> Iterator[str]:
    """The checker `watches` compares the changes themselves."""
    for page in pages:
        if not must_be_readable(model, page["after"] + 1, page["returned"]):
            continue
        for (index, key, _), previous in zip(page["changes"], page["previous"]):
            record = model.get(key, index - 1)
            expired = previous is None and record and record.may_be_gone(page["returned"])
            if previous != (record.value if record else None) and not expired:
                yield f"the watch on node {page['node']} has {json.dumps(previous)} as the value of {key} before index {index}"


def leases(reads: list[Json], writes: list[Json], model: Model) -> Iterator[str]:
    for write in writes:
        lease = model.leases.get(write["command"].get("lease", 0), write["index"] - 1)
        if write["answer"]["code"] == "LEASE_NOT_FOUND" and lease and not lease.may_be_over(write["returned"]):
            yield (
                f"lease {write['command']['lease']} was gone at index {write['index']}, at most "
                f"{(write['returned'] - lease.invoked) // 1000} ms into its TTL of {lease.ttl_us // 1000} ms"
            )
    for read in reads:
        yield from (
            f"node {read['node']} at index {read['index']} {problem}" for problem in _lease_problems(read, model)
        )


def _lease_problems(read: Json, model: Model) -> Iterator[str]:
    listed = dict(read["leases"])
    wanted = [read["id"]] if read["id"] else listed if read["more"] else {*model.leases.names(), *listed}
    for name in sorted(wanted):
        lease = model.leases.get(name, read["index"])
        expired = name not in listed and lease and lease.may_be_over(read["returned"])
        if listed.get(name) != (lease.ttl_us if lease else None) and not expired:
            yield f"reports the TTL {listed.get(name)} for lease {name}, expected {lease}"
    if read["id"] in listed and read["keys"] != (keys := sorted(model.attached(read["id"], read["index"]))):
        yield f"lists the keys {read['keys']} of lease {read['id']}, expected {keys}"
