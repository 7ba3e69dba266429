"""Checks the journal. A check that had nothing to examine makes the verdict unknown."""

import collections
from collections.abc import Iterable

from harness import outcome
from harness.job_queue import data_checks, timed_checks
from harness.job_queue.data_checks import Json
from harness.neighbours.health import Health

LISTED = 5  # violations of each row


def check(journal: list[Json], health: Health | None) -> list[Json]:
    """Returns rows of results.json. Without `health`, time limits are not checked."""
    kinds: dict[str, list[Json]] = collections.defaultdict(list)
    for entry in journal:
        kinds[entry["f"]].append(entry)
    return _data_rows(kinds) + _timed_rows(kinds, health)


def _data_rows(kinds: dict[str, list[Json]]) -> list[Json]:
    final = next((audit for audit in kinds["audit"] if audit["final"]), None)
    jobs = [*data_checks.fencing(kinds["offer"]), *(data_checks.jobs(kinds["offer"], kinds["complete"], final) if final else ())]
    raced = {"Update", "Transact"} <= {read["by"] for read in kinds["renewed"]}
    return [_row("jobs", jobs, len(data_checks.folder(final, "done")) if final else 0, "jobs were completed exactly once"),
            _row("renewals", data_checks.renewals(kinds["renewed"]), len(kinds["renewed"]) if raced else 0,
                 "reads found a renewed key with its TTL or lease"),
            _row("audits", data_checks.audits(kinds["audit"]), sum(bool(audit["items"]) for audit in kinds["audit"]),
                 "snapshots were consistent"),
            _row("mirror", data_checks.mirror(kinds["mirror"], final), sum(bool(copy["stored"]) for copy in kinds["mirror"]),
                 "copies matched the cluster at their revision")]


def _timed_rows(kinds: dict[str, list[Json]], health: Health | None) -> list[Json]:
    denials = [violation for change in kinds["password"]
               for violation in timed_checks.denials(change, kinds["report"], kinds["login"], health)]
    rows = [_row("denials", denials, sum(report["denied"] for report in kinds["report"]) if kinds["password"] else 0,
                 "background activities reported the rejected password")]
    if health:
        rows.append(_row("releases", timed_checks.releases(kinds["release"], kinds["holder"], health),
                         timed_checks.count_observed(kinds["release"], kinds["holder"]), "released locks became free in time"))
    return rows


def _row(name: str, violations: Iterable[tuple[Json, str]], checked: int, success: str) -> Json:
    found = [{"checker": name, "sentence": sentence, "at": entry["at"], "ops": []} for entry, sentence in violations]
    if found:
        return {**outcome.row(name, False, found[0]["sentence"], checked), "violations": len(found), "listed": found[:LISTED]}
    if not checked:
        return outcome.row(name, "unknown", "nothing was checked", 0)
    return outcome.row(name, True, f"{checked} {success}", checked)
