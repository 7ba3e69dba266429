"""The harness's end of quorate-hook.so (jepsen/hook/hook.cc), which nodes have preloaded: bends their CLOCK_BOOTTIME, makes
their syncs slow, pauses their apply threads, and lets them die in the middle of a write."""

import struct
import threading
import time

from installation import REBUILD
from nemesis import _shared_file
from processes import BIN

LIBRARY = BIN / "quorate-hook.so"
BEND = struct.Struct("qqd")  # since_ns, shift_ns, rate
NUMBER = struct.Struct("Q")
ACTIVE, BENDS, TEAR = 0, 8, 8 + 2 * BEND.size
SYNC = TEAR + NUMBER.size
APPLY = SYNC + NUMBER.size
CLOCK_BENDS, TORN_WRITES, SLOW_SYNCS, APPLY_PAUSES = (APPLY + i * NUMBER.size for i in range(1, 5))  # counters
SIZE = APPLY_PAUSES + NUMBER.size


class Hook:
    """Of one node, over all its restarts."""

    def __init__(self, node):
        self._orders = _shared_file.create(node, "hook", "QUORATE_HOOK", SIZE)
        node.preload(LIBRARY, first=True)  # libfaketime asks the C library itself, and would pass it by
        self._bend = (0, 0, 0.0)
        self._barrier = threading.Lock()

    def bend(self, jump_ns=0, rate=0.0):
        """From now on its clock shows so much more than it would have, and runs faster by `rate` of the true speed."""
        now = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
        since, shift, before = self._bend
        self._bend = (now, shift + int((now - since) * before) + jump_ns, rate)
        other = 1 - NUMBER.unpack_from(self._orders, ACTIVE)[0]
        # arm64 may reorder two stores, unless a lock is released and acquired between them.
        with self._barrier:
            BEND.pack_into(self._orders, BENDS + other * BEND.size, *self._bend)
        with self._barrier:
            NUMBER.pack_into(self._orders, ACTIVE, other)

    def count(self, counter):
        """How often that kind of order has taken effect."""
        return NUMBER.unpack_from(self._orders, counter)[0]

    def slow_syncs(self, seconds):
        """Each takes so much longer."""
        NUMBER.pack_into(self._orders, SYNC, int(seconds * 1e9))

    def pause_apply(self, seconds):
        """The apply thread sleeps for so long before some of the locks that it takes."""
        NUMBER.pack_into(self._orders, APPLY, int(seconds * 1e9))

    def tear(self, seed):
        """The next write of more than one sector is the node's last; `seed`, not 0, decides which of them are done. 0: as you were."""
        NUMBER.pack_into(self._orders, TEAR, seed)


class Hooked:
    """For nemeses that need it, before their other base."""

    hook_counter = None  # which must rise for the fault to count as injected

    def start(self, cluster, *arguments, **named):
        self._counts_before = {node: node.hook.count(self.hook_counter) for node in cluster if self.hook_counter}
        return super().start(cluster, *arguments, **named)

    def affected_nodes(self):
        return [node for node, before in self._counts_before.items() if node.hook.count(self.hook_counter) > before]

    def was_active(self):
        return bool(self.affected_nodes()) if self.hook_counter else super().was_active()

    @classmethod
    def unavailable(cls, cluster):  # pylint: disable=unused-argument
        return unavailable()

    @classmethod
    def prepare(cls, cluster):
        prepare(cluster)


def unavailable():
    return None if LIBRARY.exists() else f"{LIBRARY} is not built: {REBUILD}"


def prepare(cluster):
    for node in cluster:
        if not hasattr(node, "hook"):
            node.hook = Hook(node)
