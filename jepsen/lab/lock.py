"""Demonstrates fencing tokens with real commands: a lock holder stalls for longer than its session's TTL and then writes."""

import time
from typing import Callable

import wire
from cluster import Node

SCENE_PREFIX = b"quorate-lab/"  # of all keys that scenes write, so that the user's own keys stay unchanged
LOCK, NOTE = SCENE_PREFIX + b"lock", SCENE_PREFIX + b"note"
SESSION_TTL = 2.0  # seconds
ACQUIRE_TIMEOUT = 10.0  # seconds
DEADLINE_MS = 2000  # for one command


class Interrupted(Exception):
    """A node did not answer or rejected a command, so the demonstration could not finish."""


def call(node: Node, request: Callable[[wire.Connection], wire.Reply]) -> wire.Reply:
    try:
        with wire.Connection(node.address) as connection:
            return request(connection)
    except (wire.NotSent, wire.Lost) as error:
        raise Interrupted(f"node {node.id} does not answer") from error


def execute(node: Node, command: bytes) -> wire.Reply:
    return call(node, lambda connection: connection.write(command, DEADLINE_MS))


def acquire(node: Node, owner: bytes) -> int:
    """Waits for the lock and returns its fencing token. The lock expires with its session, which gets no keep-alives."""
    session = execute(node, wire.open_session_command(round(SESSION_TTL * 1e6))).mod_index
    until = time.monotonic() + ACQUIRE_TIMEOUT
    for attempt in range(1, 1000):
        reply = execute(node, wire.in_session(wire.compare_command(LOCK, owner, 0, attach=True), session, attempt))
        if reply.ok:
            return int(reply.mod_index)
        if reply.code != wire.Code.COMPARE_FAILED or time.monotonic() > until:
            break
        time.sleep(0.1)
    raise Interrupted(f"node {node.id} returned {reply.code.name}")


def write(node: Node, owner: bytes, fencing_token: int | None = None) -> str:
    """Writes the note and returns its value afterwards. With a fencing token, writes only if the lock still has that token."""
    plain = wire.put_command(NOTE, owner)
    fenced = wire.transaction_command([(LOCK, fencing_token)], [wire.operation("put", NOTE, owner)])
    execute(node, plain if fencing_token is None else fenced)
    return str(call(node, lambda connection: connection.get(NOTE)).value.decode())


def run_demo(leader: Node) -> dict[str, int | str]:
    """The user takes the lock and stalls. Another client takes it and writes. Then the user writes with and without fencing."""
    yours = acquire(leader, b"yours")
    theirs = acquire(leader, b"theirs")
    write(leader, b"theirs")
    fenced = write(leader, b"yours", yours)
    return {"yours": yours, "theirs": theirs, "fenced": fenced, "unfenced": write(leader, b"yours")}
