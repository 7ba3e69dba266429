"""What a cluster must do after the last fault. Each function raises Unmet at the first call that never succeeds."""

import os

import wire
from cluster import Cluster
from harness.proof.attempts import Attempts, Failure, NO_DELIVERY, NO_EXPIRY, NO_HANDOVER, NO_READ, NO_WRITE
from harness.proof.ports import AS_OF, DEADLINE, EtcdPort, HttpPort, LEVELS, NativePort, Port
from harness.proof.watches import Watch

VALUE = "served"
KEY_TTL_US = 100_000
SESSION_TTL_US, ETCD_TTL = 1_000_000, 2  # the shortest that are granted. The etcd port counts seconds.
WAITER_TTL = 3600  # seconds, which outlasts the proof


def write_and_read(attempts: Attempts, port: Port, prefix: str, has_history: bool) -> None:
    key = f"{prefix}{port.name}-{port.node.id}"

    def read(level: str) -> None:
        if level == AS_OF:  # The index of the write may have been compacted since.
            port.get(key, "strong")
        if port.get(key, level) != VALUE:
            raise Failure("the reply lacks the write")

    attempts.insist(NO_WRITE, "a write", port, lambda: port.put(key, VALUE))
    for level in (*LEVELS, *([AS_OF] if has_history else [])):
        attempts.insist(NO_READ, f"a read at the level {level}", port, lambda: read(level))


def add_global_prefix(attempts: Attempts, port: NativePort, prefix: str) -> None:
    command = wire.global_command(add=prefix.encode())
    attempts.insist(NO_WRITE, "adding a global prefix", port, lambda: port.write(command))


def change_watched_key(attempts: Attempts, port: NativePort, key: str) -> None:
    attempts.insist(NO_WRITE, "a write of the watched key", port, lambda: port.put(key, VALUE))


def deliver(attempts: Attempts, watch: Watch) -> None:
    attempts.insist(NO_DELIVERY, "the delivery of a write to the watch", watch, watch.await_change)


def scan(attempts: Attempts, port: HttpPort, key: str) -> None:
    """A node answers a get from memory, but leaves a scan to another thread."""

    def lists_key() -> None:
        if key not in port.scan(key):
            raise Failure("the reply lacks the write")

    attempts.insist(NO_READ, "a scan", port, lists_key)


def expire_key(attempts: Attempts, port: NativePort, key: str) -> None:
    def is_gone() -> None:
        if port.get(key, "strong") is not None:
            raise Failure(f"the key still exists, although its TTL was {KEY_TTL_US // 1000} ms")

    command = wire.put_command(key.encode(), VALUE.encode(), ttl_us=KEY_TTL_US)
    attempts.insist(NO_WRITE, "a write with a TTL", port, lambda: port.write(command))
    attempts.insist(NO_EXPIRY, "the expiry of a key", port, is_gone)


def hand_over_lock(attempts: Attempts, port: NativePort, cluster: Cluster, lock: str) -> None:
    """The holder never renews its session, so the waiter needs the session's expiry and must be woken."""

    def hold() -> None:
        session = port.write(wire.open_session_command(SESSION_TTL_US)).mod_index
        port.write(wire.in_session(wire.compare_command(lock.encode(), b"holder", 0, attach=True), session, 1))

    def wait() -> None:
        words = ("lock", lock, "--wait", f"{DEADLINE}s", "--", "true")
        code, _, error = cluster.quorate(*words, env=os.environ | cluster.operator)
        if code != 0:
            raise Failure(f"quorate lock exited with {code}: {error.decode(errors='replace')}")

    attempts.insist(NO_WRITE, "taking a lock", port, hold)
    attempts.insist(NO_HANDOVER, "the handover of a lock that was taken", port, wait)


def hand_over_etcd_lock(attempts: Attempts, port: EtcdPort, prefix: str) -> None:
    """The holder never renews its lease."""
    name = port.own_name(f"{prefix}lock-{port.node.id}")

    def hold() -> None:
        port.call("Lock", name=name, lease=port.call("LeaseGrant", TTL=ETCD_TTL).ID)

    lease = attempts.insist(NO_WRITE, "the grant of a lease", port, lambda: port.call("LeaseGrant", TTL=WAITER_TTL).ID)
    attempts.insist(NO_WRITE, "taking a lock", port, hold)
    attempts.insist(NO_HANDOVER, "the handover of a lock", port, lambda: port.call("Lock", name=name, lease=lease))
