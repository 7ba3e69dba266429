"""Records one test in a simulation. The caller checks its operation history outside."""

import errno
import json
import os
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from harness import BUG, HarnessError, Setting, USAGE
from harness.plan import Plan
from harness.simulation import launcher, tuning
from installation import RUNTIME_VARIABLES

FINDINGS = "findings.json"  # written by __main__.py
INEXACT = "The simulation runs without namespaces, so a replay may differ. Exact replays need root or user namespaces."


@dataclass(frozen=True)
class Recorded:
    rows: list[dict[str, Any]]  # of the harness's own checkers
    notes: list[str]
    faults: str  # the schedule, for --faults
    trace: str
    seconds: float

    def summary(self) -> dict[str, Any]:
        """Returns the fields for results.json."""
        return {"simulation": {"trace": self.trace, "seconds": self.seconds}}


def check(plan: Plan) -> None:
    """Raises an error for any part of the plan that cannot be simulated."""
    launcher.check_machine()
    parts = (
        ("--endpoints", plan.endpoints, "that cluster runs on real time"),
        (
            "--database",
            plan.database,
            "other programs make calls that are not simulated, and Go bypasses the C library",
        ),
        ("--network namespaces", plan.network == "namespaces", "it needs the kernel's network. Use proxy or virtual"),
        (
            plan.workload,
            plan.kind.measures_load,
            "it checks resident memory and the sharing of CPU time, which are not simulated",
        ),
    )
    if rejected := [f"{name} cannot be simulated: {reason}" for name, used, reason in parts if used]:
        raise HarnessError("; ".join(rejected), USAGE)


def adapt_to_machine(plan: Plan) -> None:
    """Falls back to a simulation without namespaces if the machine forbids them."""
    plan.inexact = plan.inexact or launcher.needs_inexact()
    if plan.inexact and plan.stop_at is not None:
        raise HarnessError(
            "--stop-at needs an exact replay, which needs root or user namespaces. Run the test without it"
        )


def record(
    plan: Plan, directory: Path, tell: Callable[[str], None], cancelled: threading.Event | None = None
) -> Recorded:
    """Only plan.arguments() enters the simulation, so that command repeats the test exactly."""
    chosen = tuning.conditions_of(plan)
    if plan.inexact:
        tell(INEXACT)
    tell(chosen.describe())
    with open(directory / launcher.LOG, "w+", encoding="utf-8", errors="replace") as log, launcher.new_root(
        plan.inexact
    ) as root:

        def relay() -> None:
            if cancelled and cancelled.is_set():
                raise KeyboardInterrupt
            for line in log.read().splitlines():
                tell(line)

        arguments = ["-m", "harness.simulation", *plan.arguments()]
        variables = RUNTIME_VARIABLES if plan.old else None
        ended = launcher.run(arguments, chosen, directory, relay, plan.stop_at, variables=variables, root=root)
    if ended.code == errno.ENOSPC:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), str(directory))
    if ended.code != 0:
        raise HarnessError(f"the simulated harness exited with {ended.code}: see {directory / launcher.LOG}", BUG)
    found = json.loads((directory / FINDINGS).read_text(encoding="utf-8"))
    (directory / FINDINGS).unlink()
    if "error" in found:
        raise HarnessError(found["error"], found["code"])
    tell(f"simulated {ended.seconds:.1f} s, trace hash {ended.trace}")
    notes = [Setting(note) if note in found["settings"] else note for note in found["notes"]]
    notes += [INEXACT] if plan.inexact else []
    return Recorded(found["rows"], [Setting(chosen.describe()), *notes], found["faults"], ended.trace, ended.seconds)
