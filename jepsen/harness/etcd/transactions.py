"""Transactions on a few small ranges, whose keys are inserted, overwritten and deleted.

Each writing transaction also puts a receipt. At the end, the receipts show which unacknowledged transactions committed.
"""

import random
from typing import Any, NamedTuple

from etcd_client import Message
from harness.etcd.worker import Keys, Worker, Workload, items_of
from harness.thread_driver import Json

KEYS_PER_GROUP = 8


class Step(NamedTuple):
    kind: str  # scan, w or clear, as in the history
    first: str
    last: str
    value: str = ""

    def request(self) -> Json:
        if self.kind == "w":
            return {"request_put": {"key": self.first, "value": self.value}}
        return {
            "request_range"
            if self.kind == "scan"
            else "request_delete_range": {"key": self.first, "range_end": self.last}
        }

    def recorded(self, found: Message | None = None) -> list[Any]:
        if self.kind == "w":
            return ["w", self.first, self.value]
        return [self.kind, [self.first, self.last], items_of(found) if found else {}]


def plan_scan(chance: random.Random, group: str) -> Step:
    first, last = sorted(chance.sample(range(KEYS_PER_GROUP + 1), 2)) if chance.random() < 0.4 else (0, KEYS_PER_GROUP)
    return Step("scan", f"{group}/{first}", f"{group}/{last}")


def plan_writes(chance: random.Random, group: str, number: int) -> list[Step]:
    """Each write has a pair of keys to itself, because a transaction may not change a key twice."""
    steps = []
    for pair in chance.sample(range(0, KEYS_PER_GROUP, 2), chance.randint(1, 3)):
        first = pair + chance.randrange(2)
        kind = "w" if chance.random() < 0.65 else "clear"
        steps.append(Step(kind, f"{group}/{first}", f"{group}/{pair + 2}", f"{number}.{first}"))
    return steps


def recorded(steps: list[Step], reply: Message) -> list[list[Any]]:
    return [step.recorded(response.response_range) for step, response in zip(steps, reply.responses)]


class Transactions(Workload):
    def __init__(self) -> None:
        self._groups = Keys("g", 4, 100)
        self._unacknowledged: list[str] = []  # the keys of their receipts

    def step(self, worker: Worker) -> None:
        action = worker.chance.choices(
            (self._atomic, self._optimistic, self._read_only, self._scan_any, self._scan_past), (25, 30, 15, 20, 10)
        )[0]
        action(worker)

    def conclude(self, worker: Worker) -> None:
        """The receipts come last, so that a transaction without one has affected no recorded read."""
        for group in self._groups.recent():
            worker.insist(self._scan, worker, Step("scan", f"{group}/", f"{group}0"), True)
        for receipt in self._unacknowledged:
            worker.insist(worker.read, receipt, True)

    def _atomic(self, worker: Worker) -> None:
        """One request, whose reads must see the writes before them."""
        operation, group = worker.begin("transaction", snapshot=0), self._groups.for_write(worker.chance)
        steps = plan_writes(worker.chance, group, operation["op"])
        operation["value"] = [step.recorded() for step in steps]  # The reads are unknown until the reply.
        for _ in range(2):
            steps.insert(worker.chance.randint(0, len(steps)), plan_scan(worker.chance, group))
        if reply := self._commit(worker, operation, [], steps):
            revision = reply.header.revision
            worker.finish(operation, value=recorded(steps, reply), revision=revision, snapshot=revision - 1)

    def _optimistic(self, worker: Worker) -> None:
        """Reads a possibly stale range, and then writes on condition that none of its keys has changed."""
        operation, group = worker.begin("transaction"), self._groups.for_write(worker.chance)
        scan = plan_scan(worker.chance, group)
        seen = worker.call(
            None, "Range", key=scan.first, range_end=scan.last, serializable=worker.chance.random() < 0.3
        )
        if not seen:
            return
        worker.driver.stopping.wait(worker.chance.choice((0, 0, 0.05)))  # gives other clients time to conflict
        revisions = {item.key.decode(): item.mod_revision for item in seen.kvs}
        keys = [key for number in range(KEYS_PER_GROUP) if scan.first <= (key := f"{group}/{number}") < scan.last]
        comparisons = [{"key": key, "target": "MOD", "mod_revision": revisions.get(key, 0)} for key in keys]
        steps = plan_writes(worker.chance, group, operation["op"])
        operation |= {
            "snapshot": seen.header.revision,
            "value": [scan.recorded(seen), *(step.recorded() for step in steps)],
        }
        if reply := self._commit(worker, operation, [] if worker.bug == "etcd-unguarded-txn" else comparisons, steps):
            worker.finish(operation, revision=reply.header.revision)

    def _commit(self, worker: Worker, operation: Json, comparisons: list[Json], steps: list[Step]) -> Message | None:
        """Returns the reply if the transaction committed. Otherwise the operation has been recorded."""
        operation["key"] = receipt = f"receipts/{operation['op']}"
        requests = [step.request() for step in (*steps, Step("w", receipt, "", "committed"))]
        reply = worker.call_in_any_form(operation, "Txn", compare=comparisons, success=requests)
        if not reply:
            self._unacknowledged.append(receipt)
        elif not reply.succeeded:
            worker.finish(operation, type="fail", error={"code": "COMPARE_FAILED"})
            return None
        return reply

    def _read_only(self, worker: Worker) -> None:
        operation = worker.begin("read", level="strong")
        steps = [plan_scan(worker.chance, self._groups.for_read(worker.chance)) for _ in range(3)]
        if reply := worker.call_in_any_form(operation, "Txn", success=[step.request() for step in steps]):
            worker.finish(operation, value=recorded(steps, reply), certificate={"index": reply.header.revision})

    def _scan_any(self, worker: Worker) -> None:
        self._scan(worker, plan_scan(worker.chance, self._groups.for_read(worker.chance)), False)

    @staticmethod
    def _scan(worker: Worker, scan: Step, strong: bool) -> bool:
        operation = worker.begin("read")
        reply = worker.read_range(operation, strong, key=scan.first, range_end=scan.last)
        if reply:
            worker.finish(operation, value=[scan.recorded(reply)])
        return bool(reply)

    def _scan_past(self, worker: Worker) -> None:
        """The history has it as an eventual read, which promises only the state at its index."""
        operation, scan = worker.begin("read", level="eventual"), plan_scan(
            worker.chance, self._groups.for_read(worker.chance)
        )
        revision = max(1, worker.highest_revision - worker.chance.randrange(300))
        operation["as_of"] = revision
        if reply := worker.call(operation, "Range", key=scan.first, range_end=scan.last, revision=revision):
            worker.finish(operation, value=[scan.recorded(reply)], certificate={"index": revision})
