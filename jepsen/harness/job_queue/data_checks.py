"""The rules that hold under every fault and at any speed. Each yields the entry that breaks it, and a sentence."""

import collections
import itertools
from collections.abc import Iterator
from typing import Any

from harness.job_queue.settings import CAPACITY

Json = dict[str, Any]
Violations = Iterator[tuple[Json, str]]
VALUE, LEASE = 0, 2  # positions in an item


def folder(audit: Json, name: str) -> Json:
    """Returns the items under `name`/, by the rest of their keys."""
    return {key.partition("/")[2]: item for key, item in audit["items"].items() if key.startswith(f"{name}/")}


def jobs(offers: list[Json], completions: list[Json], final: Json) -> Violations:
    stored = {job: int(item[VALUE]) for job, item in folder(final, "done").items()}
    acknowledged = collections.Counter(entry["job"] for entry in completions)
    results = {offer["job"]: offer["result"] for offer in offers}
    required = {*(job for job, result in results.items() if result == "ok"), *folder(final, "pending"), *acknowledged}
    for job in sorted(required - stored.keys()):
        yield final, f"job {job} is not completed at the end"
    for job, count in stored.items():
        if (times := max(count, acknowledged[job])) != 1:
            yield final, f"job {job} was completed {times} times"
        if results.get(job, "fail") == "fail":
            yield final, f"job {job} was completed, but never added"


def fencing(offers: list[Json]) -> Violations:
    added = sorted((offer for offer in offers if offer["result"] == "ok"), key=lambda offer: offer["revision"])
    for earlier, later in itertools.pairwise(added):
        if later["token"] < earlier["token"]:
            yield later, f"job {later['job']} was added by a former leader"


def renewals(reads: list[Json]) -> Violations:
    for read in reads:
        if not read["found"]:
            yield read, f"{read['key']} expired although it was renewed ({read['by']})"
        elif not read["expires"]:
            yield read, f"{read['key']} became permanent ({read['by']})"


def audits(snapshots: list[Json]) -> Violations:
    for audit in snapshots:
        yield from ((audit, f"at revision {audit['revision']}, {problem}") for problem in _inconsistencies(audit))


def _inconsistencies(audit: Json) -> Iterator[str]:
    pending, claims, done, counts = (folder(audit, name) for name in ("pending", "claim", "done", "count"))
    for name, expected in (("added", len(pending) + len(done)), ("completed", len(done))):
        if (count := int(counts[name][VALUE]) if name in counts else 0) != expected:
            yield f"the count of {name} jobs is {count} instead of {expected}"
    if len(pending) > CAPACITY:
        yield f"{len(pending)} jobs are pending, above the capacity of {CAPACITY}"
    yield from (f"job {job} is both pending and done" for job in pending if job in done)
    yield from (f"job {job} is claimed but not pending" for job in claims if job not in pending)
    yield from (f"the claim of job {job} has no lease" for job, item in claims.items() if not item[LEASE])


def mirror(copies: list[Json], final: Json | None) -> Violations:
    for copy in copies:
        items, stored = copy["items"], copy["stored"]
        if wrong := [key for key in items | stored if items.get(key) != stored.get(key)]:
            yield copy, f"at revision {copy['revision']}, the mirror differs from the cluster in {min(wrong)}"
    for earlier, later in itertools.pairwise(copies):
        if later["revision"] < earlier["revision"]:
            yield later, f"the mirror went back from revision {earlier['revision']} to {later['revision']}"
    if final and all(copy["revision"] < final["revision"] for copy in copies):
        yield final, f"the mirror never reached revision {final['revision']}"
