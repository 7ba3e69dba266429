"""Draws one region's reads as an SVG chart of latency against proven age."""

import html
import math

from regions.results import Measurement, Region, Round
from regions.tables import milliseconds

WIDTH, HEIGHT = 340, 300
LEFT, RIGHT, TOP, BOTTOM = 52, 326, 14, 256  # of the plot area
MAX_STEPS = 6  # of an axis
LINE_HEIGHT = 14
LABEL_WIDTH = 96
LABELS = {"strong": "strong", "eventual": "eventual", "own-write": "session"}


def label_of(operation: str) -> str | None:
    """Returns None for an operation that the chart omits."""
    return operation.replace("-", " ") if operation.startswith("bounded") else LABELS.get(operation)


def points(result: Round) -> list[tuple[Measurement, float, float]]:
    """The charted measurements, each with its age and latency."""
    return [
        (one, one.age_ms, one.median_ms)
        for one in result.measurements
        if label_of(one.operation) and one.age_ms is not None and one.median_ms is not None
    ]


class Scale:
    """Both axes of all charts share one range, so that the charts can be compared."""

    def __init__(self, regions: list[Region], rounds: list[Round]) -> None:
        values = [value for result in rounds for _, age, latency in points(result) for value in (age, latency)]
        largest = 1.05 * max(1, *values, *(region.to_majority_ms for region in regions))
        power = 10 ** math.floor(math.log10(largest / MAX_STEPS))
        self.step = next(factor * power for factor in (1, 2, 2.5, 5, 10) if largest / (factor * power) <= MAX_STEPS)
        self.steps = math.ceil(largest / self.step)

    def x(self, ms: float) -> float:
        return round(LEFT + (RIGHT - LEFT) * ms / (self.step * self.steps), 1)

    def y(self, ms: float) -> float:
        return round(BOTTOM - (BOTTOM - TOP) * ms / (self.step * self.steps), 1)


def axes(scale: Scale) -> str:
    parts = []
    for ms in (i * scale.step for i in range(scale.steps + 1)):
        x, y = scale.x(ms), scale.y(ms)
        parts.append(
            f'<path class="grid" d="M{LEFT} {y}H{RIGHT}M{x} {TOP}V{BOTTOM}"/>'
            f'<text x="{LEFT - 10}" y="{y + 4}" text-anchor="end">{ms:g}</text>'
            f'<text x="{x}" y="{BOTTOM + 20}" text-anchor="middle">{ms:g}</text>'
        )
    parts.append(
        f'<text x="{(LEFT + RIGHT) / 2}" y="{HEIGHT - 5}" text-anchor="middle">Proven age (ms)</text>'
        f'<text transform="translate(12 {(TOP + BOTTOM) / 2}) rotate(-90)" text-anchor="middle">Latency (ms)</text>'
    )
    return "".join(parts)


def limit(scale: Scale, region: Region) -> str:
    x, y = scale.x(region.to_majority_ms), scale.y(region.to_majority_ms)
    fits = x - LEFT >= 90
    label = f'<text x="{LEFT + 6}" y="{BOTTOM - 8}">impossible</text>' if fits else ""
    line = f"M{LEFT} {y}L{x} {BOTTOM}"
    return f'<path class="impossible" d="{line}H{LEFT}Z"/><path class="limit" d="{line}"/>{label}'


def marks(scale: Scale, region: Region, result: Round) -> str:
    """Draws a dot per read level. A label moves up until it is clear of the other labels and dots."""
    dots = sorted(
        ((scale.x(age), scale.y(latency), one) for one, age, latency in points(result) if one.region == region.name),
        key=lambda dot: -dot[0],
    )
    labels: list[tuple[float, float]] = []
    parts = []
    for x, y, one in dots:
        left, baseline = min(x + 8, WIDTH - LABEL_WIDTH), y - 9
        while any(
            abs(left - at_x) < LABEL_WIDTH and abs(baseline - at_y) < LINE_HEIGHT for at_x, at_y in labels
        ) or any(left - 5 < at_x < left + LABEL_WIDTH and -5 < baseline - at_y < LINE_HEIGHT for at_x, at_y, _ in dots):
            baseline -= 2
        labels.append((left, baseline))
        label = label_of(one.operation) or ""
        radius = 8 if label == "strong" else 5  # a tight bound lands on the same spot
        tooltip = (
            f"{label}: {milliseconds(one.median_ms)} ms from node {one.node}, proven age {milliseconds(one.age_ms)} ms"
        )
        parts.append(
            f'<g data-level="{label.split()[0]}"><title>{tooltip}</title><path d="M{x} {y}L{left - 2} {baseline - 3}"/>'
            f'<circle cx="{x}" cy="{y}" r="{radius}"/><text x="{left}" y="{baseline}">{label}</text></g>'
        )
    return "".join(parts)


def draw(scale: Scale, region: Region, result: Round) -> str:
    description = html.escape(f"Latency against proven age from region {region.name}")
    return (
        f'<svg viewBox="0 0 {WIDTH} {HEIGHT}" role="img" aria-label="{description}">'
        f"{axes(scale)}{limit(scale, region)}{marks(scale, region, result)}</svg>"
    )
