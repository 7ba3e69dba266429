"""Demonstrates global prefixes with real commands: a node that is cut off stops its local reads before a write completes."""

import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable

import wire
from cluster import Node
from lab.lock import SCENE_PREFIX, Interrupted, call, execute

PREFIX = SCENE_PREFIX + b"flags/"
KEY = PREFIX + b"checkout"
READ_DEADLINE_MS = 20
READ_INTERVAL = 0.002  # seconds
SETTLE_TIMEOUT = 5.0  # seconds


def write(leader: Node, command: bytes) -> float:
    """Returns the time of the acknowledgement."""
    reply = execute(leader, command)
    if not reply.ok:
        raise Interrupted(f"node {leader.id} returned {reply.code.name}")
    return time.monotonic()


def reads_locally(node: Node, value: bytes) -> bool:
    reply = call(node, lambda connection: connection.get(KEY, wire.STRONG_LOCAL, READ_DEADLINE_MS))
    return bool(reply.ok and reply.certificate.keys_current and reply.value == value)


def run_demo(leader: Node, reader: Node, cut_off: Callable[[], None]) -> dict[str, int]:
    """Returns the milliseconds from the cut to the start of the reader's last local read, and to the end of the write."""
    write(leader, wire.put_command(KEY, b"on"))
    write(leader, wire.global_command(add=PREFIX))
    try:
        until = time.monotonic() + SETTLE_TIMEOUT
        while not reads_locally(reader, b"on"):
            if time.monotonic() > until:
                raise Interrupted(f"node {reader.id} does not read locally, and may be too far from the leader")
            time.sleep(READ_INTERVAL)
        cut_off()
        began = last_read = time.monotonic()
        with ThreadPoolExecutor(1) as pool:
            written = pool.submit(write, leader, wire.put_command(KEY, b"off"))
            while (now := time.monotonic()) < until + SETTLE_TIMEOUT and reads_locally(reader, b"on"):
                last_read = now
                time.sleep(READ_INTERVAL)
        return {"stopped_ms": round((last_read - began) * 1000), "written_ms": round((written.result() - began) * 1000)}
    finally:
        execute(leader, wire.global_command(remove=PREFIX))
