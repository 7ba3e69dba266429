#!/usr/bin/env python3
"""Each folder includes only what the table in docs/architecture.md lets it use."""

import re
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
WIRE = "client/proto"
TLS = "client/tls"
# What is not named here (tests) may use everything. The longest folder that fits counts.
MAY_USE = {
    "base": set(),
    "cli": {"base"},
    "raft": {"base"},
    WIRE: set(),
    TLS: set(),
    "client": {WIRE, TLS},
    "json": {"base", "client"},
    "storage/files": {"base", "raft"},
    "storage/log": {"base", "raft", WIRE},
    "storage/state": {"base", "raft", WIRE},
    "src/node": {"base", "raft", "storage/files", "storage/log", "storage/state", WIRE},
    "src/http_api": {"base", "json", "client"},
    "src/server": {"base", "cli", "json", "raft", "storage/files", "storage/log", "storage/state", "src/node", "src/http_api",
                   WIRE, TLS},
    "tools": {"base", "cli", "storage/files", "client", "json", TLS},
    "tools/inspect": {"base", "raft", "storage/files", "storage/log", "storage/state", "src/node", "tools", WIRE},
    "tools/proxy": {"base", WIRE},
    "examples": {"client"},
    "jepsen/check": set(),
    "jepsen/hook": set(),
    "jepsen/workload": {"base", "cli", "client"},
}


def folder(path):
    """Of a file, or of what an #include names; None: of no folder with a rule."""
    if path.startswith("quorate/"):
        return "client"
    return max((name for name in MAY_USE if path.startswith(name + "/")), key=len, default=None)


def trespasses(root):
    for name in MAY_USE:
        for file in sorted((root / name).rglob("*")):
            own = str(file.relative_to(root))
            if file.suffix not in (".cc", ".h") or folder(own) != name:
                continue
            for included in re.findall(r'^#include ["<]([^">]+)[">]', file.read_text("utf-8"), re.MULTILINE):
                other = folder(included)
                if other not in (None, name) and other not in MAY_USE[name]:
                    yield f"{own} includes {included}: {name} may not use {other}"


class Layers(unittest.TestCase):
    def test_the_folders_keep_to_their_layers(self):
        self.assertEqual(list(trespasses(ROOT)), [])

    def test_a_trespass_is_found(self):
        with tempfile.TemporaryDirectory() as directory:
            (Path(directory) / "raft").mkdir()
            (Path(directory) / "raft" / "raft.cc").write_text('#include "storage/log/log.h"\n#include "base/bytes.h"\n')
            self.assertEqual(len(list(trespasses(Path(directory)))), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
