"""Makes a node of this release look like an old one, by changing the versions in its peer handshakes."""

import contextlib
import socket
import threading
from collections.abc import Iterator
from typing import NamedTuple

import wire
from cluster import Node

PEER_HELLO = 32  # the type of both frames of the handshake
OFFERED, SUPPORTED = 10, 19  # the feature versions in a hello
SUPPORTED_IN_REPLY = 10


class Disguise(NamedTuple):
    """Fields that are appended to a message, where they override the real ones."""

    hello: bytes
    reply: bytes


def release(version: int) -> Disguise:
    return Disguise(wire.encode((OFFERED, version), (SUPPORTED, version)), wire.encode((SUPPORTED_IN_REPLY, version)))


def hold(version: int) -> Disguise:
    return Disguise(wire.encode((OFFERED, version)), b"")


@contextlib.contextmanager
def disguised(old: Node, other: Node, disguise: Disguise) -> Iterator[None]:
    """Routes the connections between the two nodes through relays, from their next starts."""
    routes = old.routes, other.routes
    with _relay(other, disguise.hello, b"") as to_other, _relay(old, b"", disguise.reply) as to_old:
        old.routes, other.routes = old.routes | {other.id: to_other}, other.routes | {old.id: to_old}
        yield
    old.routes, other.routes = routes


@contextlib.contextmanager
def _relay(target: Node, hello: bytes, reply: bytes) -> Iterator[str]:
    def accept() -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()

    def serve(caller: socket.socket) -> None:
        with caller, contextlib.suppress(OSError), socket.create_connection((target.host, target.peer_port)) as callee:
            replies = threading.Thread(target=_copy, args=(callee, caller, reply), daemon=True)
            replies.start()
            _copy(caller, callee, hello)
            replies.join()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield f"127.0.0.1:{listener.getsockname()[1]}"
        with contextlib.suppress(OSError):
            listener.shutdown(socket.SHUT_RDWR)  # ends accept()


def _copy(source: socket.socket, target: socket.socket, fields: bytes) -> None:
    with contextlib.suppress(OSError), source.makefile("rb") as stream:
        while len(start := stream.read(wire.FRAME.size)) == wire.FRAME.size:
            length, _, kind, flags, request, _ = wire.FRAME.unpack(start)
            rest = stream.read(length + 4 - wire.FRAME.size)
            target.sendall(
                wire.frame(kind, request, rest + fields, flags=flags) if kind == PEER_HELLO else start + rest
            )
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)
