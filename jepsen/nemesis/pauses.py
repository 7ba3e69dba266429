"""Processes that stop for a while and do not know it: SIGSTOP."""

from nemesis import Fault, Nemesis, _hook


class _Pause(Nemesis):
    hold = (0.5, 4.0)
    only_stops_nodes = True

    def victims(self):
        raise NotImplementedError

    def begin(self):
        self.paused = self.victims()
        for node in self.paused:
            node.pause()
        return Fault([node.id for node in self.paused], f"SIGSTOP of node {', '.join(str(node.id) for node in self.paused)}",
                     missed=not any(node.paused for node in self.paused))

    def end(self):
        for node in getattr(self, "paused", ()):
            node.resume()


class PauseOne(_Pause):
    name = "pause-one"
    help = "SIGSTOP of a random node"

    def victims(self):
        return self.some(1)


class PauseLeader(_Pause):
    name = "pause-leader"
    help = "SIGSTOP of the leader, which later resumes as if it were still the leader"

    def victims(self):
        return [self.leader()]


class PauseMinority(_Pause):
    name = "pause-minority"
    help = "SIGSTOP of the largest minority"

    def victims(self):
        return self.some(self.minority)


class ApplyPauses(_hook.Hooked, Nemesis):
    name = "apply-pauses"
    help = "for the whole test: apply threads sleep for a millisecond before some locks, to expose races with flushes"
    always = True
    hook_counter = _hook.APPLY_PAUSES
    PAUSE = 0.001  # seconds

    def begin(self):
        for node in self.cluster:
            node.hook.pause_apply(self.PAUSE)
        return Fault([], f"apply threads pause for {self.PAUSE * 1000:g} ms before one lock in eight")

    def end(self):
        for node in self.cluster:
            node.hook.pause_apply(0)
