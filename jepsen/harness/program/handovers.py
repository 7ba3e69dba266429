"""Counts how often the program's locks, elections and leases changed hands, from the history of its keys."""

from collections import Counter, defaultdict
from collections.abc import Iterable

from harness.program.cluster_view import Change
from harness.program.tap.traffic import Traffic

QUEUE_OF_LOCK = b"\0lock"  # in the keys of a native lock's waiters: see client/recipes/lock_keys.h


def count(changes: Iterable[Change], traffic: Traffic) -> Counter[bytes]:
    """Returns the handovers of each name that the program has held, including those that had none."""
    handovers: Counter[bytes] = Counter()
    owners: dict[bytes, object] = {}  # the latest one, even if it has released the name
    queues: dict[bytes, dict[bytes, int]] = defaultdict(dict)  # the leases by key, the oldest first

    def take(name: bytes, owner: object) -> None:
        handovers[name] += owners.get(name, owner) != owner
        owners[name] = owner

    for change in changes:
        folder = change.key[: change.key.rfind(b"/") + 1]
        if change.deleted:
            if queues.get(folder, {}).pop(change.key, None) and queues[folder]:
                take(folder, next(iter(queues[folder].values())))
        elif change.lease in traffic.leases and change.key.endswith(b"/%x" % change.lease):
            # etcd's locks and elections queue as NAME/LEASE.
            queues[folder][change.key] = change.lease
            take(folder, next(iter(queues[folder].values())))
        elif change.lease in traffic.leases:
            take(change.key, change.lease)
        elif QUEUE_OF_LOCK not in change.key and (client := traffic.key_owners.get((change.key, change.index))):
            take(change.key, client)
    return handovers
