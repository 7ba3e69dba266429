"""The measurements of a run. dataclasses.asdict() of a Report is the JSON output."""

import statistics
from collections import Counter
from dataclasses import dataclass

from regions.operations import OPERATIONS, Operation
from regions.probe import Sample


@dataclass
class Measurement:
    """One operation from one region. The times cover its successful calls, and are None if there were none."""

    operation: str
    region: str
    limit_ms: float
    calls: int
    errors: list[str]
    median_ms: float | None
    min_ms: float | None
    max_ms: float | None
    age_ms: float | None  # the median proven age
    node: int | None  # the node that answered most often


def summarize(operation: Operation, region: str, limit_ms: float, samples: list[Sample]) -> Measurement:
    latencies = [sample.latency_ms for sample in samples if not sample.error]
    ages = [sample.age_ms for sample in samples if sample.age_ms is not None]
    nodes = Counter(sample.node for sample in samples if sample.node)
    return Measurement(
        operation.name,
        region,
        limit_ms,
        len(samples),
        [sample.error for sample in samples if sample.error],
        median(latencies),
        min(latencies, default=None),
        max(latencies, default=None),
        median(ages),
        nodes.most_common(1)[0][0] if nodes else None,
    )


def median(values: list[float]) -> float | None:
    return round(statistics.median(values), 3) if values else None


@dataclass
class Round:
    """All measurements with the leader in one place."""

    leader: int
    leader_region: str
    to_leader_ms: dict[str, float]  # by region
    measurements: list[Measurement]
    problems: list[str]  # failed calls, and events that make the figures unreliable

    @property
    def title(self) -> str:
        return f"Leader in {self.leader_region} (node {self.leader})"

    def rows(self) -> list[tuple[Operation, dict[str, Measurement]]]:
        """Each operation that was measured, with its measurements by region."""
        rows = [
            (operation, {one.region: one for one in self.measurements if one.operation == operation.name})
            for operation in OPERATIONS
        ]
        return [(operation, by_region) for operation, by_region in rows if by_region]


@dataclass
class Region:
    name: str
    voters: list[int]
    learners: list[int]
    to_majority_ms: float


@dataclass
class Report:
    round_trips: str
    samples: int
    regions: list[Region]
    rounds: list[Round]
    page: str
