"""Runs a workload of the etcd port, in place of quorate-workload."""

import contextlib
import threading
from pathlib import Path
from typing import Any, Callable

from cluster import Cluster, wait_until
from harness.all_features.caller import tls_context
from harness.etcd.reported import Reported
from harness.etcd.worker import Worker, Workload
from harness.thread_driver import Json, ThreadDriver

START_TIMEOUT = 30


class EtcdDriver(ThreadDriver):
    def __init__(
        self,
        plan: Any,
        cluster: Cluster,
        history: str,
        origin_us: int,
        header: Json,
        on_progress: Callable[[dict[str, int]], None],
    ) -> None:
        header = {"workload": plan.workload, "model": plan.kind.model, **header}
        super().__init__(plan, history, origin_us, header, on_progress)
        self.workload: Workload = plan.kind.load()()
        self._cluster, self._history, self._reported = cluster, Path(history), Reported()
        self._tls = tls_context(cluster.directory / "certs", "client") if plan.secure else None
        if self._tls:
            self._tls.set_alpn_protocols(["h2"])

    def start_clients(self) -> list[threading.Thread]:
        with contextlib.closing(self._new_worker("probe")) as probe:
            for node in self._cluster:

                def serves() -> bool:
                    probe.close()
                    probe.node = node
                    return bool(probe.call(None, "Range", key="probe")) and probe.node is node

                wait_until(serves, START_TIMEOUT, f"the etcd port of node {node.id} serves no reads")
        self.workload.start(self._new_worker)
        clients = super().start_clients()
        self.spawn(self._conclude, clients)
        return clients

    def run_client(self, number: int) -> None:
        with contextlib.closing(self._new_worker(str(number))) as worker:
            for _ in self.turns(worker.chance.random()):
                self.workload.step(worker)

    def rows(self) -> list[Json]:
        """Returns the results of the checks that the clients make themselves."""
        return [*self.workload.rows(self._history), self._reported.tally.row()]

    def _new_worker(self, name: str) -> Worker:
        return Worker(self, self._cluster, self._tls, self._reported, name)

    def _conclude(self, clients: list[threading.Thread]) -> None:
        try:
            for client in clients:
                client.join()
            with contextlib.closing(self._new_worker("final")) as worker:
                self.workload.conclude(worker)
        finally:
            self.stopping.set()  # ends the followers
