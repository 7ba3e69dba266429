"""gRPC calls of the etcd v3 API. Methods are named without their service, such as "Range" or "LeaseGrant"."""

import contextlib
import ssl
import struct
import urllib.parse
from collections.abc import Iterator, Mapping
from typing import Any

import proto_schema
from etcd_client.http2 import Connection
from proto_schema import Message

SCHEMA = proto_schema.load("src/etcd_api/proto/etcd.proto")
USER_METHODS = "UserAdd UserGet UserList UserDelete UserChangePassword UserGrantRole UserRevokeRole"
ROLE_METHODS = "RoleAdd RoleGet RoleList RoleDelete RoleGrantPermission RoleRevokePermission"
SERVICES = {
    "etcdserverpb.KV": "Range RangeStream Put DeleteRange Txn Compact",
    "etcdserverpb.Watch": "Watch",
    "etcdserverpb.Lease": "LeaseGrant LeaseRevoke LeaseKeepAlive LeaseTimeToLive LeaseLeases",
    "etcdserverpb.Cluster": "MemberList",
    "etcdserverpb.Maintenance": "Status Alarm MoveLeader Defragment Snapshot Hash HashKV",
    "etcdserverpb.Auth": f"Authenticate AuthEnable AuthDisable {USER_METHODS} {ROLE_METHODS}",
    "v3lockpb.Lock": "Lock Unlock",
    "v3electionpb.Election": "Campaign Proclaim Leader Observe Resign",
}
PATHS = {method: f"/{service}/{method}" for service, methods in SERVICES.items() for method in methods.split()}
MESSAGE_NAMES = {
    "Compact": "Compaction",
    "Observe": "Leader",
    "Check": "HealthCheck",
    **{method: f"Auth{method}" for method in f"{USER_METHODS} {ROLE_METHODS}".split()},
}
GRPC_ONLY = {"RangeStream"}
UNKNOWN = 2


def request_type(name: str) -> str:
    """`name` is a method after MESSAGE_NAMES."""
    return "RangeRequest" if name == "RangeStream" else f"{name}Request"


class GrpcError(Exception):
    """A call ended with a status other than OK. `metadata` holds its headers and trailers."""

    def __init__(self, code: int, message: str, metadata: Mapping[str, str]) -> None:
        super().__init__(f"status {code}: {message} {metadata.get('quorate-error', '')}".strip())
        self.code, self.message, self.metadata = code, message, metadata


class Stream:
    """One call. Network failures raise OSError."""

    def __init__(self, connection: Connection, headers: list[tuple[str, str]], name: str, timeout: float) -> None:
        self._connection, self._name, self._timeout = connection, name, timeout
        self._state = connection.open(headers)

    @property
    def metadata(self) -> dict[str, str]:
        """The headers and trailers that have arrived."""
        return self._state.headers

    def send(self, last: bool = False, **fields: Any) -> None:
        message = SCHEMA.encode(request_type(self._name), fields) if fields else b""
        self.send_bytes(struct.pack(">BI", 0, len(message)) + message, last)

    def send_bytes(self, data: bytes, last: bool = False) -> None:
        """Adds no message framing."""
        self._connection.send(self._state, data, last, self._timeout)

    def close_send(self) -> None:
        self.send_bytes(b"", last=True)

    def cancel(self) -> None:
        self._connection.cancel(self._state)

    def receive(self, timeout: float | None = None) -> Message:
        """Raises GrpcError if the call has failed, EOFError if it has ended well, and TimeoutError, which may be retried."""
        self._connection.wait(
            lambda: self._message_end() or self._state.ended, self._timeout if timeout is None else timeout
        )
        end = self._message_end()
        if not end:
            self.finish()
            raise EOFError("the call has ended")
        message = bytes(self._state.data[5:end])
        del self._state.data[:end]
        return SCHEMA.decode(f"{self._name}Response", message)

    def __iter__(self) -> Iterator[Message]:
        """Yields the remaining responses."""
        with contextlib.suppress(EOFError):
            while True:
                yield self.receive()

    def finish(self) -> None:
        """Waits for the end of the call, and raises GrpcError unless its status is OK."""
        self._connection.wait(lambda: self._state.ended, self._timeout)
        if "grpc-status" not in self.metadata:
            raise GrpcError(
                UNKNOWN, f"no status; HTTP {self.metadata.get(':status')}, reset {self._state.reset}", self.metadata
            )
        if code := int(self.metadata["grpc-status"]):
            raise GrpcError(code, urllib.parse.unquote(self.metadata.get("grpc-message", "")), self.metadata)

    def result(self) -> Message:
        """Returns the only response of the call."""
        self.finish()
        return self.receive()

    def _message_end(self) -> int:
        end = 5 + int.from_bytes(self._state.data[1:5], "big")
        return end if len(self._state.data) >= end else 0


class GrpcClient:
    """One connection, for one thread. Several calls may be open at once. `tls` must offer "h2" with ALPN."""

    def __init__(
        self,
        address: tuple[str, int],
        tls: ssl.SSLContext | None = None,
        timeout: float = 30,
        metadata: Mapping[str, str] | None = None,
        window: int = 1 << 20,
    ) -> None:
        self.connection = Connection(address, tls, timeout, window)
        self.timeout = timeout
        self.metadata = {
            ":method": "POST",
            ":scheme": "https" if tls else "http",
            ":authority": f"{address[0]}:{address[1]}",
            "content-type": "application/grpc",
            "te": "trailers",
            **(metadata or {}),
        }

    def stream(self, method: str, metadata: Mapping[str, str] | None = None) -> Stream:
        """Opens a call. `method` may also be a complete path."""
        name = "Check" if method.startswith("/grpc.health.") else method.rsplit("/", 1)[-1]
        headers = {":path": PATHS.get(method, method), **self.metadata, **(metadata or {})}
        return Stream(self.connection, list(headers.items()), MESSAGE_NAMES.get(name, name), self.timeout)

    def start(self, method: str, metadata: Mapping[str, str] | None = None, **fields: Any) -> Stream:
        """Sends the only request of a call, without waiting for the response."""
        stream = self.stream(method, metadata)
        stream.send(last=True, **fields)
        return stream

    def call(self, method: str, metadata: Mapping[str, str] | None = None, **fields: Any) -> Message:
        return self.start(method, metadata, **fields).result()

    def probe(self) -> None:
        """Provokes a reset if the server has lost the connection."""
        self.connection.ping()

    def close(self) -> None:
        self.connection.socket.close()
