"""A node's disk in a simulation. It has the methods of disks.Disk."""

import time

import simulated
from cluster import Node


class SimulatedDisk:
    def __init__(self, node: Node) -> None:
        self._node = node
        simulated.call("TrackDisk", node.id)

    def fill(self, leave: int) -> None:
        simulated.call("FillDisk", self._node.id, leave)

    def empty(self) -> None:
        self.fill(-1)

    def freeze(self, frozen: bool) -> None:
        simulated.call("HangDisk", self._node.id, frozen)

    def shut_down(self) -> None:
        simulated.call("FailDisk", self._node.id)

    def fail_call(self, number: int, seconds: float) -> bool:
        """Lets only this one of the next writes and fsyncs fail. Returns whether the node made that call in time."""
        simulated.call("FailDiskCall", self._node.id, number)
        deadline = time.monotonic() + seconds
        while (left := simulated.call("DiskCallsLeft", self._node.id)) and time.monotonic() < deadline:
            time.sleep(0.005)
        simulated.call("FailDiskCall", self._node.id, 0)
        return left == 0

    def replace(self) -> None:
        simulated.call("RestorePower", self._node.id, bytes(self._node.data_dir))
        self._node.crash_kind = "power-loss"
