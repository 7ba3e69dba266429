"""Compacts the history, and checks claims about the floor. The retention also raises the floor, so a read tests each claim."""

from harness.etcd.mvcc.generator import PREFIX
from harness.etcd.tally import Tally
from harness.etcd.worker import Worker


class Compaction:
    def __init__(self) -> None:
        self.tally = Tally("etcd-compaction", "revisions that were reported as compacted were not served afterwards")
        self.floor = 1  # of the last acknowledged compaction

    def compact(self, worker: Worker, revision: int) -> None:
        if worker.call(None, "Compact", revision=revision, physical=worker.chance.random() < 0.5):
            self.floor = revision
            worker.move()
            self.check_floor(worker, revision, "a compaction was acknowledged")

    def check_floor(self, worker: Worker, floor: int, claim: str) -> None:
        if floor <= 1:  # Revision 0 selects the current state.
            return
        served = worker.call(None, "Range", key=PREFIX, revision=floor - 1)
        self.tally.add(worker.driver.now_us(),
                       f"{claim} at revision {floor}, but revision {floor - 1} could still be read" if served else None)
