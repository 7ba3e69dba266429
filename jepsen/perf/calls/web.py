"""Calls Quorate's HTTP API."""

import contextlib
import http.client
import json
import time
from collections.abc import Iterator
from typing import Any

from cluster import ClusterError
from perf.calls.client import HOST, LEASE_SECONDS, TIMEOUT_SECONDS, Call, Member, Tally, WatchingClient, tally


def connect(port: int) -> http.client.HTTPConnection:
    return http.client.HTTPConnection(HOST, port, timeout=TIMEOUT_SECONDS)


def send(connection: http.client.HTTPConnection, method: str, path: str, body: Any = None) -> http.client.HTTPResponse:
    """A body other than text is sent as JSON."""
    if body is None or isinstance(body, str):
        connection.request(method, path, body)
    else:
        connection.request(method, path, json.dumps(body), {"Content-Type": "application/json"})
    response = connection.getresponse()
    if response.status >= 300:
        raise ClusterError(f"{method} {path[:80]} failed with status {response.status}: {response.read(300)!r}")
    return response


class Web(WatchingClient):
    def __init__(self, member: Member) -> None:
        super().__init__(member)
        self.port = member.node().http_port
        self.connection = connect(self.port)

    def close(self) -> None:
        self.connection.close()

    def ask(self, method: str, path: str, body: Any = None) -> Any:
        return json.load(send(self.connection, method, f"/v1/{path}", body))

    def list_keys(self, query: str) -> Tally:
        *items, end = map(json.loads, send(self.connection, "GET", f"/v1/keys?{query}&end-marker").read().splitlines())
        if not end.get("end"):
            raise ClusterError(f"a list ended with {end}")
        return tally(item["value"] for item in items if item["value"] is not None)

    def transact(self, operations: list[dict[str, str]]) -> Any:
        return self.ask("POST", "txn", {"then": operations})["results"]

    def request(self, call: Call) -> Tally:
        match call.operation, call.keys:
            case "put", [key]:
                return Tally(self.ask("PUT", f"keys/{key}", call.values[0])["index"] > 0)
            case "put", keys:
                puts = [{"operation": "put", "key": key, "value": value} for key, value in zip(keys, call.values)]
                return Tally(len(self.transact(puts)))
            case "get", [key]:
                return tally([send(self.connection, "GET", f"/v1/keys/{key}").read()])
            case "get", keys:
                return self.list_keys("&".join(f"key={key}" for key in keys))
            case "range", [prefix]:
                return self.list_keys(f"prefix={prefix}")
            case "range", prefixes:
                results = self.transact([{"operation": "get", "prefix": prefix} for prefix in prefixes])
                return tally(item["value"] for result in results for item in result["items"])
            case "delete", [key]:
                return Tally(self.ask("DELETE", f"keys/{key}")["found"])
            case "delete-range", [prefix]:
                return Tally(self.ask("DELETE", f"keys?prefix={prefix}")["deleted"])
            case "grant", _:
                return Tally("lease" in self.ask("POST", "leases", {"ttl_ms": 1000 * LEASE_SECONDS}))
        method = {"renew": "PATCH", "revoke": "DELETE", "read-lease": "GET"}[call.operation]
        return Tally(int(self.ask(method, f"leases/{call.number}")["lease"]) == call.number)

    @contextlib.contextmanager
    def watch(self, prefix: str, first_revision: int = 0) -> Iterator[Iterator[Tally]]:
        start = f"&from={first_revision - 1}" if first_revision else ""
        with contextlib.closing(connect(self.port)) as connection:
            with send(connection, "GET", f"/v1/watch?prefix={prefix}{start}") as response:
                yield changes(response)


def changes(response: http.client.HTTPResponse) -> Iterator[Tally]:
    """An idle stream still carries events, so the socket's timeout would not notice a missing change."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    for line in response:
        if line == b"event: change\n":
            yield tally([json.loads(response.readline().removeprefix(b"data:"))["value"]])
        elif time.monotonic() > deadline:
            break
    raise ClusterError("a watch did not deliver all changes")
