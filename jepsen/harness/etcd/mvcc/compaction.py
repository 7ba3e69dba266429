"""Compacts the history, and checks claims about the floor. The retention also raises the floor, so a read tests each claim."""

import quantity
from harness.etcd import settings
from harness.etcd.mvcc.generator import PREFIX
from harness.etcd.tally import Tally
from harness.etcd.worker import OUT_OF_RANGE, Worker
from nemesis import REGISTRY

RETAINED_US = (
    quantity.seconds(settings.RETENTION) * 1e6 / 2
)  # Half of the retention leaves a margin for the cluster clock.


class Compaction:
    def __init__(self) -> None:
        self.tally = Tally("etcd-compaction", "reads agreed with the reported floor")
        self.floor = 1  # of the last acknowledged compaction
        self._requested = 1  # the highest floor, including those of compactions without a reply
        self._previous: tuple[int, int] | None = None  # the start time and the header revision of the last compaction

    def compact(self, worker: Worker, revision: int) -> None:
        if revision <= self._requested:
            return
        self._requested, invoked = revision, worker.driver.now_us()
        if reply := worker.call(None, "Compact", revision=revision, physical=worker.chance.random() < 0.5):
            self.floor = revision
            worker.move()
            self.check_floor(worker, revision, "a compaction was acknowledged")
            self._check_retained(worker)
            self._previous = invoked, reply.header.revision

    def _check_retained(self, worker: Worker) -> None:
        """The floor stays readable within the retention. The previous compaction bounds its age, unless clocks jump."""
        if not self._previous or any(REGISTRY[name].distorts_durations for name in worker.driver.plan.nemeses):
            return
        since, revision = self._previous
        served = worker.call(None, "Range", key=PREFIX, revision=self.floor)
        now = worker.driver.now_us()
        if self.floor >= revision and now - since < RETAINED_US and (served or worker.status == OUT_OF_RANGE):
            self.tally.add(now, None if served else f"a compaction at revision {self.floor} also removed that revision")

    def check_floor(self, worker: Worker, floor: int, claim: str) -> None:
        if floor <= 1:  # Revision 0 selects the current state.
            return
        served = worker.call(None, "Range", key=PREFIX, revision=floor - 1)
        if served or worker.status == OUT_OF_RANGE:
            self.tally.add(
                worker.driver.now_us(),
                f"{claim} at revision {floor}, but revision {floor - 1} could still be read" if served else None,
            )
