"""The last phase of a test, and its row of results.json."""

import collections
import concurrent.futures
import contextlib
import functools
import threading
import time
from collections.abc import Callable, Iterable
from typing import Any

import nemesis
from cluster import Cluster, Node
from harness import outcome
from harness.plan import Plan
from harness.proof import demands
from harness.proof.attempts import Attempts, NO_WRITE, Unmet
from harness.proof.ports import EtcdPort, HttpPort, NativePort, Port, etcd_tls
from harness.proof.watches import EtcdWatch, EventStream, LibraryWatch, Watch

Json = dict[str, Any]
Demand = Callable[[Attempts], None]

LIMIT = 30  # seconds for each step: twice the longest recovery that a nemesis allows
FOLDER = "service/"  # No workload uses it.


def applies(plan: Plan) -> bool:
    """Other clusters are judged only for safety."""
    return not (plan.endpoints or plan.database)


class Proof(contextlib.ExitStack):
    """A context manager, which opens the watches on entry. The cluster must be ready, with its history and its users."""

    def __init__(self, plan: Plan, cluster: Cluster) -> None:
        super().__init__()
        self._plan, self._cluster, self._history = plan, cluster, plan.history_prefix
        self._prefix = (self._history or "") + FOLDER
        self._watched = f"{self._prefix}watched"
        self._watches: list[Watch] = []
        self._cancelled = threading.Event()
        self._calls = 0

    def __enter__(self) -> "Proof":
        if self._plan.nemeses:
            self._watches = [
                LibraryWatch(self._cluster, self._watched),
                *(EventStream(node, self._watched) for node in self._cluster),
                *(EtcdWatch(port, self._watched) for port in self._etcd_ports()),
            ]
        for watch in self._watches:
            self.callback(watch.stop)
            watch.start()
        return self

    def conclude(self, now_us: int, healed: bool, rejections: Iterable[tuple[int, str]] = ()) -> Json:
        """Only a simulation in which every fault was undone can tell a stalled cluster from a slow or broken machine."""
        origin = time.monotonic() - now_us / 1e6
        found = [_violation(NO_WRITE, sentence, at) for at, sentence in rejections]
        for step in (self._prepare, self._writes_and_reads, self._change_watched_key, self._background_work):
            if unmet := self._demand(step()):
                found[:0] = [_violation(one.cause, str(one), now_us) | _attempts(one, origin) for one in unmet]
                break
        if not found:
            return dict(
                outcome.row("service", True, f"{self._calls} calls succeeded after the last fault", self._calls)
            )
        if not (self._plan.simulate and healed):
            return dict(outcome.row("service", "unknown", found[0]["sentence"], self._calls))
        return {
            **outcome.row("service", False, found[0]["sentence"], self._calls),
            "violations": len(found),
            "causes": collections.Counter(one["cause"] for one in found),
            "listed": found,
        }

    def _demand(self, step: list[Demand]) -> list[Unmet]:
        """Runs the demands of a step at once, so that one that fails takes no time from the others."""
        attempts = Attempts(max(LIMIT, 2 * self._plan.recovery), self._cancelled)
        with concurrent.futures.ThreadPoolExecutor(max(1, len(step)), "proof") as pool:
            try:
                errors = [future.exception() for future in [pool.submit(demand, attempts) for demand in step]]
            except KeyboardInterrupt:
                self._cancelled.set()
                raise
        self._calls += len(attempts.succeeded)
        for error in errors:
            if error and not isinstance(error, Unmet):
                raise error
        return [error for error in errors if isinstance(error, Unmet)]

    def _prepare(self) -> list[Demand]:
        """Where the workload reads locally, the keys of the proof are global too."""
        if not self._plan.reads_locally:
            return []
        return [functools.partial(demands.add_global_prefix, port=self._native(), prefix=self._prefix)]

    def _writes_and_reads(self) -> list[Demand]:
        ports: list[Port] = [*map(self._native, self._cluster), *map(self._http, self._cluster), *self._etcd_ports()]
        has_history = self._history is not None
        return [
            functools.partial(demands.write_and_read, port=port, prefix=self._prefix, has_history=has_history)
            for port in ports
        ]

    def _change_watched_key(self) -> list[Demand]:
        hits_clients = any(nemesis.REGISTRY[name].needs_client_links for name in self._plan.nemeses)
        for watch in self._watches:
            watch.replace_lost_connection(all_are_suspect=hits_clients)
        return [functools.partial(demands.change_watched_key, port=self._native(), key=self._watched)]

    def _background_work(self) -> list[Demand]:
        """The watch of a member that has been replaced is left out."""
        lock, expiring = f"{self._prefix}lock", f"{self._prefix}expiring"
        return [
            *(functools.partial(demands.deliver, watch=one) for one in self._watches if one.node in self._cluster),
            *(functools.partial(demands.scan, port=self._http(node), key=self._watched) for node in self._cluster),
            functools.partial(demands.expire_key, port=self._native(), key=expiring),
            functools.partial(demands.hand_over_lock, port=self._native(), cluster=self._cluster, lock=lock),
            *(
                functools.partial(demands.hand_over_etcd_lock, port=one, prefix=self._prefix)
                for one in self._etcd_ports()
            ),
        ]

    def _native(self, node: Node | None = None) -> NativePort:
        return self.enter_context(contextlib.closing(NativePort(node or next(iter(self._cluster)), self._cluster)))

    def _http(self, node: Node) -> HttpPort:
        return self.enter_context(contextlib.closing(HttpPort(node)))

    def _etcd_ports(self) -> list[EtcdPort]:
        """That port needs history."""
        nodes = [node for node in self._cluster if node.etcd_port]
        if self._history is None or not nodes:
            return []
        tls = etcd_tls(self._cluster, self._plan.secure)
        return [self.enter_context(contextlib.closing(EtcdPort(node, self._history, tls))) for node in nodes]


def _violation(cause: str, sentence: str, at: int) -> Json:
    return {"checker": "service", "cause": cause, "sentence": sentence, "at": at, "ops": []}


def _attempts(unmet: Unmet, origin: float) -> Json:
    """The history has no operations for the calls of the proof. `origin` is its start on the monotonic clock."""

    def moment(seconds: float) -> int:
        return round((seconds - origin) * 1e6)

    return {
        "attempts": [
            {"error": error, "count": repeats.count, "at": moment(repeats.first), "until": moment(repeats.last)}
            for error, repeats in unmet.errors
        ]
    }
