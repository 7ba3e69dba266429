"""Draws speed ratios as an SVG bar chart. The scale is logarithmic, and the bars start at a ratio of 1."""

import html
import itertools
import math
from dataclasses import dataclass

WIDTH, LEFT, RIGHT, TOP, BOTTOM = 940, 470, 60, 76, 34
BAR, GAP = 15, 10
LEGEND = {"etcd": "etcd, three nodes", "redis": "Redis, one server with fsync and no replicas"}
# The chart has its own background, so it stays readable where a page's theme differs from the system's.
STYLE = """
text { font: 13px sans-serif; fill: #1f2328 } .title { font-size: 15px; font-weight: bold }
.back { fill: #fff } line { stroke: #d8dee4 } .equal { stroke: #57606a } .etcd { fill: #0969da } .redis { fill: #d1710b }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 } .back { fill: #0d1117 } line { stroke: #30363d } .equal { stroke: #9198a1 }
  .etcd { fill: #4493f8 } .redis { fill: #f0a13e }
}
"""


@dataclass
class Bar:
    workload: str
    peer: str
    ratio: float


class Scale:
    """Covers the ratios with whole powers of two."""

    def __init__(self, ratios: list[float]) -> None:
        self.low = math.floor(math.log2(min([0.5, *ratios])))
        self.high = math.ceil(math.log2(max([2, *ratios])))

    def ticks(self) -> list[float]:
        return [2.0**power for power in range(self.low, self.high + 1)]

    def x(self, ratio: float) -> int:
        return round(LEFT + (WIDTH - LEFT - RIGHT) * (math.log2(ratio) - self.low) / (self.high - self.low))


def text(x: int, y: int, words: str, anchor: str = "start") -> str:
    return f'<text x="{x}" y="{y}" text-anchor="{anchor}">{html.escape(words)}</text>'


def rectangle(kind: str, x: int, y: int, width: int, height: int) -> str:
    return f'<rect class="{kind}" x="{x}" y="{y}" width="{width}" height="{height}"/>'


def draw_bar(bar: Bar, scale: Scale, y: int) -> list[str]:
    left, right = sorted((scale.x(1), scale.x(bar.ratio)))
    digits = 0 if bar.ratio >= 10 else 1 if bar.ratio >= 2 else 2
    return [
        rectangle(bar.peer, left, y + 1, max(2, right - left), BAR - 2),
        text(right + 6, y + 12, f"{bar.ratio:.{digits}f}×"),
    ]


def draw(bars: list[Bar]) -> str:
    """The bars of one workload must be adjacent."""
    scale, y, shapes = Scale([bar.ratio for bar in bars]), TOP, []
    for workload, members in itertools.groupby(bars, lambda bar: bar.workload):
        group = list(members)
        shapes.append(text(16, y + BAR * len(group) // 2 + 5, workload))
        for bar in group:
            shapes += draw_bar(bar, scale, y)
            y += BAR
        y += GAP
    frame = [
        rectangle("back", 0, 0, WIDTH, y + BOTTOM),
        '<text class="title" x="16" y="26">Advantage of Quorate over each system (above 1×, Quorate is better)</text>',
    ]
    for x, (peer, words) in zip((16, LEFT), LEGEND.items()):
        frame += [rectangle(peer, x, 41, 12, 12), text(x + 18, 52, words)]
    for tick in scale.ticks():
        x = scale.x(tick)
        frame += [
            f'<line class="{"equal" if tick == 1 else "grid"}" x1="{x}" y1="{TOP - 6}" x2="{x}" y2="{y}"/>',
            text(x, y + 18, f"{tick:g}×" if tick >= 1 else f"1/{1 / tick:g}", "middle"),
        ]
    return "\n".join(
        [
            f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{y + BOTTOM}" '
            f'viewBox="0 0 {WIDTH} {y + BOTTOM}">',
            f"<style>{STYLE}</style>",
            *frame,
            *shapes,
            "</svg>\n",
        ]
    )
