"""The program's part of results.json."""

import os
import signal
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from harness import outcome
from harness.program import history
from harness.program.evidence import Evidence
from harness.program.output import printable
from harness.program.run import GRACE, HISTORY, LOG, PATIENCE, PREFIX, Run, describe_exit
from report.program import NUMBERING

Json = dict[str, Any]

GAVE_UP = 75  # as under `quorate test`
TERMINATED = (-signal.SIGTERM, 128 + signal.SIGTERM)  # A shell reports the second.
LINGERING_US = 1_000_000  # A helper such as `tee` ends just after the program.
SHOWN_LINES = 10  # of a failed program's output, in the terminal


@dataclass
class Findings:
    summary: Json  # the field `program`
    rows: list[Json] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)


def conclude(run: Run, tell: Callable[[str], None]) -> Findings:
    lines, is_complete = run.output.last_lines()
    found = Findings(
        {
            "command": str(run.command),
            "directory": run.command.directory,
            "exit_code": run.code,
            "at": run.started_us,
            "until": run.ended_us,
            "output": lines,
            "output_bytes": run.output.size,
            "output_is_complete": is_complete,
            "holders": run.holdings.summary(),
        },
        notes=run.holdings.notes(),
    )
    valid, detail = _judge_exit(run)
    if valid is not True and lines:
        tell("\n  | ".join([f"the program's output ({LOG}) ended with:", *(text for _, text in lines[-SHOWN_LINES:])]))
    if valid is False and (last := next((text for _, text in reversed(lines) if text), "")):
        detail += f". Its last line was: {last}"
    caveats = [*run.holdings.caveats(), *_caveats(run)] if valid is True else []
    if run.deleted_workload_keys:
        caveats.append(
            f"the program seems to have deleted the workload's keys under {PREFIX}, which looks like lost writes"
        )
    found.rows.append(outcome.row("program", valid, detail) | {"caveats": caveats})
    if os.path.lexists(run.directory / HISTORY):
        _check_history(run, found)
    for note in found.notes:
        tell(f"note: {note}")
    return found


def _evidence(run: Run) -> Evidence:
    return Evidence(run.started_us, run.holdings.traffic.periods, run.faults)


def _judge_exit(run: Run) -> tuple[bool | str, str]:
    """A program that dies of the harness's signal may have hung, and has not made its final checks."""
    if run.code is None:
        return "unknown", "the program's exit code is unknown, because its supervisor was killed"
    if run.signal == signal.SIGKILL:
        return (
            "unknown",
            f"the program did not finish, and was killed because it ignored SIGTERM for up to {2 * PATIENCE} s",
        )
    if run.signal and run.code in TERMINATED:
        advice = f"It must end within {GRACE} s after --time, or exit with 0 on SIGTERM"
        return "unknown", f"the program did not finish, and was ended by SIGTERM. {advice}"
    ended = f"the program {describe_exit(run.code)} after {_seconds(run, run.exited_us)}"
    ended += ", on the final SIGTERM" if run.signal else ""
    if run.code == GAVE_UP:
        return "unknown", f"{ended}, which means that it gave up"
    if run.code != 0 and run.lost_workers:
        return "unknown", f"{ended}, but only after its other processes got SIGTERM too. It must end them itself"
    if run.code != 0:
        return False, ended
    if lack := _evidence(run).lack():
        return "unknown", f"{ended}, {lack}"
    if run.awaited_holders_only:
        return "unknown", f"{ended}, but met no fault: {_why_no_holder(run)}"
    return True, ended


def _why_no_holder(run: Run) -> str:
    if run.holdings.were_used:
        return "; ".join(["none of its leases and sessions could be made to expire", *run.holdings.caveats()])
    return "it attached no key to a lease or a session, which `holders` needs. Add faults, as in -n partitions,kill"


def _caveats(run: Run) -> list[str]:
    caveats, met, faults = [], _evidence(run).faults_met(), len(run.faults)
    if met < faults:
        caveats.append(f"the program's calls met only {met} of {faults} faults")
    if run.has_site:
        caveats.append("the program may have bypassed faults or delays between the clients and the nodes")
    if run.left_processes and run.ended_us - run.exited_us > LINGERING_US:
        caveats.append("the exit codes of the processes that outlived the program were not checked")
    if not os.path.lexists(run.directory / HISTORY):
        caveats.append("the program recorded no history, so only its exit code was checked")
    return caveats


def _seconds(run: Run, at: int) -> str:
    return f"{(at - run.started_us) / 1e6:.1f} s"


def _check_history(run: Run, found: Findings) -> None:
    try:
        checked = history.check(run)
    except (history.Unreadable, OSError) as error:
        detail = f"the program's history could not be checked: {printable(str(error))}"
        found.rows.append(outcome.row("program-history", "unknown", detail, 0))
        return
    found.summary["has_exact_times"] = checked.has_exact_times
    found.notes += [f"in the program's history, {printable(note)}" for note in checked.results["notes"]]
    if checked.results["violations"]:
        found.notes.append(NUMBERING)
    row = _history_row(checked.results)
    if run.code != 0:
        row["caveats"].append("the program's history may lack its last operations")
    found.rows.append(row)


def _history_row(results: Json) -> Json:
    """A violation loses its cause, whose headline would blame the cluster."""
    listed = [
        one | {"checker": "program-history", "cause": "", "sentence": printable(one["sentence"])}
        for one in results["violations"]
    ]
    reasons = [one["detail"] for one in results["checkers"] if one["valid"] is not True and one["detail"]]
    detail = printable("; ".join(reasons)) or f"checked as the model {results['model']}"
    checked = max((one["checked"] for one in results["checkers"]), default=0)
    return dict(outcome.row("program-history", results["valid"], detail, checked)) | {
        "listed": listed,
        "violations": sum(one["violations"] for one in results["checkers"]),
        "caveats": [f"in the program's history, {printable(caveat)}" for caveat in results["caveats"]],
    }
