"""Records each restart after a crash, whichever nemesis caused it. The verdict on durability names these crashes."""

import contextlib
import signal
from collections.abc import Iterator

from cluster import Node
from harness.recording import Recording


@contextlib.contextmanager
def recorded(nodes: list[Node], recording: Recording) -> Iterator[None]:
    def record(node: Node) -> None:
        if kind := _kind(node):
            recording.emit({"crash": kind, "node": node.id, "at": recording.now_us()})

    for node in nodes:
        node.before_start = record
    try:
        yield
    finally:
        for node in nodes:
            node.before_start = None


def _kind(node: Node) -> str:
    """Returns "" after an orderly stop, and for a node without data to recover."""
    if node.process is None or all(path.name == "lost+found" for path in node.files.glob("*")):
        return ""
    return str(node.crash_kind) or ("kill" if node.process.returncode == -signal.SIGKILL else "")
