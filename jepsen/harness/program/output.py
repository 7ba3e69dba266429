"""Keeps the start and the end of the program's output, however much it prints."""

import collections
import contextlib
import re
from collections.abc import Iterator
from pathlib import Path

from report.history import shorten

HEAD_BYTES, TAIL_BYTES = 16 << 20, 1 << 20  # in the log file
MAX_LINES, MAX_LINE_LENGTH = 500, 500  # in the results
COLOUR = re.compile(r"\x1b\[[0-9;]*m")
CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f-\x9f]")


class Output:
    def __init__(self, path: Path) -> None:
        self.size = 0
        self._file = open(path, "wb", buffering=0)
        self._tail: collections.deque[tuple[int, bytes]] = collections.deque()  # chunks with their times
        self._tail_size = 0

    def add(self, at: int, chunk: bytes) -> None:
        self._write(chunk[: max(0, HEAD_BYTES - self.size)])
        self.size += len(chunk)
        self._tail.append((at, chunk))
        self._tail_size += len(chunk)
        while self._tail_size - len(self._tail[0][1]) >= TAIL_BYTES:
            self._tail_size -= len(self._tail.popleft()[1])

    def close(self) -> None:
        if (rest := self.size - HEAD_BYTES) > 0:
            tail = b"".join(chunk for _, chunk in self._tail)[-rest:]
            self._write(f"\n[{rest - len(tail):,} bytes omitted]\n".encode() + tail if rest > len(tail) else tail)
        self._file.close()

    def last_lines(self) -> tuple[list[tuple[int, str]], bool]:
        """Returns printable lines with the times at which they began, and whether they are all lines."""
        lines = collections.deque(self._lines(), MAX_LINES + 1)
        is_complete = len(lines) <= MAX_LINES and self._tail_size == self.size
        return [(at, printable(line.decode(errors="replace"))) for at, line in list(lines)[-MAX_LINES:]], is_complete

    def _lines(self) -> Iterator[tuple[int, bytes]]:
        began, line = 0, bytearray()
        for at, chunk in self._tail:
            for number, piece in enumerate(chunk.split(b"\n")):
                if number:
                    yield began, bytes(line)
                    line.clear()
                began = began if line else at
                line += piece
        if line:
            yield began, bytes(line)

    def _write(self, data: bytes) -> None:
        """A full disk must not block the program. The results still get the last lines."""
        with contextlib.suppress(OSError):
            self._file.write(data)


def printable(text: str) -> str:
    """Returns one short line without the sequences that control a terminal."""
    return str(shorten(CONTROL.sub("\ufffd", COLOUR.sub("", text.rstrip())), MAX_LINE_LENGTH))
