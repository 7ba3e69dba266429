"""Listens in place of each client port of each node, and relays the program's connections in a thread of its own."""

import asyncio
import contextlib
import functools
import resource
import socket
import ssl
import struct
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from cluster import Cluster, free_ports
from harness.program.process_tree import Process
from harness.program.tap.calls import Call, Decoder
from harness.program.tap.native import NativeDecoder
from harness.program.tap.traffic import Link, Traffic
from harness.program.tap.web import WebDecoder

HOST = "127.0.0.1"
CHUNK_BYTES = 1 << 16
BACKLOG = 1024
POLL_INTERVAL = 0.01  # seconds
LINGER = 0.5  # seconds between a late request and the end of its connection, which could cancel it
MALFORMED = (ValueError, IndexError, TypeError, RecursionError, struct.error, ConnectionError)

Stream = tuple[asyncio.StreamReader, asyncio.StreamWriter]


@dataclass
class Port:
    target: tuple[str, int]
    number: int
    protocols: tuple[str, ...]  # for ALPN. The native port has none.
    tls: ssl.SSLContext | None
    server: asyncio.AbstractServer | None = None


class Relay:
    """With TLS, it shows the node's certificate to the program, and the client's certificate to the node."""

    def __init__(self, cluster: Cluster, traffic: Traffic, find_process: Callable[[int, int], Process | None]) -> None:
        """`find_process` gets the two ports of a connection."""
        _raise_file_limit()
        self._traffic, self._find_process = traffic, find_process
        self._certificates = cluster.directory / "certs"
        self._claims: list[socket.socket] = []
        self._ports = self._plan_ports(cluster)
        self.addresses = {address: f"{HOST}:{port.number}" for address, port in self._ports.items()}
        self._hints = {node.endpoint.encode(): self.addresses[node.endpoint].encode() for node in cluster.all_nodes}
        self._tasks: set[asyncio.Task[None]] = set()
        self._loop = asyncio.new_event_loop()
        for port in self._ports.values():
            self._loop.run_until_complete(self._listen(port))
        self._thread = threading.Thread(target=self._loop.run_forever, name="relay", daemon=True)
        self._thread.start()

    def close(self) -> None:
        if self._loop.is_closed():
            return
        asyncio.run_coroutine_threadsafe(self._close(), self._loop).result()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()
        for claim in self._claims:
            claim.close()

    def _plan_ports(self, cluster: Cluster) -> dict[str, Port]:
        """If the test has regions or sites, the program is at the first one."""
        route = next(iter(cluster.network.client_routes.values()), "")
        routes = dict(pair.split("=") for pair in route.split(",") if pair)
        numbers, ports = free_ports(3 * len(cluster.all_nodes), self._claims), {}
        for node in cluster.all_nodes:
            kinds = {node.endpoint: (), node.http_endpoint: ("http/1.1",), node.etcd_endpoint: ("h2", "http/1.1")}
            for address, protocols in kinds.items():
                host, number = routes.get(address, address).rsplit(":", 1)
                tls = _server_tls(self._certificates, node.id, protocols) if node.tls else None
                ports[address] = Port((host, int(number)), numbers.pop(), protocols, tls)
        return ports

    async def _listen(self, port: Port) -> None:
        def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            task = self._loop.create_task(self._serve(port, (reader, writer)))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

        port.server = await asyncio.start_server(accept, HOST, port.number, ssl=port.tls, backlog=BACKLOG)

    async def _close(self) -> None:
        for port in self._ports.values():
            if port.server:
                port.server.close()
        tasks = asyncio.all_tasks() - {asyncio.current_task()}
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def _serve(self, port: Port, program: Stream) -> None:
        with contextlib.suppress(OSError), contextlib.closing(program[1]):
            try:
                node = await asyncio.open_connection(*port.target, ssl=self._tls_towards_node(program[1]))
            except ConnectionRefusedError:
                await self._refuse_while_down(port, program[1])
                return
            with contextlib.closing(node[1]):
                await self._relay(port, program, node)

    def _tls_towards_node(self, program: asyncio.StreamWriter) -> ssl.SSLContext | None:
        if not (tls := program.get_extra_info("ssl_object")):
            return None
        return _client_tls(self._certificates, tls.selected_alpn_protocol(), bool(tls.getpeercert()))

    async def _refuse_while_down(self, port: Port, program: asyncio.StreamWriter) -> None:
        """A refused connection tells the program that its call was not executed, which a closed one does not."""
        server, port.server = port.server, None
        program.close()
        if not server:
            return
        server.close()
        while not port.server:
            await asyncio.sleep(5 * POLL_INTERVAL)
            with contextlib.suppress(OSError):
                (await asyncio.open_connection(*port.target))[1].close()
                await self._listen(port)

    async def _relay(self, port: Port, program: Stream, node: Stream) -> None:
        own_port = (program[1].get_extra_info("peername") or (HOST, 0))[1]
        link = Link(functools.cache(lambda: self._find_process(own_port, port.number)))
        decoder = self._decoder(port, link)
        self._traffic.on_open(link)
        try:
            await asyncio.gather(
                self._pass_requests(link, decoder, program[0], node[1]),
                self._pass_replies(link, decoder, node[0], program[1]),
            )
        finally:
            self._traffic.on_close(link)

    def _decoder(self, port: Port, link: Link) -> Decoder:
        if port.protocols:
            return WebDecoder()
        return NativeDecoder(self._hints, functools.partial(self._traffic.on_attached, link))

    async def _pass_requests(
        self, link: Link, decoder: Decoder, program: asyncio.StreamReader, node: asyncio.StreamWriter
    ) -> None:
        was_late, is_readable = False, True
        with contextlib.suppress(OSError):
            while data := await program.read(CHUNK_BYTES):
                calls: list[Call] = []
                try:
                    calls = decoder.requests(data) if is_readable else []
                except MALFORMED:  # The node answers it.
                    is_readable = False
                for call in calls:
                    self._traffic.on_call(link, call)
                was_late |= await _wait_while_stalled(link)
                node.write(data)
                await node.drain()
                if calls:
                    self._traffic.on_delivered(link, calls)
        await _wait_while_stalled(link)
        await asyncio.sleep(LINGER if was_late else 0)
        with contextlib.suppress(OSError):
            if node.can_write_eof() and not node.is_closing():
                node.write_eof()
            else:
                node.close()

    async def _pass_replies(
        self, link: Link, decoder: Decoder, node: asyncio.StreamReader, program: asyncio.StreamWriter
    ) -> None:
        with contextlib.suppress(OSError, ValueError):
            while data := await node.read(CHUNK_BYTES):
                data = decoder.replies(data)
                await _wait_while_stalled(link)
                program.write(data)
                await program.drain()
        await _wait_while_stalled(link)
        program.close()


def _raise_file_limit() -> None:
    """Each connection of the program takes two descriptors of the harness, and the usual soft limit is 1,024."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


async def _wait_while_stalled(link: Link) -> bool:
    """Returns whether it has waited."""
    was_stalled = link.is_stalled
    while link.is_stalled:
        await asyncio.sleep(POLL_INTERVAL)
    return was_stalled


def _server_tls(certificates: Path, node: int, protocols: tuple[str, ...]) -> ssl.SSLContext:
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=certificates / "authority.crt")
    context.load_cert_chain(certificates / f"member{node}.crt", certificates / f"member{node}.key")
    context.verify_mode = ssl.CERT_OPTIONAL
    if protocols:
        context.set_alpn_protocols(protocols)
    return context


@functools.cache
def _client_tls(certificates: Path, protocol: str | None, has_certificate: bool) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=certificates / "authority.crt")
    if has_certificate:
        context.load_cert_chain(certificates / "client.crt", certificates / "client.key")
    if protocol:
        context.set_alpn_protocols([protocol])
    return context
