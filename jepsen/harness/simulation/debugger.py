"""--stop-at: explains how to attach gdb to a halted simulation, and waits for the user."""

import contextlib
import os
import signal
import sys
from pathlib import Path

import quantity


def programs(launcher: int) -> list[tuple[str, int]]:
    """Returns a description and the real process ID of each node and client."""
    namespace, found = os.readlink(f"/proc/{launcher}/ns/mnt"), []
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # The process has ended, or belongs to another user.
            if os.readlink(process / "ns/mnt") != namespace:
                continue
            words = (process / "cmdline").read_text(errors="replace").split("\0")
            name = Path(words[0]).name
            if name.startswith("quorated") and "--id" in words:
                found.append((f"node {words[words.index('--id') + 1]}", int(process.name)))
            elif name in ("quorate", "quorate-workload", "quorate-job-queue", "quorate-library"):
                found.append((name, int(process.name)))
    return sorted(found)


def offer(launcher: int, at: float, directory: Path) -> None:
    """Returns when the user wants to continue. Without input, it waits for a signal."""
    print(
        f"\nHalted at {quantity.show(at)}. Attach a debugger from another terminal (a node that is down is not listed):\n"
    )
    for name, pid in programs(launcher):
        print(f"  {name:<18} gdb -p {pid}")
    print(
        f"\n`thread apply all bt` shows all threads. The logs so far are in {directory},\n"
        f"and the nodes' data is under /proc/{launcher}/root/dev/shm.\n"
        "Press Enter to continue, for example to a breakpoint, or Ctrl-C to end the test.",
        flush=True,
    )
    # A background job that reads its terminal would be stopped, and could then not be interrupted.
    signal.signal(signal.SIGTTIN, signal.SIG_IGN)
    with contextlib.suppress(OSError):
        if sys.stdin and sys.stdin.readline():
            return
    while True:
        signal.pause()
