"""The commands that replay a simulated test up to a violation."""

import html

import quantity
from report import causes, words
from report.history import History


def is_simulated(history: History) -> bool:
    return history.header.get("simulated") is True and bool(words.repro(history))


def is_exact(history: History) -> bool:
    return is_simulated(history) and "--inexact" not in history.header["args"]


def invitation(history: History) -> str:
    if is_exact(history):
        return "This run was simulated. Repeat it exactly"
    caveat = "This run was simulated without namespaces, so a replay may differ. " if is_simulated(history) else ""
    return f"{caveat}Run it again"


def stop_command(history: History, at: int | None) -> str:
    """A violation without a time stops the test before its nodes are shut down."""
    return f"{words.repro(history)} --stop-at {quantity.show((history.end if at is None else at) / 1e6)}"


def offer(history: History, at: int | None) -> str:
    """Returns HTML, which is empty unless the test replays exactly."""
    if not is_exact(history):
        return ""
    label = "Debug the end of the test" if at is None else "Debug this moment"
    command = _copyable(stop_command(history, at))
    return f'<details class="debug"><summary>{label}</summary><p class="again">{command}</p></details>'


def shrunk(results: causes.Json) -> str:
    """Returns HTML, which is empty unless a search has shrunk the test."""
    if not isinstance(command := results.get("shrunk"), str):
        return ""
    return f'<p class="again"><span>This shrunk test fails the same check</span> {_copyable(command)}</p>'


def _copyable(command: str) -> str:
    return f'<code>{html.escape(command)}</code> <button class="copy" type="button">Copy</button>'


def lines(history: History, results: causes.Json, violations: list[causes.Json]) -> list[str]:
    """Returns the same for a terminal. The worst violation comes first."""
    if not is_simulated(history):
        return []
    said = [f"{invitation(history)}:", f"  {words.repro(history)}"]
    if results.get("valid") is False and is_exact(history):
        at = violations[0]["at"] if violations else None
        said += [
            f"Halt it at {'its end' if at is None else 'the violation'} for a debugger:",
            f"  {stop_command(history, at)}",
        ]
    return [*said, ""]
