"""Leases with several keys each, which are renewed, revoked or left to expire.

The history has the keys of a lease as one key. Only leases that are left alone have a TTL there, so the checker `expiry` judges
those. lease_checker.py judges all of them.
"""

import collections
from collections.abc import Callable
from pathlib import Path

from etcd_client import Message
from harness.etcd import lease_checker
from harness.etcd.follower import Follower
from harness.etcd.lease_checker import KEYS_PER_LEASE, Lease
from harness.etcd.locks import Locks
from harness.etcd.worker import Worker, Workload, prefixed
from harness.thread_driver import Json

PREFIX = "l/"
SECOND = 1_000_000
RECENT, MANAGED = 150, 25  # the numbers of leases that are still read, and still renewed


def name_of(lease: Lease) -> str:
    return f"{PREFIX}{lease.id}/"


class DeleteWatcher(Follower):
    def __init__(self, worker: Worker, leases: dict[int, Lease]) -> None:
        super().__init__(worker, PREFIX)
        self._leases = leases

    def list_keys(self) -> int:
        reply = self.worker.call(None, "Range", key=PREFIX)
        return reply.header.revision if reply else 0

    def deliver(self, events: list[Message], through: int) -> None:
        counts = collections.Counter(
            (int(event.kv.key.split(b"/")[1]), event.kv.mod_revision) for event in events if event.type == "DELETE"
        )
        for (lease, revision), keys in counts.items():
            self._leases[lease].deletes.append((self.worker.driver.now_us(), revision, keys))


class Leases(Workload):
    def __init__(self) -> None:
        self._all: dict[int, Lease] = {}
        self._attached: list[Lease] = []
        self._managed: list[Lease] = []
        self._locks = Locks()

    def start(self, new_worker: Callable[[str], Worker]) -> None:
        watcher = DeleteWatcher(new_worker("watcher"), self._all)
        watcher.worker.driver.spawn(watcher.run)
        self._locks.start(new_worker)

    def step(self, worker: Worker) -> None:
        choice = worker.chance.random()
        if choice < 0.05 or not self._managed:
            self._grant(worker)
        elif choice < 0.055:
            self._revoke(worker, worker.chance.choice(self._managed[-MANAGED:]))
        elif choice < 0.25:
            self._keep_alive(worker, worker.chance.choice(self._managed[-MANAGED:]))
        elif choice < 0.3:
            self._time_to_live(worker, worker.chance.choice(self._attached[-RECENT:]))
        else:
            self._read(
                worker, worker.chance.choice(self._attached[-RECENT:] if choice < 0.9 else self._attached), False
            )

    def conclude(self, worker: Worker) -> None:
        for lease in self._attached[-RECENT:]:
            worker.insist(self._read, worker, lease, True)

    def rows(self, history: Path) -> list[Json]:
        return [lease_checker.check(list(self._all.values())), self._locks.tally.row()]

    def _grant(self, worker: Worker) -> None:
        invoked = worker.driver.now_us()
        granted = worker.call(None, "LeaseGrant", TTL=worker.chance.randint(2, 4))
        if not granted:
            return
        lease = self._all[granted.ID] = Lease(granted.ID, granted.TTL * SECOND, [invoked])
        operation, managed = worker.begin("write", key=name_of(lease), value="held"), worker.chance.random() < 0.6
        if not managed:
            operation["ttl_us"] = max(0, invoked + lease.ttl_us - operation["invoked"])
        puts = [
            {"request_put": {"key": f"{name_of(lease)}{number}", "value": "held", "lease": lease.id}}
            for number in range(KEYS_PER_LEASE)
        ]
        if reply := worker.call(operation, "Txn", success=puts):
            worker.finish(operation, revision=reply.header.revision)
            lease.attached = reply.header.revision
            self._attached.append(lease)
            if managed:
                self._managed.append(lease)

    @staticmethod
    def _revoke(worker: Worker, lease: Lease) -> None:
        lease.revoke_invoked = min(lease.revoke_invoked, worker.driver.now_us())
        if worker.bug == "etcd-split-lease":
            worker.call(None, "DeleteRange", key=f"{name_of(lease)}0")
        if reply := worker.call(None, "LeaseRevoke", ID=lease.id):
            lease.revoked = reply.header.revision
            lease.ended.append(worker.driver.now_us())

    @staticmethod
    def _keep_alive(worker: Worker, lease: Lease) -> None:
        invoked = worker.driver.now_us()
        reply = worker.call(
            None, "LeaseTimeToLive" if worker.bug == "etcd-lost-keep-alive" else "LeaseKeepAlive", ID=lease.id
        )
        if reply and reply.TTL > 0:
            lease.renewed.append(invoked)
        elif reply:
            lease.ended.append(worker.driver.now_us())

    @staticmethod
    def _time_to_live(worker: Worker, lease: Lease) -> None:
        reply = worker.call(None, "LeaseTimeToLive", ID=lease.id)
        if reply and reply.TTL < 0:
            lease.ended.append(worker.driver.now_us())

    @staticmethod
    def _read(worker: Worker, lease: Lease, strong: bool) -> bool:
        operation = worker.begin("read", key=name_of(lease))
        reply = worker.read_range(operation, strong, **prefixed(name_of(lease)))
        if reply:
            lease.reads.append((worker.driver.now_us(), reply.header.revision, len(reply.kvs)))
            worker.finish(operation, result="held" if reply.kvs else None)
        return bool(reply)
