"""The reference model of increments, appends and touches, which are the same alone and in both kinds of transaction."""

import dataclasses
import re

from harness.all_features.messages import Json
from harness.all_features.state import Lifetime, Record, Rejected, Staged

INT64 = range(-(2**63), 2**63)


def number(record: Record | None) -> int:
    text = record.value if record else "0"
    if not re.fullmatch(r"-?[0-9]+", text) or int(text) not in INT64:
        raise Rejected("NOT_A_NUMBER")
    return int(text)


def with_value(staged: Staged, old: Record | None, value: str) -> Record:
    """The new record keeps the TTL, the lease and the session."""
    return dataclasses.replace(old or Record("", 0), value=value, mod_index=staged.index)


def updated(staged: Staged, operation: Json, old: Record | None) -> Record | None:
    if operation["kind"] == "touch":
        return dataclasses.replace(old, ttl=Lifetime(operation["ttl_us"], staged.invoked)) if old else None
    if operation["kind"] == "append":
        return with_value(staged, old, (old.value if old else "") + operation["value"])
    if (total := number(old) + operation["by"]) not in INT64:
        raise Rejected("OUT_OF_RANGE")
    return with_value(staged, old, str(total))
