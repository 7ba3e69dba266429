"""The workload's limits, and what it changes in a test's plan. Times are in seconds."""

import dataclasses

import nemesis

CAPACITY = 5  # pending jobs
RELEASE_LIMIT = 5  # for a released lock to become free
DENIAL_LIMIT = 8  # for a background activity to report the password change
LOCK_TTL = 12  # Two thirds of it exceed RELEASE_LIMIT, so expiry cannot pass for a release.

# The long outage makes the clients give up their sessions. No other fault begins until their locks have been checked.
OUTAGE_START = 2
OUTAGE_END = OUTAGE_START + LOCK_TTL + 1
OTHER_FAULTS_START = OUTAGE_END + RELEASE_LIMIT + 3
SHORTEST_WITH_OUTAGE = 30


def has_long_outage(nemeses: list[str], seconds: float, hold: float) -> bool:
    return "kill-all" in nemeses and seconds >= SHORTEST_WITH_OUTAGE and not hold


def schedule(nemeses: list[str], seed: int, seconds: float, hold: float) -> list[nemesis.Event]:
    """Like nemesis.schedule(), but it begins with the long outage if possible."""
    if not has_long_outage(nemeses, seconds, hold):
        return list(nemesis.schedule(nemeses, seed, seconds, hold))
    others = map(_postponed, nemesis.schedule(nemeses, seed, seconds - OTHER_FAULTS_START))
    return sorted(
        [nemesis.Event(OUTAGE_START, OUTAGE_END, "kill-all", f"{seed}/outage"), *others], key=lambda event: event.at
    )


def _postponed(event: nemesis.Event) -> nemesis.Event:
    at = event.at if nemesis.REGISTRY[event.name].always else event.at + OTHER_FAULTS_START
    return dataclasses.replace(event, at=round(at, 3), until=round(event.until + OTHER_FAULTS_START, 3))
