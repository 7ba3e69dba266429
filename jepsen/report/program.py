"""The user's program in a report: its operations on the timeline, and its output among the faults."""

from dataclasses import replace
from html import escape
from pathlib import Path
from typing import Any

from report import words
from report.causes import Json
from report.evidence import listed
from report.history import History, MAX_OPS, TEXT_COLUMNS, as_text, count, read_history

OPERATIONS = "program.jsonl"  # beside history.jsonl
FIRST_NUMBER = 1_000_000_000  # is added to the numbers of its operations, which keeps them apart from the workload's
NUMBERING = f"operation {FIRST_NUMBER + 12} is line or operation 12 of program.history, and so on"
FILES = ("program.log", "program.history")


def with_operations(history: History, directory: Path, keep: set[int], max_ops: int) -> History:
    """Returns the history for the timeline, in which the program's clients have the first lanes."""
    if "program" not in history.header or not (directory / OPERATIONS).is_file():
        return history
    own = read_history(directory / OPERATIONS, keep, max_ops)
    others = history.ops | {"lane": [lane + own.lanes for lane in history.ops["lane"]]}
    columns = {name: _column(own, name, history) + column for name, column in others.items()}
    order = sorted(range(len(columns["invoked"])), key=columns["invoked"].__getitem__)
    return replace(
        history,
        ops={name: [column[i] for i in order] for name, column in columns.items()},
        clients=[*(f"program {client}" for client in own.clients), *history.clients],
        end=max(history.end, own.end),
    )


def _column(own: History, name: str, target: History) -> list[Any]:
    """Returns a column of `own`, with the numbers that its texts have in `target`."""
    values, table = own.ops.get(name, [None] * len(own.ops["op"])), "text" if name in TEXT_COLUMNS else name
    if table not in own.tables:
        return list(values)
    numbers = [target.tables[table].number(text) for text in own.tables[table].texts]
    return [None if value is None else numbers[value] for value in values]


def section(history: History, results: Json) -> str:
    if not isinstance(program := results.get("program"), dict):
        return ""
    command, directory = (escape(as_text(program.get(name))) for name in ("command", "directory"))
    began, ended = (words.duration(count(program.get(name))) for name in ("at", "until"))
    return (
        '<section id="program" class="staleness" aria-labelledby="program-title"><h2 id="program-title">The program</h2>'
        f'<p class="lead"><code>{command}</code> ran in <code>{directory}</code> from {began} to {ended}. '
        f"{_about_history(program)} {_about_output(program)}</p>{_output(history, program)}</section>"
    )


def _about_history(program: Json) -> str:
    if "has_exact_times" not in program:
        return ""
    said = f"Its operations, or a sample if they exceed {MAX_OPS:,}, are in the first lanes of the timeline."
    if program["has_exact_times"]:
        return said
    return f"{said} <b>Their times are estimated</b>, because they are neither Unix times nor those of CLOCK_MONOTONIC."


def _about_output(program: Json) -> str:
    if not (size := count(program.get("output_bytes"))):
        return "It printed nothing."
    part = "These are its lines" if program.get("output_is_complete") else "These are its last lines"
    return f"It printed {words.plural(size, 'byte')}. {part}, by their time of arrival."


def _output(history: History, program: Json) -> str:
    pairs = [line for line in map(listed, listed(program.get("output"))) if len(line) == 2]
    if not (rows := [(count(at) or 0, escape(str(text))) for at, text in pairs]):
        return ""
    first, last = 0 if program.get("output_is_complete") else rows[0][0], count(program.get("until")) or 0
    for fault in history.faults:
        name = f'<span class="swatch fault"></span> <b>{escape(fault["fault"])}</b>'
        edges = ((fault["at"], f"{name} began: {escape(fault['detail'])}"), (fault["until"], f"{name} ended"))
        rows += [(at, text) for at, text in edges if fault["injected"] and at is not None and first <= at <= last]
    lines = "\n".join(f"<time>{at / 1e6:8.3f} s</time>  {text}" for at, text in sorted(rows, key=lambda row: row[0]))
    return f'<pre tabindex="0" aria-label="The output of the program">{lines}</pre>'
