"""An HTTP/1.1 connection whose requests may be pipelined."""

import contextlib
import http.client
import io
import socket
from collections.abc import Mapping
from typing import cast

BUFFER_BYTES = 64 << 10  # Each read costs a turn of the simulation.


class Pipeline(io.BufferedReader):
    """Lets consecutive HTTPResponse objects share one buffer, which may already hold the next reply."""

    def __init__(self, connected: socket.socket) -> None:
        super().__init__(socket.SocketIO(connected, "rb"), BUFFER_BYTES)
        self.socket, self._host = connected, connected.getpeername()[0]

    def makefile(self, _mode: str) -> "Pipeline":
        return self

    def close(self) -> None:
        """Each response calls this at its end."""

    def send(self, route: str, body: bytes, headers: Mapping[str, str]) -> None:
        """`route` is a method and a path. Empty headers are left out."""
        fields = {"Host": self._host, "Content-Type": "application/json", **headers, "Content-Length": str(len(body))}
        lines = "".join(f"{name}: {value}\r\n" for name, value in fields.items() if value)
        with contextlib.suppress(OSError):  # receive() then fails, and may have the node's reason.
            self.socket.sendall(f"{route} HTTP/1.1\r\n{lines}\r\n".encode() + body)

    def receive(self) -> tuple[int, bytes]:
        """Returns the status and the body of the next reply."""
        response = http.client.HTTPResponse(cast(socket.socket, self))
        response.begin()
        return response.status, response.read()
