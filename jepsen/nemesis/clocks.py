"""Clocks that jump or run at another rate: both that nodes have.

The wall clock, by libfaketime (Debian: faketime): nodes use it for their logs only, and nothing else may change. And CLOCK_BOOTTIME,
by which they time everything, by a hook of our own. What may be done to that one follows from docs/internals/consistency-proofs.md: it may run
fast or leap ahead, which makes nodes think their data older than it is. It may be slower by a thousandth, and a jump back must
be noticed, so the hook keeps it until the node is awake to see it. Slower than that makes claims false: the control that shows that the hook works."""

import contextlib
import glob
import pathlib

import simulated
from nemesis import Fault, Nemesis, _hook
from processes import start_of

# Only the MT variant takes a lock while it rereads the offset file, which every thread of a node does.
LIBRARY = min(glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1") + glob.glob("/usr/lib*/faketime/libfaketimeMT.so.1"),
              default=None)


def clock_fault(clock, nodes, change):
    ids = [node.id for node in nodes]
    return Fault(ids, f"{clock} clock of node {', '.join(map(str, sorted(ids)))}: {change}")


class _Clock(Nemesis):
    of = "clock"

    @classmethod
    def unavailable(cls, cluster):
        return _hook.unavailable() if LIBRARY or simulated.ACTIVE else "libfaketime is not installed: apt-get install faketime"

    @classmethod
    def prepare(cls, cluster):
        if simulated.ACTIVE:
            return
        remove_leftovers()
        _hook.prepare(cluster)  # keeps libfaketime from losing the nodes' timers
        for node in cluster:
            offset(node).write_text("+0\n", encoding="ascii")
            node.environment |= {"FAKETIME_TIMESTAMP_FILE": str(offset(node)), "FAKETIME_NO_CACHE": "1",
                                 "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
            node.preload(LIBRARY)

    def shift(self, node, seconds, rate=None):
        """One write, in place: a reader sees the old line or the new one, and passes over what may be left behind it."""
        if simulated.ACTIVE:
            simulated.call("SetWallClock", node.id, seconds, float(rate or 1))
            return
        with open(offset(node), "r+b") as file:
            file.write(b"%+08d%s\n" % (seconds, b" x%.1f" % rate if rate else b""))

    def begin(self):
        self.nodes = self.random.sample(list(self.cluster), self.random.randint(1, len(self.cluster.nodes)))
        return clock_fault("wall", self.nodes, self.describe())

    def describe(self):
        raise NotImplementedError

    def end(self):
        for node in self.cluster:
            self.shift(node, 0)


def remove_leftovers():
    """libfaketime leaves two files for each process, which a later one of the same number may stumble over."""
    for path in pathlib.Path("/dev/shm").glob("*faketime_s[eh]m_*"):
        if start_of(int(path.name.rpartition("_")[2])) is None:
            with contextlib.suppress(OSError):
                path.unlink()


def offset(node):
    return node.data_dir.parent / f"node{node.id}.clock"


class ClockJump(_Clock):
    name = "clock-jump"
    help = "the wall clock of some nodes jumps by up to a day, either way"

    @classmethod
    def unavailable(cls, cluster):
        if any(node.tls for node in cluster):
            return "a node cannot start before its certificate is valid"
        return super().unavailable(cluster)

    def describe(self):
        seconds = self.random.choice((-86400, -600, -2, 2, 600, 86400))
        for node in self.nodes:
            self.shift(node, seconds)
        return f"{seconds:+d} s"


class ClockStrobe(_Clock):
    name = "clock-strobe"
    help = "the wall clock of some nodes jumps back and forth many times a second"

    def describe(self):
        return "back and forth by an hour"

    def step(self):
        for node in self.nodes:
            self.shift(node, self.random.choice((0, 3600)))
        return self.random.uniform(0.02, 0.2)


class ClockRate(_Clock):
    name = "clock-rate"
    help = "the wall clock of some nodes runs at 0.1 to 10 times its normal speed"

    def describe(self):
        rate = self.random.choice((0.1, 0.9, 2, 10))
        for node in self.nodes:
            self.shift(node, 0, rate)
        return f"runs at {rate:g} of its speed"

    def end(self):
        for node in self.cluster:
            self.shift(node, 0, 1)  # libfaketime keeps a rate until it is told another


class _BootClock(_hook.Hooked, Nemesis):
    hook_counter = _hook.CLOCK_BENDS
    distorts_durations = True
    of = "node"  # not beside pauses and restarts: a node that is stopped while its clock is set back cannot notice

    def begin(self):
        self.nodes = self.victims()
        return clock_fault("boot", self.nodes, self.describe())

    def victims(self):
        return self.some(self.random.randint(1, len(self.cluster.nodes)))

    def describe(self):
        raise NotImplementedError

    def bend(self, seconds=0.0, rate=0.0):
        for node in self.nodes:
            node.hook.bend(int(seconds * 1e9), rate)

    nodes = ()

    def end(self):
        self.bend()  # at the true rate, from where it stands


class BootJump(_BootClock):
    name = "boot-jump"
    help = "the boot clock of some nodes jumps forward by up to a minute, or back by up to half a second"

    def describe(self):
        seconds = self.random.choice((-0.5, -0.1, -0.01, 0.1, 1, 60))
        self.bend(seconds)
        return f"{seconds:+g} s"


class BootStrobe(_BootClock):
    name = "boot-strobe"
    help = "the boot clock of some nodes jumps back and forth many times a second"
    back = False

    def describe(self):
        return "back and forth by 100 ms"

    def step(self):
        self.back = not self.back
        self.bend(-0.1 if self.back else 0.1)
        return self.random.uniform(0.02, 0.3)

    def end(self):
        if self.back:
            self.step()


class BootRate(_BootClock):
    name = "boot-rate"
    help = "the boot clock of some nodes runs up to twice as fast, or up to 0.1% slower"
    rates = (1.0, 0.2, 0.0009, -0.0009)

    def describe(self):
        rate = self.random.choice(self.rates)
        self.bend(rate=rate)
        return f"runs at {1 + rate:g} of its speed"


class BootDrift(BootRate):
    name = "boot-drift"
    help = "the boot clock of some nodes runs up to 0.1% faster or slower, which every guarantee permits"
    rates = (0.00099, -0.00099)
    of = "clock"


class BootSlow(BootRate):
    name = "boot-slow"
    help = "the leader's boot clock runs at a tenth of its speed, beyond the drift bound (bounded reads are expected to be invalid)"
    hold = (3.0, 6.0)
    rates = (-0.9,)

    def victims(self):
        return [self.leader()]
