"""Saves a session: the report that every test has, and a replay page."""

import itertools
import json
import os
from pathlib import Path

from harness import HarnessError, edn, outcome, test
from lab import replay
from lab.history import History
from lab.live_checker import LiveChecker
from lab.session import Session
from report.render import render


def reserve(out: str) -> Path:
    """Creates the directory of --out. Raises HarnessError if a save would fail there."""
    directory: Path = test.new_directory("lab", out)
    if not os.access(directory, os.W_OK | os.X_OK):
        raise HarnessError(f"cannot write to {directory}. Choose another directory with --out")
    return directory


def write_report(directory: Path, history: History, checker: LiveChecker) -> None:
    text, results = checker.check_session()
    history_file, results_file = directory / "history.jsonl", directory / "results.json"
    history_file.write_text(text, encoding="utf-8")
    results |= {"file": str(history_file), "caveats": [*results.get("caveats", []), *history.caveats()]}
    results_file.write_text(json.dumps(results), encoding="utf-8")
    outcome.amend(results_file, rows=[], notes=[])
    render(history_file, results_file, directory / "report.html")
    edn.convert(history_file, directory / "history.edn")


class SessionSaver:
    """Writes each save to a directory of its own. Saves must run one at a time."""

    def __init__(self, session: Session, out: Path | None) -> None:
        self.session, self.out = session, out
        self.directory: Path | None = None  # of the latest save

    def save(self) -> Path:
        """Returns the directory."""
        try:
            directory = self._new_directory()
            (directory / "replay.html").write_text(replay.render(self.session.stream.all()), encoding="utf-8")
            write_report(directory, self.session.history, self.session.checker)
        except (OSError, ValueError) as error:
            raise HarnessError(f"the report could not be saved: {error}") from None
        self.directory = directory
        return directory

    def _new_directory(self) -> Path:
        """With --out, the first save uses that directory, and later ones use its subdirectories save-2, save-3 and so on."""
        if not self.out:
            return Path(test.new_directory("lab"))
        candidates = (self.out / f"save-{n}" if n > 1 else self.out for n in itertools.count(1))
        directory = next(one for one in candidates if not (one / "replay.html").exists())
        directory.mkdir(parents=True, exist_ok=True)
        return directory

    def files(self) -> dict[str, Path]:
        return {file.name: file for file in self.directory.iterdir() if file.is_file()} if self.directory else {}
