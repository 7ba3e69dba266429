"""`jepsen/run check`: checks recorded histories, including those of other systems, and optionally renders a report."""

import argparse
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from harness import HarnessError, INVALID, UNKNOWN, USAGE, VALID, outcome
from processes import BIN, DIE_WITH_PARENT
from report import terminal
from report.history import History
from report.render import render


def run(words: list[str]) -> int:
    """`words` are the arguments of quorate-check, plus `--report FILE`. Returns its exit code, after printing the properties.
    With --json or --corpus and no report, quorate-check replaces this process."""
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False, exit_on_error=False)
    parser.add_argument("--report", metavar="FILE")
    parser.add_argument("--results", metavar="FILE")
    try:
        options, rest = parser.parse_known_args(words)
    except argparse.ArgumentError as error:
        raise HarnessError(str(error), USAGE) from None
    if options.report is None and any(word.split("=")[0] in ("--json", "--corpus") for word in rest):
        sys.stdout.flush()
        os.execv(BIN / "quorate-check", ["quorate-check", *words])
    if options.report is None:
        return _without_report(options.results, rest)
    return _with_report(Path(options.report), options.results, rest)


def _without_report(results: str | None, words: list[str]) -> int:
    with tempfile.TemporaryDirectory(prefix="quorate-check-") as directory:
        found = Path(results or Path(directory, "results.json"))
        code, printed = _check("--results", found, *words)
        checked = _results(found) if code in (VALID, INVALID, UNKNOWN) else []
    if checked:
        print("\n\n".join(map(_summary, checked)))
    else:
        print(printed, end="")
    return code


def _check(*words: str | Path) -> tuple[int, str]:
    """Returns the exit code and the output. The checker inherits open files, because a history may be given as /dev/fd/N,
    as in `<(zcat FILE)`."""
    done = subprocess.run([*DIE_WITH_PARENT, BIN / "quorate-check", *words], check=False, close_fds=False,
                          stdout=subprocess.PIPE, text=True, errors="replace")
    return done.returncode if done.returncode >= 0 else 128 - done.returncode, done.stdout


def _summary(results: dict[str, Any], history: History | None = None) -> str:
    verdict = outcome.WORDS[outcome.CODES[results["valid"]]]
    return "\n".join([f"{results['file']}: {verdict} ({results['model']}, {results['operations']} operations)",
                      *(f"  note: {note}" for note in results.get("notes", [])), terminal.summary(results, history)])


def _with_report(page: Path, results: str | None, words: list[str]) -> int:
    if not page.parent.is_dir():
        raise HarnessError(f"--report {page}: directory {page.parent} does not exist", USAGE)
    with tempfile.TemporaryDirectory(prefix="quorate-check-") as directory:
        converted, found = Path(directory, "history.jsonl"), Path(results or Path(directory, "results.json"))
        code, printed = _check(*words, "--results", found, "--retell", converted)
        if code not in (VALID, INVALID, UNKNOWN):
            print(printed, end="")
            return code
        checked = _results(found)
        if len(checked) != 1:
            raise HarnessError(f"a report shows one history, not {len(checked)}", USAGE)
        try:
            history = render(converted if converted.exists() else Path(checked[0]["file"]), found, page)
        except OSError as error:
            raise HarnessError(f"cannot write {page}: {error.strerror}") from None
    print(printed.rstrip("\n") if "--json" in words else _summary(checked[0], history))
    print(page)
    return code


def _results(path: Path) -> list[dict[str, Any]]:
    """The results of each history. Empty if quorate-check wrote none, as with --help, or wrote them to a device or a pipe."""
    if not path.is_file() or path.parent == Path("/dev"):
        return []
    return [json.loads(line) for line in path.read_bytes().splitlines()]
