"""Extracts the cause of a failure from the output of the programs under test."""

import re
import signal
from dataclasses import dataclass
from typing import Any

LOG_LINE = re.compile(r"\S+Z (?P<level>\w+) +node=\d+ term=\d+ (?P<message>.*)")
MAX_ERROR = 400  # characters
MAX_KEYS = 5
# A program's own defects raise these. Other signals, such as SIGKILL and SIGTERM, come from the harness or the machine.
CRASH_SIGNALS = (signal.SIGABRT, signal.SIGSEGV, signal.SIGBUS, signal.SIGILL, signal.SIGFPE, signal.SIGTRAP)
SANITIZER_FINDING = re.compile(r"^(?:SUMMARY: \w+Sanitizer|\S+:\d+:\d+: runtime error): .*", re.MULTILINE)


@dataclass(frozen=True)
class Exit:
    code: int | None
    error: str

    @staticmethod
    def of(code: int | None, log: str) -> "Exit":
        """`log` is the output of this process alone. It cannot explain a SIGKILL, which comes from outside."""
        return Exit(code, "" if code == -signal.SIGKILL else last_error(log))

    def __str__(self) -> str:
        return f"code {self.code}" + (f" (last error: {self.error})" if self.error else "")


def last_error(log: str) -> str:
    """Failed assertions, uncaught exceptions and errors at startup bypass the logger, so a line in any other format counts."""
    for line in filter(str.strip, reversed(log.splitlines())):
        logged = LOG_LINE.match(line)
        if not logged or logged["level"] == "error":
            return (logged["message"] if logged else line.strip())[:MAX_ERROR]
    return ""


def crash(code: int | None, log: str) -> str:
    """Describes a crash or a sanitizer's finding. Returns "" after any other end."""
    if finding := SANITIZER_FINDING.search(log):
        return f"failed a sanitizer's check (last error: {finding[0][:MAX_ERROR]})"
    if code is None or -code not in CRASH_SIGNALS:
        return ""
    error = last_error(log)
    return f"crashed with {signal.Signals(-code).name}" + (f" (last error: {error})" if error else "")


def differing_replicas(report: dict[str, Any]) -> str:
    """`report` is the output of `quorate --json verify`."""
    names = [one.get("description") or one["name"] for one in report["differences"]]
    listed = ", ".join(names[:MAX_KEYS]) + (" and more" if len(names) > MAX_KEYS else "")
    return f"members {report['differing_members']} differ at index {report['index']}" + (
        f": {listed}" if listed else ""
    )
