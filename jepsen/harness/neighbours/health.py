"""Decides when the cluster has been healthy for long enough that the bystanders must not notice anything."""

from typing import Any

from harness.neighbours.settings import SETTLE

Json = dict[str, Any]
SECOND = 10**6


class Health:
    """Only injected faults and stalls of the machine count. An election that the neighbour causes excuses nothing."""

    def __init__(self, history: list[Json], recovery_us: int, settle: float = SETTLE) -> None:
        """`history` has the faults and the samples of history.jsonl. A fault counts until `settle` seconds after recovery."""
        samples = sorted((line for line in history if "sample" in line), key=lambda line: line["at"])
        self._disturbed = [
            (fault["at"], _recovered(samples, fault["until"], recovery_us) + settle * SECOND)
            for fault in history
            if "fault" in fault and fault["nodes"]
        ]

    def covers(self, start: float, end: float) -> bool:
        return not any(start <= until and at <= end for at, until in self._disturbed)


def _recovered(samples: list[Json], healed: int, recovery_us: int) -> int:
    """Returns when all nodes named one leader, and had applied what was committed at the end of the fault."""
    nodes = {sample["sample"] for sample in samples}
    committed = max((sample.get("commit", 0) for sample in samples if sample["at"] <= healed), default=0)
    latest: dict[int, Json] = {}
    for sample in samples:
        if healed <= sample["at"] <= healed + recovery_us:
            latest[sample["sample"]] = sample
            leaders = {one.get("leader") for one in latest.values()}
            if (
                set(latest) == nodes
                and len(leaders) == 1
                and all(leaders)
                and all(one.get("applied", 0) >= committed for one in latest.values())
            ):
                return int(sample["at"])
    return healed + recovery_us
