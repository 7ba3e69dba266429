"""The process of the HTTP and etcd callers. Each has a thread and a connection, as does one lease holder on each port."""

import collections
import concurrent.futures
import contextlib
import http.client
import time
from collections.abc import Callable, Iterator

from etcd_client import GrpcError
from harness.everyday.etcd_port import EtcdPort
from harness.everyday.http_port import HttpPort
from harness.everyday.port import Port
from harness.everyday.scenario import ETCD, HTTP
from harness.everyday.script import Call
from harness.neighbours.journal import Journal, Json

PORTS: dict[str, Callable[[tuple[str, int], int], Port]] = {HTTP: HttpPort, ETCD: EtcdPort}
FAILURES = (OSError, EOFError, http.client.HTTPException, GrpcError)
RENEWALS_PER_TTL = 3  # as in the client libraries of Quorate and etcd


class Client:
    def __init__(self, journal: Journal, caller: Json) -> None:
        self._journal, self._settings, self._caller = journal, journal.settings, caller
        self._port = PORTS[caller["port"]]((caller["host"], caller["port_number"]), self._settings["deadline"])

    def follow_script(self) -> None:
        """Calls that are due together share a pipeline. A late caller drops those that remain at the end of the test."""
        calls = collections.deque(Call(*call) for call in self._caller["calls"])
        while calls and self._sleep_until(calls[0].due):
            batch = [calls.popleft()]
            while calls and len(batch) < self._caller["depth"] and calls[0].due <= max(batch[0].due, self._elapsed()):
                batch.append(calls.popleft())
            self._exchange(batch)

    def hold(self) -> None:
        held, renewed = False, self._elapsed()
        with self._recorded("acquire"):
            self._port.acquire(self._settings["ttl"])
            held = True
        if not held:
            return
        while held and self._sleep_until(renewed + self._settings["ttl"] / RENEWALS_PER_TTL):
            renewed = self._elapsed()
            with self._recorded("renew"):
                held = self._port.renew("renew-http" if self._settings["keyed_renewals"] else "")
        with self._recorded("get"):
            self._journal.record(
                "hold", who=self._caller["port"], what=self._port.held, held=held and self._port.is_held()
            )

    def _exchange(self, batch: list[Call]) -> None:
        """A failure closes the connection, so the rest of the batch has no outcome."""
        relative = [call._replace(key=call.key.removeprefix(self._caller["root"])) for call in batch]
        replies, sent = self._port.exchange(relative), self._journal.now()
        for call in batch:
            with self._recorded(call.operation, call.key, None if self._port.in_order else sent) as entry:
                next(replies)
            if entry["error"]:
                return

    @contextlib.contextmanager
    def _recorded(self, name: str, key: str = "", invoked: int | None = None) -> Iterator[Json]:
        entry = {
            "who": self._caller["port"],
            "call": name,
            "key": key,
            "invoked": invoked or self._journal.now(),
            "error": "",
        }
        try:
            yield entry
        except FAILURES as error:
            entry["error"] = f"{str(error) or type(error).__name__} (through node {self._caller['node']})"
            self._port.close()
        self._journal.record("call", **entry)

    def _elapsed(self) -> float:
        return float(self._journal.now() - self._settings["start_us"]) / 1e6

    def _sleep_until(self, due: float) -> bool:
        """Returns false if the test ends first."""
        time.sleep(max(0, min(due, self._settings["seconds"]) - self._elapsed()))
        return bool(max(due, self._elapsed()) < self._settings["seconds"])


def main() -> None:
    journal = Journal("")
    callers = journal.settings["callers"]
    tasks = [Client(journal, caller).hold for caller in {caller["port"]: caller for caller in callers}.values()]
    tasks += [Client(journal, caller).follow_script for caller in callers]
    with concurrent.futures.ThreadPoolExecutor(len(tasks)) as pool:
        for future in [pool.submit(task) for task in tasks]:
            future.result()


if __name__ == "__main__":
    main()
