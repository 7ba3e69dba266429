"""States what a test exercised and what it left out. A test that exercised almost nothing becomes unknown."""

from pathlib import Path

import situations
from report import causes, evidence
from report.causes import Json
from report.evidence import Evidence, listed
from report.history import as_text, count

CRASHES = {"kill": "SIGKILL", "torn-write": "torn writes", "power-loss": "power loss", "bit-flip": "flipped bits"}
# The history of these workloads holds only a small part of the load.
WITH_OWN_CLIENTS = ("all-features", "everyday", "job-queue", "library", "neighbours")
LEAST_SHARE = 0.05  # of the writes must succeed in a test with few successes, so that a small, healthy test stays valid


def added(results: Json, history: Path) -> Json:
    """Returns the results with the field `coverage`, and with the verdict that follows from it."""
    if "coverage" in results or not (found := evidence.read(history)):
        return results
    requested = [as_text(name) for field in ("faults", "left_out") for name in listed(found.header.get(field))]
    covered = {
        "faults": dict(found.faults),
        "faults_not_run": [name for name in requested if name not in found.faults],
        "crashes": dict(found.crashes),
        "not_exercised": _not_exercised(found, results),
    }
    results = results | {"coverage": covered}
    if requested and covered["faults_not_run"] == requested:
        results = _unknown(
            results, "faults", "none of the requested faults ran: increase --time, or name one in --faults"
        )
    if _too_few_successes(found):
        results = _unknown(
            results,
            "operations",
            f"{found.successful_writes} of {found.attempted_writes:,} writes "
            "succeeded during the test, which is too few to judge it",
        )
    return results


def _too_few_successes(found: Evidence) -> bool:
    """Only writes count, because reads of a state that never changes cannot violate any guarantee."""
    if found.header.get("workload") in WITH_OWN_CLIENTS and not found.attempted_writes:
        return False
    return (
        evidence.planned_seconds(found.header) is not None
        and found.successful_writes < evidence.ENOUGH_WRITES
        and found.successful_writes <= LEAST_SHARE * found.attempted_writes
    )


def _unknown(results: Json, name: str, reason: str) -> Json:
    """A violation stands, and so does an earlier reason."""
    rows = [
        row for row in causes.objects(results, "checkers") if row.get("name") != name or row.get("valid") is not True
    ]
    if all(row.get("name") != name for row in rows):
        rows.append({"name": name, "valid": "unknown", "checked": 0, "took_ms": 0, "detail": reason, "by": "harness"})
    return results | {"checkers": rows, "valid": False if results.get("valid") is False else "unknown"}


def _not_exercised(found: Evidence, results: Json) -> list[str] | None:
    if found.header.get("external"):
        return None
    occurred = {
        "a network partition": found.partitioned,
        "a crash": found.crashes,
        "power loss": found.crashes["power-loss"],
    }
    counts = results.get("situations")
    inside = situations.missing(counts, main_only=True) if isinstance(counts, dict) else []
    return [text for text, seen in occurred.items() if not seen] + [one.text for one in inside]


def counted(results: Json, field: str) -> dict[str, int] | None:
    """The `faults` or `crashes` that occurred, or None if the results do not say."""
    covered = results.get("coverage")
    counts = covered.get(field) if isinstance(covered, dict) else None
    return {as_text(name): count(n) or 0 for name, n in counts.items()} if isinstance(counts, dict) else None


def tested_against(crashes: dict[str, int]) -> str:
    """Only power loss discards the page cache, so no other crash can reveal a missing fsync."""
    kinds = ", ".join(f"{CRASHES.get(kind, kind)} ×{n:,}" for kind, n in sorted(crashes.items()))
    return f"tested against {kinds}" + ("" if "power-loss" in crashes else ", but not against power loss")


def lines(results: Json) -> list[str]:
    """The sentences that qualify a verdict."""
    if not isinstance(covered := results.get("coverage"), dict):
        return []
    not_run, missing = (
        ", ".join(map(as_text, listed(covered.get(field)))) for field in ("faults_not_run", "not_exercised")
    )
    if covered.get("not_exercised") is None:
        missing = "unknown, because the harness neither injects nor sees the faults of a running cluster"
    elif "situations" not in results:
        missing = f"{missing or 'none of the main faults'}. Situations inside the nodes were not counted"
    return [
        *([f"Requested faults that did not run: {not_run}."] if not_run else []),
        f"Not exercised: {missing or 'none of the main situations'}.",
    ]
