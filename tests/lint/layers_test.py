#!/usr/bin/env python3
"""Checks the folder structure that the source map describes: dependencies and documented purpose."""

import re
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SOURCE_MAP = ROOT / "docs/internals/source-map.md"
SOURCE_SUFFIXES = (".cc", ".h", ".proto", ".py", ".js")
TOP_LEVEL = "base client examples jepsen raft src storage tests tools".split()

COMMON = "client/common"
WIRE = "client/proto"
TLS = "client/tls"
FLAGS = "src/flags"
FORMAT = "src/format"
DIAGNOSIS = "src/diagnosis"
MEMORY = "src/memory"
GATEWAY = "src/gateway"
ETCD_ACCESS = "src/etcd_access"
STORAGE = {"storage/files", "storage/log", "storage/state"}
# The components that each component may include. A file belongs to the longest matching folder. Tests may use everything.
MAY_USE = {
    "base": set(),
    COMMON: set(),
    WIRE: set(),
    TLS: {COMMON},
    FLAGS: {COMMON},
    MEMORY: {"base", COMMON},
    "raft": {"base"},
    "client": {COMMON, WIRE, TLS},
    FORMAT: {"client", COMMON, WIRE},
    DIAGNOSIS: {FORMAT, "client", COMMON},
    "storage/files": {"base", "raft"},
    "storage/log": {"base", "raft", WIRE},
    "storage/state": {"base", "raft", COMMON, WIRE},
    "src/node": {"base", "raft", *STORAGE, COMMON, WIRE},
    GATEWAY: {"base", MEMORY, FORMAT, "client", COMMON},
    "src/http_api": {"base", GATEWAY, MEMORY, FORMAT, DIAGNOSIS, "client", COMMON},
    ETCD_ACCESS: {"base", FORMAT, "client", COMMON, WIRE, TLS},
    "src/etcd_format": {"base", COMMON},
    "src/etcd_api": {
        "base",
        "src/etcd_format",
        ETCD_ACCESS,
        MEMORY,
        GATEWAY,
        FORMAT,
        "client",
        COMMON,
        WIRE,
        TLS,
    },
    "src/server": {
        "base",
        ETCD_ACCESS,
        MEMORY,
        FLAGS,
        FORMAT,
        "raft",
        *STORAGE,
        "src/node",
        GATEWAY,
        "src/http_api",
        "src/etcd_api",
        COMMON,
        WIRE,
        TLS,
    },
    "tools": {"base", FLAGS, "storage/files", "client", FORMAT, DIAGNOSIS, COMMON, TLS},
    "tools/bench/peers": {"tools", "src/etcd_api", COMMON},
    "tools/convert": {
        "base",
        FLAGS,
        FORMAT,
        "storage/files",
        "storage/state",
        "src/etcd_access",
        "src/etcd_format",
        "tools",
        "client",
        COMMON,
        WIRE,
    },
    "tools/inspect": {"base", FLAGS, "raft", *STORAGE, "src/node", "tools", COMMON, WIRE},
    "tools/app_test": {"tools", FLAGS, FORMAT, "client", COMMON, WIRE, "src/etcd_api"},
    "tools/proxy": {"base", COMMON, WIRE},
    "examples": {"client"},
    "jepsen/check": set(),
    "jepsen/hook": {"jepsen/simulator"},
    "jepsen/workload": {"base", FLAGS, "client", COMMON},
}
# The subfolders of a component, lowest layer first. A subfolder may include only lower layers. "." is the component's own
# folder, and folders joined by "|" share a layer.
LAYERS = {
    "client": "include retry|types call net operations core recipes . testing",
    "storage/state": ". allowance|env|memory|history ranges|tombstones|values access|global commands watch db",
    "src/node": "read host data_dir apply snapshot|write expiry|recovery repair log .",
    GATEWAY: "message access|health|sharing clients reads",
    "src/http_api": "parsing . console",
    "src/etcd_api": "proto rpc auth|cluster|json|kv|lease|snapshot watch concurrency .",
    "src/server": "proto protocol|util net scheduler|sessions|watch auth|global peer leader_transfer|metrics tracing rpc "
    "reads|writes clients service config status startup http http2 etcd lifecycle .",
    "tools": "common .|auth|backup|bench|cluster|doctor|import|kv|trace|verify export",
    "jepsen/check": "history formats linearizability report invariants|isolation .",
    "jepsen/simulator": "world library|launcher",
    "tests/sim": "runtime disk state checkers plan node clients faults .",
}


def source_files(root):
    files = (file for top in TOP_LEVEL for file in (root / top).rglob("*"))
    return sorted(file.relative_to(root) for file in files if file.suffix in SOURCE_SUFFIXES)


def locate(path):
    """The component and the subfolder of a file or an #include. The component is None if no rule applies."""
    if path.startswith("quorate/"):
        path = "client/include/" + path
    component = max((name for name in MAY_USE.keys() | LAYERS if path.startswith(name + "/")), key=len, default=None)
    subfolder, slash, _ = path.removeprefix(f"{component}/").partition("/")
    return component, subfolder if slash else "."


def layer(component, subfolder):
    return next((n for n, names in enumerate(LAYERS[component].split()) if subfolder in names.split("|")), None)


def may_include(source, included):
    if included == "raft/injected_bugs.h" and source.startswith("src/"):  # This header needs no library.
        return True
    if included == "base/json_text.h" and source.startswith(("src/", "tools/", "jepsen/")):  # Nor does this one.
        return True
    (component, subfolder), (other, other_subfolder) = locate(source), locate(included)
    if component != other:
        return other is None or component not in MAY_USE or other in MAY_USE[component]
    if component not in LAYERS or subfolder == other_subfolder:
        return True
    layers = layer(component, other_subfolder), layer(component, subfolder)
    return None not in layers and layers[0] < layers[1]


def forbidden_includes(root):
    return [
        f"{file} includes {included}"
        for file in source_files(root)
        for included in re.findall(r'^#include ["<]([^">]+)[">]', (root / file).read_text("utf-8"), re.MULTILINE)
        if not may_include(str(file), included)
    ]


def undocumented_folders(root, page):
    folders = {str(file.parent) for file in source_files(root) if not file.is_relative_to("tests")}
    return sorted(folders - set(re.findall(r"(?m)^\| \[?`([^`]+)/`", page)))


class Repository(unittest.TestCase):
    def test_includes_follow_the_layers(self):
        self.assertEqual(forbidden_includes(ROOT), [])

    def test_every_folder_has_a_row_in_the_source_map(self):
        self.assertEqual(undocumented_folders(ROOT, SOURCE_MAP.read_text("utf-8")), [])


class InjectedViolations(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name)

    def write(self, name, *includes):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text("".join(f'#include "{included}"\n' for included in includes))

    def test_a_higher_component(self):
        self.write("raft/raft.cc", "storage/log/log.h", "base/bytes.h")
        self.assertEqual(forbidden_includes(self.root), ["raft/raft.cc includes storage/log/log.h"])

    def test_a_higher_subfolder(self):
        self.write("client/retry/retry_policy.cc", "client/net/connection.h", "quorate/result.h")
        self.assertEqual(
            forbidden_includes(self.root), ["client/retry/retry_policy.cc includes client/net/connection.h"]
        )

    def test_a_subfolder_of_the_same_layer(self):
        self.write("tools/kv/get.cc", "tools/bench/load.h", "tools/common/output.h")
        self.assertEqual(forbidden_includes(self.root), ["tools/kv/get.cc includes tools/bench/load.h"])

    def test_a_subfolder_without_a_layer(self):
        self.write("src/server/extra/extra.cc", "src/server/util/clock.h")
        self.assertEqual(len(forbidden_includes(self.root)), 1)

    def test_a_folder_without_a_row(self):
        self.write("raft/raft.cc")
        self.assertEqual(undocumented_folders(self.root, "| `base/` | Primitives |"), ["raft"])

    def test_tests_need_no_row(self):
        self.write("tests/etcd/lease_test.py")
        self.assertEqual(undocumented_folders(self.root, ""), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
