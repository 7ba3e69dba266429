"""Figures from several rounds, in each of which every system runs once."""

import statistics

Figures = dict[str, float]
Results = dict[str, list[Figures]]  # For each system, the figures of each round.


def median(results: Results, system: str, figure: str) -> float:
    return statistics.median(figures[figure] for figures in results[system])


def usual_name(results: Results, system: str, figure: str) -> str:
    """For a figure that is a name, such as that of the busiest thread."""
    return statistics.mode(str(figures[figure]) for figures in results[system])


def ratios(over: list[Figures], under: list[Figures], figure: str) -> list[float]:
    """The ratio within each round, which cancels the machine's drift. It is empty if a figure is missing or a divisor zero."""
    if not all(figures.get(figure) for figures in under) or not all(figure in figures for figures in over):
        return []
    return [a[figure] / b[figure] for a, b in zip(over, under)]


def median_ratio(over: list[Figures], under: list[Figures], figure: str) -> float | None:
    found = ratios(over, under, figure)
    return statistics.median(found) if found else None


def ratio(results: Results, over: str, under: str, figure: str) -> float | None:
    """Returns None unless both systems were measured."""
    return median_ratio(results.get(over, []), results.get(under, []), figure)
