"""Polls the health endpoints of every node, and sends writes through the same ports.

Each write deletes a key that never exists. It goes through the leader's log, but no read, scan or watch can see it.
"""

import contextlib
import json
import threading
from collections.abc import Callable, Iterator
from typing import Any

from cluster import Cluster, Node
from etcd_client.gateway import b64
from harness.health import checker
from harness.health.checker import (
    DECLINED,
    FAILED,
    LOST,
    QUEUED,
    QUICK_WRITE,
    READY,
    SERVED,
    SILENT,
    Sample,
    UNREADY,
    WRITE,
    WRITTEN,
)
from harness.health.link_meter import LinkMeter
from harness.recording import Recording
from poller import Poller

KEY = "health-probe"
# A node that is out of space still serves, so that alarm is left out.
ENDPOINTS = {"HTTP": ("/readyz",), "etcd": ("/health?exclude=NOSPACE", "/readyz")}
PAUSE = 0.4  # seconds between two samples of one probe
HEALTH_TIMEOUT = 3  # seconds
# Seconds for a write, and for one that follows a failure. The longer one lets a slow node succeed, and is below the checker's
# limit so that one lost write is no violation.
DEADLINE, RETRY_DEADLINE = 1.5, 4.0
QUICK_DEADLINE = 0.3  # seconds, so that several quick writes fit into one RETRY_DEADLINE
REPLY_TIME = 0.3  # seconds for the HTTP API to report that a deadline has passed
DECLINING_CODES = ("FROZEN", "DISK_FULL", "OVERLOADED")
TOO_MANY_REQUESTS = 429
MAX_DETAIL = 200  # characters

Result = tuple[str, str]  # and its detail


def prepare(cluster: Cluster) -> None:
    """Opens the HTTP API, without which /readyz does not cover forwarded writes. Call it before the nodes start."""
    for node in cluster:
        node.environment["QUORATE_HTTP_API"] = "true"


def write_result(status: int, body: str) -> Result:
    """Classifies the reply of either port."""
    code = None
    with contextlib.suppress(ValueError, LookupError, TypeError):
        code = json.loads(body)["error"]["code"]
    if 200 <= status < 300 or code == "KEY_NOT_FOUND":
        return WRITTEN, ""
    if code in DECLINING_CODES:
        return DECLINED, code
    return DECLINED if status == TOO_MANY_REQUESTS else FAILED, f"{status}: {body}" if status else body


def write(poller: Poller, port: str, deadline: float) -> Result:
    poller.set_timeout(deadline + REPLY_TIME)
    if port == "etcd":
        return write_result(*poller.http("/v3/kv/deleterange", "POST", json.dumps({"key": b64(KEY)})))
    return write_result(*poller.http(f"/v1/keys/{KEY}?deadline={deadline}s", "DELETE"))


def serves_reads(node: Node, poller: Poller) -> bool:
    """A node that can send to the leader but receives no entries forwards writes, and is still right to be unready."""
    return write_result(*poller.http(f"/v1/keys/{KEY}?read=strong&node={node.id}"))[0] == WRITTEN


def leader_changed(before: dict[str, Any] | None, poller: Poller) -> bool:
    """Compares the node's status with an earlier one. A missing status proves no change."""
    after = poller.status() if before else None
    return bool(before and after and (before["term"], before["leader"]) != (after["term"], after["leader"]))


class Prober:
    """A context manager with one thread and one connection for each probe, so that a hanging request delays no other."""

    def __init__(self, cluster: Cluster, recording: Recording) -> None:
        self._cluster, self._recording = cluster, recording
        self.samples: list[Sample] = []
        self._latest: dict[tuple[int, str, str], str] = {}  # the result of each probe
        self._stopping = threading.Event()
        self._threads: list[threading.Thread] = []

    def __enter__(self) -> "Prober":
        for node in self._cluster.all_nodes:
            for port in ENDPOINTS if node.etcd_port else ("HTTP",):
                self._start(self._send_writes, node, port)
                self._start(self._send_quick_writes, node, port)
                for path in ENDPOINTS[port]:
                    self._start(self._poll, node, port, path)
        return self

    def __exit__(self, *_: object) -> None:
        self._stopping.set()
        for thread in self._threads:
            thread.join()

    def conclude(self, stalls: list[checker.Period]) -> dict[str, Any]:
        """Writes health.jsonl, and returns a row of results.json."""
        with contextlib.closing(Recording(self._recording.path.with_name("health.jsonl"))) as journal:
            for sample in self.samples:
                journal.emit(vars(sample))
        return checker.check(self.samples, stalls)

    def _start(self, probe: Callable[..., None], *arguments: object) -> None:
        self._threads.append(threading.Thread(target=probe, args=arguments, name="health", daemon=True))
        self._threads[-1].start()

    def _turns(self, node: Node) -> Iterator[int]:
        """Yields the start time of each sample."""
        while not self._stopping.wait(PAUSE):
            if node.running and not node.paused:
                yield self._recording.now_us()

    def _record(self, node: Node, port: str, probe: str, at: int, result: Result) -> None:
        self._latest[node.id, port, probe] = result[0]
        detail = " ".join(result[1].split())[:MAX_DETAIL]
        self.samples.append(Sample(node.id, port, probe, at, self._recording.now_us(), result[0], detail))

    def _poll(self, node: Node, port: str, path: str) -> None:
        with node.poller(HEALTH_TIMEOUT, etcd=port == "etcd") as poller:
            for at in self._turns(node):
                status, body = poller.http(path)
                self._record(
                    node, port, path, at, (READY, "") if status == 200 else (UNREADY if status else SILENT, body)
                )

    def _send_writes(self, node: Node, port: str) -> None:
        with node.poller(etcd=port == "etcd") as writer, node.poller(HEALTH_TIMEOUT) as reader:
            for at in self._turns(node):
                is_retry = self._has_failed(node, port)
                status = reader.status() if self._is_unready(node, port) else None
                meter, process = LinkMeter(self._cluster.network), node.process
                result = write(writer, port, RETRY_DEADLINE if is_retry else DEADLINE)
                if result[0] == FAILED and node.process is not process:
                    result = LOST, result[1]
                if result[0] == FAILED and meter.saw_full_link():
                    result = QUEUED, result[1]
                if result[0] == WRITTEN and self._is_unready(node, port) and serves_reads(node, reader):
                    # Requests that waited through an election do not show that the node served meanwhile.
                    result = WRITTEN if leader_changed(status, reader) else SERVED, ""
                self._record(node, port, WRITE, at, result)

    def _send_quick_writes(self, node: Node, port: str) -> None:
        """A write that was forwarded to a lost leader waits for its deadline, although later writes may succeed."""
        with node.poller(etcd=port == "etcd") as writer:
            for at in self._turns(node):
                if self._has_failed(node, port):
                    self._record(node, port, QUICK_WRITE, at, write(writer, port, QUICK_DEADLINE))

    def _has_failed(self, node: Node, port: str) -> bool:
        return self._latest.get((node.id, port, WRITE)) == FAILED

    def _is_unready(self, node: Node, port: str) -> bool:
        return any(self._latest.get((node.id, port, path)) == UNREADY for path in ENDPOINTS[port])
