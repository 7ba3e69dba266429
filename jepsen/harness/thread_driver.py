"""The base of the drivers whose clients are threads of the harness, in place of quorate-workload."""

import itertools
import json
import threading
import time
import traceback
from typing import Any, Callable, Iterator

Json = dict[str, Any]


class ProgressCounts:
    """The outcomes of the current second, for the progress line. Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._now: dict[str, int] = {}

    def add(self, kind: str, took_us: int) -> None:
        with self._lock:
            self._now[kind] = self._now.get(kind, 0) + 1
            self._now["slowest_us"] = max(took_us, self._now.get("slowest_us", 0))

    def take(self) -> dict[str, int]:
        with self._lock:
            now, self._now = self._now, {}
        return {"ok": 0, "fail": 0, "info": 0, "slowest_us": 0} | now


class ThreadDriver:
    """Has the interface of harness.driver.Driver. Subclasses implement run_client()."""

    def __init__(
        self, plan: Any, history: str, origin_us: int, header: Json, on_progress: Callable[[dict[str, int]], None]
    ) -> None:
        self.plan, self.origin_us, self.on_progress = plan, origin_us, on_progress
        self.stopping = threading.Event()
        self.operation_numbers, self.client_numbers = itertools.count(1), itertools.count()
        self._file = open(history, "ab", buffering=0)  # pylint: disable=consider-using-with
        self._write({"format": "quorate-history-1", "seed": plan.seed, **header})
        self._counts = ProgressCounts()
        self._started, self._until = threading.Barrier(plan.clients + 1, self._begin), 0.0
        self._threads: list[threading.Thread] = []
        self._crashes: list[str] = []

    def run_client(self, number: int) -> None:
        """Prepares the client, and then runs one operation for each of its turns()."""
        raise NotImplementedError

    def turns(self, phase: float) -> Iterator[None]:
        """Waits for the other clients, and then keeps this client's share of the rate. `phase` is between 0 and 1."""
        pause = self.plan.clients / self.plan.rate
        self._started.wait()
        due = time.monotonic() + phase * pause
        while due < self._until and not self.stopping.wait(max(0.0, due - time.monotonic())):
            yield
            due = max(due + pause, time.monotonic())

    def spawn(self, work: Callable[..., None], *arguments: Any) -> threading.Thread:
        """The test lasts until this thread has ended. An exception in it makes the verdict unknown."""

        def guarded() -> None:
            try:
                work(*arguments)
            except Exception:  # pylint: disable=broad-except
                self._crashes.append(traceback.format_exc())

        thread = threading.Thread(target=guarded, name="client", daemon=True)
        thread.start()
        self._threads.append(thread)
        return thread

    def now_us(self) -> int:
        return time.monotonic_ns() // 1000 - self.origin_us

    def record(self, operation: Json) -> None:
        self._write(operation)
        if operation["f"] != "follow":
            self._counts.add(operation["type"], self.now_us() - operation["invoked"])

    def start_clients(self) -> list[threading.Thread]:
        return [self.spawn(self.run_client, number) for number in range(self.plan.clients)]

    def wait_ready(self) -> None:
        self.start_clients()
        self._started.wait()
        threading.Thread(target=self._report, name="clients-report", daemon=True).start()

    def wait(self, seconds: float) -> bool:
        """Waits for all clients to finish. Returns False on timeout."""
        deadline = time.monotonic() + seconds
        for thread in self._threads:
            thread.join(max(0.0, deadline - time.monotonic()))
        return not any(thread.is_alive() for thread in self._threads)

    def finish(self, timeout: float) -> int | None:
        self.stopping.set()
        return int(bool(self._crashes)) if self.wait(timeout + 10) else None

    def kill(self) -> None:
        """Threads that are still busy end with this process."""
        self.stopping.set()
        if not any(thread.is_alive() for thread in self._threads):
            self._file.close()

    def complaint(self) -> str:
        return self._crashes[0] if self._crashes else "the clients did not exit"

    def _begin(self) -> None:
        self._until = time.monotonic() + self.plan.seconds

    def _write(self, line: Json) -> None:
        self._file.write(json.dumps(line, separators=(",", ":")).encode() + b"\n")

    def _report(self) -> None:
        second = 0
        while not self.stopping.wait(1):
            second += 1
            self.on_progress({"at": second, **self._counts.take()})
