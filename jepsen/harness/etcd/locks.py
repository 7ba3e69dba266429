"""Clients contend for a lock and an election, while the leases of holders and waiters expire or are revoked.

The holder is the client with the oldest key in the queue, so each reply is compared with the queue at its revision.
"""

from collections.abc import Callable

from etcd_client import Message
from harness.etcd.tally import Tally
from harness.etcd.worker import Worker, prefixed

LOCK, ELECTION = "lock", "election"
CONTENDERS = 3  # for each queue, so that a waiter's predecessor can be another waiter
TTL = 2  # seconds, the shortest that is granted
MAX_HOLD, PAUSE = 0.3, 0.1  # seconds
CHECK_ATTEMPTS = 20  # A wrong grant is most likely during a fault, which also makes reads fail.
EVICT_PROBABILITY = 0.3  # that the holder revokes the lease of a given waiter
ABANDON_PROBABILITY = 0.05  # that the holder lets its lease expire, which blocks the queue for the TTL


def holder_violation(method: str, key: bytes, revision: int, queue: list[Message]) -> str | None:
    first = min(queue, key=lambda item: item.create_revision, default=None)
    if first and first.key == key:
        return None
    actual = f"{first.key.decode()} was first in the queue" if first else "the queue was empty"
    return f"{method} confirmed {key.decode()} as the holder at revision {revision}, but {actual}"


class Locks:
    def __init__(self) -> None:
        self.tally = Tally("etcd-locks", "replies named the holder that was first in its queue")

    def start(self, new_worker: Callable[[str], Worker]) -> None:
        for number in range(CONTENDERS):
            new_worker(f"locker{number}").repeat(self._lock, PAUSE)
            new_worker(f"candidate{number}").repeat(self._campaign, PAUSE)

    def _lock(self, worker: Worker) -> None:
        if not (lease := worker.call(None, "LeaseGrant", TTL=TTL)):
            return
        if granted := worker.call(None, "Lock", name=LOCK, lease=lease.ID):
            self._check(worker, "Lock", LOCK, granted.key, granted)
            if not self._hold(worker, LOCK, granted.key):
                return
            if worker.chance.random() < 0.5:
                worker.call(None, "Unlock", key=granted.key)
        worker.call(None, "LeaseRevoke", ID=lease.ID)

    def _campaign(self, worker: Worker) -> None:
        if not (lease := worker.call(None, "LeaseGrant", TTL=TTL)):
            return
        if won := worker.call(None, "Campaign", name=ELECTION, lease=lease.ID, value="elected"):
            self._check(worker, "Campaign", ELECTION, won.leader.key, won)
            if not self._hold(worker, ELECTION, won.leader.key):
                return
            if worker.chance.random() < 0.5:  # The proclamation must then fail.
                worker.call(None, "Resign", leader=won.leader)
            if proclaimed := worker.call(None, "Proclaim", leader=won.leader, value="proclaimed"):
                self._check(worker, "Proclaim", ELECTION, won.leader.key, proclaimed)
        worker.call(None, "LeaseRevoke", ID=lease.ID)
        if leader := worker.call(None, "Leader", name=ELECTION):
            self._check(worker, "Leader", ELECTION, leader.kv.key, leader)

    def _check(self, worker: Worker, method: str, name: str, key: bytes, reply: Message) -> None:
        worker.call(None, "Range", key=key, serializable=True)  # Worker checks that this read includes the reply.
        for _ in range(CHECK_ATTEMPTS):
            if queue := worker.call(None, "Range", revision=reply.header.revision, **prefixed(f"{name}/")):
                self.tally.add(worker.driver.now_us(), holder_violation(method, key, reply.header.revision, queue.kvs))
            if queue or worker.driver.stopping.wait(PAUSE):
                return

    @staticmethod
    def _hold(worker: Worker, name: str, key: bytes) -> bool:
        """Returns False if the holder abandons its lease."""
        worker.driver.stopping.wait(worker.chance.uniform(0, MAX_HOLD))
        queue = worker.call(None, "Range", **prefixed(f"{name}/"))
        for waiter in queue.kvs if queue else ():
            if waiter.key != key and worker.chance.random() < EVICT_PROBABILITY:
                worker.call(None, "LeaseRevoke", ID=waiter.lease)
        return worker.chance.random() >= ABANDON_PROBABILITY
