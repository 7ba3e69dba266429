"""The bystander on the etcd port, in a process of its own. It does what jepsen/workload/bystander.cc does, except for TTLs."""

import contextlib
import itertools
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Any

from etcd_client import GrpcClient, GrpcError, Message, prefix_end
from harness.all_features.caller import tls_context
from harness.neighbours.journal import Journal
from harness.neighbours.settings import CONCURRENT_PUTS, DEVICE

WRITE_PAUSE, CHECK_PAUSE, LIST_PAUSE = 0.05, 0.4, 1.0  # seconds
EMPTY_LEASE_TIME = 0.3  # seconds between a grant and the lease's first key
START_PAUSE = 0.1  # seconds before each thread, so that the handshakes of all clients do not coincide
FINAL_PATIENCE = 30  # seconds
NOT_FOUND = 5
FAILURES = (GrpcError, OSError, EOFError)


class Failed(Exception):
    """A call failed, and the journal has it."""


class Caller:
    """One connection for one thread. After a failure, it moves to the next node and authenticates again."""

    def __init__(self, journal: Journal, first_node: int) -> None:
        self._journal, self._settings = journal, journal.settings
        self._nodes = itertools.islice(itertools.cycle(self._settings["nodes"]), first_node, None)
        self._client: GrpcClient | None = None
        self._tls = tls_context(Path(self._settings["certs"]), DEVICE) if self._settings["certs"] else None
        if self._tls:
            self._tls.set_alpn_protocols(["h2"])

    def connected(self) -> GrpcClient:
        if not self._client:
            self._timed("connect", self._connect)
        assert self._client
        return self._client

    def _connect(self) -> None:
        node = next(self._nodes)
        self._client = GrpcClient((node["host"], node["etcd"]), self._tls, self._settings["timeout_ms"] / 1000)
        if self._tls:
            reply = self._client.call("Authenticate", name=self._settings["user"], password=self._settings["password"])
            self._client.metadata["token"] = reply.token

    def disconnect(self) -> None:
        if self._client:
            self._client.close()
        self._client = None

    def call(self, method: str, **fields: Any) -> Any:
        """Returns None if the lease has ended, which is a loss and not a failed call."""
        return self.measure(method, lambda client: client.call(method, **fields))

    def measure(self, name: str, calls: Callable[[GrpcClient], Any], **details: int) -> Any:
        """Records the calls as one, with these further fields."""
        client = self.connected()
        return self._timed(name, lambda: calls(client), **details)

    def _timed(self, name: str, call: Callable[[], Any], **details: int) -> Any:
        invoked, reply = self._journal.now(), None
        try:
            reply = call()
        except FAILURES as error:
            if not (isinstance(error, GrpcError) and error.code == NOT_FOUND):
                self._journal.record("call", call=name, invoked=invoked, error=str(error) or repr(error))
                self.disconnect()
                raise Failed from None
        self._journal.record("call", call=name, invoked=invoked, error="", **details)
        return reply


class LeaseGroup:
    """A part of the fleet, which is renewed at once on one stream. A lease that has ended leaves it."""

    def __init__(self, journal: Journal, what: str) -> None:
        self._journal, self._what = journal, what
        self._leases, self._ttl_us = journal.settings["fleet"][what], journal.settings["fleet_ttl_ms"] * 1000
        self._due = 0
        # The groups take turns, because this process needs longer to send and decode them together than the node to serve them.
        groups = list(journal.settings["fleet"])
        self._period = self._ttl_us // 3
        self._phase = self._period * groups.index(what) // len(groups)
        self._record(True)

    def renew_if_due(self, caller: Caller) -> None:
        if self._leases and (now := self._journal.now()) >= self._due:
            alive = caller.measure(f"renewal of {self._what}", self._renew, count=len(self._leases))
            self._record(alive == self._leases)
            self._leases, self._due = alive, now + self._period - (now - self._phase) % self._period

    def _renew(self, client: GrpcClient) -> list[int]:
        stream = client.stream("LeaseKeepAlive")
        for lease in self._leases:
            stream.send(ID=lease, last=lease == self._leases[-1])
        return sorted(reply.ID for reply in (stream.receive() for _ in self._leases) if reply.TTL > 0)

    def _record(self, held: bool) -> None:
        self._journal.record("hold", what=self._what, held=held, ttl=self._ttl_us)


class Bystander:
    def __init__(self) -> None:
        self._journal = Journal("etcd")
        self._prefix, self._ttl = self._journal.settings["prefix"], self._journal.settings["ttl_ms"] // 1000
        self._log = {"key": f"{self._prefix}log/", "range_end": prefix_end(f"{self._prefix}log/")}
        self._stopping = threading.Event()
        self._first_nodes, self._numbers = itertools.count(self._journal.settings["seed"] % 9), itertools.count(1)
        self._last_write = self._last_event = 0
        self._position = 0  # of the watch, or 0 if it must start again
        self._lease = 0
        self._keys: dict[str, bytes] = {}  # of the lease, by what they stand for

    def run(self) -> None:
        self._start(self._watch, WRITE_PAUSE, threading.Event())
        steps = (
            (self._write, WRITE_PAUSE),
            (self._hold, CHECK_PAUSE),
            (self._visit, LIST_PAUSE),
            *[(self._read, LIST_PAUSE * len(self._journal.settings["nodes"]) / 2)]
            * len(self._journal.settings["nodes"]),
            (self._write_concurrently, self._journal.settings["writers_pause_ms"] / 1000),
            *((LeaseGroup(self._journal, what).renew_if_due, WRITE_PAUSE) for what in self._journal.settings["fleet"]),
        )
        threads = [self._start(step, pause, self._stopping) for step, pause in steps]
        sys.stdin.read()
        self._stopping.set()
        for thread in threads:
            thread.join()
        caller, deadline, listed = Caller(self._journal, 0), time.monotonic() + FINAL_PATIENCE, False
        while not (listed and self._last_event >= self._last_write) and time.monotonic() < deadline:
            with contextlib.suppress(Failed):
                listed = listed or self._list_writes(caller)
            time.sleep(WRITE_PAUSE)

    def _start(self, step: Callable[[Caller], None], pause: float, stop: threading.Event) -> threading.Thread:
        """Each thread starts at the next node."""

        def repeat(caller: Caller) -> None:
            try:
                while not stop.is_set():
                    with contextlib.suppress(Failed):
                        step(caller)
                    stop.wait(pause)
            except Exception:  # pylint: disable=broad-except
                traceback.print_exc()
                os._exit(1)

        thread = threading.Thread(target=repeat, args=(Caller(self._journal, next(self._first_nodes)),), daemon=True)
        time.sleep(START_PAUSE)
        thread.start()
        return thread

    def _held(self, what: str, held: bool) -> bool:
        self._journal.record("hold", what=what, held=held)
        return held

    def _write(self, caller: Caller) -> None:
        if self._position:
            number, invoked = next(self._numbers), self._journal.now()
            caller.call("Put", key=f"{self._prefix}log/{number}", value="entry")
            self._journal.record("write", number=number, invoked=invoked)
            self._last_write = number

    def _write_concurrently(self, caller: Caller) -> None:
        keys = [f"{self._prefix}state/{number}" for number in range(self._journal.settings["writers"])]

        def put_all(client: GrpcClient) -> None:
            for stream in [client.start("Put", key=key, value="up") for key in keys]:
                stream.finish()

        caller.measure(CONCURRENT_PUTS, put_all, count=len(keys))

    def _watch(self, caller: Caller) -> None:
        if not self._position:
            position = caller.call("Range", key=self._log["key"]).header.revision
            self._journal.record("watch")
            self._position = position
        client, heard = caller.connected(), self._journal.now()
        try:
            stream = client.stream("Watch")
            stream.send(create_request={**self._log, "start_revision": self._position + 1})
            while True:
                try:
                    self._deliver(stream.receive())
                    heard = self._journal.now()
                except TimeoutError:
                    if self._last_event < self._last_write:
                        raise
        except FAILURES as error:
            self._journal.record("call", call="Watch", invoked=heard, error=str(error) or repr(error))
            caller.disconnect()

    def _deliver(self, message: Message) -> None:
        if message.compact_revision:
            self._position = 0
        if message.canceled:
            raise EOFError(f"cancelled: {message.cancel_reason or 'compacted'}")
        for event in message.events:
            self._last_event, self._position = _number_of(event.kv.key), event.kv.mod_revision
            self._journal.record("event", number=self._last_event)

    def _list_writes(self, caller: Caller) -> bool:
        invoked = self._journal.now()
        numbers = [_number_of(record.key) for record in caller.call("Range", **self._log).kvs]
        self._journal.record("listing", invoked=invoked, numbers=numbers)
        return True

    def _read(self, caller: Caller) -> None:
        """There is one such thread for each node."""
        prefix = f"{self._prefix}catalogue/"
        caller.measure(
            "list",
            lambda client: client.call("Range", key=prefix, range_end=prefix_end(prefix)),
            bytes=self._journal.settings["catalogue_bytes"],
        )

    def _hold(self, caller: Caller) -> None:
        if not self._lease:
            return self._acquire(caller)
        held = [self._held("lease", caller.call("LeaseKeepAlive", ID=self._lease).TTL > 0)]
        for what, key in self._keys.items():
            held.append(
                self._held(what, [record.lease for record in caller.call("Range", key=key).kvs] == [self._lease])
            )
        if not all(held):
            self._lease = 0

    def _acquire(self, caller: Caller) -> None:
        lease, key = caller.call("LeaseGrant", TTL=self._ttl).ID, f"{self._prefix}registered".encode()
        self._held("lease", True)
        # The lock has a new name, because the one that was lost may stay taken until its lease expires.
        lock = caller.call("Put", key=key, value="up", lease=lease) and caller.call(
            "Lock", name=f"{self._prefix}lock{lease}", lease=lease
        )
        if self._held("lease", bool(lock)):
            self._lease, self._keys = lease, {"leased key": key, "lock": lock.key}
            for what in self._keys:
                self._held(what, True)

    def _visit(self, caller: Caller) -> None:
        """Another instance of the application connects, authenticates, and uses a new lease briefly."""
        caller.disconnect()
        lease = caller.call("LeaseGrant", TTL=10 * self._ttl)
        self._held("new lease", True)
        time.sleep(EMPTY_LEASE_TIME)
        caller.call("Put", key=f"{self._prefix}visitor", value="up", lease=lease.ID)
        # A lease that was revoked and granted again by another user has that user's TTL.
        is_own = caller.call("LeaseKeepAlive", ID=lease.ID).TTL == lease.TTL
        self._held("new lease", is_own and caller.call("LeaseRevoke", ID=lease.ID) is not None)


def _number_of(key: bytes) -> int:
    return int(key.rpartition(b"/")[2])


if __name__ == "__main__":
    Bystander().run()
