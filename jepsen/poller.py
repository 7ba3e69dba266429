"""Cheap requests to a node's HTTP or etcd port, of which a test sends thousands."""

import http.client
import json
import ssl
from collections.abc import Callable
from typing import Any, BinaryIO

MAX_LINE = 1 << 16  # bytes
MAX_HEADERS = 100
WITHOUT_BODY = (204, 304)


def _read_headers(stream: BinaryIO) -> list[tuple[str, str]]:
    """Like http.client, it takes the end of the stream for the end of the headers."""
    headers: list[tuple[str, str]] = []
    for _ in range(MAX_HEADERS):
        line = stream.readline(MAX_LINE + 1)
        if len(line) > MAX_LINE:
            raise http.client.LineTooLong("header line")
        if line in (b"\r\n", b"\n", b""):
            return headers
        name, colon, value = line.decode("iso-8859-1").partition(":")
        if colon:
            headers.append((name, value.lstrip(" \t").rstrip("\r\n")))
        elif line.endswith(b"\n"):
            raise http.client.HTTPException(f"not a header: {line!r}")
    raise http.client.HTTPException(f"got more than {MAX_HEADERS} headers")


class Response(http.client.HTTPResponse):
    """Parses the headers itself. http.client passes them to the email package, which takes half the time of a request.

    It does not support folded headers or `Expect: 100-continue`."""

    def begin(self) -> None:
        version, self.status, reason = self._read_status()  # type: ignore[attr-defined]
        if version not in ("HTTP/1.0", "HTTP/1.1"):
            raise http.client.UnknownProtocol(version)
        self.code, self.reason, self.version = self.status, reason.strip(), 10 if version == "HTTP/1.0" else 11
        self.headers = self.msg = http.client.HTTPMessage()
        first_values: dict[str, str] = {}
        for name, value in _read_headers(self.fp):
            self.headers.set_raw(name, value)
            first_values.setdefault(name.lower(), value.lower())
        self._frame_body(first_values)

    def _frame_body(self, headers: dict[str, str]) -> None:
        self.chunked, self.chunk_left = headers.get("transfer-encoding") == "chunked", None
        length = headers.get("content-length", "").strip()
        self.length = int(length) if length.isdecimal() and not self.chunked else None
        if self.status < 200 or self.status in WITHOUT_BODY or self._method == "HEAD":  # type: ignore[attr-defined]
            self.length = 0
        connection = headers.get("connection", "")
        persists = "close" not in connection if self.version == 11 else "keep-alive" in connection
        self.will_close = not persists or (self.length is None and not self.chunked)


def new_connection(
    host: str, port: int, timeout: float | None, tls: ssl.SSLContext | None
) -> http.client.HTTPConnection:
    """It connects at its first request."""
    made = (
        http.client.HTTPSConnection(host, port, timeout=timeout, context=tls)
        if tls
        else http.client.HTTPConnection(host, port, timeout=timeout)
    )
    made.response_class = Response
    return made


class Poller:
    """Keeps one connection, because a TLS handshake for every sample would take a large share of a core.

    For one thread. `connect` takes a timeout in seconds."""

    def __init__(self, connect: Callable[[float], http.client.HTTPConnection], timeout: float) -> None:
        self._connect, self._timeout = connect, timeout
        self._connection: http.client.HTTPConnection | None = None

    def __enter__(self) -> "Poller":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        if self._connection:
            self._connection.close()
        self._connection = None

    def set_timeout(self, timeout: float) -> None:
        self._timeout = timeout
        if self._connection:
            self._connection.timeout = timeout
            if self._connection.sock:
                self._connection.sock.settimeout(timeout)

    def http(self, path: str, method: str = "GET", body: str | None = None) -> tuple[int, str]:
        """Returns the status code and the body, or 0 and a reason if there is no answer."""
        reused = self._connection is not None
        self._connection = self._connection or self._connect(self._timeout)
        try:
            self._connection.request(method, path, body)
            response = self._connection.getresponse()
            return response.status, response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            self.close()
            # The node may have restarted since the last request.
            return self.http(path, method, body) if reused and not isinstance(error, TimeoutError) else (0, str(error))

    def status(self) -> Any:
        """Returns the object of /status, or None."""
        code, body = self.http("/status")
        return json.loads(body) if code == 200 else None
