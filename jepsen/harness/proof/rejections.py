"""Finds the rejections of the health prober's writes that no injected fault explains. A later restart may hide their cause."""

from collections.abc import Iterable, Iterator
from typing import Any

import nemesis
from harness.health.checker import DECLINED, SECOND, Sample

Json = dict[str, Any]
NEED_A_FAULT = ("FROZEN", "DISK_FULL")


def unexplained(samples: Iterable[Sample], faults: list[Json], recovery: float) -> Iterator[tuple[int, str]]:
    """Yields the time and a sentence for the first such rejection of each code. `faults` are lines of the history."""
    for code in NEED_A_FAULT:
        periods = [
            (fault["at"], fault["until"] + recovery * SECOND)
            for fault in faults
            if code in nemesis.REGISTRY[fault["fault"]].rejections
        ]
        found = [
            one
            for one in samples
            if (one.result, one.detail) == (DECLINED, code)
            and not any(at <= one.until and one.at <= until for at, until in periods)
        ]
        if first := min(found, key=lambda one: one.at, default=None):
            yield first.at, (
                f"from {first.at / SECOND:.1f} s, a write through the {first.port} port of node {first.node} and "
                f"{len(found) - 1} more were rejected with {code}, although no injected fault explains that"
            )
