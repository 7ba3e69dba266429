"""Processes that end with this one, however it ends; and namespaces that do.

The kernel ties such a process to the *thread* that started it. Here that is always one thread that lives as long as the
interpreter, so that any thread may start one.
"""

import concurrent.futures
import contextlib
import ctypes
import os
import pathlib
import signal
import subprocess
import threading
import time

import installation
import simulated

ROOT, BIN = installation.ROOT, installation.BIN
# The kernel says nothing of a parent that ended before it was asked to: look once more, behind the request. And each client has a
# connection to each node, of which a shell's usual limit on open files knows nothing.
DIE_WITH_PARENT = ["setpriv", "--pdeathsig", "KILL", "--",
                   "sh", "-c", 'ulimit -S -n "$(ulimit -H -n)"; [ "$PPID" = "$0" ] && exec "$@"', str(os.getpid())]
if simulated.ACTIVE:  # All processes of a simulation end together.
    DIE_WITH_PARENT = []

CLONE_NEWNET = 0x40000000

INTERRUPTS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)

_starter = concurrent.futures.ThreadPoolExecutor(max_workers=1, thread_name_prefix="starter")


def spawn(command, **options):
    """subprocess.Popen from the thread that stays, in the network namespace of the thread that asks. A Ctrl-C is for the
    harness alone: it decides who ends when."""
    options.setdefault("start_new_session", not simulated.ACTIVE)
    return _starter.submit(_start, threading.get_native_id(), command, options).result()


def _start(asking, command, options):
    with open("/proc/thread-self/ns/net", "rb") as home, open(f"/proc/self/task/{asking}/ns/net", "rb") as there:
        if os.path.sameopenfile(home.fileno(), there.fileno()):
            return subprocess.Popen(command, **options)
        move_to(there.fileno())
        try:
            return subprocess.Popen(command, **options)
        finally:
            move_to(home.fileno())


def move_to(descriptor):
    """This thread, and those it starts from now on, into that network namespace."""
    if ctypes.CDLL(None, use_errno=True).setns(descriptor, CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "cannot enter a network namespace")


def start_of(pid):
    """When that process began, in the kernel's ticks; None if it does not run. With the pid, names it for ever."""
    try:
        fields = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rsplit(")", 1)[1].split()
    except (FileNotFoundError, ProcessLookupError):
        return None
    return None if fields[0] in "ZX" else int(fields[19])


@contextlib.contextmanager
def undisturbed():
    """Ctrl-C and its like wait until this is over. Yields the list of those that came; who takes them off it has dealt with them."""
    came = []
    if threading.current_thread() is not threading.main_thread():
        yield came
        return
    before = {number: signal.signal(number, lambda got, _: came.append(got)) for number in INTERRUPTS}
    try:
        yield came
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
        for number in came[:1]:
            signal.raise_signal(number)


class Namespace:
    """Linux namespaces that a sleeping process holds: they, their interfaces and their mounts go away with it, and it goes
    away with this process. Nothing is named outside them, so a crash leaves nothing behind. Needs root."""

    def __init__(self, *kinds):
        """`kinds`: "net", "mount"."""
        self.kinds = kinds
        flags = [f"--{kind}" for kind in kinds] + (["--propagation", "private"] if "mount" in kinds else [])
        self.holder = spawn(["unshare", *flags, *DIE_WITH_PARENT, "sleep", "infinity"],
                            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self._wait_made()

    def _wait_made(self):
        deadline = time.monotonic() + 20
        while time.monotonic() < deadline:
            if pathlib.Path(f"/proc/{self.pid}/comm").read_text(encoding="ascii").strip() == "sleep":
                return
            if self.holder.poll() is not None:
                break
            time.sleep(0.002)
        self.close()
        raise OSError(f"cannot create {' and '.join(self.kinds)} namespaces: this needs root (in a container: CAP_SYS_ADMIN)")

    @property
    def pid(self):
        return self.holder.pid

    @property
    def enter(self):
        """What to put before a command that is to run inside."""
        return ["nsenter", f"--target={self.pid}", *(f"--{kind}" for kind in self.kinds), "--"]

    @property
    def root(self):
        """The file system as seen inside, for root outside."""
        return pathlib.Path(f"/proc/{self.pid}/root")

    def run(self, *command, stdin=None, check=True):
        try:
            done = subprocess.run([*self.enter, *map(str, command)], input=stdin, capture_output=True, text=True, check=False, timeout=30)
        except subprocess.TimeoutExpired as error:
            raise OSError(str(error)) from None
        if check and done.returncode != 0:
            raise OSError(f"{' '.join(map(str, command))}: {(done.stderr or done.stdout).strip()}")
        return done

    def close(self):
        self.holder.kill()
        self.holder.wait()
