#!/usr/bin/env python3
"""The nodes of the process tests run their consistency assertions, which they do whenever they count situations."""

import ast
import unittest
from pathlib import Path

import situations
from processes import ROOT
from support import ClusterTest


def imports_plain_cluster(path: Path) -> bool:
    imports = (one for one in ast.parse(path.read_bytes()).body if isinstance(one, ast.ImportFrom))
    return any(one.module == "cluster" and alias.name == "Cluster" for one in imports for alias in one.names)


class Assertions(ClusterTest):
    size = 1

    def test_the_nodes_count_situations(self) -> None:
        self.assertIsNotNone(situations.of_cluster(self.cluster))

    def test_no_test_uses_a_cluster_without_them(self) -> None:
        paths = [*ROOT.glob("tests/integration/**/*.py"), *ROOT.glob("tests/etcd/*.py")]
        plain = [path.name for path in paths if imports_plain_cluster(path)]
        self.assertEqual(plain, [], "import Cluster from support")


if __name__ == "__main__":
    unittest.main()
