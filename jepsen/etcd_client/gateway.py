"""The JSON form of the etcd v3 API, over HTTP/1.1. Bodies are sent and returned as they are: see b64() and unb64()."""

import base64
import http.client
import json
import ssl
from collections.abc import Mapping
from typing import Any

from poller import new_connection


def b64(data: str | bytes) -> str:
    return base64.b64encode(data.encode() if isinstance(data, str) else data).decode()


def unb64(text: str) -> bytes:
    return base64.b64decode(text)


class JsonError(Exception):
    """The HTTP status was not 200."""

    def __init__(self, status: int, body: bytes) -> None:
        super().__init__(f"HTTP {status}: {body[:500]!r}")
        self.status, self.body = status, body


class JsonStream:
    def __init__(self, connection: http.client.HTTPConnection) -> None:
        self._connection = connection
        self.response = connection.getresponse()

    def receive(self) -> Any:
        """Returns the next line, such as {"result": ...}. Raises EOFError at the end."""
        line = self.response.readline()
        if not line:
            raise EOFError("the response has ended")
        return json.loads(line)

    def close(self) -> None:
        self.response.close()
        self._connection.close()


class JsonClient:
    """Uses a new connection for each request. A path without a leading slash is relative to /v3/."""

    def __init__(self, address: tuple[str, int], tls: ssl.SSLContext | None = None, timeout: float = 30) -> None:
        self.address, self.tls, self.timeout = address, tls, timeout

    def stream(
        self, path: str, body: Any = None, headers: Mapping[str, str] | None = None, method: str = "POST"
    ) -> JsonStream:
        """`body` is a dictionary, or the exact text or bytes."""
        connection = new_connection(*self.address, self.timeout, self.tls)
        try:
            connection.request(
                method,
                path if path.startswith("/") else f"/v3/{path}",
                json.dumps(body) if isinstance(body, dict) else body,
                dict(headers or {}),
            )
            return JsonStream(connection)
        except BaseException:
            connection.close()
            raise

    def request(
        self, path: str, body: Any = None, headers: Mapping[str, str] | None = None, method: str = "POST"
    ) -> tuple[int, http.client.HTTPMessage, bytes]:
        """Returns the status, the headers and the body."""
        stream = self.stream(path, body, headers, method)
        try:
            return stream.response.status, stream.response.headers, stream.response.read()
        finally:
            stream.close()

    def call(self, path: str, **fields: Any) -> Any:
        status, _, body = self.request(path, fields)
        if status != 200:
            raise JsonError(status, body)
        return json.loads(body)
