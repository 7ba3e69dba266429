"""Chooses the random prefix under which a test of a running cluster keeps all its keys."""

import secrets
from typing import Any, Iterator, Sequence

from harness import HarnessError

Json = dict[str, Any]
NAME = "quorate-test-"
RANDOM_BYTES = 6  # enough that two tests never collide, and short enough for the keys in a report


def choose(access: Json, permissions: Sequence[str], parent: str | None, history: str = "") -> str:
    """`access` is the output of `quorate whoami`. The result starts with the `history` prefix and with `parent`.
    Without a parent, the shortest one that the user's grants allow is chosen."""
    name = f"{NAME}{secrets.token_hex(RANDOM_BYTES)}/"  # independent of the seed, which concurrent tests may share
    if parent is not None and not parent.startswith(history):
        raise HarnessError(f"this workload needs history, so --prefix must start with '{history}'")
    grants = list(_grants(access))
    parents = {history, *(grant.get("prefix", grant.get("first")) for grant in grants)} if parent is None else {parent}
    for prefix in sorted((one + name for one in parents), key=lambda one: (len(one), one)):
        covering = [grant for grant in grants if _covers(grant, prefix)]
        if prefix.startswith(history) and all(any(grant[needed] for grant in covering) for needed in permissions):
            return prefix
    raise HarnessError(
        f"user {access.get('asked_by') or '(anonymous)'} lacks permissions for this test: give it a role with "
        f"--grant {','.join(permissions)}:{parent or history or 'test/'}"
    )


def _grants(access: Json) -> Iterator[Json]:
    """Grants on single or binary keys are left out, because they cannot hold a prefix."""
    if not access.get("enforced") or access["administers"]:
        yield {"prefix": "", "read": True, "write": True, "watch": True}
        return
    for role in access["roles"]:
        yield from (grant for grant in role["grants"] if "\0" not in grant.get("prefix", "\0"))
        yield from (
            grant for grant in role.get("ranges", []) if "\0" not in grant.get("first", "\0") and "last" in grant
        )


def _covers(grant: Json, prefix: str) -> bool:
    if "prefix" in grant:
        return prefix.startswith(grant["prefix"])
    return bool(grant["first"] <= prefix and (not grant["last"] or prefix < grant["last"]))
