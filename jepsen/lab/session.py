"""A running lab session, which publishes the cluster's state and its read results as a sequence of frames."""

import threading
from typing import Any

import wire
from cluster import Cluster, Node
from lab.clock import Clock
from lab.counter import Counter
from lab.faults import FaultTracker, active_faults
from lab.history import History
from lab.links import Links
from lab.live_checker import LiveChecker
from lab.machines import Machines
from lab.reader import BOUND_US, Operation, Reader, ReadParams, StatusReader, state_of
from lab.stream import Stream

LOCAL_LEVELS = ("bounded", "session", "eventual")  # levels that a node serves or rejects without its peers
STATUS_FIELDS = ("role", "term", "leader", "applied", "age_us")  # of /status


class Session:
    """A context manager that owns the reader, counter, checker and frame threads."""

    def __init__(self, cluster: Cluster, machines: Machines, bug: str) -> None:
        self.cluster, self.machines = cluster, machines
        self.clock = Clock()
        self.stream = Stream()
        self.history = History(len(cluster.nodes), bug)
        self.links = Links(cluster.network)
        placement = cluster.network.placement
        self.counter = Counter(self._leader, self.clock, self.history, placement.profile.longest_ms if placement else 0)
        self.checker = LiveChecker(self.history, self.stream, self.clock)
        self._strong = {
            node.id: Reader(node, ("strong",), self.clock, self.read_params, self.history.add) for node in cluster
        }
        self._quick = {
            node.id: StatusReader(node, LOCAL_LEVELS, self.clock, self.read_params, self.history.add)
            for node in cluster
        }
        self._faults = FaultTracker()
        self._values: dict[int, int | None] = {}  # each node's last value, shown while it does not answer
        self._seen: wire.Token | None = None  # the newest state that the page has shown
        self.bound_us = BOUND_US
        self._frame_lock = threading.Lock()

    def __enter__(self) -> "Session":
        frames = threading.Thread(target=self._run, name="frames", daemon=True)
        self.cluster.network.on_change.append(
            lambda links: self.history.add_event({"links": links, "at": self.clock.now_us()})
        )
        for thread in (*self._strong.values(), *self._quick.values(), self.counter, self.checker, frames):
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        """The threads exit on their own. One that is waiting for a node exits at the latest when that node stops."""
        self.clock.stop()
        self.stream.close()
        self.checker.join()  # it starts processes

    def _run(self) -> None:
        for _ in self.clock.ticks(after=0.05):
            self.publish_frame()

    def publish_frame(self) -> int:
        """Publishes a frame with the current state and returns its number. Thread-safe."""
        with self._frame_lock:
            at = self.clock.now_us()
            states = {node.id: state_of(node) for node in self.cluster}
            links, machine_states = self.cluster.network.state(), {node: self.machines.of(node) for node in states}
            for fault in self._faults.changes(list(active_faults(states, links, machine_states)), at):
                self.stream.publish("fault", fault)
                self.history.add_event(fault)
            frame = {
                "at": at,
                "through": self.counter.through,
                "bug": self.history.bug,
                "bound_us": self.bound_us,
                "nodes": [self._node(node, state, at) | machine_states[node] for node, state in states.items()],
                "links": [[a, b, link.kind, round(link.ms * 1000)] for (a, b), link in sorted(links.items())],
            }
            for reader in self._quick.values():
                self.observe_token(reader.token)
            return self.stream.publish("frame", frame)

    def observe_token(self, token: wire.Token | None) -> None:
        if token and (self._seen is None or token.index > self._seen.index):
            self._seen = token

    def read_params(self) -> ReadParams:
        return ReadParams(self._seen, self.bound_us)

    def _node(self, node: int, state: str, at: int) -> dict[str, Any]:
        quick, strong = self._quick[node], self._strong[node]
        reads = strong.newest() | quick.newest() if state == "up" else {}
        reported = (
            {name: quick.status[name] for name in STATUS_FIELDS if quick.status.get(name) is not None} if reads else {}
        )
        self.history.add_event(
            {"sample": node, "at": at, "role": "unreachable" if state == "up" else state, **reported}
        )
        self._values[node] = reads.get("eventual", {}).get("result", self._values.get(node))
        placement = self.cluster.network.placement
        region = {"region": placement.region_of(node)} if placement else {}
        return {
            "node": node,
            **region,
            "state": state,
            "link_fault": self.links.fault_of(node),
            **reported,
            "value": self._values[node],
            "reads": [self._with_measured_age(read) for read in reads.values()],
        }

    def _with_measured_age(self, read: Operation) -> Operation:
        """Adds a lower bound on the age of the value that was read."""
        if not read.get("result"):
            return read
        return read | {"measured_us": self.counter.age_us(read["result"], read["invoked"])}

    def _leader(self) -> Node | None:
        """The node that claims leadership in the highest term. A partitioned former leader may still claim it for a while."""
        statuses = {node: self._quick[node.id].status for node in self.cluster if state_of(node) == "up"}
        leaders = [node for node, status in statuses.items() if status.get("role") == "leader"]
        return max(leaders, key=lambda node: statuses[node]["term"]) if leaders else None
