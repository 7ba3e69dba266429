"""Runs the program during a test, and ends it afterwards."""

import contextlib
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from cluster import Cluster
from harness.plan import Plan
from harness.program import environment
from harness.program.cluster_view import ClusterView
from harness.program.command import Command
from harness.program.holdings import Holdings
from harness.program.output import Output
from harness.program.process_tree import Process, owner_of_connection
from harness.program.supervisor import END_FIRST, END_OTHERS
from harness.program.tap.traffic import Traffic
from harness.recording import Recording
from processes import spawn
from report.history import was_injected

LOG, HISTORY = "program.log", "program.history"
PREFIX = "quorate-test/"  # of the workload's keys, which keeps them apart from the program's
MARKER = PREFIX + "marker"
NOT_FOUND = 3  # an exit code of `quorate`
GRACE = 5  # seconds after the last fault in which the program may end by itself
PATIENCE = 10  # seconds from SIGTERM for the first process to that for the others, and from there to SIGKILL
KILL_TIMEOUT = 10  # seconds after SIGKILL


def workload_options(plan: Plan) -> list[str]:
    """With a prefix, quorate-workload would not add the global prefixes that local reads need."""
    return [f"--prefix={PREFIX}"] if plan.program and not plan.reads_locally else []


def describe_exit(code: int) -> str:
    if code >= 0:
        return f"exited with {code}"
    return f"was ended by {next((one.name for one in signal.Signals if one == -code), f'signal {-code}')}"


class Run(contextlib.AbstractContextManager["Run"]):
    """No process of the program outlives the context. Times are those of the test's history."""

    def __init__(self, command: Command, directory: Path, tell: Callable[[str], None]) -> None:
        self.command, self.directory, self._tell = command, directory, tell
        self.code: int | None = None  # of its first process
        self.signal: signal.Signals | None = None  # the last one that the harness sent before that process exited
        self.origin_us = self.started_us = self.exited_us = self.ended_us = 0  # It ends with its last process.
        self.left_processes = False  # Other processes remained when the first one exited.
        self.lost_workers = False  # The others got SIGTERM while the first process was still running.
        self.faults: list[dict[str, Any]] = []  # the history's lines of those that were injected
        self.awaited_holders_only = False  # `holders` was the only nemesis, and found no holder.
        self.has_site = False  # The test disturbs or delays the links of clients too.
        self.deleted_workload_keys = False
        self._ended = threading.Event()
        self._relay = contextlib.ExitStack()
        self._supervisor: subprocess.Popen[bytes] | None = None

    def prepare(self, cluster: Cluster) -> None:
        """As under `quorate test`, all keys have history, which transactions and the etcd port need."""
        cluster.enable_history("")
        cluster.administer("put", MARKER, "Do not delete the keys under this prefix.")

    def start(self, cluster: Cluster, recording: Recording) -> None:
        self.output = Output(self.directory / LOG)
        self.holdings = cluster.holdings = Holdings(Traffic(recording.now_us), ClusterView(cluster))
        variables = environment.variables(cluster, self._open_relay(cluster), self.directory / HISTORY)
        self.has_site = any(cluster.network.client_routes.values())
        self.origin_us, self.started_us = recording.origin_us, recording.now_us()
        self._supervisor = spawn(
            [sys.executable, "-I", "-S", Path(__file__).with_name("supervisor.py"), *self.command.words],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            bufsize=0,
            env=variables,
        )
        self._threads = [
            threading.Thread(target=target, args=(self._supervisor, recording.now_us), name="program", daemon=True)
            for target in (self._follow, self._collect_output)
        ]
        for thread in self._threads:
            thread.start()

    def _open_relay(self, cluster: Cluster) -> dict[str, str]:
        from harness.program.tap.relay import Relay  # Tests without a program are spared the import of asyncio.

        relay = Relay(cluster, self.holdings.traffic, self._find_process)
        self._relay.callback(relay.close)
        return relay.addresses

    def _find_process(self, own_port: int, other_port: int) -> Process | None:
        return owner_of_connection(self._supervisor.pid, own_port, other_port) if self._supervisor else None

    def finish(self, cluster: Cluster, faults: list[dict[str, Any]], interrupts: list[int]) -> None:
        """Call it once the `faults`, which are lines of the history, are healed."""
        self.faults = [fault for fault in faults if was_injected(fault)]
        self.awaited_holders_only = not self.faults and {fault["fault"] for fault in faults} == {"holders"}
        self._end(interrupts)
        self._relay.close()
        self.holdings.count_handovers(PREFIX.encode())
        # A program that clears the whole database makes the workload's writes look lost.
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.deleted_workload_keys = cluster.quorate("get", MARKER)[0] == NOT_FOUND

    def _end(self, interrupts: list[int]) -> None:
        """Each interrupt skips one wait."""
        if self._wait(GRACE, lambda: bool(interrupts)):
            return
        self._tell("the program is still running: sending SIGTERM ...")
        self._stop(signal.SIGTERM, END_FIRST)
        if self._wait_patiently(interrupts):
            return
        if self.code is None:  # A shell runs its trap only after the command in the foreground has ended.
            self.lost_workers = True
            self._stop(signal.SIGTERM, END_OTHERS)
            if self._wait_patiently(interrupts):
                return
        self._stop(signal.SIGKILL)
        self._ended.wait(KILL_TIMEOUT)

    def _wait_patiently(self, interrupts: list[int]) -> bool:
        earlier = len(interrupts)
        return self._wait(PATIENCE, lambda: len(interrupts) > earlier)

    def __exit__(self, *_: object) -> None:
        if self._supervisor:
            self._stop(signal.SIGKILL)
            for thread in self._threads:
                thread.join(KILL_TIMEOUT)
        self._relay.close()

    def _wait(self, seconds: float, is_cancelled: Callable[[], bool]) -> bool:
        deadline = time.monotonic() + seconds
        while not self._ended.wait(0.05) and time.monotonic() < deadline and not is_cancelled():
            pass
        return self._ended.is_set()

    def _stop(self, number: signal.Signals, order: bytes = b"") -> None:
        assert self._supervisor and self._supervisor.stdin
        if self.code is None and not self._ended.is_set():
            self.signal = number
        with contextlib.suppress(BrokenPipeError):
            if order:
                self._supervisor.stdin.write(order)
            else:
                self._supervisor.stdin.close()

    def _follow(self, supervisor: "subprocess.Popen[bytes]", now_us: Callable[[], int]) -> None:
        assert supervisor.stdout
        with supervisor.stdout:
            if line := supervisor.stdout.readline():
                self.code, self.exited_us = int(line), now_us()
                self._tell(f"      the program {describe_exit(self.code)}")
                self.left_processes = bool(supervisor.stdout.readline())
            supervisor.wait()
        self.ended_us = now_us()
        self._ended.set()

    def _collect_output(self, supervisor: "subprocess.Popen[bytes]", now_us: Callable[[], int]) -> None:
        assert supervisor.stderr
        with supervisor.stderr, contextlib.closing(self.output):
            while chunk := os.read(supervisor.stderr.fileno(), 1 << 16):
                self.output.add(now_us(), chunk)
