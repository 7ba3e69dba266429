"""Finds the process of the program that has opened a connection, and freezes processes."""

import contextlib
import os
import re
import signal
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from harness.program.supervisor import descendants, parent_of
from processes import start_of


@dataclass(frozen=True)
class Process:
    pid: int
    start: int | None  # tells it from a later process with the same ID

    @staticmethod
    def of(pid: int) -> "Process":
        return Process(pid, start_of(pid))

    def is_alive(self) -> bool:
        return self.start is not None and start_of(self.pid) == self.start

    def send(self, number: signal.Signals) -> None:
        with contextlib.suppress(ProcessLookupError, PermissionError):
            if self.is_alive():
                os.kill(self.pid, number)

    def lineage(self) -> set[int]:
        """Returns its ID and those of its ancestors."""
        found, pid = set(), self.pid
        while pid:
            found.add(pid)
            pid = parent_of(pid)
        return found

    def freeze(self, spared: Iterable["Process"]) -> list["Process"]:
        """Also stops its descendants, such as the command of `quorate lock`, except the `spared` ones and theirs."""
        self.send(signal.SIGSTOP)
        rivals = {other.pid for other in spared} - self.lineage()
        children = [one for one in map(Process.of, descendants(self.pid)) if not rivals & one.lineage()]
        for child in children:
            child.send(signal.SIGSTOP)
        return [self, *children]


def owner_of_connection(root: int, own_port: int, other_port: int) -> Process | None:
    """Searches the descendants of `root`."""
    row = re.compile(rf":{own_port:04X} \w+:{other_port:04X}(?: +\S+){{6}} +([1-9]\d*)")
    for table in ("tcp", "tcp6"):
        with contextlib.suppress(OSError):
            if found := row.search(Path("/proc/thread-self/net", table).read_text()):
                name = f"socket:[{found[1]}]"
                return next((Process.of(pid) for pid in descendants(root) if name in _open_files(pid)), None)
    return None


def _open_files(pid: int) -> set[str]:
    names = set()
    with contextlib.suppress(OSError):
        for descriptor in os.listdir(f"/proc/{pid}/fd"):
            with contextlib.suppress(OSError):
                names.add(os.readlink(f"/proc/{pid}/fd/{descriptor}"))
    return names
