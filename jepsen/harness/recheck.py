"""`jepsen/run check`: checks recorded histories, including those of other systems, and optionally renders a report."""

import argparse
import fcntl
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import situations
from harness import HarnessError, UNKNOWN, USAGE, VALID, outcome
from processes import BIN, DIE_WITH_PARENT
from report import terminal
from report.caveats import caveat_clause
from report.history import History
from report.render import render

CANNOT_WRITE = 73  # the exit code of quorate-check


def run(words: list[str]) -> int:
    """`words` are the arguments of quorate-check, plus `--report FILE`. Returns the exit code, after printing the properties.
    With --corpus and no report, quorate-check replaces this process."""
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False, exit_on_error=False)
    parser.add_argument("--report", metavar="FILE")
    parser.add_argument("--results", metavar="FILE")
    try:
        options, rest = parser.parse_known_args(words)
    except argparse.ArgumentError as error:
        raise HarnessError(str(error), USAGE) from None
    if options.report is None and any(word.split("=")[0] == "--corpus" for word in rest):
        sys.stdout.flush()
        os.execv(BIN / "quorate-check", ["quorate-check", *words])
    page = None if options.report is None else Path(options.report)
    if page and not page.parent.is_dir():
        raise HarnessError(f"--report {page}: directory {page.parent} does not exist", USAGE)
    for word in rest:
        _make_rereadable(word)
    with tempfile.TemporaryDirectory(prefix="quorate-check-") as directory:
        return _judge(rest, options.results, page, Path(directory))


def _make_rereadable(word: str) -> None:
    """Replaces an inherited pipe with a temporary file, because the coverage and the report read the history again."""
    if (match := re.fullmatch(r"/dev/stdin|/(?:dev|proc/self)/fd/(\d+)", word)) and Path(word).is_fifo():
        descriptor = int(match[1] or 0)
        if fcntl.fcntl(descriptor, fcntl.F_GETFL) & os.O_ACCMODE == os.O_RDONLY:
            with open(descriptor, "rb", closefd=False) as pipe, tempfile.TemporaryFile() as copy:
                shutil.copyfileobj(pipe, copy)
                os.dup2(copy.fileno(), descriptor)


def _judge(words: list[str], results: str | None, page: Path | None, directory: Path) -> int:
    converted, found = directory / "history.jsonl", directory / "results.json"
    code, printed = _check("--results", found, *(["--retell", str(converted)] if page else []), *words)
    checked = [_completed(json.loads(line)) for line in found.read_bytes().splitlines()] if found.exists() else []
    as_json = "".join(json.dumps(one, separators=(",", ":"), ensure_ascii=False) + "\n" for one in checked)
    if results and found.exists():
        _save(Path(results), as_json)
    if not checked:  # as with --help
        print(printed, end="")
        return code
    history = None
    if page and code in outcome.WORDS:
        if len(checked) != 1:
            raise HarnessError(f"a report shows one history, not {len(checked)}", USAGE)
        _save(found, as_json)
        history = _render(converted if converted.exists() else Path(checked[0]["file"]), found, page)
    print(as_json.rstrip("\n") if "--json" in words else "\n\n".join(_summary(one, history) for one in checked))
    if history:
        print(page)
    return UNKNOWN if code == VALID and any(one["valid"] is not True for one in checked) else code


def _completed(results: dict[str, Any]) -> dict[str, Any]:
    history = Path(results["file"])
    counts = situations.load(history.parent) if history.name == "history.jsonl" else None
    return dict(outcome.completed(results | ({"situations": counts} if counts else {}), history))


def _check(*words: str | Path) -> tuple[int, str]:
    """Returns the exit code and the output. The checker inherits open files, because a history may be given as /dev/fd/N,
    as in `<(zcat FILE)`."""
    done = subprocess.run(
        [*DIE_WITH_PARENT, BIN / "quorate-check", *words],
        check=False,
        close_fds=False,
        stdout=subprocess.PIPE,
        text=True,
        errors="replace",
    )
    return done.returncode if done.returncode >= 0 else 128 - done.returncode, done.stdout


def _summary(results: dict[str, Any], history: History | None = None) -> str:
    verdict = outcome.WORDS[outcome.CODES[results["valid"]]]
    return "\n".join(
        [
            f"{results['file']}: {verdict} ({results['model']}, {results['operations']} operations)"
            + caveat_clause(results),
            *(f"  note: {note}" for note in results.get("notes", [])),
            terminal.summary(results, history),
        ]
    )


def _save(path: Path, text: str) -> None:
    try:
        path.write_text(text, encoding="utf-8")
    except OSError as error:
        raise HarnessError(f"cannot write {path}: {error.strerror}", CANNOT_WRITE) from None


def _render(history: Path, results: Path, page: Path) -> History:
    try:
        return render(history, results, page)
    except OSError as error:
        raise HarnessError(f"cannot write {page}: {error.strerror}") from None
