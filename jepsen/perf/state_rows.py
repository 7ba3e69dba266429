"""What takes a state of some size or age: idling, restarting, catching up, going on for long, growing."""

import contextlib
import json
import statistics
import subprocess
import threading
import time

from cluster import DIE_WITH_PARENT, ClusterError, wait_until
from perf.peers import Etcd
from perf.systems import Quorate
from perf.verdict import Verdict, number
from perf.witness import DiskLateness, Lateness, Timeline
from wire import Connection, Lost, NotSent

HUGE = 1e9  # of a ratio to nothing


class Row:
    """Each measures by itself; `report` has one line for each thing seen, `figures` the numbers behind it."""

    name = ""

    def __init__(self, options, progress):
        self.options = options
        self.progress = progress
        self.figures = {}
        self.report = []

    def size(self, full):
        """A number of keys or watchers, which --quick reduces."""
        return full // 100 if self.options.quick else full

    def turns(self, systems, case=""):
        """Yields each system once per round, in alternating order."""
        for done in range(self.options.runs):
            self.progress(f"run {done + 1} of {self.options.runs}: {self.name}{case and ': '}{case}")
            yield from systems[::-1] if done % 2 else systems

    def say(self, text):
        self.report.append(text)
        self.progress(f"{self.name}: {text}")

    def measure(self, with_etcd):
        raise NotImplementedError

    def verdicts(self):
        raise NotImplementedError


class Idle(Row):
    """Three nodes that hold nothing and are asked nothing."""

    name = "idle"

    def measure(self, with_etcd):
        for system in [Quorate, *([Etcd] if with_etcd else [])]:
            with system(self.options) as running:
                self.figures[system.name] = running.usage.idle(2 if self.options.quick else 10)

    def verdicts(self):
        mine = self.figures["quorate"]
        return [Verdict(self.name, "CPU per node, share of one core", mine["cpu_percent"], 2, 1, at_most=True, unit=" %"),
                Verdict(self.name, "resident memory per node", mine["resident_mib"], 40, 20, at_most=True, unit=" MiB")]


class Restart(Row):
    """Killed nodes start again over a million keys: until the first strong read is answered."""

    name = "restart"
    KEYS = 1_000_000

    def measure(self, with_etcd):
        with Quorate(self.options) as system:
            cluster = system.cluster
            system.preload(keys=self.size(self.KEYS))
            follower = next(node for node in cluster if node.id != cluster.leader_id())
            self.figures["one_s"] = self.restart([follower])
            self.say(f"one node: {self.figures['one_s']:.2f} s until it answers")
            cluster.wait_ready()
            self.figures["all_s"] = self.restart(list(cluster))
            self.say(f"all three: {self.figures['all_s']:.2f} s until one answers")

    @staticmethod
    def restart(nodes):
        for node in nodes:
            node.kill()
        began = time.monotonic()
        for node in nodes:
            node.start()
        wait_until(lambda: any(answers_strongly(node) for node in nodes), 60, "no strong read was answered", interval=0.005)
        return time.monotonic() - began

    def verdicts(self):
        return [Verdict(self.name, what, self.figures[name], 3, 1, at_most=True, unit=" s")
                for what, name in (("first strong read after killing one node", "one_s"),
                                   ("first strong read after killing all nodes", "all_s"))]


def answers_strongly(node):
    try:
        with Connection(node.address, timeout=1.0) as connection:
            reply = connection.get(b"user000000000000", deadline_ms=900)
            return reply.ok
    except (NotSent, Lost, OSError):
        return False


class Steady:
    """An open loop of puts for `seconds`, in the background; `intervals` has the figures of each second once it is over.

    A rate, so that a stalled server is asked no less: latency counts from when each request was due."""

    def __init__(self, system, rate, seconds, keys=None, node_ids=()):
        # More threads of their own than connections would be idle; the default limit in flight is a tenth of a second's worth.
        self.process = subprocess.Popen(
            [*DIE_WITH_PARENT, *map(str, system.command(
                "put", 1, 8, f"{seconds:g}", keys=keys, endpoints=system.cluster.endpoints(*node_ids),
                flags=["--rate", f"{rate:.0f}", "--interval", "1s", "--max-in-flight", max(10_000, int(2 * rate))]))],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.intervals = []
        self.total = None
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self):
        for line in self.process.stdout:
            figures = json.loads(line)
            if "at" in figures:
                self.intervals.append(figures | {"time": time.monotonic()})
            else:
                self.total = figures

    def stop(self):
        self.process.terminate()

    def wait(self):
        self.process.wait()
        self.reader.join()
        if self.total is None:
            raise ClusterError(f"the load exited with code {self.process.returncode}:\n{self.process.stderr.read()}")
        return self.intervals

    def between(self, begin, end):
        return [one for one in list(self.intervals) if begin + 1 <= one["time"] <= end]


def field(node, name):
    """Of its status; -1 if it does not answer."""
    status = node.status()
    return status[name] if status else -1


def applied(node):
    return field(node, "applied")


def wait_caught_up(cluster, node, timeout):
    """Until it has applied what was committed when this was called."""
    goal = max(applied(other) for other in cluster if other is not node)
    def state():
        cluster.check_alive()
        return applied(node) >= goal
    wait_until(state, timeout, lambda: f"node {node.id} has applied {applied(node)} of {goal}\n{node.log_tail()}", interval=0.05)


class Catchup(Row):
    """A node that was down since the beginning fetches 1 GB while the others go on serving."""

    name = "catchup"
    VALUE = 4096
    KEYS = 250_000
    BEFORE_S = 10

    def measure(self, with_etcd):
        with Quorate(self.options) as system:
            cluster = system.cluster
            node = next(node for node in cluster if node.id != cluster.leader_id())
            node.kill()
            system.preload(keys=self.size(self.KEYS), value_size=self.VALUE)
            others = [other.id for other in cluster if other is not node]
            load = Steady(system, self.options.catchup_rate, 600, keys=self.options.keys, node_ids=others)
            before_s = 3 if self.options.quick else self.BEFORE_S
            time.sleep(before_s + 2)
            began = time.monotonic()
            node.start()
            wait_caught_up(cluster, node, 300)
            ended = time.monotonic()
            time.sleep(max(0, began + 1 - ended) + 1.2)  # the interval that is under way
            before = p99(load.between(began - before_s, began))
            during = p99(load.between(began, max(ended, began + 1) + 1))
            load.stop()
            load.wait()
            self.figures = {"seconds": ended - began, "p99_before_us": before, "p99_during_us": during,
                            "snapshots": field(node, "snapshots_installed")}
            self.say(f"{ended - began:.1f} s for {self.size(self.KEYS) * self.VALUE / 1e9:.2g} GB, "
                     f"{self.figures['snapshots']} snapshots installed. Put p99 at {self.options.catchup_rate:,} per second: "
                     f"{number(before)} us before, {number(during)} us during catch-up")

    def verdicts(self):
        ratio = self.figures["p99_during_us"] / self.figures["p99_before_us"]
        return [Verdict(self.name, "put p99: during catch-up / before", ratio, 2, 1.2, at_most=True, unit="x")]


def p99(intervals):
    """The median of the seconds' own."""
    if not intervals:
        raise ClusterError("the load has no samples in the measured interval")
    return statistics.median(one["p99_us"] for one in intervals)


class Soak(Row):
    """Long load at 70 % of what was measured just before, while a node falls behind the log again and again and is brought back."""

    name = "soak"
    SHARE = 0.7
    PROBE_S = 15
    STOOD_STILL_S = 0.1

    def measure(self, with_etcd):
        with Quorate(self.options) as system:
            system.preload()
            best = system.load("put", 256, 8, 2 if self.options.quick else self.PROBE_S)["ops_per_sec"]
            seconds = 60 * self.options.minutes
            self.progress(f"soak: {self.SHARE:.0%} of {best:,.0f} puts per second for {self.options.minutes:g} minutes")
            began = time.monotonic()
            with (Lateness() as machine, DiskLateness(system.cluster.directory) as disk, Timeline(system.cluster) as timeline):
                load = Steady(system, self.SHARE * best, seconds)
                try:
                    snapshots = self.disturb(system.cluster, began + seconds)
                    load.wait()
                finally:
                    if self.options.keep:
                        timeline.keep(self.options.keep, began, load.intervals)
            system.cluster.check_alive()
            self.summarize(system, best, load.total, load.intervals[1:], snapshots, machine, disk)  # the first second connects

    def disturb(self, cluster, end):
        """Stops a follower in each period until the log has been cut beyond it, and starts it again. Returns the snapshots that
        these took."""
        period = min(300, 60 * self.options.minutes / 2)
        snapshots = []
        while time.monotonic() + period <= end:
            next_begin = time.monotonic() + period
            time.sleep(period * 0.4)
            leader = cluster.leader()
            node = next(node for node in cluster if node is not leader)
            had = applied(node)
            node.terminate()
            wait_until(lambda: field(leader, "log_first_index") > had or time.monotonic() > next_begin - period * 0.3, period,
                       "the leader did not compact its log", interval=0.5)
            node.start()
            wait_caught_up(cluster, node, period)
            snapshots.append(field(node, "snapshots_installed"))
            time.sleep(max(0, next_begin - time.monotonic()))
        return snapshots

    def summarize(self, system, best, total, intervals, snapshots, machine, disk):
        def p99_us(second):
            return second["p99_us"] if second["ops_per_sec"] else HUGE
        def late_s(second):
            return [watch.worst(second["time"] - 1, second["time"]) for watch in (machine, disk)]
        worst = max(intervals, key=p99_us)
        # The nodes share the disk: while it stands still for all of them, none can answer.
        steady = [second for second in intervals if max(late_s(second)) < self.STOOD_STILL_S]
        nodes = list(system.cluster)
        self.figures = {
            "measured_per_sec": best, "offered_per_sec": self.SHARE * best, "ops_per_sec": total["ops_per_sec"],
            "errors": total["errors"], "errors_by_code": total["errors_by_code"],
            "median_p99_us": statistics.median(map(p99_us, intervals)), "worst_p99_us": p99_us(worst), "worst_at_s": worst["at"],
            "machine_late_s": late_s(worst)[0], "disk_late_s": late_s(worst)[1],
            "steady_worst_p99_us": max(map(p99_us, steady), default=HUGE), "stood_still_s": len(intervals) - len(steady),
            "returns": len(snapshots), "snapshots": sum(snapshots), "log_cuts": max(field(node, "log_cuts") for node in nodes),
            "term": max(field(node, "term") for node in nodes), "resident_mib": max(node.usage()[1] for node in nodes) / (1 << 20)}
        self.tell()

    def tell(self):
        seen = self.figures
        errors = ", ".join(f"{count:,} {code}" for code, count in seen["errors_by_code"].items()) or "no errors"
        self.say(f"{seen['ops_per_sec']:,.0f} puts per second, {errors}. A node restarted {seen['returns']} times, with "
                 f"{seen['snapshots']} snapshots, {seen['log_cuts']} log compactions, final term {seen['term']}, "
                 f"{seen['resident_mib']:.0f} MiB resident")
        self.say(f"per-second p99: median {number(seen['median_p99_us'])} us, worst {number(seen['worst_p99_us'])} us, after "
                 f"{seen['worst_at_s']:.0f} s. In that second, scheduling delay was {1000 * seen['machine_late_s']:.0f} ms "
                 f"and an independent 4 KiB disk write took {1000 * seen['disk_late_s']:.0f} ms")
        self.say(f"excluding the {seen['stood_still_s']} seconds in which either exceeded {1000 * self.STOOD_STILL_S:.0f} ms: "
                 f"worst {number(seen['steady_worst_p99_us'])} us")

    def verdicts(self):
        return [Verdict(self.name, "p99: worst second / median second",
                        self.figures["worst_p99_us"] / self.figures["median_p99_us"], 10, 3, at_most=True, unit="x")]


class Scale(Row):
    """The same load over ten thousand keys and over five million, in turn: after a long load this machine may be slower for a
    while than before it."""

    name = "scale"
    FEW = 10_000
    MANY = 5_000_000
    LOADS = {"gets": ("get strong", 64, 8), "puts": ("put", 256, 8)}

    @property
    def sizes(self):
        return self.FEW, self.size(self.MANY)

    def measure(self, with_etcd):
        self.figures = {str(keys): {kind: [] for kind in self.LOADS} for keys in self.sizes}
        with contextlib.ExitStack() as stack:
            systems = [(keys, stack.enter_context(Quorate(self.options))) for keys in self.sizes]
            for keys, system in systems:
                self.progress(f"{self.name}: {keys:,} keys loaded at {system.preload(keys=keys):,.0f} per second")
                system.usage.settle()
            for kind, load in self.LOADS.items():
                for _ in range(self.options.runs):
                    for keys, system in systems:
                        rate = system.load(*load, self.options.seconds, keys=keys)["ops_per_sec"]
                        self.figures[str(keys)][kind].append(rate)
                    systems.reverse()
        for keys, rates in self.figures.items():
            self.say(f"{int(keys):,} keys: " + ", ".join(f"{statistics.median(rates[kind]):,.0f} {kind} per second" for kind in rates))

    def kept(self, kind):
        pairs = zip(*(self.figures[str(keys)][kind] for keys in self.sizes))
        return 100 * statistics.median(many / few for few, many in pairs)

    def verdicts(self):
        return [Verdict(self.name, f"{kind}: throughput kept with {self.sizes[1]:,} keys", self.kept(kind), 60, 90, unit=" %")
                for kind in self.LOADS]


STATE_ROWS = [Idle, Restart, Catchup, Soak, Scale]
