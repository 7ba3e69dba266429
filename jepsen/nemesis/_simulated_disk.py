"""A node's disk in a simulation. It has the methods of disks.Disk."""

import enum
import time

import simulated
from cluster import Node


class Call(enum.IntFlag):
    """DiskCall in jepsen/simulator/world/machine.h."""

    WRITE = 1
    FILE_SYNC = 2
    DIRECTORY_SYNC = 4
    RENAME = 8
    UNLINK = 16


ANY_CALL = Call(sum(Call))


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

    def stop_at(self, calls: Call, number: int = 1) -> None:
        """Runs the disk until just before the Nth of these calls. All calls then wait."""
        simulated.call("SetDiskBreakpoint", self._node.id, int(calls), number)

    def has_stopped(self) -> bool:
        return bool(simulated.call("DiskStoppedAt", self._node.id))

    def fail_stopped_call(self) -> None:
        self.release()
        simulated.call("FailDiskCall", self._node.id, 1)

    def release(self) -> None:
        """Ends a freeze, and cancels a planned stop or failure."""
        self.freeze(False)
        self.stop_at(Call(0))
        simulated.call("FailDiskCall", self._node.id, 0)

    def crash(self, power: bool) -> None:
        """Kills the node, with a power cut if `power` is set. The disk then works again."""
        if power:
            simulated.call("CutPower", self._node.id)
        self._node.kill()
        self.release()
        if power:
            self.replace()

    def replace(self) -> None:
        simulated.call("RestorePower", self._node.id, bytes(self._node.data_dir))
        self._node.crash_kind = "power-loss"
