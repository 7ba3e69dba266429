"""A long-lived watch that resumes on another node after a failure, as etcd's clients do."""

import contextlib
import math
import time

from etcd_client import GrpcError, Message, Stream
from etcd_client.json_calls import JsonCalls
from harness.etcd.worker import Worker, prefixed
from harness.thread_driver import Json

PROGRESS_INTERVAL = 0.3  # seconds between progress requests
SILENCE_LIMIT = 4  # seconds without a message, after which the node is presumed dead
REQUIRE_LEADER = {"hasleader": "true"}


class Follower:
    """Subclasses receive the events. A stream is abandoned after `lifetime` seconds on average."""

    def __init__(self, worker: Worker, prefix: str, lifetime: float = math.inf) -> None:
        self.worker, self.prefix, self._lifetime = worker, prefix, lifetime
        self.position = 0  # All events up to this revision have arrived. With 0, the follower must list the keys.

    def list_keys(self) -> int:
        """Returns the revision after which to watch, or 0 after a failure."""
        raise NotImplementedError

    def deliver(self, events: list[Message], through: int) -> None:
        """These are said to be all events after `position` and up to `through`."""
        raise NotImplementedError

    def start_revision(self) -> int:
        return self.position + 1

    def run(self) -> None:
        with contextlib.closing(self.worker):
            while not self.worker.driver.stopping.wait(0.1):
                self.position = self.position or self.list_keys()
                with contextlib.suppress(GrpcError, EOFError, OSError):
                    if self.position:
                        self._follow()
                if self.position:
                    self.deliver([], self.position)
                self.worker.move(disconnect=True)

    def _create_request(self) -> Json:
        return {**prefixed(self.prefix), "start_revision": self.position + 1, "progress_notify": True}

    def _follow(self) -> None:
        self.position = self.start_revision() - 1
        stream = self.worker.connection().stream("Watch", REQUIRE_LEADER)
        stream.send(create_request=self._create_request())
        heard = asked = time.monotonic()
        end = heard + self._lifetime * self.worker.chance.uniform(0.1, 1.9)
        while (
            self.position
            and time.monotonic() < min(end, heard + SILENCE_LIMIT)
            and not self.worker.driver.stopping.is_set()
        ):
            if time.monotonic() > asked + PROGRESS_INTERVAL:
                asked = time.monotonic()
                stream.send(progress_request={})
            if self._receive(stream):
                heard = time.monotonic()

    def _receive(self, stream: Stream | JsonCalls) -> bool:
        try:
            message = stream.receive(PROGRESS_INTERVAL)
        except TimeoutError:
            self.deliver([], self.position)
            return False
        self.worker.reported.record(self.worker.node.id, message.header.revision)
        if message.compact_revision:
            self.position = 0
        elif message.canceled:
            raise EOFError(message.cancel_reason)
        elif not message.created:
            through = message.header.revision
            if self.worker.bug == "etcd-early-progress" and not message.events:
                through = self.worker.connection().call("Range", key=self.prefix).header.revision
            self.deliver(message.events, through)
            self.position = max(self.position, through)
        return True

    def await_position(self, worker: Worker, revision: int) -> None:
        worker.insist(lambda: self.position >= revision)
