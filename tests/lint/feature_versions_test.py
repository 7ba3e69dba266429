#!/usr/bin/env python3
"""Checks that only storage/state knows old feature versions, and that the minimum is that of the previous release."""

import os
import re
import subprocess
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PRODUCT = "base client examples raft src storage tools".split()
STATE_MACHINE = ROOT / "storage/state"
GATE_HEADER = "storage/state/commands/feature_gate.h"

COMMENT = re.compile(r"//.*")
GATE = re.compile(r"FeatureGate<\s*(?:storage::)?feature::k\w+\s*>")  # the compiler checks its version
VERSION = r"\w*(?:feature_version|features)_?(?:\(\))?"
COMPARISON = r"\s*(?:[<>]=?|[=!]=)\s*"
NUMBER = r"\b[1-9]\d*U?\b"  # 0 stands for an unknown version
# Any constant except the newest version, the minimum and the template parameter of a gate.
CONSTANT = r"(?:\w+::)*\bk(?!(?:Min|MinNode)?FeatureVersion\b|Version\b)[A-Z]\w*"
GATED_CONSTANT = re.compile(r"\b(k\w+) =\s*(?:storage::)?FeatureGate<")
UNGATED = re.compile(
    "|".join(
        (
            r"\bfeature::k\w+",
            r"\bnamespace\s+(?:\w+\s*=\s*)?[\w:]*\bfeature\b",
            rf"\b{VERSION}{COMPARISON}(?:{NUMBER}|{CONSTANT})",
            rf"{NUMBER}{COMPARISON}[\w.()>-]*?\b{VERSION}(?!\w)",
            rf"\bHas\({NUMBER}\)",
        )
    )
)
TABLE_ROW = re.compile(r"^\| (\d+)\.(\d+)\.\d+ \| (\d+) \|", re.MULTILINE)


def ungated_versions(source: str) -> list[str]:
    """Returns each use of a particular feature version that does not go through storage::FeatureGate."""
    gated = tuple(GATED_CONSTANT.findall(source))
    return [use for use in UNGATED.findall(GATE.sub("", COMMENT.sub("", source))) if not use.endswith(gated)]


def number_in(file: str, name: str) -> int:
    return int(re.findall(rf"\b{name} (?:= )?(\d+)", (ROOT / file).read_text("utf-8"))[0])


def this_release() -> tuple[int, int]:
    major, minor = (number_in("client/include/quorate/version.h", f"QUORATE_VERSION_{x}") for x in ("MAJOR", "MINOR"))
    return major, minor


def documented_versions() -> dict[tuple[int, int], int]:
    """Maps each minor release to the feature version of its last row on the upgrade page."""
    rows = TABLE_ROW.findall((ROOT / "docs/operations/upgrades.md").read_text("utf-8"))
    return {(int(major), int(minor)): int(version) for major, minor, version in rows}


def compile_gate(version: str) -> subprocess.CompletedProcess[str]:
    source = f'#include "{GATE_HEADER}"\nauto version = quorate::storage::FeatureGate<quorate::raft::{version}>();\n'
    command = [os.environ.get("CXX", "c++"), "-std=c++23", "-fsyntax-only", f"-I{ROOT}", "-x", "c++", "-"]
    return subprocess.run(command, input=source, capture_output=True, text=True, check=False)


class OldVersions(unittest.TestCase):
    def test_only_the_state_machine_knows_them(self) -> None:
        sources = (file for top in PRODUCT for file in (ROOT / top).rglob("*") if file.suffix in (".cc", ".h"))
        found = {
            str(file.relative_to(ROOT)): uses
            for file in sources
            if STATE_MACHINE not in file.parents and (uses := ungated_versions(file.read_text("utf-8")))
        }
        self.assertEqual(found, {}, f"use storage::FeatureGate ({GATE_HEADER})")

    def test_each_spelling_is_found(self) -> None:
        for source in (
            "if (features.Has(storage::feature::kHistory))",
            "namespace feature = storage::feature;",
            "using namespace storage::feature;",
            "core.configuration().feature_version >= 16",
            "peer_features_ >= kKnowsPings",
            "hello.feature_version() < wire::kHistoryVersion",
            "hello.cluster_feature_version() < 8U",
            "peer_features_ == 5",
            "11 <= core.configuration().feature_version",
            "features.Has(12)",
        ):
            with self.subTest(source):
                self.assertTrue(ungated_versions(source))

    def test_gates_and_the_two_limits_are_allowed(self) -> None:
        for source in (
            "version >= storage::FeatureGate<storage::feature::kNext>()",
            "hello.feature_version() < raft::kMinFeatureVersion",
            "status.feature_version() == 0  // see feature::kHistory",
        ):
            with self.subTest(source):
                self.assertEqual(ungated_versions(source), [])

    def test_a_gate_compiles_only_above_the_minimum(self) -> None:
        needed = compile_gate("kMinFeatureVersion + 1")
        self.assertEqual(needed.returncode, 0, needed.stderr)
        outdated = compile_gate("kMinFeatureVersion")
        self.assertNotEqual(outdated.returncode, 0)
        self.assertIn("delete the gate", outdated.stderr)


class UpgradePage(unittest.TestCase):
    def test_the_minimum_is_the_version_of_the_previous_minor_release(self) -> None:
        versions = documented_versions()
        previous = max(release for release in versions if release < this_release())
        self.assertEqual(number_in("raft/types.h", "kMinFeatureVersion"), versions[previous])

    def test_this_release_has_a_row_with_its_version(self) -> None:
        self.assertEqual(documented_versions().get(this_release()), number_in("raft/types.h", "kFeatureVersion"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
