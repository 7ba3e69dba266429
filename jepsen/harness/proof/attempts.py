"""Repeats a call until it succeeds or the time is over. No error is an excuse, whatever reason the node gives."""

import contextlib
import http.client
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol, TypeVar

import wire
from cluster import Node
from etcd_client import GrpcError, JsonError

NO_WRITE, NO_READ, NO_DELIVERY, NO_HANDOVER, NO_EXPIRY = CAUSES = (
    "no-write",
    "no-read",
    "no-delivery",
    "no-handover",
    "no-expiry",
)
PAUSE = 0.2  # seconds between two attempts
MAX_ERROR = 600  # characters
MAX_ERRORS = 10  # that a violation lists

Result = TypeVar("Result")


class Failure(Exception):
    """One attempt was rejected, or did not have the required result."""


FAILURES = (
    Failure,
    OSError,
    EOFError,
    http.client.HTTPException,
    subprocess.TimeoutExpired,
    wire.NotSent,
    wire.Lost,
    GrpcError,
    JsonError,
)


@dataclass
class Repeats:
    """The attempts that failed with one error. The times are those of time.monotonic()."""

    first: float
    last: float = 0
    count: int = 0


class Unmet(Exception):
    """All attempts have failed. `cause` is one of CAUSES. `errors` keeps the most recent errors, the latest last."""

    def __init__(self, cause: str, sentence: str, errors: dict[str, Repeats]) -> None:
        super().__init__(sentence)
        self.cause = cause
        self.errors = sorted(errors.items(), key=lambda item: item[1].last)[-MAX_ERRORS:]


class Target(Protocol):
    node: Node

    def close(self) -> None:
        """Drops its connection, so that the next attempt opens a new one."""


def describe(error: Exception) -> str:
    return " ".join(str(error).split())[:MAX_ERROR] or type(error).__name__


class Attempts:
    """All calls share one deadline. Thread-safe."""

    def __init__(self, seconds: float, cancelled: threading.Event) -> None:
        self._seconds, self._deadline, self._cancelled = seconds, time.monotonic() + seconds, cancelled
        self.succeeded: list[str] = []

    def insist(self, cause: str, call: str, target: Target, attempt: Callable[[], Result]) -> Result:
        """Returns the first result of `attempt`, or raises Unmet."""
        errors: dict[str, Repeats] = {}
        while True:
            try:
                result = attempt()
                self.succeeded.append(call)
                return result
            except FAILURES as error:
                last_error, now = describe(error), time.monotonic()
            repeats = errors.setdefault(last_error, Repeats(now))
            repeats.last, repeats.count = now, repeats.count + 1
            with contextlib.suppress(OSError):
                target.close()
            if not target.node.running:
                raise Unmet(
                    cause, f"{call} {target} failed, because the node exited with {target.node.last_exit()}", errors
                )
            if time.monotonic() > self._deadline or self._cancelled.wait(PAUSE):
                raise Unmet(
                    cause,
                    f"{call} {target} did not succeed within {self._seconds:g} s, although no fault was active. "
                    f"Its last error was: {last_error}",
                    errors,
                )
