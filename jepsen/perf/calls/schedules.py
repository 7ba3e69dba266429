"""Each schedule prepares its connections, and returns the work that makes the calls."""

import contextlib
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from perf.calls.client import Call, Client, Member, Tally, WatchingClient, Work, check
from perf.calls.data import READY
from perf.calls.etcd_api import KEEP_ALIVE, Grpc, encode, to_tally


@dataclass
class Clients:
    """Opens clients, which last until the end of a round."""

    kind: Callable[[Member], Client]
    members: Sequence[Member]  # The first is the one that the case calls.
    stack: contextlib.ExitStack

    def open(self, member: int = 0) -> Client:
        client = self.stack.enter_context(contextlib.closing(self.kind(self.members[member])))
        check([READY], [client.perform(READY)])
        return client

    def open_grpc(self, member: int = 0) -> Grpc:
        client = Clients(Grpc, self.members, self.stack).open(member)
        assert isinstance(client, Grpc)
        return client


Schedule = Callable[[Clients, Sequence[Call]], Work]


def one_caller(clients: Clients, calls: Sequence[Call]) -> Work:
    return clients.open().prepare(calls)


def pipelined(in_flight: int) -> Schedule:
    return lambda clients, calls: clients.open_grpc().prepare(calls, in_flight)


def new_connections(clients: Clients, calls: Sequence[Call]) -> Work:
    def perform(call: Call) -> Tally:
        with contextlib.closing(clients.kind(clients.members[0])) as client:
            return client.perform(call)

    return lambda: [perform(call) for call in calls]


# A real client's first keep-alive comes a part of its TTL after it connects. One on a new connection is never batched.
FLEET_CONNECTION_SECONDS = 1.2


def fleet(per_second: int) -> Schedule:
    """Each lease has its own connection to one of the members. The keep-alives arrive evenly, regardless of replies."""

    def schedule(clients: Clients, calls: Sequence[Call]) -> Work:
        leases = dict.fromkeys(call.number for call in calls)
        owners = {lease: clients.open_grpc(at % len(clients.members)) for at, lease in enumerate(leases)}
        requests = [(owners[call.number], encode(call)) for call in calls]

        def work() -> Iterator[Tally]:
            began, waiting = time.monotonic(), []
            for sent, (owner, request) in enumerate(requests):
                time.sleep(max(0, began + sent / per_second - time.monotonic()))
                waiting.append(owner.start(*request))
                owner.connection.flush()
            return map(to_tally, calls, [reply.result() for reply in waiting])

        for owner in owners.values():
            owner.shared(KEEP_ALIVE)
            owner.connection.flush()
        time.sleep(FLEET_CONNECTION_SECONDS)
        return work

    return schedule


def fan_out(clients: Clients, calls: Sequence[Call]) -> Work:
    """The calls put one key, and each expects an event at every watcher. Each watcher has its own connection."""
    writer, key, watches = clients.open_grpc(), calls[0].keys[0], []
    for _ in range(calls[0].expected.records):
        watcher = clients.stack.enter_context(contextlib.closing(clients.kind(clients.members[0])))
        assert isinstance(watcher, WatchingClient)
        watches.append(clients.stack.enter_context(watcher.watch(key)))

    def notify(call: Call) -> Tally:
        writer.perform(call)
        return Tally(*map(sum, zip(*(next(batches) for batches in watches))))

    return lambda: [notify(call) for call in calls]
