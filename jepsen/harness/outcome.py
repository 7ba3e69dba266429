"""After a test: the checkers, the report, EDN, repro.sh, and what all of it comes to."""

import dataclasses
import json
import os
import shlex
import subprocess
import sys
from pathlib import Path

import failure_text
import situations
from harness import BUG, HarnessError, INVALID, Setting, UNAVAILABLE, UNKNOWN, USAGE, VALID
from installation import LAUNCHER
from processes import BIN, DIE_WITH_PARENT, spawn
from report import coverage, observed, properties, terminal
from report.history import read_results
from report.render import render

LONGEST_FOR_EDN = 1 << 30  # bytes of history.jsonl; the conversion takes about as much memory
LISTED = 5                 # violations of a counted_row() row
LOG_TAIL = 2000            # characters of a failed client's output
CODES = {True: VALID, False: INVALID, "unknown": UNKNOWN}         # of results.json
WORDS = {VALID: "valid", INVALID: "INVALID", UNKNOWN: "unknown"}  # as quorate-check has them


def judge(directory, rows=(), notes=(), say=print, limit=None, more=None):
    """Checks history.jsonl there, writes results.json, report.html and history.edn beside it; returns the exit code. `rows`:
    checkers' rows of the harness's own. `limit`: seconds that the checkers may take. `more`: further fields of results.json."""
    directory = Path(directory)
    history, results = directory / "history.jsonl", directory / "results.json"
    convert = [sys.executable, Path(__file__).with_name("edn.py"), history, directory / "history.edn"]
    if history.stat().st_size > LONGEST_FOR_EDN:
        notes, convert = [*notes, "history.edn was not written: the history is too long"], ["true"]
    with (spawn([*DIE_WITH_PARENT, *convert]) as converting,
          spawn([*DIE_WITH_PARENT, BIN / "quorate-check", "--results", results, history],
                stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as checking):
        try:
            try:
                _, complaint = checking.communicate(timeout=limit)
            except subprocess.TimeoutExpired:
                raise HarnessError(f"the history check did not finish within {limit:g} s") from None
            if checking.returncode not in (VALID, INVALID, UNKNOWN):
                render(history, None, directory / "report.html")
                raise HarnessError(f"the history could not be checked: {complaint.strip()}",
                                   checking.returncode if checking.returncode >= USAGE else BUG)
            for note in read_results(results)[0].get("notes", []):
                say(f"note: {note}")
            verdict = amend(results, rows, notes, more)
            drawn = render(history, results, directory / "report.html")
            if drawn.header.get("external"):
                results.write_text(json.dumps(read_results(results)[0] | {"observed": observed.of(drawn)}) + "\n", encoding="utf-8")
            say(terminal.summary(read_results(results)[0], drawn))
        except BaseException:
            converting.kill()
            checking.kill()
            raise
    say(f"{WORDS[verdict].upper()}: {directory / 'report.html'}")
    return verdict


def amend(path, rows, notes, more=None):
    """What the harness saw counts as much as what the checkers found. Returns the exit code of all together."""
    results = json.loads(path.read_text(encoding="utf-8"))
    if counts := situations.load(path.parent):
        results["situations"] = counts
    results["checkers"] += [{name: value for name, value in row.items() if name not in ("listed", "caveats")} | {"by": "harness"} for row in rows]
    results["violations"] = [*results.get("violations", []), *(one for row in rows for one in row.get("listed", []))]
    results["caveats"] = [*results.get("caveats", []), *(one for row in rows for one in row.get("caveats", []))]
    results["notes"] = [*results.get("notes", []), *notes]
    results["settings"] = [note for note in notes if isinstance(note, Setting)]
    verdicts = [results["valid"], *(row["valid"] for row in rows)]
    results["valid"] = False if False in verdicts else "unknown" if "unknown" in verdicts else True
    results = completed(results | (more or {}), path.with_name("history.jsonl"))
    path.write_text(json.dumps(results) + "\n", encoding="utf-8")
    return CODES[results["valid"]]


def completed(results, history):
    """Adds the coverage, which may make the verdict unknown, and the table of properties."""
    results = coverage.added(results, history)
    return results | {"properties": [dataclasses.asdict(one) for one in properties.of(results)]}


def row(name, valid, detail, checked=1):
    return {"name": name, "valid": valid, "checked": checked, "took_ms": 0, "detail": detail}


def clients_rows(program: str, code: int | None, log: str, uses_library: bool = True) -> list[dict[str, object]]:
    """One row if a client program failed. A crash is a violation if the client library may have caused it."""
    tail = log.strip()[-LOG_TAIL:]
    if uses_library and (crash := failure_text.crash(code, log)):
        return [row("clients", False, f"{program} {crash}" + (f". Its output ended with:\n{tail}" if "\n" in tail else ""))]
    ended = "did not finish" if code is None else f"exited with {code}"
    return [] if code == 0 else [row("clients", "unknown", f"{program} {ended}: {tail}")]


def clients_row(program: str, code: int | None, complaint: str) -> dict[str, object]:
    """The row of a client program that is known to have failed. It remains for scripts outside the harness."""
    return (clients_rows(program, code, complaint) or [row("clients", "unknown", f"{program} failed: {complaint}")])[0]


def counted_row(name, violations, checked, success):
    """The row of a rule whose `violations` are pairs of a journal entry and a sentence. It is unknown if nothing was checked."""
    found = [{"checker": name, "sentence": sentence, "at": entry["at"], "ops": []} for entry, sentence in violations]
    if found:
        return {**row(name, False, found[0]["sentence"], checked), "violations": len(found), "listed": found[:LISTED]}
    if not checked:
        return row(name, "unknown", "nothing was checked", 0)
    return row(name, True, f"{checked} {success}", checked)


def write_repro(directory, plan, name="repro.sh"):
    script = Path(directory) / name
    how = "exactly, as long as the build is the same" if plan.simulate and not plan.inexact else "with the same seed, workload and faults. Leader elections may differ"
    words, enter = [*map(shlex.quote, [LAUNCHER, *plan.arguments()]), '"$@"'], ""
    if plan.program:  # Further options belong before the program.
        words.insert(words.index("--"), words.pop())
        enter = f"cd {shlex.quote(plan.program.directory)} || exit {UNAVAILABLE}\n"
    script.write_text(f"#!/bin/sh\n# Repeats the test {how}.\n{enter}exec {' '.join(words)}\n", encoding="utf-8")
    script.chmod(0o755)


def link_latest(directory):
    link = directory.parent / "latest"
    partial = directory.parent / f".latest.{os.getpid()}"
    partial.unlink(missing_ok=True)
    partial.symlink_to(directory.name)
    os.replace(partial, link)
