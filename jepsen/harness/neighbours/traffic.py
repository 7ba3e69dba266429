"""The ways in which one burst sends requests: in order, as a flood, or without reading the replies."""

import collections
import contextlib
import functools
import itertools
import random
import ssl
import threading
import time
import traceback
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

from harness.all_features.caller import tls_context
from harness.neighbours.channels import CHUNK_BYTES, Channel, GrpcChannel, HttpChannel, NativeChannel, PacedSocket
from harness.neighbours.settings import GUEST, MIB
from harness.neighbours.stock import Request

Json = dict[str, Any]
BYTES_PER_SECOND = 48 * MIB  # that a flood sends, and that it reads
REQUESTS_PER_SECOND = {"native": 20_000, "etcd": 2_000, "http": 1_000, "json": 1_000}
PARKING_THREADS = 8
STALL_SECONDS = 2  # without progress, after which a burst is as strong as the node lets it become
PREPARATION_SECONDS = 20  # the longest wait for that
RETRY_PAUSE = 0.05  # seconds


@functools.cache
def _tls(certs: str, user: str, http2: bool) -> ssl.SSLContext:
    context = tls_context(Path(certs), user)
    context.set_alpn_protocols(["h2" if http2 else "http/1.1"])
    # The system's preference would change a burst's size: P-384 costs both sides over 30 times as much, on the same CPUs.
    context.set_ecdh_curve("prime256v1")
    return context


def batches(requests: Iterable[Request], most: int, most_bytes: int) -> Iterator[list[Request]]:
    batch: list[Request] = []
    size = 0
    for request in requests:
        batch.append(request)
        size += len(request.data)
        if len(batch) >= most or size >= most_bytes:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch


class Traffic:
    """The connections and threads of one burst. `nodes` has each node's `id`, `host` and ports. `certs` is empty without TLS."""

    def __init__(self, nodes: list[Json], certs: str, chance: random.Random) -> None:
        self.nodes, self._certs, self._chance = nodes, certs, chance
        self.node = nodes[0]  # the target of new connections
        self.sent: collections.Counter[str] = collections.Counter()
        self.replies: collections.Counter[str] = collections.Counter()  # by "NAME CODE"
        self.crashes: list[str] = []
        self._lock = threading.Lock()
        self._channels: set[Channel] = set()
        self._threads: list[threading.Thread] = []
        self._stopping = threading.Event()

    def count(self, name: str, code: str) -> None:
        with self._lock:
            self.replies[f"{name} {code}"] += 1

    def native(self, certificate: str = GUEST, user: str = "", password: str = "") -> NativeChannel:
        channel = NativeChannel((self.node["host"], self.node["native"]), self._context(certificate), user, password)
        self._add(channel)
        return channel

    def open(self, port: str, certificate: str = GUEST) -> Channel:
        if port == "native":
            return self.native(certificate)
        address, tls = (self.node["host"], self.node[port]), self._context(certificate, port == "etcd")
        channel = (
            GrpcChannel(address, tls, self._chance.random() < 0.5) if port == "etcd" else HttpChannel(address, tls)
        )
        self._add(channel)
        return channel

    def _context(self, certificate: str, http2: bool = False) -> ssl.SSLContext | None:
        return _tls(self._certs, certificate, http2) if self._certs else None

    def _add(self, channel: Channel) -> None:
        with self._lock:
            self._channels.add(channel)
        if self._stopping.is_set():
            channel.socket.interrupt()

    def close(self, channel: Channel) -> None:
        with self._lock:
            self._channels.discard(channel)
            channel.socket.raw.close()

    def find_leader(self) -> None:
        """Makes the leader the target, if a node knows it."""
        for self.node in self.nodes:
            with contextlib.suppress(OSError):
                channel = self.native()
                self.close(channel)
                if channel.hello.leader and channel.hello.leader.node_id:
                    self.node = next(node for node in self.nodes if node["id"] == channel.hello.leader.node_id)
                    return

    def _send(self, channel: Channel, requests: list[Request], complete: bool = True) -> None:
        with self._lock:
            self.sent.update(request.name for request in requests)
        channel.send(requests, complete)

    def exchange(self, channel: Channel, requests: list[Request]) -> None:
        self._send(channel, requests)
        channel.receive(requests, self.count)

    def in_order(self, port: str, requests: Iterable[Request], certificate: str = GUEST, depth: int = 2000) -> None:
        """Sends each request once, and waits for the replies. A broken connection is replaced."""
        channel = None
        for batch in batches(requests, depth if port == "native" else 1, 2 * MIB):
            try:
                channel = channel or self.open(port, certificate)
                self.exchange(channel, batch)
            except OSError:
                if channel:
                    self.close(channel)
                channel = None
        if channel:
            self.close(channel)

    def flood(
        self,
        port: str,
        requests: list[Request],
        connections: int,
        depth: int,
        *,
        most: int = 1 << 60,
        read_rate: float = 0,
        share: int = 1,
    ) -> None:
        """Repeats the requests in the background, with `depth` outstanding per connection. `most` limits their total.
        `share` is the number of floods that run together, and divide the neighbour's rates between them."""
        parts = connections * share

        def work(start: int) -> None:
            source = itertools.islice(itertools.cycle(requests), start, start + most // connections)
            pending = batches(source, depth if port in ("native", "etcd") else 1, 20 * MIB)
            while not self._stopping.is_set():
                with contextlib.suppress(OSError):
                    channel = self.open(port)
                    channel.socket.bytes_per_second = read_rate or BYTES_PER_SECOND / parts
                    try:
                        return self._flood_on(
                            channel, pending, REQUESTS_PER_SECOND[port] / parts, BYTES_PER_SECOND / parts
                        )
                    finally:
                        self.close(channel)
                self._stopping.wait(RETRY_PAUSE * connections)

        for number in range(connections):
            self.spawn(work, number % len(requests))

    def _flood_on(self, channel: Channel, pending: Iterator[list[Request]], rate: float, byte_rate: float) -> None:
        for batch in pending:
            size = sum(len(request.data) for request in batch)
            due = time.monotonic() + max(len(batch) / rate, size / byte_rate)
            self.exchange(channel, batch)
            if self._stopping.wait(max(0.0, due - time.monotonic())):
                return

    def park(self, port: str, per_connection: list[list[Request]], complete: bool = True) -> None:
        """Opens a connection for each list of requests and sends them. It reads no replies."""

        def work(share: list[list[Request]]) -> None:
            for requests in share:
                if not self._stopping.is_set():
                    with contextlib.suppress(OSError):
                        self._send(self.open(port), requests, complete)

        for number in range(min(PARKING_THREADS, len(per_connection))):
            self.spawn(work, per_connection[number::PARKING_THREADS])
        self._await(lambda: not any(thread.is_alive() for thread in self._threads), lambda socket: socket.sent_bytes)

    def await_replies(self, connections: int) -> None:
        """Waits until this many connections have begun to receive large replies."""

        def has_begun(socket: PacedSocket) -> int:
            return socket.received_bytes >= CHUNK_BYTES

        self._await(lambda: self._total(has_begun) >= connections, has_begun)

    def _total(self, measure: Callable[[PacedSocket], int]) -> int:
        with self._lock:
            return sum(measure(channel.socket) for channel in self._channels)

    def _await(self, is_complete: Callable[[], bool], progress: Callable[[PacedSocket], int]) -> None:
        """Waiting for progress, and not for a fixed time, gives a burst the same effect on a slow machine."""
        started = changed = time.monotonic()
        best = 0
        while not is_complete() and time.monotonic() < min(changed + STALL_SECONDS, started + PREPARATION_SECONDS):
            time.sleep(RETRY_PAUSE)
            if (total := self._total(progress)) > best:
                best, changed = total, time.monotonic()

    def spawn(self, work: Callable[..., None], *arguments: Any) -> None:
        def guarded() -> None:
            try:
                work(*arguments)
            except Exception:  # pylint: disable=broad-except
                self.crashes.append(traceback.format_exc())

        self._threads.append(threading.Thread(target=guarded, daemon=True))
        self._threads[-1].start()

    def pause(self, seconds: float) -> bool:
        """Returns False once the burst is over."""
        return not self._stopping.wait(seconds)

    def stop(self) -> None:
        self._stopping.set()
        with self._lock:
            for channel in self._channels:
                channel.socket.interrupt()
        for thread in self._threads:
            thread.join()
        for channel in list(self._channels):
            self.close(channel)
