"""Compares the time per byte of each operation at two data sizes, within a fixed memory budget."""

import shutil

from cluster import ClusterError
from perf.etcd_rows import EtcdPort, require_peer_load
from perf.rounds import Figures
from perf.state_rows import Row
from perf.verdict import Verdict, number, target
from perf.volume_steps import BUDGET_MIB, FLAGS, STEPS, Steps

GB = 1e9
SIZES = {"small": 0.1, "large": 1}
MAX_GROWTH = 1.5
MIN_GIGABYTES = 0.01
DISK_COPIES = 6  # Three nodes, the backup, the restored node and space for compactions.
DISK_RESERVE = 5 * GB  # The Raft logs and the history of the overwrites.

Sizes = dict[str, dict[str, Figures]]  # For each size, the figures of each step.


def fitting_bytes(wanted: float, free: float) -> float:
    size = min(wanted, (free - DISK_RESERVE) / DISK_COPIES)
    if size < MIN_GIGABYTES * GB:
        raise ClusterError(f"{free / GB:.1f} GB of free disk space is too little. Choose another disk with --dir")
    return size


def seconds_per_gb(step: Figures) -> float:
    return GB * step["seconds"] / step["bytes"]


def growth(sizes: Sizes, step: str) -> float | None:
    small, large = (sizes[size].get(step) for size in SIZES)
    return seconds_per_gb(large) / seconds_per_gb(small) if small and large else None


class Volume(Row):
    """Runs once at each size, regardless of --runs. A step that failed has no figures."""

    name = "volume"
    figures: Sizes

    def measure(self, with_etcd: bool) -> None:
        require_peer_load(self.name)
        wanted = self.options.gigabytes * GB
        large = fitting_bytes(wanted, shutil.disk_usage(self.options.dir).free)
        if large < wanted:
            self.say(f"the disk has space for only {number(large / GB)} GB")
        self.figures = {size: {} for size in SIZES}
        for size, share in SIZES.items():
            self.measure_size(size, share * large)

    def measure_size(self, size: str, size_bytes: float) -> None:
        with EtcdPort(self.options, FLAGS) as system:
            system.cluster.enable_history("")
            steps = Steps(system, size_bytes)
            for step in STEPS:
                label = f"{number(size_bytes / GB)} GB, {step}"
                self.progress(f"{self.name}: {label} ...")
                try:
                    self.figures[size][step] = steps.measure(step)
                    self.say(f"{label}: {self.describe(size, step)}")
                except ClusterError as error:
                    self.say(f"{label} FAILED: {error}")
                    if step == "load":
                        return

    def describe(self, size: str, step: str) -> str:
        measured, grown = self.figures[size][step], growth(self.figures, step)
        return (
            f"{number(measured['seconds'])} s, {number(seconds_per_gb(measured))} s per GB"
            + (f" ({grown:.2f}x)" if grown else "")
            + f", peak {measured['peak_resident_mib']:,.0f} MiB"
        )

    def verdicts(self) -> list[Verdict]:
        peaks = [step["peak_resident_mib"] for steps in self.figures.values() for step in steps.values()]
        return [
            *(
                target(
                    self.name,
                    f"{step}: time per byte, large / small",
                    growth(self.figures, step),
                    MAX_GROWTH,
                    at_most=True,
                )
                for step in STEPS
            ),
            target(self.name, "peak resident memory", max(peaks, default=None), BUDGET_MIB, at_most=True, unit=" MiB"),
            target(self.name, "failed steps", len(SIZES) * len(STEPS) - len(peaks), 0, at_most=True, unit=""),
        ]
