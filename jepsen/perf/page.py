"""Generates the benchmark page's results, its chart and the README's table from the JSON that `./run bench --save` writes.

Run it from the root of the repository:  PYTHONPATH=jepsen python3 -B -m perf.page
"""

import argparse
import json
import pathlib
import re
import sys
from typing import Any

from perf import chart, tables
from perf.ceilings_row import GATEWAY_THREADS
from perf.kubernetes_row import EQUAL_RATE
from perf.overwrites_row import SHARES, SmallOverwrites
from perf.published import CALLS, LATER_LIST_CPU, RATE, measured
from perf.rounds import median
from perf.tables import SYSTEMS, USEFUL_ETCD_CORES, cell, rounded
from perf.volume_row import GB

ROOT = pathlib.Path(__file__).resolve().parents[2]
RESULT, VOLUME_RESULT = "docs/reference/benchmarks.json", "docs/reference/benchmarks-volume.json"
OVERWRITES_RESULT = "docs/reference/benchmarks-overwrites.json"
LATER_RESULT = "docs/reference/benchmarks-later.json"  # Optional. Its rows replace those of RESULT.
PAGE, CHART, README = "docs/reference/benchmarks.md", "docs/images/benchmarks.svg", "README.md"
GENERATED = re.compile(r"(?s)(<!-- Generated[^\n]*-->\n).*(<!-- End of the generated part. -->)")


def programs(setup: Any) -> str:
    return ", ".join(f"{SYSTEMS[name]} {version}" for name, version in setup["versions"].items() if name in SYSTEMS)


def machine(setup: Any) -> str:
    return (
        f"Measured with {programs(setup)} on {setup['cores']} cores ({setup['processor']}) "
        f"with {setup['memory_gib']:.0f} GiB of RAM."
    )


def conditions(setup: Any) -> str:
    rounds = (
        "a single round" if setup["runs"] == 1 else f"medians of {setup['runs']} rounds, with their range in brackets"
    )
    return (
        f"{machine(setup)}\nThe figures are {rounds}. Unless the [method](#method) says otherwise, each load ran for "
        f"{setup['seconds']:g} s over {setup['keys']:,} keys with {setup['value_size']}-byte values. "
        f"The native count covers {setup['records']:,} records.\n"
        "The advantage is the factor by which Quorate is better than etcd. **A bold figure is below 1, so etcd wins.** "
        "An empty cell was not measured."
    )


def notes(saved: Any) -> str:
    lines = [tables.failures(measured(saved), SYSTEMS)]
    if later := saved.get("later"):
        lines.append(
            f"The rows {', '.join(f'`{row}`' for row in later['rows'])} are from later runs with "
            f"{programs(later['setup'])}, on {later['setup']['processor']}."
        )
    if overwrites := saved["state"].get("overwrites"):
        small, large = (rounded(median(overwrites[case], "quorate", "bytes") / GB) for case in SHARES)
        separate = "The large ones" if SmallOverwrites.name in saved["state"] else "They"
        lines.append(
            f"The overwrites ran once, on {small} GB (small) or {large} GB (large). "
            f"{separate} are from a separate run with {programs(saved['overwrites_setup'])}, "
            f"on {saved['overwrites_setup']['processor']}."
        )
        if any(not cell(results, "quorate", LATER_LIST_CPU) for results in overwrites.values()):
            lines.append("A later list without a CPU time is a single measurement.")
    if equal := saved["state"].get("kubernetes", {}).get(EQUAL_RATE):
        lines.append(
            f"The equal rate was {rounded(median(equal, 'quorate', 'offered_per_sec'))} updates per second, of which "
            f"Quorate served {cell(equal, 'quorate', RATE)} and etcd {cell(equal, 'etcd', RATE)}."
        )
    return "\n".join(lines)


def ceilings(saved: Any) -> list[str]:
    fewest, most = USEFUL_ETCD_CORES
    lines = tables.ceiling_lines(saved)
    text = (
        "**The ceilings are estimates for eight cores per node, and may be wrong by a factor of two.** "
        "Quorate's is the rate that saturates its busiest thread (`main` is the event loop). "
        f"etcd's spreads its busiest node's CPU time over {fewest} to {most} cores. Disks may limit both earlier. "
        "Except for lists, both have 1,000 requests in flight, because a thread that often sleeps pays more for each. "
        f"The etcd port ran with `--gateway-threads {GATEWAY_THREADS}`, and two cores hide contention between threads."
    )
    return ["### More cores", text, tables.table(tables.CEILING_LABELS, tables.CEILING_COLUMNS, lines)] if lines else []


def lost_calls(saved: Any) -> list[str]:
    calls = measured(saved, CALLS)
    text = (
        f"Of {len(calls)} [kinds of call](#measuring-single-calls), these {len(tables.losses(calls))} "
        "cost more server CPU than in etcd."
    )
    return ["### Calls that etcd wins", text, tables.lost_calls(calls)] if calls else []


def volume(saved: Any) -> list[str]:
    return [
        "### Large data sets",
        f"{machine(saved['setup'])}\nEach [step](#measuring-large-data-sets) ran once, on nodes with `--memory 1GiB`. "
        "Memory is the peak resident memory of the largest node.",
        tables.volume(saved["state"]["volume"]),
    ]


def bars(saved: Any) -> list[chart.Bar]:
    return [
        chart.Bar(f"{workload.api}: {workload.title} ({workload.metrics[0].title.split(' (')[0]})", peer, advantage)
        for workload, results in measured(saved)
        for peer in chart.LEGEND
        if (advantage := workload.metrics[0].advantage(results, peer))
    ]


def with_generated(path: pathlib.Path, parts: list[str]) -> str:
    text, count = GENERATED.subn(lambda old: "\n\n".join([old[1].strip(), *parts, old[2]]), path.read_text("utf-8"))
    if count != 1:
        raise ValueError(f"{path} lacks the comments that mark its generated part")
    return text


def read_result(path: pathlib.Path) -> Any:
    return json.loads(path.read_text("utf-8"))


def with_later_rows(saved: Any, later: Any) -> Any:
    sections = {name: saved[name] | later[name] for name in ("load", "data", "state")}
    return (
        saved
        | sections
        | {"later": {"setup": later["setup"], "rows": [row for name in sections for row in later[name]]}}
    )


def read_comparison(root: pathlib.Path) -> Any:
    """The small overwrites of the main result take precedence over those of the separate one."""
    saved, separate = read_result(root / RESULT), read_result(root / OVERWRITES_RESULT)
    if (root / LATER_RESULT).is_file():
        saved = with_later_rows(saved, read_result(root / LATER_RESULT))
    saved["state"]["overwrites"] = separate["state"]["overwrites"] | saved["state"].get(SmallOverwrites.name, {})
    return saved | {"overwrites_setup": separate["setup"]}


def generate(root: pathlib.Path) -> dict[str, str]:
    """Returns the content of each file, by its path within `root`."""
    saved, saved_volume = read_comparison(root), read_result(root / VOLUME_RESULT)
    parts = [
        "![Quorate's advantage over etcd and Redis for each workload](../images/benchmarks.svg)",
        conditions(saved["setup"]),
        tables.comparison(saved),
        notes(saved),
        *lost_calls(saved),
        *ceilings(saved),
        *volume(saved_volume),
    ]
    return {
        PAGE: with_generated(root / PAGE, parts),
        CHART: chart.draw(bars(saved)),
        README: with_generated(root / README, [tables.headlines(saved)]),
    }


def outdated(root: pathlib.Path) -> list[str]:
    return [
        path
        for path, text in generate(root).items()
        if not (root / path).is_file() or (root / path).read_text("utf-8") != text
    ]


def main() -> None:
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    for path, text in generate(ROOT).items():
        (ROOT / path).write_text(text, "utf-8")
        print(f"wrote {path}", file=sys.stderr)


if __name__ == "__main__":
    main()
