"""The table with which a run ends. It is the published comparison, extended by the rows and systems that the page omits."""

from typing import Any

from perf import load_rows, tables
from perf.overwrites_row import SmallOverwrites
from perf.published import CALLS, CEILINGS, CPU, NATIVE, P50, P99, RATE, TIME, WORKLOADS, Metric, Workload, measured

SYSTEMS = tables.SYSTEMS | {"baseline": "Baseline", "limit": "Replication limit"}
COLUMNS = (
    *tables.COMPARISON,
    tables.Column(SYSTEMS["baseline"], "baseline"),
    tables.Column("Advantage over it", "baseline", advantage=True),
    tables.Column(SYSTEMS["limit"], "limit"),
)
LOAD_TITLES = {"eventual": "Eventual gets", "incr": "Increments", "cas": "Compare-and-sets"}
RANGE_TITLES = {"scan": "Scan", "scan-keys": "Scan of keys", "http-range": "Range over HTTP", "import": "Import"}
RANGE = (TIME, Metric("Server CPU (µs/record)", "server_cpu_us"))
BIG_SCAN = (
    Metric("Time (µs/record)", "us_per_record"),
    Metric("Peak server memory (MiB)", "server_mib"),
    Metric("Peak CLI memory (MiB)", "client_mib"),
)
IDLE = (Metric("CPU per node (% of a core)", "cpu_percent"), Metric("Memory per node (MiB)", "resident_mib"))
ALL_WORKLOADS = [
    *WORKLOADS,
    *(
        Workload(NATIVE, LOAD_TITLES.get(row.name, row.name), ("load", row.name), (RATE, P50, P99, CPU))
        for row in load_rows.all_rows()
        if all(workload.path != ("load", row.name) for workload in WORKLOADS)
    ),
    Workload(NATIVE, "Puts outside the history", ("state", "history-puts"), (RATE, CPU), system="outside"),
    *(Workload(NATIVE, title, ("data", name), RANGE) for name, title in RANGE_TITLES.items()),
    *(Workload(NATIVE, f"Scan, {size}", ("data", "big-scan"), BIG_SCAN, system=size) for size in ("small", "large")),
    Workload(NATIVE, "Gets without a scan", ("data", "big-scan"), (P99, P50), system="reads-alone"),
    Workload(NATIVE, "Gets during a scan", ("data", "big-scan"), (P99, P50), system="reads-with-scan"),
    Workload(NATIVE, "Gets after a restart", ("data", "cold"), (RATE, P99, CPU)),
    Workload("", "Idle", ("state", "idle"), IDLE),
    *(workload for workload in CEILINGS if workload not in WORKLOADS),
    *CALLS,
]
ROWS = {SmallOverwrites.name, *(workload.path[1] for workload in ALL_WORKLOADS)}  # The others are scenarios.


def normalized(result: Any) -> Any:
    """Gives two rows the place and the form that their workloads expect."""
    state = result["state"]
    overwrites = state.get("overwrites", {}) | state.get(SmallOverwrites.name, {})
    idle = {system: [figures] for system, figures in state.get("idle", {}).items()}
    return result | {"state": state | {"overwrites": overwrites, "idle": idle}}


def conditions(setup: Any) -> str:
    rounds = "from one round" if setup["runs"] == 1 else f"the median and range of {setup['runs']} rounds"
    return (
        f"The figures are {rounds}, on {setup['cores']} cores. Most loads ran for {setup['seconds']:g} s over "
        f"{setup['keys']:,} keys with {setup['value_size']}-byte values."
    )


def steal_time(percent: float) -> str:
    effect = ", so the results understate this machine's performance" if percent >= 5 else ""
    return f"CPU steal time was {percent:.0f} %{effect}."


def aligned(head: list[str], lines: list[list[str]], labels: int) -> str:
    """A Markdown table that is also readable as text. It omits the empty columns."""
    columns = []
    for at, column in enumerate(zip(head, *lines)):
        if any(column[1:]):
            width = max(map(len, column))
            title, *cells = (text.ljust(width) if at < labels else text.rjust(width) for text in column)
            columns.append([title, "-" * (width - 1) + ("-" if at < labels else ":"), *cells])
    return "\n".join("| " + " | ".join(line) + " |" for line in zip(*columns))


def text(result: Any, only_losses: bool = False) -> str:
    workloads = measured(normalized(result), sorted(ALL_WORKLOADS, key=lambda workload: workload.api != NATIVE))
    if not workloads:
        return steal_time(result["stolen_percent"])
    notes = [conditions(result["setup"]), steal_time(result["stolen_percent"]), tables.failures(workloads, SYSTEMS)]
    if any({"etcd", "baseline"} & results.keys() for _, results in workloads):
        notes.append("An advantage is the factor by which Quorate is better than the system to its left.")
    if only_losses:
        workloads = tables.losses(workloads)
        if not workloads:
            return "\n".join([*notes, "etcd won no measurement."])
    elif "ceilings" in result["state"]:
        head = [*tables.CEILING_LABELS, *tables.CEILING_COLUMNS]
        notes += ["", aligned(head, tables.ceiling_lines(result), len(tables.CEILING_LABELS))]
    head = [*tables.COMPARISON_LABELS, *(column.title for column in COLUMNS)]
    table = aligned(head, tables.comparison_lines(workloads, COLUMNS), len(tables.COMPARISON_LABELS))
    return "\n".join([*notes, "", table])
