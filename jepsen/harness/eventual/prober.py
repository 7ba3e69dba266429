"""Sends eventual reads through each port of each member. They read a key that never exists."""

import contextlib
import threading
from collections.abc import Callable, Iterator

from cluster import Cluster, Node
from harness.eventual import checker
from harness.eventual.checker import Json, Period, Read
from harness.plan import Plan
from harness.proof.attempts import FAILURES, describe
from harness.proof.ports import BOUNDED, EtcdPort, HttpPort, NativePort, Port, etcd_tls
from harness.recording import Recording

KEY = "eventual-probe"
DEADLINE = 1  # seconds, so that a read that waits for the end of a partition fails before it
PAUSE = 0.25  # seconds between two reads of one caller
# The failures in a row that are a violation. A real machine may starve a node for a second or two.
SIMULATED_FAILURES, REAL_FAILURES = 1, 3


class NamedLevelPort(EtcdPort):
    """Names the level in the metadata. A serializable read may fail at a node that lags behind what it has reported."""

    def get(self, key: str, level: str) -> str | None:
        reply = self.call("Range", {"quorate-read": level, "grpc-timeout": f"{self.deadline}S"}, key=key)
        return str(reply.kvs[0].value.decode()) if reply.kvs else None


def applies(plan: Plan) -> bool:
    return plan.probes_health and any(map(checker.is_partition, plan.nemeses))


class Prober:
    """A context manager with one thread and one connection for each caller."""

    def __init__(self, plan: Plan, cluster: Cluster, recording: Recording) -> None:
        self._plan, self._cluster, self._recording = plan, cluster, recording
        self._joining = {node.id for node in cluster.spares}
        self._reads: list[Read] = []
        self._stopping = threading.Event()
        self._threads: list[threading.Thread] = []

    def __enter__(self) -> "Prober":
        for node in self._cluster.all_nodes:
            for port in (NativePort(node, self._cluster, DEADLINE), *self._gateways(node)):
                self._start(self._probe, port)
            for port in self._gateways(node):
                self._start(self._send_bounded_reads, port)
        return self

    def __exit__(self, *_: object) -> None:
        self._stopping.set()
        for thread in self._threads:
            thread.join()

    def conclude(self, faults: list[Json], stalls: list[Period]) -> Json:
        """Writes eventual.jsonl, and returns a row of results.json."""
        with contextlib.closing(Recording(self._recording.path.with_name("eventual.jsonl"))) as journal:
            for read in self._reads:
                journal.emit(vars(read))
        in_a_row = SIMULATED_FAILURES if self._plan.simulate else REAL_FAILURES
        return checker.check(self._reads, faults, stalls, in_a_row, self._joining)

    def _gateways(self, node: Node) -> Iterator[Port]:
        """The etcd port needs history."""
        yield HttpPort(node, DEADLINE)
        if node.etcd_port and (prefix := self._plan.history_prefix) is not None:
            yield NamedLevelPort(node, prefix, etcd_tls(self._cluster, self._plan.secure), DEADLINE)

    def _start(self, caller: Callable[[Port], None], port: Port) -> None:
        self._threads.append(threading.Thread(target=caller, args=(port,), name="eventual", daemon=True))
        self._threads[-1].start()

    def _probe(self, port: Port) -> None:
        for read in self._repeat(port, "eventual"):
            self._reads.append(read)

    def _send_bounded_reads(self, port: Port) -> None:
        """A gateway serves all its callers with one client. This caller makes it turn to nodes with a newer state."""
        for _ in self._repeat(port, BOUNDED):
            pass

    def _repeat(self, port: Port, level: str) -> Iterator[Read]:
        node = port.node
        with contextlib.closing(port):
            while not self._stopping.wait(PAUSE):
                if not node.running or node.paused:
                    port.close()
                    continue
                at, error = self._recording.now_us(), _attempt(port, level)
                if node in self._cluster:  # It may be a spare, or have been replaced.
                    yield Read(node.id, port.name, at, self._recording.now_us(), error)


def _attempt(port: Port, level: str) -> str:
    """Returns the error, or an empty string if the read was served."""
    try:
        port.get(KEY, level)
    except (*FAILURES, ValueError, LookupError) as error:  # The last two mean a malformed reply.
        port.close()
        return describe(error)
    return ""
