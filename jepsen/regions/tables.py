"""Formats the results for the terminal and for the manual."""

from regions.results import Measurement, Region, Round

COLUMNS = ("latency", "limit", "age")
LEGEND = """\
latency  The median, in ms. "!" marks failed calls.
limit    The physical limit: no store that distrusts clocks can answer sooner with this guarantee.
age      The median proven age of the data, in ms, from the freshness certificates.
Writes go through the leader, so they take the round trip to the leader plus the leader's round trip to a majority.
Global keys are under a global prefix. Their reads trust clock rates, and the age concerns only the other keys. Their writes
pay for that with the prefix's wait and a second round trip to a majority."""

Row = tuple[str, list[str]]  # a title, and COLUMNS for each region


def milliseconds(value: float | None) -> str:
    if value is None:
        return "-"
    return f"{value:.1f}" if 0 < value < 10 else f"{value:.0f}"


def cells(measurement: Measurement | None) -> list[str]:
    if not measurement:
        return [""] * len(COLUMNS)
    latency = "failed" if measurement.median_ms is None else milliseconds(measurement.median_ms)
    return [
        f"!{latency}" if measurement.errors else latency,
        milliseconds(measurement.limit_ms),
        milliseconds(measurement.age_ms),
    ]


def rows(regions: list[Region], result: Round) -> list[Row]:
    table = [
        (operation.title, [cell for region in regions for cell in cells(by_region.get(region.name))])
        for operation, by_region in result.rows()
    ]
    for title, round_trips in (
        ("Round trip to the nearest majority", [region.to_majority_ms for region in regions]),
        ("Round trip to the leader", [result.to_leader_ms[region.name] for region in regions]),
    ):
        table.append((title, [cell for ms in round_trips for cell in (milliseconds(ms), "", "")]))
    return table


def members(region: Region) -> str:
    """For example "A: voters 1, 4"."""
    groups = [
        f"{role}{'s' if len(nodes) > 1 else ''} {', '.join(map(str, nodes))}"
        for role, nodes in (("voter", region.voters), ("learner", region.learners))
        if nodes
    ]
    return f"{region.name}: {' and '.join(groups) or 'clients only'}"


def text(regions: list[Region], result: Round) -> str:
    table = [("", list(COLUMNS) * len(regions)), *rows(regions, result)]
    width = max(len(title) for title, _ in table)
    lines = [f"{result.title:<{width}}" + "".join(f" | {'from ' + region.name:<21}" for region in regions)]
    for title, values in table:
        groups = zip(values[::3], values[1::3], values[2::3])
        lines.append(
            f"{title:<{width}}" + "".join(f" | {latency:>7} {limit:>6} {age:>6}" for latency, limit, age in groups)
        )
    return "\n".join(line.rstrip() for line in [*lines, *(f"! {problem}" for problem in result.problems)])


def markdown(regions: list[Region], result: Round) -> str:
    header = [
        f"{region.name}: {column}" if column == COLUMNS[0] else column for region in regions for column in COLUMNS
    ]
    table = [(result.title, header), ("---", ["---:"] * len(header)), *rows(regions, result)]
    lines = [f"| {title} | {' | '.join(values)} |" for title, values in table]
    return "\n".join([*lines, *(f"\n! {problem}" for problem in result.problems)])
