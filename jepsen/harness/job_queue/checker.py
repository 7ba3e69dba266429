"""Checks the journal. A check that had nothing to examine makes the verdict unknown."""

import collections

from harness.job_queue import data_checks, timed_checks
from harness.job_queue.data_checks import Json
from harness.neighbours.health import Health
from harness.outcome import counted_row


def check(journal: list[Json], health: Health | None) -> list[Json]:
    """Returns rows of results.json. Without `health`, time limits are not checked."""
    kinds: dict[str, list[Json]] = collections.defaultdict(list)
    for entry in journal:
        kinds[entry["f"]].append(entry)
    return _data_rows(kinds) + _timed_rows(kinds, health)


def _data_rows(kinds: dict[str, list[Json]]) -> list[Json]:
    final = next((audit for audit in kinds["audit"] if audit["final"]), None)
    jobs = [
        *data_checks.fencing(kinds["offer"]),
        *(data_checks.jobs(kinds["offer"], kinds["complete"], final) if final else ()),
    ]
    raced = {"Update", "Transact"} <= {read["by"] for read in kinds["renewed"]}
    return [
        counted_row(
            "jobs", jobs, len(data_checks.folder(final, "done")) if final else 0, "jobs were completed exactly once"
        ),
        counted_row(
            "renewals",
            data_checks.renewals(kinds["renewed"]),
            len(kinds["renewed"]) if raced else 0,
            "reads found a renewed key with its TTL or lease",
        ),
        counted_row(
            "audits",
            data_checks.audits(kinds["audit"]),
            sum(bool(audit["items"]) for audit in kinds["audit"]),
            "snapshots were consistent",
        ),
        counted_row(
            "mirror",
            data_checks.mirror(kinds["mirror"], final),
            sum(bool(copy["stored"]) for copy in kinds["mirror"]),
            "copies matched the cluster at their revision",
        ),
    ]


def _timed_rows(kinds: dict[str, list[Json]], health: Health | None) -> list[Json]:
    denials = [
        violation
        for change in kinds["password"]
        for violation in timed_checks.denials(change, kinds["report"], kinds["login"], health)
    ]
    rows = [
        counted_row(
            "denials",
            denials,
            sum(report["denied"] for report in kinds["report"]) if kinds["password"] else 0,
            "background activities reported the rejected password",
        )
    ]
    if health:
        rows.append(
            counted_row(
                "releases",
                timed_checks.releases(kinds["release"], kinds["holder"], health),
                timed_checks.count_observed(kinds["release"], kinds["holder"]),
                "released locks became free in time",
            )
        )
    return rows
