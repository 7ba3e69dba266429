"""One sequential client of the etcd port, and the interface of the workloads that direct it."""

import contextlib
import functools
import itertools
import random
import ssl
from collections.abc import Callable
from pathlib import Path
from typing import Any

from cluster import Cluster, Node
from etcd_client import GrpcClient, GrpcError, Message, prefix_end
from etcd_client.json_calls import JsonCalls
from harness.all_features.caller import tls_context
from harness.etcd import forms, settings
from harness.etcd.reported import Reported
from harness.thread_driver import Json, ThreadDriver

NOT_FOUND, OUT_OF_RANGE = 5, 11
# After these statuses a write must have no effect. They are claims of the server, which the checkers test.
REJECTIONS = (3, NOT_FOUND, 7, 8, 9, OUT_OF_RANGE, 12, 16)
NO_LEADER = "etcdserver: no leader"
WITH_TOKEN = {"quorate-read": "strong"}  # Only the replies to calls with this metadata carry a session token.
FINAL_ATTEMPTS = 100
MOVE_PROBABILITY = 0.1  # of using another node for the next call, while calls succeed
JSON_PROBABILITY = 0.2  # of using the JSON API until the next move


@functools.cache
def _http1_context(cluster_directory: Path) -> ssl.SSLContext:
    """Unlike the context for gRPC, it does not offer HTTP/2."""
    return tls_context(cluster_directory / "certs", "client")


class Worker:
    def __init__(
        self, driver: ThreadDriver, cluster: Cluster, tls: ssl.SSLContext | None, reported: Reported, name: str
    ) -> None:
        self.driver, self.bug, self.reported = driver, driver.plan.control, reported
        self.chance = random.Random(f"{driver.plan.seed}/etcd/{name}")
        self.highest_revision = 0
        self.status = 0  # the gRPC error of the last call, if it had one
        self._token = ""  # for highest_revision, if its reply had one
        self._cluster, self._tls = cluster, tls
        self._levels = settings.parse_levels(driver.plan.read)
        self._client = next(driver.client_numbers)
        self._site = self._client  # stays when the client gets a new number
        self._connections: dict[int, GrpcClient] = {}
        self._gateway: JsonCalls | None = None  # to `node`
        self._uses_gateway = False
        self.node: Node = self.chance.choice(list(cluster))

    def members(self) -> list[int]:
        return [node.id for node in self._cluster]

    def connection(self) -> GrpcClient:
        """Returns the connection to `node`. Raises OSError."""
        if self.node.id not in self._connections:
            self._connections[self.node.id] = self.connect()
        return self._connections[self.node.id]

    def connect(self, window: int = 1 << 20) -> GrpcClient:
        """Opens another connection to `node`, with this flow control window. Raises OSError."""
        address = self._cluster.network.address_from(self._site, self.node.etcd_address)
        return GrpcClient(address, self._tls, self.driver.plan.timeout, window=window)

    def gateway(self) -> JsonCalls:
        """Returns the connection to the JSON API of `node`. Raises OSError."""
        if not self._gateway:
            address = self._cluster.network.address_from(self._site, self.node.etcd_address)
            tls = _http1_context(self._cluster.directory) if self._tls else None
            self._gateway = JsonCalls(address, tls, self.driver.plan.timeout)
        return self._gateway

    def caller(self, as_json: bool) -> GrpcClient | JsonCalls:
        return self.gateway() if as_json else self.connection()

    def repeat(self, action: Callable[["Worker"], None], mean_pause: float) -> None:
        """Repeats the action in a new thread until the test ends, independently of --rate."""

        def run() -> None:
            with contextlib.closing(self):
                while not self.driver.stopping.wait(self.chance.uniform(0, 2 * mean_pause)):
                    action(self)

        self.driver.spawn(run)

    def move(self, disconnect: bool = False) -> None:
        if disconnect and self.node.id in self._connections:
            self._connections.pop(self.node.id).close()
        self._close_gateway()
        self.node = self.chance.choice(list(self._cluster))
        self._uses_gateway = self.chance.random() < JSON_PROBABILITY

    def _close_gateway(self) -> None:
        if self._gateway:
            self._gateway.close()
        self._gateway = None

    def close(self) -> None:
        self._close_gateway()
        while self._connections:
            self._connections.popitem()[1].close()

    def begin(self, function: str, **fields: Any) -> Json:
        return {
            "op": next(self.driver.operation_numbers),
            "client": self._client,
            "f": function,
            "invoked": self.driver.now_us(),
            **fields,
        }

    def call(
        self, operation: Json | None, method: str, metadata: dict[str, str] | None = None, **fields: Any
    ) -> Message | None:
        """Returns the reply, or None after recording the operation as failed or unknown."""
        if self.chance.random() < MOVE_PROBABILITY:
            self.move()
        if operation:
            operation |= {"node": self.node.id, "port": "etcd-json" if self._uses_gateway else "etcd"}
        self.status = 0
        sent, required = False, self.reported.required(self.node.id, method, metadata, fields)
        try:
            connection, sent = self.caller(self._uses_gateway), True
            stream = connection.start(method, metadata, **fields)
            reply = stream.result()
        except GrpcError as error:
            self.status = error.code
            about_data = error.code in (NOT_FOUND, OUT_OF_RANGE)
            self._failed(
                operation,
                error.code in REJECTIONS or error.message == NO_LEADER,
                {"code": f"GRPC_{error.code}", "detail": str(error), "class": "final" if about_data else None},
            )
            self.move()
            return None
        except OSError as error:
            code = "DEADLINE" if isinstance(error, TimeoutError) else "CONNECTION"
            self._failed(operation, not sent, {"code": code, "detail": str(error)})
            self.move(disconnect=True)
            return None
        if required:
            self.reported.check(self.driver.now_us(), f"a read at node {self.node.id}", reply.header.revision, required)
        self.reported.record(self.node.id, reply.header.revision)
        if reply.header.revision > self.highest_revision:
            self.highest_revision, self._token = reply.header.revision, stream.metadata.get("quorate-token", "")
        return reply

    def call_in_any_form(
        self, operation: Json, method: str, metadata: dict[str, str] | None = None, **fields: Any
    ) -> Message | None:
        """Like call(), but the request may be in either branch of a transaction, or of a nested one."""
        method, request, unwrap = forms.choose(self.chance, method, fields)
        reply = self.call(operation, method, metadata, **request)
        return unwrap(reply) if reply else None

    def _failed(self, operation: Json | None, not_executed: bool, error: Json) -> None:
        if operation and (not_executed or operation["f"] == "read"):
            self.finish(operation, type="fail", error=error)
        elif operation:
            operation |= {"type": "info", "error": error}
            self.driver.record(operation)
            self._client = next(self.driver.client_numbers)  # The write may still take effect.

    def finish(self, operation: Json, **fields: Any) -> None:
        operation |= {"type": "ok", "returned": self.driver.now_us()} | fields
        self.driver.record(operation)

    def read_range(self, operation: Json, strong: bool, **fields: Any) -> Message | None:
        """Adds the level and the certificate to the operation, which the caller finishes."""
        level, bound = ("strong", 0) if strong else self.chance.choice(self._levels)
        operation["level"], metadata = level, {}
        if level == "bounded":
            operation["max_age_us"], metadata = bound, {"quorate-read": f"bounded:{bound}us"}
        elif level == "session" and self._token:
            operation["min_index"], metadata = self.highest_revision, {"quorate-read": f"session:{self._token}"}
        elif level == "session":
            operation["level"], metadata = "strong", WITH_TOKEN
        serializable = level == "eventual" or (level == "strong" and self.bug == "etcd-stale-read")
        reply = self.call_in_any_form(operation, "Range", metadata, serializable=serializable, **fields)
        if reply:
            operation["certificate"] = {"index": reply.header.revision}
            if level == "eventual":
                operation["certificate"]["node"] = reply.header.member_id
        return reply

    def read(self, key: str, strong: bool = False) -> Message | None:
        operation = self.begin("read", key=key)
        reply = self.read_range(operation, strong, key=key)
        if reply:
            item = reply.kvs[0] if reply.kvs else None
            self.finish(
                operation, result=item.value.decode() if item else None, revision=item.mod_revision if item else 0
            )
        return reply

    def write(self, key: str) -> Json:
        """Like delete(), it returns the operation as it was recorded."""
        operation = self.begin("write", key=key)
        operation["value"] = f"v{operation['op']}"
        metadata = self.chance.choice((None, WITH_TOKEN))
        if reply := self.call_in_any_form(operation, "Put", metadata, key=key, value=operation["value"]):
            self.finish(operation, revision=reply.header.revision)
        return operation

    def delete(self, key: str) -> Json:
        operation = self.begin("delete", key=key)
        if reply := self.call_in_any_form(operation, "DeleteRange", key=key):
            self.finish(operation, revision=reply.header.revision, result=reply.deleted)
        return operation

    def insist(self, action: Callable[..., object], *arguments: Any) -> None:
        """Repeats a final read until it succeeds. Raises TimeoutError if it never does."""
        for _ in range(FINAL_ATTEMPTS):
            if action(*arguments) or self.driver.stopping.wait(0.2):
                return
        raise TimeoutError("a final read was not served")


def prefixed(prefix: str) -> Json:
    """The fields of a request for all keys with this prefix."""
    return {"key": prefix, "range_end": prefix_end(prefix)}


def items_of(reply: Message) -> dict[str, str]:
    return {item.key.decode(): item.value.decode() for item in reply.kvs}


class Keys:
    """A few names at a time, which new ones replace after some writes. Thread-safe."""

    def __init__(self, prefix: str, at_a_time: int, writes_each: int) -> None:
        self._prefix, self._at_a_time, self._writes_each = prefix, at_a_time, writes_each
        self._writes, self._first = itertools.count(), 0

    def for_write(self, chance: random.Random) -> str:
        self._first = next(self._writes) // self._writes_each
        return f"{self._prefix}{self._first + chance.randrange(self._at_a_time)}"

    def for_read(self, chance: random.Random) -> str:
        return chance.choice(self.recent() if chance.random() < 0.05 else self.recent()[-self._at_a_time :])

    def recent(self) -> list[str]:
        return [f"{self._prefix}{number}" for number in range(max(0, self._first - 50), self._first + self._at_a_time)]


class Workload:
    """Its methods are called from the threads of all clients."""

    def start(self, new_worker: Callable[[str], Worker]) -> None:
        """Starts any clients that run beside the others."""

    def step(self, worker: Worker) -> None:
        raise NotImplementedError

    def conclude(self, worker: Worker) -> None:
        """Runs the final reads, after the last step."""
        raise NotImplementedError

    def rows(self, history: Path) -> list[Json]:
        """Returns the results of the workload's own checks. The history has all faults by then."""
        return []
