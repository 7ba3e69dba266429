"""The Compose file, the Kubernetes manifest and their manual pages name the image of the current version."""

import pathlib
import re
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
FILES = (
    "compose.yaml",
    "ops/kubernetes/quorate.yaml",
    "docs/operations/containers.md",
    "docs/operations/kubernetes.md",
)


class ImageTags(unittest.TestCase):
    def test_tags_are_the_project_version(self):
        version = sys.argv[1]
        for name in FILES:
            with self.subTest(name):
                tags = re.findall(r"\bquorate:(\d+\.\d+\.\d+)", (ROOT / name).read_text(encoding="utf-8"))
                self.assertEqual(set(tags), {version})


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
