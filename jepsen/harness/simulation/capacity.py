"""How many simulations run at once, within the cores, the free memory and the quotas of cgroup v1 and v2."""

import math
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from report.words import plural

MAX_JOBS = 1024
# Five nodes under all-features took 300 MiB, including their disks, which are in RAM. The rest is for longer tests.
MEMORY_PER_JOB = 512 << 20
PROC = Path("/proc")


@dataclass(frozen=True)
class Jobs:
    cores: list[set[int]]  # on which each job may run
    reason: str

    def __str__(self) -> str:
        return f"{plural(len(self.cores), 'job')} ({self.reason})"


def choose(requested: int | None = None) -> Jobs:
    cores = sorted(os.sched_getaffinity(0))
    count, reason = (requested, "--jobs") if requested else min(_limits(len(cores)), key=lambda limit: limit[0])
    # All cores are shared out, so that containers with quotas do not compete for the first cores of their host.
    return Jobs([set(cores[job % len(cores) :: count]) for job in range(count)], reason)


def _limits(cores: int) -> Iterator[tuple[int, str]]:
    yield cores, "one per core"
    for group in _groups("cpu"):
        match _numbers(group / "cpu.max") or _numbers(group / "cpu.cfs_quota_us") + _numbers(
            group / "cpu.cfs_period_us"
        ):
            case [quota, period]:
                yield math.ceil(quota / period), f"the CPU quota is {quota / period:g}"
    for free in _free_memory():
        yield max(
            1, free // MEMORY_PER_JOB
        ), f"{max(0, free) >> 20:,} MiB are free, and a job may need {MEMORY_PER_JOB >> 20:,}"


def _free_memory() -> Iterator[int]:
    if available := re.search(r"^MemAvailable: +(\d+)", _read(PROC / "meminfo"), re.MULTILINE):
        yield int(available[1]) << 10
    for group in _groups("memory"):
        # The page cache can be reclaimed, so it counts as free.
        for limit, fields in (
            ("memory.max", "anon|shmem"),
            ("memory.high", "anon|shmem"),
            ("memory.limit_in_bytes", "total_rss|total_shmem"),
        ):
            used = sum(map(int, re.findall(rf"^(?:{fields}) (\d+)", _read(group / "memory.stat"), re.MULTILINE)))
            yield from (size - used for size in _numbers(group / limit))


def _groups(controller: str) -> Iterator[Path]:
    """Yields the directories of this process's cgroup and of its visible ancestors, whose limits also apply."""
    memberships = (line.split(":", 2) for line in _read(PROC / "self/cgroup").splitlines())
    own = {name: Path(path) for _, names, path in memberships for name in names.split(",")}  # The name is empty in v2.
    for line in _read(PROC / "self/mountinfo").splitlines():
        _, _, _, root, mount_point, *_, kind, _, options = line.split(" ")
        if kind == "cgroup2" or (kind == "cgroup" and controller in options.split(",")):
            group = own.get("" if kind == "cgroup2" else controller, Path(root))
            below = group.relative_to(root) if group.is_relative_to(root) else Path()
            yield from (mount_point / level for level in (below, *below.parents))


def _numbers(path: Path) -> list[int]:
    """Omits "max" and -1, which mean that there is no limit."""
    return [int(word) for word in _read(path).split() if word.isdigit()]


def _read(path: Path) -> str:
    try:
        return path.read_text(encoding="utf-8", errors="surrogateescape")
    except OSError:
        return ""
