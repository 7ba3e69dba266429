"""The rules with time limits, which count only while the cluster is healthy. Without a Health, no limit applies."""

from harness.job_queue.data_checks import Json, Violations
from harness.job_queue.settings import DENIAL_LIMIT, RELEASE_LIMIT
from harness.neighbours.health import Health, SECOND

ENDLESS = ("watch", "observer", "mirror")  # A fault may end the other activities before the password change does.
ACTIVITIES = (*ENDLESS, "lease keeper", "session", "lock wait")


def _is_late(health: Health | None, since: int, at: int, limit: int) -> bool:
    start = at - limit * SECOND
    return health is not None and since < start and health.covers(start, at)


def releases(released: list[Json], probes: list[Json], health: Health) -> Violations:
    times = {entry["holder"]: entry["at"] for entry in released}
    for probe in probes:
        holder, at = probe["holder"], probe["invoked"]
        if holder in times and _is_late(health, times[holder], at, RELEASE_LIMIT):
            yield probe, (
                f"{holder} still held {probe['lock']} {(at - times.pop(holder)) / SECOND:.1f} s after releasing it, "
                f"although the cluster had been healthy for {RELEASE_LIMIT} s"
            )


def count_observed(released: list[Json], probes: list[Json]) -> int:
    """Returns the number of releases after which the lock was read."""
    last = {probe["lock"]: probe["invoked"] for probe in probes}
    return sum(entry["at"] < last.get(entry["lock"], 0) for entry in released)


def denials(change: Json, reports: list[Json], logins: list[Json], health: Health | None) -> Violations:
    reported = {report["activity"] for report in reports}
    yield from (
        (change, f"the {name} never reported the rejected password") for name in ACTIVITIES if name not in reported
    )
    for report in reports:
        name, at = report["activity"], report["at"]
        if not report["denied"] and (name in ENDLESS or (health and health.covers(change["started"], at))):
            yield report, f"the {name} ended with {report['detail']} instead of the denial"
        elif _is_late(health, change["at"], at, DENIAL_LIMIT):
            yield report, f"the {name} took {(at - change['at']) / SECOND:.1f} s to report the rejected password"
    if not any(login["accepted"] for login in logins):
        yield change, "the new password was not accepted"
