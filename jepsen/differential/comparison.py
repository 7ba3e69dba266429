"""Decides whether the replies of the two stores agree. All revisions here are etcd's."""

import enum
import reprlib
from typing import Any

from differential.calls import Failure, Fields, Reply, operations

SORT_FIELDS = {"VERSION": "version", "CREATE": "create_revision", "MOD": "mod_revision", "VALUE": "value"}
TTL_SLACK = 600  # seconds by which the remaining time of a lease may be below its TTL
SHORT = reprlib.Repr()
SHORT.maxlevel = SHORT.maxlist = SHORT.maxdict = SHORT.maxtuple = 14
SHORT.maxother = SHORT.maxstring = 100


class Documented(enum.Enum):
    """The only tolerated differences. Each value begins a table row in docs/reference/etcd-api.md, which a test checks."""

    EMPTY_WRITE = "Delete of nothing"
    DUPLICATE = "Put within an open-ended or a later nested delete"
    TIES = "Records that sort as equal"
    LONG_KEY = "Key, including the history prefix"
    FORGOTTEN_COMPACT = "Watch from before a `Compact`"


class Difference(Exception):
    """Quorate did something that etcd does not. The stores may now hold different data, so the seed ends."""

    def __init__(self, summary: str, **details: Any) -> None:
        super().__init__(
            "\n".join([summary, *(f"  {name}: {SHORT.repr(value)[:3000]}" for name, value in details.items())])
        )


class Inconclusive(Exception):
    """The machine stalled at a moment that leaves the correct replies unknown."""


def normalized(value: Any, name: str = "") -> Any:
    """Drops default values, and whatever also differs between two etcd clusters: IDs, terms, clocks and the order of sets."""
    if isinstance(value, list):
        items = [normalized(item) for item in value]
        return sorted(items, key=repr) if name in ("keys", "leases") else items
    if not isinstance(value, dict):
        return value
    fields = {
        field: normalized(item, field) for field, item in value.items() if name != "header" or field == "revision"
    }
    if fields.get("grantedTTL", 0) > 0 and 0 <= fields["grantedTTL"] - fields.get("TTL", 0) < TTL_SLACK:
        fields.pop("TTL", None)
    return {field: item for field, item in fields.items() if item or field.startswith("response_")}


def without_ties(request: Fields, reply: Fields) -> Fields:
    """Removes what depends on the order of records that sort as equal. In a partial list, that includes which ones appear."""
    if "success" in request:
        branch = request["success" if reply.get("succeeded") else "failure"]
        responses = reply.get("responses", [])
        if len(responses) != len(branch):
            return reply
        return {
            **reply,
            "responses": [
                {kind: without_ties(next(iter(operation.values())), part) for kind, part in one.items()}
                for operation, one in zip(branch, responses)
            ],
        }
    if request.get("sort_target") not in SORT_FIELDS:
        return reply
    field, records = SORT_FIELDS[request["sort_target"]], reply.get("kvs", [])
    order = [record.get(field) for record in records]
    certain = [record for record in records if not reply.get("more") or record.get(field) != order[-1]]
    return {**reply, "kvs": (order, sorted(certain, key=lambda record: record["key"]))}


def may_be_documented_duplicate(request: Fields, ours: Reply) -> bool:
    return (
        isinstance(ours, Failure)
        and ours.message == "etcdserver: duplicate key given in txn request"
        and any(
            kind == "request_delete_range" and (depth > 0 or part.get("range_end") == b"\0")
            for kind, part, depth in operations(request)
        )
    )


def compare_replies(method: str, request: Fields, ours: Reply, theirs: Reply) -> Documented | None:
    """Returns None if the replies are equal, and raises Difference unless their difference is documented."""
    ours, theirs = normalized(ours), normalized(theirs)
    if ours == theirs:
        return None
    if (
        isinstance(ours, dict)
        and isinstance(theirs, dict)
        and without_ties(request, ours) == without_ties(request, theirs)
    ):
        return Documented.TIES
    raise Difference(f"the replies to {method} differ", request=request, quorate=ours, etcd=theirs)


def compare_events(request: Fields, ours: list[Fields], theirs: list[Fields]) -> None:
    ours, theirs = normalized(ours), normalized(theirs)
    if ours != theirs:
        first = next((n for n, (a, b) in enumerate(zip(ours, theirs)) if a != b), min(len(ours), len(theirs)))
        raise Difference(
            f"the events of a watch differ after {first} equal ones",
            request=request,
            quorate=ours[first : first + 2],
            etcd=theirs[first : first + 2],
        )
