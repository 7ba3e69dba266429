"""How the clients' processes get their settings and add entries to the journal (jepsen/FORMAT.md)."""

import json
import os
import sys
import time
from typing import Any

Json = dict[str, Any]


class Journal:
    """The settings are the first line of stdin, and stdout is the journal. Thread-safe."""

    def __init__(self, who: str) -> None:
        self.settings: Json = json.loads(sys.stdin.readline())
        self._who = who

    def now(self) -> int:
        return time.monotonic_ns() // 1000 - int(self.settings["origin_us"])

    def record(self, kind: str, **fields: Any) -> None:
        entry = {"f": kind, "who": self._who, "at": self.now(), **fields}
        os.write(sys.stdout.fileno(), json.dumps(entry, separators=(",", ":")).encode() + b"\n")
