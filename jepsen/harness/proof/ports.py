"""The calls of the proof through each port of one node. An object keeps one connection, and is for one thread."""

import http.client
import json
import ssl
import urllib.parse
from typing import Any

import wire
from cluster import Cluster, Node
from etcd_client import GrpcClient, Message
from harness.all_features.caller import tls_context
from harness.proof.attempts import Failure

DEADLINE = 3  # seconds for one attempt, which is enough for an election
BOUND_MS = 200
BOUNDED = f"bounded:{BOUND_MS}ms"
SESSION, AS_OF = "session", "as-of"  # These levels use the position of the port's latest reply.
LEVELS = (SESSION, "strong", "strong-local", BOUNDED, "eventual")


class Port:
    name = ""
    position = ""  # of the latest reply, from which a watch can start

    def __init__(self, node: Node, deadline: int = DEADLINE) -> None:
        self.node, self.deadline = node, deadline
        self._timeout = deadline + 1  # of the socket, so that the node can report that the deadline has passed
        self._connection: Any = None

    def __str__(self) -> str:
        return f"through the {self.name} port of node {self.node.id}"

    def put(self, key: str, value: str) -> None:
        raise NotImplementedError

    def get(self, key: str, level: str) -> str | None:
        raise NotImplementedError

    def close(self) -> None:
        connection, self._connection = self._connection, None
        if connection:
            connection.close()


class NativePort(Port):
    name = "client"

    def __init__(self, node: Node, cluster: Cluster, deadline: int = DEADLINE) -> None:
        super().__init__(node, deadline)
        self._cluster, self._token = cluster, wire.Token()

    def put(self, key: str, value: str) -> None:
        self.write(wire.put_command(key.encode(), value.encode()))

    def write(self, command: bytes) -> wire.Reply:
        """A follower must name a leader that accepts the write."""
        reply = self._connect().write(command, 1000 * self.deadline)
        if reply.code != wire.Code.NOT_LEADER or reply.leader_hint not in self._cluster.nodes:
            return self._checked(reply, self.node)
        leader = self._cluster[reply.leader_hint]
        with wire.Connection(leader.address, self._timeout, tls=leader.tls) as connection:
            return self._checked(connection.write(command, 1000 * self.deadline), leader)

    def get(self, key: str, level: str) -> str | None:
        freshness = {
            SESSION: wire.session(self._token),
            "strong": wire.STRONG,
            "strong-local": wire.STRONG_LOCAL,
            BOUNDED: wire.bounded(BOUND_MS / 1000),
            "eventual": wire.EVENTUAL,
            AS_OF: wire.as_of(self._token.index),
        }[level]
        reply = self._checked(self._connect().get(key.encode(), freshness, 1000 * self.deadline), self.node)
        return str(reply.value.decode()) if reply.found else None

    def _connect(self) -> Any:
        self._connection = self._connection or wire.Connection(self.node.address, self._timeout, tls=self.node.tls)
        return self._connection

    def _checked(self, reply: wire.Reply, node: Node) -> wire.Reply:
        if not reply.ok:
            raise Failure(f"{reply.code.name} from node {node.id}: {reply.message}")
        self._token = self._connection.token(reply)
        return reply


class HttpPort(Port):
    name = "HTTP"

    def put(self, key: str, value: str) -> None:
        self._request("PUT", f"/{key}", {}, value)

    def get(self, key: str, level: str) -> str | None:
        read = f"{level}:{self.position}" if level in (SESSION, AS_OF) else level
        return self._request("GET", f"/{key}", {"read": read})

    def scan(self, prefix: str) -> list[str]:
        """Returns the keys. Only the port's own node is asked."""
        lines = self._request("GET", "", {"prefix": prefix, "node": str(self.node.id)}) or ""
        return [json.loads(line).get("key") for line in lines.splitlines()]

    def _request(self, method: str, path: str, parameters: dict[str, str], body: str | None = None) -> str | None:
        self._connection = self._connection or self.node.connection(self._timeout)
        query = urllib.parse.urlencode(parameters | {"deadline": f"{self.deadline}s"})
        self._connection.request(method, f"/v1/keys{path}?{query}", body)
        response: http.client.HTTPResponse = self._connection.getresponse()
        text = response.read().decode()
        if response.status >= 300 and json.loads(text)["error"]["code"] != "KEY_NOT_FOUND":
            raise Failure(f"status {response.status}: {text}")
        self.position = response.headers["Quorate-Token"]
        return text if response.status < 300 else None


class EtcdPort(Port):
    """Takes the same keys as the other ports, and removes the history prefix from them."""

    name = "etcd"

    def __init__(self, node: Node, history_prefix: str, tls: ssl.SSLContext | None, deadline: int = DEADLINE) -> None:
        super().__init__(node, deadline)
        self._history_prefix, self._tls = history_prefix, tls
        self._token = ""

    def own_name(self, key: str) -> str:
        return key.removeprefix(self._history_prefix)

    def put(self, key: str, value: str) -> None:
        self.call("Put", {"quorate-read": "strong"}, key=self.own_name(key), value=value)  # asks for a token

    def get(self, key: str, level: str) -> str | None:
        named = {SESSION: f"{SESSION}:{self._token}", "strong-local": level, BOUNDED: level}.get(level)
        reply = self.call(
            "Range",
            {"quorate-read": named} if named else {},
            key=self.own_name(key),
            serializable=level == "eventual",
            revision=int(self.position) if level == AS_OF else 0,
        )
        return str(reply.kvs[0].value.decode()) if reply.kvs else None

    def call(self, method: str, metadata: dict[str, str] | None = None, **fields: Any) -> Message:
        self._connection = self._connection or GrpcClient(self.node.etcd_address, self._tls, self._timeout)
        stream = self._connection.start(method, metadata, **fields)
        reply: Message = stream.result()
        self._token, self.position = stream.metadata.get("quorate-token", self._token), str(reply.header.revision)
        return reply


def etcd_tls(cluster: Cluster, secure: bool) -> ssl.SSLContext | None:
    """The operator's context for an EtcdPort."""
    if not secure:
        return None
    tls = tls_context(cluster.directory / "certs", "operator")
    tls.set_alpn_protocols(["h2"])
    return tls
