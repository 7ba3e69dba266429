"""Runs the command in its arguments, and lives until the last of its descendants has ended.

It prints the command's exit code, and a second line if other descendants remain at that moment. The command gets its
stderr for both outputs. A byte on stdin sends SIGTERM to all descendants. The end of stdin kills them, so none survives
the harness, even after setsid() or a double fork.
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


def descendants() -> list[int]:
    """Parents come first, so that they cannot react to the end of their children."""
    children = collections.defaultdict(list)
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError, IndexError):
            children[int((process / "stat").read_bytes().rpartition(b")")[2].split()[1])].append(int(process.name))
    found = children.pop(os.getpid(), [])
    for pid in found:
        found += children.pop(pid, [])
    return found


def signal_all(number: int) -> bool:
    """Returns whether any process received the signal."""
    received = False
    for pid in descendants():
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
    while reap(first.pid):
        if select.select([0], [], [], POLL_INTERVAL)[0]:
            if not signal_all(signal.SIGTERM if os.read(0, 1) else signal.SIGKILL):
                break
    reap(first.pid)


if __name__ == "__main__":
    main()
