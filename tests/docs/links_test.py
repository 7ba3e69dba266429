"""Every internal link resolves, in the manual and in the sources that point to it."""

import collections
import re
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SOURCE_SUFFIXES = (
    ".cc",
    ".h",
    ".proto",
    ".py",
    ".js",
    ".html",
    ".json",
    ".yml",
    ".yaml",
    ".txt",
    ".conf",
    ".service",
    ".sh",
)


def project_files(root):
    """Leaves out build/, store/, hidden folders and this folder, whose tests contain broken links on purpose."""
    tops = [top for top in root.iterdir() if top.name not in ("build", "store") and not top.name.startswith(".")]
    files = [file for top in tops for file in ([top] if top.is_file() else top.rglob("*")) if file.is_file()]
    return sorted(file for file in files if file.parent != root / "tests/docs")


def without_code_blocks(page):
    return re.sub(r"(?ms)^ *```.*?^ *```", "", page.read_text("utf-8"))


def anchors(page):
    """The ids that GitHub gives to the headings. Repeated ones are numbered."""
    headings = re.findall(r"(?m)^#+ (.*)", without_code_blocks(page))
    counts = collections.Counter(re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings)
    return {f"{anchor}-{number}" if number else anchor for anchor, count in counts.items() for number in range(count)}


def links(page):
    targets = re.findall(r"\]\(([^)\s]+)\)", re.sub(r"`[^`\n]*`", "", without_code_blocks(page)))
    return [target for target in targets if not re.match(r"\w+:", target)]


def resolves(target, directory, page=None):
    path, _, anchor = target.partition("#")
    file = directory / path if path else page
    return file.exists() and (not anchor or anchor in anchors(file))


def broken_links(root):
    broken = []
    for file in project_files(root):
        targets = []
        if file.suffix == ".md":
            targets += [target for target in links(file) if not resolves(target, file.parent, file)]
        elif file.suffix in SOURCE_SUFFIXES or file.name == "run":
            mentioned = re.findall(
                r"(?<![\w/])(?:docs|jepsen|tests)/[\w/-]+\.md(?:#[\w-]+)?", file.read_text("utf-8", "replace")
            )
            targets += [target for target in mentioned if not resolves(target, root)]
        broken += [f"{file.relative_to(root)}: {target}" for target in targets]
    return broken


def current_release():
    header = (ROOT / "client/include/quorate/version.h").read_text("utf-8")
    return ".".join(re.findall(r"#define QUORATE_VERSION_(?:MAJOR|MINOR|PATCH) (\d+)", header))


class Manual(unittest.TestCase):
    def test_no_link_is_broken(self):
        self.assertEqual(broken_links(ROOT), [])

    def test_the_index_lists_every_page(self):
        index = ROOT / "docs/README.md"
        pages = {str(page.relative_to(index.parent)) for page in index.parent.rglob("*.md") if page != index}
        self.assertEqual(pages - set(links(index)), set())

    def test_only_the_upgrade_page_names_older_releases(self):
        current = current_release()
        named = {
            page.name
            for page in ROOT.glob("docs/**/*.md")
            if set(re.findall(r"(?<![\d.])0\.[1-9]\d*\.0\b|eature versions? \d", page.read_text("utf-8"))) - {current}
        }
        # Measurements and platform checks name the release that they ran on.
        self.assertEqual(named - {"benchmarks.md", "platforms.md"}, {"upgrades.md"})

    def test_injected_broken_links_are_found(self):
        with tempfile.TemporaryDirectory() as directory:
            root = Path(directory)
            (root / "docs").mkdir()
            (root / "docs/a.md").write_text(
                "# The `--x` flag\n[1](#the---x-flag) [2](#other) [3](b.md) ![4](c.png) [5](ftp:x)"
            )
            (root / "alerts.yml").write_text("runbook: docs/a.md#the---x-flag\nrunbook: docs/a.md#gone\n")
            self.assertEqual(
                broken_links(root),
                ["alerts.yml: docs/a.md#gone", "docs/a.md: #other", "docs/a.md: b.md", "docs/a.md: c.png"],
            )


if __name__ == "__main__":
    unittest.main()
