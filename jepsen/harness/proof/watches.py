"""Watches of one key, which are opened before the faults. The key is written only after them.

A watch resumes from its position after a broken connection, and reads the key again only if it is told to. It has no time limit
for silence, because a reconnection would hide a stream that has stalled.
"""

import contextlib
import http.client
import json
import os
import subprocess
import threading
from collections.abc import Iterator
from typing import Any

from cluster import Cluster, Node
from etcd_client import b64
from harness.proof.attempts import FAILURES, Failure, describe
from harness.proof.ports import DEADLINE, EtcdPort, HttpPort, Port
from processes import BIN, DIE_WITH_PARENT, spawn

PAUSE = 0.5  # seconds before a watch is resumed
OPEN_TIMEOUT = 10  # seconds. The HTTP port answers a new stream within 7 s, even without a cluster.


class Watch:
    """Subclasses implement _follow(). `reader` is the port through which the key is read."""

    def __init__(self, reader: Port, key: str) -> None:
        self.node, self._reader, self._key = reader.node, reader, key
        self._position = ""  # empty if the key must be read first
        self._state = "the watch has not been opened"
        self._delivered, self._stopped = threading.Event(), threading.Event()

    def __str__(self) -> str:
        return str(self._reader)

    def start(self) -> None:
        threading.Thread(target=self._run, name="proof-watch", daemon=True).start()

    def stop(self) -> None:
        """A thread that waits for a stream ends with its node."""
        self._stopped.set()

    def close(self) -> None:
        """A failed wait leaves the watch as it is."""

    def replace_lost_connection(self, all_are_suspect: bool) -> None:
        """Resumes a watch whose connection may have died in an injected fault without being closed."""

    def await_change(self) -> None:
        if not self._delivered.wait(DEADLINE):
            raise Failure(self._state)

    def _run(self) -> None:
        while not self._delivered.is_set() and not self._stopped.is_set():
            try:
                if not self._position:
                    self._read()
                if not self._delivered.is_set():
                    self._state = f"the watch from {self._position} reported no error"
                    self._follow()
            except FAILURES as error:
                self._state = describe(error)
            self._stopped.wait(PAUSE)

    def _read(self) -> None:
        with contextlib.closing(self._reader):
            if self._reader.get(self._key, "strong") is not None:
                self._delivered.set()
        self._position = self._reader.position

    def _follow(self) -> None:
        raise NotImplementedError


class LibraryWatch(Watch):
    """`quorate watch`, which leaves the choice of a node and every recovery to the C++ library."""

    def __init__(self, cluster: Cluster, key: str) -> None:
        self._cluster = cluster
        self._process: subprocess.Popen[str] | None = None
        super().__init__(HttpPort(next(iter(cluster))), key)

    def __str__(self) -> str:
        return "of the C++ library"

    def stop(self) -> None:
        super().stop()
        if self._process:
            self._process.kill()

    def replace_lost_connection(self, all_are_suspect: bool) -> None:
        self.node = next(iter(self._cluster))  # The first member may have been replaced.

    def _read(self) -> None:
        self._reader = HttpPort(next(iter(self._cluster)))
        super()._read()

    def _follow(self) -> None:
        words = ["--endpoints", self._cluster.endpoints(), "--json", "watch", self._key, "--from", self._position]
        self._process = process = spawn(
            [*DIE_WITH_PARENT, BIN / "quorate", *words, "--limit", "1"],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
            env=os.environ | self._cluster.operator,
        )
        if self._stopped.is_set():
            process.kill()
        lines = [json.loads(line) for line in process.communicate()[0].splitlines()]
        error: dict[str, Any] = next((line["error"] for line in lines if line.get("error")), {})
        if any(line.get("key") == self._key for line in lines):
            self._delivered.set()
        elif error.get("code") == "COMPACTED":
            self._position = ""
        else:
            self._stopped.set()  # The library must survive everything else by itself.
            raise Failure(f"quorate watch exited with {process.returncode}: {error}")


class _Stream(Watch):
    """A watch whose messages are the lines of an HTTP response."""

    _process: object = None  # of the node, when the stream was opened

    def replace_lost_connection(self, all_are_suspect: bool) -> None:
        if all_are_suspect or self.node.process is not self._process:  # A power cut closes no socket.
            self.start()

    @contextlib.contextmanager
    def _open(self, *request: Any, etcd: bool = False) -> Iterator[http.client.HTTPResponse]:
        self._process = self.node.process
        with contextlib.closing(self.node.connection(OPEN_TIMEOUT, etcd)) as connection:
            connection.request(*request)
            socket = connection.sock
            with connection.getresponse() as response:
                socket.settimeout(None)
                yield response


class EventStream(_Stream):
    def __init__(self, node: Node, key: str) -> None:
        super().__init__(HttpPort(node), key)

    def _follow(self) -> None:
        with self._open("GET", f"/v1/watch?key={self._key}", None, {"Last-Event-ID": self._position}) as response:
            if response.status == http.HTTPStatus.GONE:
                self._position = ""
            if response.status != http.HTTPStatus.OK:
                raise Failure(f"status {response.status}: {response.read().decode()}")
            event: dict[str, str] = {}
            while not self._stopped.is_set() and (line := response.readline().decode()):
                name, _, value = line.rstrip("\n").partition(": ")
                event[name] = value
                if line == "\n":
                    self._receive(event)
                    event = {}

    def _receive(self, event: dict[str, str]) -> None:
        if event.get("event") == "change":
            self._delivered.set()
        self._position = event.get("id", self._position)
        self._state = f"its last event was {event.get('event')}: {event.get('data')}"


class EtcdWatch(_Stream):
    def __init__(self, port: EtcdPort, key: str) -> None:
        super().__init__(port, key)
        self._name = port.own_name(key)

    def _follow(self) -> None:
        create = {"key": b64(self._name), "start_revision": int(self._position) + 1}
        with self._open("POST", "/v3/watch", json.dumps({"create_request": create}), etcd=True) as response:
            while not self._stopped.is_set() and (line := response.readline().decode()):
                result = json.loads(line).get("result", {})
                if result.get("events"):
                    self._delivered.set()
                if result.get("compact_revision"):
                    self._position = ""
                if not result or result.get("canceled"):
                    raise Failure(line)
                self._state = f"its last response was {line}"
