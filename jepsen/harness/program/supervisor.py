"""Runs the command in its arguments, and lives until the last of its descendants has ended.

It prints the command's exit code, and a second line if other descendants remain at that moment. The command gets its
stderr for both outputs. On stdin, END_FIRST sends SIGTERM to the command, and to the other descendants once it has exited.
END_OTHERS sends it to them at once. The end of stdin kills them all, so none survives the harness, even after setsid() or
a double fork.
"""

import collections
import contextlib
import ctypes
import os
import select
import signal
import subprocess
import sys
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
POLL_INTERVAL = 0.02  # seconds
END_FIRST, END_OTHERS = b"1", b"2"


def parent_of(pid: int) -> int:
    """Returns 0 if the process has ended."""
    try:
        return int(Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[1])
    except (OSError, IndexError):
        return 0


def descendants(root: int) -> list[int]:
    """Parents come first, so that they cannot react to the end of their children."""
    children = collections.defaultdict(list)
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        children[parent_of(pid)].append(pid)
    found = children.pop(root, [])
    for pid in found:
        found += children.pop(pid, [])
    return found


def signal_all(pids: list[int], number: int) -> bool:
    """Returns whether any process received the signal."""
    received = False
    for pid in pids:
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.kill(pid, number)
            received = True
    return received


def report(line: object) -> None:
    with contextlib.suppress(BrokenPipeError):
        os.write(1, f"{line}\n".encode())


def reap(first: int) -> bool:
    """Returns whether any descendant is left."""
    first_ended = False
    try:
        while (ended := os.waitpid(-1, os.WNOHANG))[0]:
            if ended[0] == first:
                first_ended = True
                report(os.waitstatus_to_exitcode(ended[1]))
    except ChildProcessError:
        return False
    if first_ended:
        report("others remain")
    return True


def main() -> None:
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    # The shell also runs scripts without a "#!" line, and explains a missing interpreter.
    command = ["/bin/sh", "-c", 'exec "$@"', "sh", *sys.argv[1:]]
    first = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=2, start_new_session=True)
    others_are_due = False
    while reap(first.pid):
        order = os.read(0, 1) if select.select([0], [], [], POLL_INTERVAL)[0] else None
        if order == b"" and not signal_all(descendants(os.getpid()), signal.SIGKILL):
            break
        first_runs = parent_of(first.pid) == os.getpid()
        if order == END_FIRST:
            others_are_due = True
            signal_all([first.pid] if first_runs else [], signal.SIGTERM)
        if others_are_due and (order == END_OTHERS or not first_runs):
            others_are_due = False
            signal_all([pid for pid in descendants(os.getpid()) if pid != first.pid], signal.SIGTERM)
    reap(first.pid)


if __name__ == "__main__":
    main()
