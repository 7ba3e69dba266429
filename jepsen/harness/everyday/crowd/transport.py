"""What a slow reader needs from its connection."""

import socket
import time
from collections.abc import Callable
from typing import Any, NamedTuple, Protocol

from harness.everyday.crowd.load import Request

READ_BYTES = 32 << 10  # The slowest reader then pauses for under half a second, so it never counts as stalled.


class Failed(Exception):
    """The node answered with an error, or its reply was incomplete."""


class Overloaded(Failed):
    """The node has no capacity at the moment, and has not executed the call."""


class Declined(Failed):
    """A quota is used up, and the node has not executed the call."""


class Page(NamedTuple):
    values: list[bytes]
    resume: str = ""  # is empty on the last page


class Target(NamedTuple):
    address: tuple[str, int]
    deadline: int  # seconds
    bytes_per_second: float

    @property
    def timeout(self) -> int:
        """Of the socket. It lets the node's own error arrive."""
        return 2 * self.deadline


class Transport(Protocol):
    socket: socket.socket

    def start(self, request: Request) -> Callable[[], Page]:
        """Sends the request, and returns the function that reads its reply. Call those in the order of the requests."""


class SlowSocket(socket.socket):
    """Takes over a connection, and reads it at a steady rate."""

    def __init__(self, connected: socket.socket, target: Target) -> None:
        super().__init__(connected.family, connected.type, connected.proto, connected.detach())
        self.settimeout(target.timeout)
        self._rate = target.bytes_per_second

    def recv(self, size: int, flags: int = 0) -> bytes:
        data = super().recv(min(size, READ_BYTES), flags)
        time.sleep(len(data) / self._rate)
        return data

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        size = super().recv_into(buffer, min(nbytes or len(buffer), READ_BYTES), flags)
        time.sleep(size / self._rate)
        return size
