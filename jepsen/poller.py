"""Polls a node's HTTP or etcd port over one connection. A TLS handshake for every sample would take a large share of a core."""

import http.client
import json
from collections.abc import Callable
from typing import Any


class Poller:
    """For one thread. `connect` takes a timeout in seconds."""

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
