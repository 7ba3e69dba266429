"""Carries out a schedule beside the clients, tells the history, and heals whatever happens."""

import functools
import random
import threading
import time
from dataclasses import dataclass, replace

from nemesis import Divergence, Intrusion
from nemesis._schedule import GAP


@dataclass
class Active:
    event: object
    until: float
    nemesis: object
    record: dict
    next_step: float = None  # seconds since the beginning
    fault: object = None     # once it has begun


class Runner:
    """A thread of its own. `emit(dict)` gets the lines of FORMAT.md: a `fault` when it is over, `links` at every change of the
    network. `now_us()`: microseconds since the test began; absent: since start(). Both are called from that thread, and from
    whoever else changes the network.

    Used as a context manager: on the way out, also by Ctrl-C, it ends the faults that are under way and heals."""

    def __init__(self, cluster, events, emit=lambda line: None, now_us=None, say=lambda text: None):
        self.cluster, self.events, self.emit, self.say = cluster, list(events), emit, say
        self._now_us = now_us or (lambda: int((time.monotonic() - self._begun) * 1e6))
        self._begun = time.monotonic()
        self._stopping = threading.Event()
        self._active = []
        self._count = 0
        self._thread = None
        self.errors = []  # faults that could not be made or undone, as text
        self.ended = []   # nodes that ended by themselves, likewise
        self.divergences = []  # disagreements between members that a nemesis saw, likewise
        self.intrusions = []  # foreign nodes that a member accepted, likewise
        self.faults = []  # the history's lines of the faults that have ended
        self.passed = []  # Nemesis.passed of all faults
        self.ends_test = False

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stop()

    def start(self):
        self._begun = time.monotonic()
        if self.cluster.network:
            self.cluster.network.on_change.append(self._tell_links)
        self._thread = threading.Thread(target=self._run, name="nemesis")
        self._thread.start()

    def stop(self):
        """Ends what is under way, heals, returns when that is done. May be called again."""
        self._stopping.set()
        if self._thread:
            self._thread.join()
            self._thread = None
            if self.cluster.network:
                self.cluster.network.on_change.remove(self._tell_links)

    def wait(self):
        """Until the last event is over and everything is healed."""
        self._thread.join()

    @property
    def active(self):
        """Names of the faults under way."""
        return [active.event.name for active in list(self._active)]

    @property
    def begun(self):
        """The number of faults so far."""
        return self._count

    def _tell_links(self, links):
        self.emit({"links": links, "at": self._now_us()})

    def _seconds(self):
        return time.monotonic() - self._begun

    def _run(self):
        pending = sorted(self.events, key=lambda event: event.at)[::-1]  # the next one last
        try:
            while (pending or self._active) and not self._stopping.is_set():
                now = self._seconds()
                for active in [active for active in self._active if active.until <= now]:
                    self._end(active)
                for active in self._active:
                    if active.next_step is not None and active.next_step <= now:
                        self._step(active)
                for active in [active for active in self._active if active.nemesis.recurs and active.next_step is None]:
                    self._recur(active, pending)
                # A late runner begins faults that are already over. Each ends before the next begins.
                while pending and pending[-1].at <= now and all(active.until > now for active in self._active):
                    self._begin(pending.pop(), pending)
                moments = [active.until for active in self._active] + [event.at for event in pending[-1:]]
                moments += [active.next_step for active in self._active if active.next_step is not None]
                if moments:
                    self._stopping.wait(max(0.0, min(moments) - self._seconds()))
        finally:
            self._heal()

    def _begin(self, event, pending):
        from nemesis import REGISTRY  # pylint: disable=import-outside-toplevel
        nemesis = REGISTRY[event.name]()
        self._count += 1
        record = {"fault": event.name, "id": self._count, "at": self._now_us()}
        active = Active(event, event.until, nemesis, record)
        self._active.append(active)
        try:
            fault = active.fault = nemesis.start(self.cluster, self.cluster.network, random.Random(event.seed), event.until - event.at)
            record |= {"detail": fault.detail, "since": self._now_us(), **fault.fields}
            if not (nemesis.recurs and fault.missed):
                self.say(f"{event.name}: {fault.detail}")
            # What began late, since it waited for a leader, lasts as long all the same; but not into the next one of its kind.
            following = [other.at for other in pending if REGISTRY[other.name].of == nemesis.of
                         or REGISTRY[other.name].lanes() & nemesis.lanes()]
            active.until = max(event.until, min([self._seconds() + event.until - event.at, *following]))
            active.next_step = self._seconds()
        except Exception as error:  # pylint: disable=broad-except
            self._failed(event, "did not start", error)
            # Half of it may have been done, to any of them.
            record |= {"nodes": sorted(self.cluster.nodes), "detail": f"did not start: {error}", "missed": True}
            self._end(active)

    def _recur(self, active, pending):
        """Ends the fault, and schedules the rest of its time as another one."""
        self._end(active)
        event = active.event
        at = self._seconds() + active.nemesis.random.uniform(*GAP)
        if at < event.until and not active.fault.missed:
            pending.append(replace(event, at=at, seed=str(active.nemesis.random.random())))
            pending.sort(key=lambda event: -event.at)

    def _step(self, active):
        was_waiting = active.nemesis.recurs and active.fault.missed
        try:
            again = active.nemesis.step()
        except Exception as error:  # pylint: disable=broad-except
            self._failed(active.event, "did not continue", error)
            again = None
        if was_waiting and not active.fault.missed:
            active.record["at"] = active.record["since"] = self._now_us()
            self.say(f"{active.event.name}: {active.fault.detail}")
        while active.nemesis.passed:
            self.passed.append(active.nemesis.passed.pop(0))
            self.say(f"{active.event.name}: passed {self.passed[-1]}")
        self.ends_test |= again is None and active.nemesis.ends_test
        active.next_step = None if again is None else self._seconds() + again

    def _end(self, active):
        if active not in self._active:
            return
        self._active.remove(active)
        if active.nemesis.needs_majority and active.next_step is not None:
            # Its end blocks this thread, so nodes that another fault holds down would never come back.
            for other in list(self._active):
                holds_nodes = other.nemesis.of == "node" or other.nemesis.outlasts_healing
                if holds_nodes and not other.nemesis.always and not other.nemesis.needs_majority:
                    self._end(other)
        try:
            active.nemesis.stop()
            if active.fault and not active.nemesis.was_active():
                active.fault.missed = True
        except Exception as error:  # pylint: disable=broad-except
            self._failed(active.event, "did not end", error)
        if active.fault:
            active.record.setdefault("nodes", sorted(active.fault.nodes))
            active.record["detail"] = active.fault.detail
            if active.fault.missed:
                active.record["missed"] = True
        self.faults.append({**active.record, "until": self._now_us()})
        self.emit(self.faults[-1])

    def _failed(self, event, what, error):
        if isinstance(error, (Divergence, Intrusion)):
            findings = self.divergences if isinstance(error, Divergence) else self.intrusions
            findings.append(f"at {self._seconds():.1f} s, during {event.name}, {error}")
            return
        self.errors.append(f"{event.name} {what}: {error}")
        self.say(self.errors[-1])

    def _heal(self):
        """Whatever is left of any fault, in the order in which it matters: links, then processes."""
        for active in reversed(list(self._active)):
            self._end(active)
        for heal in [self._heal_network, *(functools.partial(self._heal_node, node) for node in self.cluster)]:
            try:
                heal()
            except Exception as error:  # pylint: disable=broad-except
                self.errors.append(f"healing failed: {error}")

    def _heal_network(self):
        if self.cluster.network:
            self.cluster.network.heal()

    def _heal_node(self, node):
        node.resume()
        if not node.running:
            self.ended.append(f"node {node.id} exited unexpectedly with {node.last_exit()} and was restarted")
            node.start(excused=True)
