"""Processes that end: kill -9, and restarts in good order."""

import os
import signal
import time

from nemesis import Fault, Nemesis, _hook


def _restart(node):
    """A membership change may have restarted the node meanwhile, or removed it. A removed node would refuse to start."""
    if not node.running and not os.path.exists(node.files / "REMOVED"):
        node.start()


class _Kill(Nemesis):
    only_stops_nodes = True

    def victims(self):
        raise NotImplementedError

    def begin(self):
        self.killed = self.victims()
        missed = not any(node.running for node in self.killed)
        for node in self.killed:
            node.signal(signal.SIGKILL)  # all at once; then wait for each
        for node in self.killed:
            node.kill()
        return Fault([node.id for node in self.killed], f"kill -9 of node {', '.join(str(node.id) for node in self.killed)}", missed)

    def end(self):
        for node in getattr(self, "killed", ()):
            _restart(node)


class KillOne(_Kill):
    name = "kill-one"
    help = "kill -9 of a random node"

    def victims(self):
        return self.some(1)


class KillLeader(_Kill):
    name = "kill-leader"
    help = "kill -9 of the leader"

    def victims(self):
        return [self.leader()]


class KillMinority(_Kill):
    name = "kill-minority"
    help = "kill -9 of the largest minority"

    def victims(self):
        return self.some(self.minority)


class KillAll(_Kill):
    name = "kill-all"
    help = "kill -9 of all nodes at once"
    hold = (0.2, 2.0)

    def victims(self):
        return list(self.cluster)


class KillStaggered(KillAll):
    name = "kill-staggered"
    help = "kill -9 of all nodes at once, then one restarts first and runs without a majority for a while"
    hold = (1.0, 2.5)

    def step(self):
        _restart(self.random.choice(self.killed))


class KillReturning(_Kill):
    name = "kill-returning"
    help = "kill -9 of a node, repeated after each restart (with small-logs, during snapshot transfer)"
    hold = (2.0, 5.0)

    def victims(self):
        return self.some(1)

    def begin(self):
        self.back_at = time.monotonic() + self.seconds / 2  # away for so long that the log is cut
        return super().begin()

    def step(self):
        node = self.killed[0]
        if (away := self.back_at - time.monotonic()) > 0:
            return away
        if node.running:
            node.kill()
        else:
            _restart(node)
        return self.random.uniform(0.02, self.seconds / 4)


class TornWrite(_hook.Hooked, _Kill):
    name = "torn-write"
    help = "nodes crash during a log write, leaving only some sectors written"
    hold = (0.5, 2.0)
    hook_counter = _hook.TORN_WRITES
    PATIENCE = 1.0  # seconds, for a write to come

    def victims(self):
        return self.some(self.random.choice((1, self.minority, len(self.cluster.nodes))))

    def begin(self):
        self.killed = victims = self.victims()
        for node in victims:
            node.hook.tear(self.random.getrandbits(63) + 1)
        deadline = time.monotonic() + self.PATIENCE
        while any(node.running for node in victims) and time.monotonic() < deadline:
            time.sleep(0.005)
        torn = [str(node.id) for node in self.affected_nodes()]
        for node in victims:
            node.crash_kind = "torn-write" if str(node.id) in torn else ""
            node.kill()
            node.hook.tear(0)
        fates = {"crashed during a write": torn,
                 "was killed outside a write": [str(node.id) for node in victims if str(node.id) not in torn]}
        return Fault([node.id for node in victims], "; ".join(f"node {', '.join(ids)} {fate}" for fate, ids in fates.items() if ids))


class RollingRestart(Nemesis):
    name = "rolling-restart"
    help = "a rolling restart with SIGTERM, waiting for each node before the next"
    hold = (3.0, 8.0)

    def begin(self):
        self.waiting = self.random.sample(list(self.cluster), len(self.cluster.nodes))
        self.down = self.coming = None
        return Fault(sorted(self.cluster.nodes), f"restarts nodes {', '.join(str(node.id) for node in self.waiting)} in turn")

    def step(self):
        """Never waits: other faults go on meanwhile."""
        if self.down and not self.down.running:
            self.down.start()
            self.down, self.coming = None, self.down
        elif self.coming and self.coming.ready():
            self.coming = None
        elif not self.down and not self.coming:
            if not self.waiting:
                return None
            self.down = self.waiting.pop(0)
            self.down.signal(signal.SIGTERM)
        return 0.05

    def end(self):
        if getattr(self, "down", None):
            self.down.kill()
            self.down.start()
