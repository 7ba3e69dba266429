"""The calls of a crowd. Each reader has a thread and a connection."""

import collections
import concurrent.futures
import contextlib
import functools
import http.client
import threading
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

import wire
from etcd_client import GrpcClient, GrpcError
from harness.everyday.crowd import data, etcd, load, native, v1
from harness.everyday.crowd.load import Crowd, Request
from harness.everyday.crowd.transport import Declined, Failed, Overloaded, Page, Target, Transport
from harness.neighbours.journal import Journal

CONNECT: dict[str, Callable[[Target], Transport]] = {
    load.NATIVE: native.Native,
    load.V1: v1.V1,
    load.GRPC: etcd.Grpc,
    load.JSON: etcd.Json,
    load.JSON2: etcd.JsonHttp2,
}
# The last two mean that a reply is malformed.
BROKEN_CONNECTION = (OSError, http.client.HTTPException, wire.Lost, ValueError, LookupError)
WARM_UP = 1.2  # seconds between connecting and calling, because a connection gets less memory in its first second
RETRY_PAUSE = 0.2  # seconds

Record = Callable[..., None]  # takes the fields of a call in the journal, apart from its times


class Addresses(NamedTuple):
    host: str
    native: int
    http: int
    etcd: int

    def of(self, transport: str) -> tuple[str, int]:
        return self.host, {load.NATIVE: self.native, load.V1: self.http}.get(transport, self.etcd)


class _Reader:
    def __init__(self, transport: str, target: Target, reply_bytes: int, record: Record) -> None:
        self._name, self._deadline, self._reply_bytes, self._record = transport, target.deadline, reply_bytes, record
        self._transport = CONNECT[transport](target)
        self._open: dict[str, Request] = {}  # the next request of each unfinished call
        self._values: dict[str, list[bytes]] = collections.defaultdict(list)

    def call(self, requests: list[Request]) -> None:
        self._open = {request.key: request for request in requests}
        end = time.monotonic() + self._deadline
        try:
            while self._open:
                started = [(request, self._transport.start(request)) for request in self._open.values()]
                if not all([self._read(request, read, end) for request, read in started]):
                    time.sleep(RETRY_PAUSE)
        except BROKEN_CONNECTION as error:
            for request in list(self._open.values()):
                self._finish(request, f"the reply was lost or cut off: {error!r:.200}")
        finally:
            self._transport.socket.close()

    def _read(self, request: Request, read: Callable[[], Page], end: float) -> bool:
        """Returns false if the request must be repeated."""
        try:
            self._add(request, read())
        except Failed as error:
            # A write may be rejected before it executes. A gateway makes a read wait, and the client library repeats one.
            repeatable = request.reply in load.WRITES or self._name == load.NATIVE
            if isinstance(error, Overloaded) and repeatable and time.monotonic() < end:
                return False
            declined = isinstance(error, Declined) and bool(request.idempotency_key)
            self._finish(request, "" if declined else str(error), declined)
        return True

    def _add(self, request: Request, page: Page) -> None:
        self._values[request.key] += page.values
        if page.resume:
            self._open[request.key] = request._replace(resume=page.resume)
            return
        values, expected = self._values.pop(request.key), load.values_of(request.reply, self._reply_bytes)
        if values != expected:
            raise Failed(f"the reply's {sum(map(len, values))} bytes differ from the stored {sum(map(len, expected))}")
        self._finish(request, "")

    def _finish(self, request: Request, error: str, declined: bool = False) -> None:
        del self._open[request.key]
        self._record(who=self._name, call=request.reply, key=request.key, error=error, declined=declined)


@contextlib.contextmanager
def _compactions(address: tuple[str, int], deadline: int, record: Record) -> Iterator[None]:
    def compact() -> None:
        try:
            with contextlib.closing(GrpcClient(address, timeout=deadline)) as client:
                data.compact(client, stopping)
        except (OSError, GrpcError) as error:
            record(who=load.GRPC, call="compact", key="", error=str(error))

    stopping = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        future = pool.submit(compact)
        try:
            yield
        finally:
            stopping.set()
        future.result()


def run(crowd: Crowd, addresses: Addresses, deadline: int, record: Record, now: Callable[[], int]) -> None:
    """`record` also gets the time `invoked`, from `now`."""

    def record_call(**fields: object) -> None:
        record(invoked=invoked, **fields)

    readers = {
        _Reader(
            name, Target(addresses.of(name), deadline, crowd.bytes_per_second), crowd.reply_bytes, record_call
        ): calls
        for name, calls in crowd.readers()
    }
    time.sleep(WARM_UP)
    invoked = now()
    with (
        _compactions(addresses.of(load.GRPC), deadline, record_call) if crowd.compacts else contextlib.nullcontext(),
        concurrent.futures.ThreadPoolExecutor(len(readers)) as pool,
    ):
        for future in [pool.submit(reader.call, calls) for reader, calls in readers.items()]:
            future.result()


def main() -> None:
    journal = Journal("")
    settings = journal.settings
    run(
        Crowd(*settings["crowd"]),
        Addresses(*settings["addresses"]),
        settings["deadline"],
        functools.partial(journal.record, "call"),
        journal.now,
    )


if __name__ == "__main__":
    main()
